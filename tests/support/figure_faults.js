// Lists the faults of all Plotly figures on a page. `figure_faults.py` says what a fault is.

() => {
    const SLACK_SHARE = 1e-3; // Of an axis, for rounding.
    const SLACK_PX = 1;
    const BLANK_SHARE = 0.18; // Of a line's height, above and below its letters.

    function* valuesOutside(figure) {
        for (const [index, trace] of figure._fullData.entries()) {
            if (trace.visible !== true || !["scatter", "bar"].includes(trace.type)) continue;
            for (const letter of "xy") {
                const axis = figure._fullLayout[trace[`${letter}axis`].replace(letter, `${letter}axis`)];
                if (!axis.visible) continue; // A map shows a part of the world.
                const values = valuesOf(trace, figure.calcdata[index], letter);
                const outside = values.filter((value) => !isWithin(axis, value));
                if (outside.length) {
                    const range = axis.range.map((end) => axis.l2d(axis.r2l(end))).join(" to ");
                    yield `${outside[0]} of "${trace.name}" is outside ${axis._name}, ${range}`;
                }
            }
        }
    }

    // Return the coordinates of a trace, the ends of its error bars, and those of stacked bars.
    function valuesOf(trace, points, letter) {
        const other = letter === "x" ? "y" : "x";
        const isKnown = (value) => value !== null && value !== undefined && !Number.isNaN(value);
        const own = [...trace[letter] ?? []].filter((_, at) => isKnown(trace[other]?.[at]));
        const isAlongBars = trace.type === "bar" && (trace.orientation === "h") === (letter === "x");
        const ends = points.flatMap((point) => [
            point[`${letter}h`],
            point[`${letter}s`],
            isAlongBars ? point.s1 : null,
        ]);
        return [...own.filter(isKnown), ...ends.filter(Number.isFinite)];
    }

    function isWithin(axis, value) {
        if (axis.type === "log" && value <= 0) return false;
        const place = axis.type === "category" ? axis._categoriesMap[value] : axis.d2l(value);
        const [start, end] = axis.range.map((each) => axis.r2l(each));
        const share = (place - start) / (end - start);
        return share >= -SLACK_SHARE && share <= 1 + SLACK_SHARE;
    }

    // Return each line of each visible text, with the corners of its letters on the page.
    function linesOf(figure) {
        const isShown = (text) => !text.closest(".hoverlayer") && getComputedStyle(text).visibility === "visible";
        return [...figure.querySelectorAll(".main-svg text")].filter(isShown).flatMap((text) => {
            const lines = [...text.querySelectorAll("tspan.line")];
            return (lines.length ? lines : [text])
                .filter((line) => line.textContent.trim() && line.getBoundingClientRect().width)
                .map((line) => ({ text, words: line.textContent, corners: cornersOf(line, text) }));
        });
    }

    function cornersOf(line, text) {
        const { x, y, width, height } = line.getBBox();
        const [top, bottom] = [y + BLANK_SHARE * height, y + (1 - BLANK_SHARE) * height];
        return [[x, top], [x + width, top], [x + width, bottom], [x, bottom]]
            .map((corner) => new DOMPoint(...corner).matrixTransform(text.getScreenCTM()));
    }

    // Labels may be turned. Two rectangles are apart if they are so along one of their edges.
    function overlap(one, other) {
        return [one, other].every(([first, second, third]) =>
            [[first, second], [second, third]].every(([from, to]) => {
                const length = Math.hypot(to.x - from.x, to.y - from.y);
                const along = ({ x, y }) => (x * (to.x - from.x) + y * (to.y - from.y)) / length;
                const [ones, others] = [one.map(along), other.map(along)];
                const start = Math.max(Math.min(...ones), Math.min(...others));
                return Math.min(Math.max(...ones), Math.max(...others)) - start > SLACK_PX;
            })
        );
    }

    function* overlapping(lines) {
        for (const [at, one] of lines.entries()) {
            for (const other of lines.slice(at + 1)) {
                if (one.text !== other.text && overlap(one.corners, other.corners)) {
                    yield `"${one.words}" overlaps "${other.words}"`;
                }
            }
        }
    }

    function* cut(figure, lines) {
        const { left, right, top, bottom } = figure.querySelector(".main-svg").getBoundingClientRect();
        const isOutside = ({ x, y }) => Math.max(left - x, x - right, top - y, y - bottom) > SLACK_PX;
        for (const line of lines) {
            if (line.corners.some(isOutside)) yield `"${line.words}" is cut by the edge`;
        }
    }

    return [...document.querySelectorAll(".js-plotly-plot")]
        .filter((figure) => figure.calcdata && figure.checkVisibility())
        .flatMap((figure) => {
            const lines = linesOf(figure);
            const name = figure.layout.title?.text || figure.id || "figure";
            const faults = [...valuesOutside(figure), ...overlapping(lines), ...cut(figure, lines)];
            return faults.map((fault) => `${name}: ${fault}`);
        });
};
