// Stacks a card's panels in one column on a phone, where they do not fit side by side.
// This runs after Plotly's script. It reads the `meta` that dashboards/figures/drawing/grid.py records.

(() => {
    const PHONE = matchMedia("(width < 700px)");
    const PANEL_HEIGHT_MAX_PX = 200; // Panels of bars keep their height.
    const AXIS_PX = 52;
    const LINE_PX = 17;
    const LEGEND_LINE_PX = 19;
    const CENTRED_LENGTH_MAX = 32; // A longer heading would be cut off beside the names of bars.
    const NOTE_LINE = /\S.{0,46}(?=\s|$)|\S+/g;

    const keyOf = (axis) => axis.replace(/^[xy]/, "$&axis");

    // The unstacked layout of each stackable figure. It is a copy, because Plotly changes what it draws.
    const wideLayouts = new WeakMap();

    function fitted(elementOrId, traces, layout) {
        const figure = typeof elementOrId === "string" ? document.getElementById(elementOrId) : elementOrId;
        if (!layout?.meta?.is_stackable) {
            wideLayouts.delete(figure);
            return layout;
        }
        const wide = withAxesUnstacked(layout);
        wideLayouts.set(figure, structuredClone(wide));
        return PHONE.matches ? stacked(traces, wide) : wide;
    }

    // After a zoom, Dash copies the drawn axes into its figure, even if they are stacked.
    function withAxesUnstacked(layout) {
        const restored = (part) => (part?.unstacked ? { ...part, ...part.unstacked } : part);
        return Object.fromEntries(Object.entries(layout).map(([key, part]) => [key, restored(part)]));
    }

    // The reader has turned the phone, or resized the window.
    PHONE.addEventListener("change", () => {
        for (const figure of document.querySelectorAll(".js-plotly-plot")) {
            const wide = wideLayouts.get(figure);
            // Without `autosize`, Plotly would first draw the new layout at the old width.
            if (wide) globalThis.Plotly.react(figure, figure.data, { ...wide, autosize: true });
        }
    });

    function stacked(traces, wide) {
        const layout = structuredClone(wide);
        const { panels } = layout.meta;
        const annotations = layout.annotations ?? [];
        const headings = annotations.filter((each) => each.xref === "paper" && each.name !== "notes");
        const addedLines = headings.map((heading) => {
            heading.x = 0.5;
            return lines(heading).some((line) => line.length > CENTRED_LENGTH_MAX) ? rewrap(heading) : 0;
        });
        layout.margin.t += LINE_PX * (addedLines[0] ?? 0);
        const gapPx = AXIS_PX + LINE_PX * Math.max(0, ...headings.map((each) => lines(each).length));
        const panelPx = panelHeight(wide);
        const innerPx = panels.length * (panelPx + gapPx) - gapPx;
        panels.forEach((panel, index) => {
            const top = 1 - (index * (panelPx + gapPx)) / innerPx;
            place(layout[keyOf(panel.xaxis)], [0, 1], panel.x_title);
            place(layout[keyOf(panel.yaxis)], [Math.max(0, top - panelPx / innerPx), top], panel.y_title);
            if (panel.title) {
                headings.shift().y = top;
            }
        });
        const notes = annotations.find((each) => each.name === "notes");
        layout.margin.t += notes ? LINE_PX * rewrap(notes) : 0;
        // Plotly wraps a legend to the panels' width, which the names of bars reduce.
        const entries = traces.filter((each) => each.showlegend !== false).length;
        const legendPx = LEGEND_LINE_PX * (1 + entries / (wide.yaxis.type === "category" ? 1 : 2));
        layout.margin.b = AXIS_PX + legendPx;
        layout.height = layout.margin.t + innerPx + layout.margin.b;
        layout.legend = { ...layout.legend, xref: "container", maxheight: legendPx };
        layout.dragmode = false; // A swipe scrolls the page.
        layout.meta.is_stackable = false;
        return layout;
    }

    function panelHeight({ yaxis, height, margin }) {
        const heightPx = (yaxis.domain[1] - yaxis.domain[0]) * (height - margin.t - margin.b);
        return yaxis.type === "category" ? heightPx : Math.min(heightPx, PANEL_HEIGHT_MAX_PX);
    }

    // Move an axis, and restore the labels that it shared with a neighbour.
    function place(axis, domain, text) {
        const changes = { domain, showticklabels: true, tickfont: { size: 11 }, title: { ...axis.title, text } };
        axis.unstacked ??= Object.fromEntries(Object.keys(changes).map((key) => [key, axis[key] ?? null]));
        Object.assign(axis, changes);
    }

    const lines = (annotation) => annotation.text.split("<br>");

    // Break notes or a heading into short lines at the right edge. Return the number of added lines.
    function rewrap(notes) {
        const long = lines(notes);
        const short = long.flatMap((line) => line.match(NOTE_LINE));
        Object.assign(notes, { text: short.join("<br>"), x: 1, xanchor: "right", xshift: 0, align: "right" });
        return short.length - long.length;
    }

    // Reports pass the layout as an argument, and Dash passes a whole figure.
    for (const name of ["newPlot", "react"]) {
        const draw = globalThis.Plotly[name];
        globalThis.Plotly[name] = (element, data, layout, ...rest) =>
            data?.layout
                ? draw(element, { ...data, layout: fitted(element, data.data, data.layout) })
                : draw(element, data, fitted(element, data, layout), ...rest);
    }
})();
