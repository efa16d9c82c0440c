// Hides the numbers that would be printed over each other, as on a phone: those on an axis, and those
// at markers and bars, whose hover labels still have them. Plotly neither rotates nor thins these.
// This runs after Plotly's script, and applies to every figure of reports and of the dashboard.

(() => {
    const GAP_PX = 5;
    const BLANK_PX = 3;
    const POWERS_MIN = 3; // With fewer labels, a logarithmic axis looks like a linear one.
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
        if (shown.length < labels.length && powers.length >= POWERS_MIN) {
            shown = apart(powers);
        }
        showOnly(shown, labels);
    }

    // Show the numbers within the panels that keep clear of all other texts.
    function thinInPanels(figure) {
        const labels = [...figure.querySelectorAll(".textpoint text")];
        const others = [...figure.querySelectorAll(".annotation-text, .xtick text, .ytick text")];
        showOnly(apart(labels, 0, others.filter((text) => text.style.visibility !== "hidden")), labels);
    }

    function showOnly(shown, labels) {
        for (const label of labels) {
            label.style.visibility = shown.includes(label) ? "" : "hidden";
        }
    }

    // Return the labels that keep clear of the `fixed` ones, and of all that were kept before them.
    function apart(labels, gap = GAP_PX, fixed = []) {
        const taken = labels.length ? fixed.map((label) => label.getBoundingClientRect()) : [];
        return labels.filter((label) => {
            const box = label.getBoundingClientRect();
            const isClear = !taken.some((other) => touch(box, other, gap));
            if (isClear) taken.push(box);
            return isClear;
        });
    }

    function touch(one, other, gap) {
        const across = Math.max(one.left, other.left) - Math.min(one.right, other.right);
        const down = Math.max(one.top, other.top) - Math.min(one.bottom, other.bottom);
        // The box of a line of text is higher than its digits.
        return across < gap && down < -BLANK_PX;
    }

    // A static figure is the preview of a printed one, which has no script.
    const isLive = (figure) => figure && !figure._context?.staticPlot;

    const watched = new WeakMap();

    // Thin the labels of a figure now, and whenever it is redrawn or resized.
    function watch(figure) {
        if (!watched.has(figure)) {
            watched.set(figure, () => {
                figure.querySelectorAll(".xaxislayer-above, .yaxislayer-above").forEach(thin);
                thinInPanels(figure);
            });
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
