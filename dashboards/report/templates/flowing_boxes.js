// Moves a figure's boxes into the columns that fit its element, as `flow` does in
// dashboards/figures/drawing/boxes.py. This runs after Plotly's script.

(() => {
    const widths = new WeakMap();

    const resizes = new ResizeObserver((entries) => {
        for (const { target } of entries) {
            if (!target.isConnected) {
                resizes.unobserve(target);
            } else if (target.layout?.meta?.boxes && target.clientWidth !== widths.get(target)) {
                requestAnimationFrame(() => globalThis.Plotly.react(target, target.data, target.layout));
            }
        }
    });

    function flowed(elementOrId, data, layout) {
        const grid = layout?.meta?.boxes;
        if (!grid) return { data, layout };
        const element = typeof elementOrId === "string" ? document.getElementById(elementOrId) : elementOrId;
        const widthPx = element.clientWidth;
        widths.set(element, widthPx);
        resizes.observe(element);
        if (!widthPx) return { data, layout }; // It is still hidden.
        const rows = Math.ceil(grid.boxes / Math.max(1, Math.floor(widthPx / grid.width_min)));
        const columns = Math.ceil(grid.boxes / rows);
        return {
            data: data.map((trace) => moved(trace, grid, columns)),
            layout: {
                ...layout,
                xaxis: { ...layout.xaxis, range: [0, Math.max(columns, widthPx / grid.width_max)] },
                yaxis: { ...layout.yaxis, range: [rows * grid.height, 0] },
                width: widthPx, // With both sizes set, Plotly does not stretch the figure itself.
                height: layout.margin.t + rows * grid.height,
                meta: { ...layout.meta, boxes: { ...grid, columns } },
            },
        };
    }

    function moved(trace, grid, columns) {
        const key = trace.type === "bar" ? "base" : "x";
        const boxes = trace.y.map((y, index) => Math.floor(y / grid.height) * grid.columns + Math.floor(trace[key][index]));
        return {
            ...trace,
            [key]: trace[key].map((x, index) => (boxes[index] % columns) + (x % 1)),
            y: trace.y.map((y, index) => Math.floor(boxes[index] / columns) * grid.height + (y % grid.height)),
        };
    }

    // Reports pass the layout as an argument, and Dash passes a whole figure.
    for (const name of ["newPlot", "react"]) {
        const draw = globalThis.Plotly[name];
        globalThis.Plotly[name] = (element, data, layout, ...rest) => {
            if (data?.layout) return draw(element, { ...data, ...flowed(element, data.data, data.layout) });
            const figure = flowed(element, data, layout);
            return draw(element, figure.data, figure.layout, ...rest);
        };
    }
})();
