// Downloads a figure as an image that explains itself. See `take` in paxoscope.js.

(() => {
    const WIDTH_MIN_PX = 640;
    const PADDING_PX = 14;
    const FONT_PX = 12;
    const LINE_PX = 16;

    // `template` is the light one, whatever the page's scheme. `conditions` is plain text, or "".
    globalThis.paxoscopeImage = function download(drawn, { format, filename, template, conditions }) {
        const { layout, _fullLayout: { margin, font } } = drawn;
        const width = Math.max(drawn.clientWidth, WIDTH_MIN_PX);
        const lines = wrapped(conditions, width - 2 * PADDING_PX, `${FONT_PX}px ${font.family}`);
        const added = PADDING_PX + LINE_PX * lines.length;
        const height = drawn.clientHeight + added;
        const title = {
            ...layout.title,
            x: 0,
            xref: "container",
            xanchor: "left",
            y: 1 - 2 * PADDING_PX / height,
            yref: "container",
            yanchor: "bottom",
            pad: { l: PADDING_PX },
            subtitle: { text: lines.map(escaped).join("<br>"), font: { size: FONT_PX } },
        };
        const margins = { ...layout.margin, t: margin.t + added, r: margin.r + PADDING_PX };
        const figure = { data: drawn.data, layout: { ...layout, template, title, margin: margins } };
        const scale = format === "png" ? 2 : 1; // Enough pixels for print.
        return globalThis.Plotly.downloadImage(figure, { format, filename, width, height, scale });
    };

    // Return the lines of a text in a font. Plotly does not wrap.
    function wrapped(text, widthPx, font) {
        const ruler = Object.assign(document.createElement("canvas").getContext("2d"), { font });
        const lines = [];
        for (const word of text.split(/\s+/).filter(Boolean)) {
            const longer = `${lines.at(-1)} ${word}`;
            if (lines.length && ruler.measureText(longer).width <= widthPx) lines[lines.length - 1] = longer;
            else lines.push(word);
        }
        return lines;
    }

    // Plotly reads markup.
    const escaped = (text) => Object.assign(document.createElement("div"), { textContent: text }).innerHTML;
})();
