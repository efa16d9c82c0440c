// Keeps the keyboard focus on a control when a choice or a live update lays out its page again.

(() => {
    // A searchable select is left out, because focusing it opens its list.
    const CONTROLS = "#page :is(a, button, summary, input[type=radio], input[readonly])";
    let focused = null;

    // Return what identifies a control across layouts. Its id may change with its value.
    function nameOf(control) {
        const group = control.closest("[role=radiogroup]");
        const label = control.ariaLabel ?? (control.labels?.[0] ?? control).textContent;
        return `${control.tagName} ${group?.ariaLabel} ${label}`;
    }

    const named = (name) => [...document.querySelectorAll(CONTROLS)].filter((each) => nameOf(each) === name);

    addEventListener("focusin", ({ target }) => {
        focused = null;
        if (target.matches?.(CONTROLS)) {
            const name = nameOf(target);
            focused = { element: target, name, index: named(name).indexOf(target), path: location.pathname };
        }
    });

    addEventListener("pointerdown", () => (focused = null));

    new MutationObserver(() => {
        const isLost = focused && !focused.element.isConnected && document.activeElement === document.body;
        if (isLost && focused.path === location.pathname) {
            named(focused.name)[focused.index]?.focus({ preventScroll: true });
        }
    }).observe(document.documentElement, { subtree: true, childList: true });
})();
