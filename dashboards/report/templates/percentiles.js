// Replaces the figure of the latency when the reader chooses another percentile.
addEventListener("change", ({ target }) => {
    const figure = target.dataset.figure;
    if (figure) {
        const { data, layout } = JSON.parse(figure);
        const drawing = target.closest(".pair > *").querySelector(".js-plotly-plot");
        globalThis.Plotly.react(drawing, data, layout);
    }
});
