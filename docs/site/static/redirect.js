// Follows a link to a moved page or section. `data-targets` maps former anchors to new addresses,
// and its empty anchor is the default for a removed page.

(() => {
    // Sphinx and the dashboard punctuate the same anchor differently.
    const normalize = (anchor) => anchor.replace(/[^a-z0-9]/g, "");

    const entries = Object.entries(JSON.parse(document.currentScript.dataset.targets));
    const targets = new Map(entries.map(([anchor, target]) => [normalize(anchor), target]));

    function redirect() {
        const target = targets.get(normalize(location.hash)) ?? targets.get("");
        if (target) {
            location.replace(target);
        }
    }

    addEventListener("hashchange", redirect);
    redirect();
})();
