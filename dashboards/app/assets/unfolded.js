// Keeps what the reader has unfolded on "Results", and how far its table is scrolled sideways, when
// new runs lay out the page again.

(() => {
    const FOLDS = "#page details";
    const TABLE = "#page .comparison";
    const seen = new WeakSet();
    let view = { folder: undefined, unfolded: new Set(), scrollLeft: 0 };

    // Return what identifies a fold across layouts. New runs move a row and change its text.
    function namesOf(fold) {
        const points = fold.closest("tbody")?.querySelectorAll("[data-point]") ?? [];
        if (points.length) return [...points].map((button) => button.dataset.point);
        return [(fold.closest("li") ?? fold.querySelector("summary"))?.textContent];
    }

    function remember({ target }) {
        if (target.matches?.(TABLE)) view.scrollLeft = target.scrollLeft;
        if (!target.matches?.(FOLDS)) return;
        for (const name of namesOf(target)) view.unfolded[target.open ? "add" : "delete"](name);
    }

    function restore() {
        const folder = document.getElementById("shown-sweep")?.dataset.folder;
        if (folder !== view.folder) view = { folder, unfolded: new Set(), scrollLeft: 0 };
        if (!folder) return;
        for (const element of document.querySelectorAll(`${FOLDS}, ${TABLE}`)) {
            if (seen.has(element)) continue;
            seen.add(element);
            if (element.matches(FOLDS)) element.open = namesOf(element).some((name) => view.unfolded.has(name));
            else if (view.scrollLeft) element.scrollLeft = view.scrollLeft;
        }
    }

    for (const type of ["toggle", "scroll"]) addEventListener(type, remember, { capture: true });
    new MutationObserver(restore).observe(document.documentElement, { subtree: true, childList: true });
})();
