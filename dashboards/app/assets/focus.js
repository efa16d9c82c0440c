// Keeps the keyboard focus on a control when a choice or a live update lays out its page again.

(() => {
    // The grid of runs keeps its own focus.
    const CONTROLS = ":is(a, button, summary, textarea, input, [tabindex='0']):not(.ag-root *)";
    const DIALOGS = "dialog[open], [aria-modal=true]";

    // The control that last had the focus on the page, and in a dialog. A closing dialog cannot return
    // the focus to a control that has been replaced meanwhile.
    let remembered = {};

    const layerOf = (control) => (control.closest(DIALOGS) ? "dialog" : "page");

    // Return what may identify a control across layouts, the most reliable first. New runs rename a
    // row or replace its point, and change the counts in a summary. An id may change with its value.
    function namesOf(control) {
        const row = control.closest(".comparison tr");
        const opener = row?.querySelector("[data-point]");
        const label = control.ariaLabel ?? (control.labels?.[0] ?? control).textContent;
        let names = [label];
        if (opener) names = [opener.dataset.row, opener.dataset.point];
        else if (control.matches("a")) names = [`${label} ${control.href}`, control.href, label];
        else if (control.matches("summary")) names = [label, label.replace(/[\d,]+|s\b/g, "")];
        const group = control.closest("[role=radiogroup]")?.ariaLabel ?? row?.className;
        return names.map((name) => `${layerOf(control)} ${control.tagName} ${group} ${name}`);
    }

    // Return the controls that have each of some names.
    function named(names) {
        const controls = [...document.querySelectorAll(CONTROLS)].map((each) => [each, namesOf(each)]);
        return names.map((name, rank) => controls.filter(([, own]) => own[rank] === name).map(([each]) => each));
    }

    function remember(element) {
        const names = namesOf(element);
        const indices = named(names).map((alike) => alike.indexOf(element));
        return { element, names, indices, path: location.pathname };
    }

    function restore({ names, indices, path }) {
        if (path !== location.pathname) return;
        const control = named(names).map((alike, rank) => alike[indices[rank]]).find(Boolean);
        control?.focus({ preventScroll: true });
        if (control?.matches("[aria-haspopup=listbox]:read-write")) {
            // A searchable select opens its list when it gets the focus.
            setTimeout(() => control.dispatchEvent(new KeyboardEvent("keydown", { code: "Escape", bubbles: true })));
        }
    }

    addEventListener("focusin", ({ target }) => {
        if (target.matches) remembered[layerOf(target)] = target.matches(CONTROLS) ? remember(target) : null;
    });

    addEventListener("pointerdown", () => (remembered = {}));

    new MutationObserver((changes) => {
        // A control that is only moved loses the focus, too.
        const removed = changes.flatMap((change) => [...change.removedNodes]);
        for (const each of Object.values(remembered).filter(Boolean)) {
            each.isLost ||= removed.some((node) => node.contains(each.element));
        }
        const wanted = remembered[document.querySelector(DIALOGS) ? "dialog" : "page"];
        if (wanted?.isLost && document.activeElement === document.body) restore(wanted);
    }).observe(document.documentElement, { subtree: true, childList: true });
})();
