// Draws the figures of a folded section when it opens, and opens sections for links and for print.
// This runs before the sections are parsed.

(() => {
    const draw = globalThis.Plotly.newPlot;
    const waiting = new Map(); // The arguments of the figures that each closed section has not drawn.

    globalThis.Plotly.newPlot = (id, ...parts) => {
        const section = document.getElementById(id)?.closest("details:not([open])");
        if (!section) {
            return draw(id, ...parts);
        }
        waiting.set(section, [...(waiting.get(section) ?? []), [id, ...parts]]);
    };

    function open(section) {
        section.open = true;
        waiting.get(section)?.forEach((figure) => draw(...figure));
        waiting.delete(section);
    }

    function reveal(hash) {
        const target = document.getElementById(decodeURIComponent(hash.slice(1)));
        const around = [...document.querySelectorAll("details")].filter((section) => section.contains(target));
        around.forEach(open);
        target?.scrollIntoView();
    }

    addEventListener("toggle", ({ target }) => target.open && open(target), { capture: true });
    addEventListener("beforeprint", () => document.querySelectorAll("details").forEach(open));
    addEventListener("DOMContentLoaded", () => reveal(location.hash));
    addEventListener("hashchange", () => reveal(location.hash));
    // A link to the present address changes no hash.
    addEventListener("click", ({ target }) => reveal(target.closest("a[href^='#']")?.hash ?? ""));
})();
