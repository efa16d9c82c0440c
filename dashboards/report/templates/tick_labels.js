// Hides the numbers on an axis that would be printed over each other, as on a phone. Plotly neither
// rotates nor thins the labels of a logarithmic axis. This runs after Plotly's script, and applies
// to every figure of reports and of the dashboard.

(() => {
    const GAP_PX = 5;
    const NUMBER = /^[−\d.,]+[a-zµ%]?$/i;
    const POWER_OF_TEN = /^[0.,]*1[0,]*[a-zµ%]?$/i;

    // Show all labels of an axis if they fit, else its powers of ten, else as many as fit.
    function thin(axis) {
        const labels = [...axis.querySelectorAll("text")];
        const isLevel = (label) => !/rotate\((?!0,)/.test(label.getAttribute("transform"));
        if (!labels.every((label) => NUMBER.test(label.textContent) && isLevel(label))) {
            return; // Plotly rotates names, and each of them is needed.
        }
        let shown = apart(labels);
        const powers = labels.filter((label) => POWER_OF_TEN.test(label.textContent));
        if (shown.length < labels.length && powers.length > 1) {
            shown = apart(powers);
        }
        for (const label of labels) {
            label.style.visibility = shown.includes(label) ? "" : "hidden";
        }
    }

    // Return the labels that keep clear of all that were kept before them.
    function apart(labels) {
        const kept = new Map();
        for (const label of labels) {
            const box = label.getBoundingClientRect();
            if (![...kept.values()].some((other) => touch(box, other))) {
                kept.set(label, box);
            }
        }
        return [...kept.keys()];
    }

    function touch(one, other) {
        const across = Math.max(one.left, other.left) - Math.min(one.right, other.right);
        const down = Math.max(one.top, other.top) - Math.min(one.bottom, other.bottom);
        // The box of a line of text is higher than its digits.
        return across < GAP_PX && down < -one.height / 4;
    }

    // A static figure is the preview of a printed one, which has no script.
    const isLive = (figure) => figure && !figure._context?.staticPlot;

    const watched = new WeakMap();

    // Thin the labels of a figure now, and whenever it is redrawn or resized.
    function watch(figure) {
        if (!watched.has(figure)) {
            watched.set(figure, () => figure.querySelectorAll(".xaxislayer-above, .yaxislayer-above").forEach(thin));
        }
        const thinAll = watched.get(figure);
        figure.removeListener?.("plotly_afterplot", thinAll);
        figure.on?.("plotly_afterplot", thinAll); // A figure that was removed meanwhile has no events.
        thinAll();
        return figure;
    }

    for (const name of ["newPlot", "react"]) {
        const draw = globalThis.Plotly[name];
        globalThis.Plotly[name] = (...parts) => draw(...parts).then((figure) => isLive(figure) ? watch(figure) : figure);
    }
})();
