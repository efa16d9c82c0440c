// Opens the folded sections of a report for a link into them and for print, and sizes their figures.

(() => {
    function reveal(hash) {
        const target = document.getElementById(decodeURIComponent(hash.slice(1)));
        const section = target?.closest("details");
        if (section) {
            section.open = true;
            target.scrollIntoView();
        }
    }

    reveal(location.hash);
    addEventListener("hashchange", () => reveal(location.hash));
    // A link to the present address changes no hash.
    addEventListener("click", ({ target }) => reveal(target.closest("a[href^='#']")?.hash ?? ""));

    for (const section of document.querySelectorAll("details")) {
        addEventListener("beforeprint", () => (section.open = true));
        // A figure that was drawn while it was hidden did not know its width.
        section.addEventListener("toggle", () => {
            if (section.open) {
                section.querySelectorAll(".js-plotly-plot").forEach((figure) => Plotly.Plots.resize(figure));
            }
        });
    }
})();
