// Fills each element that has the attribute `data-markup` with that HTML.
// The server sets it only from templates, which escape all texts.
(() => {
    const shown = new WeakMap();
    const changes = { subtree: true, childList: true, attributeFilter: ["data-markup"] };
    new MutationObserver(() => {
        for (const element of document.querySelectorAll("[data-markup]")) {
            if (shown.get(element) !== element.dataset.markup) {
                shown.set(element, element.dataset.markup);
                element.innerHTML = element.dataset.markup;
            }
        }
    }).observe(document.documentElement, changes);
})();
