// Replaces a figure when the reader toggles its switch.
addEventListener("change", ({ target }) => {
    const figure = target.dataset.figure;
    if (figure) {
        const { data, layout } = JSON.parse(figure);
        const drawing = target.closest(".switch").parentElement.querySelector(".js-plotly-plot");
        globalThis.Plotly.react(drawing, data, layout);
    }
});
