// Keeps a zoomed figure readable, and keeps its zoom and hidden lines when new runs redraw it.
// This runs after Plotly's script. Plotly's `uirevision` is not enough: Dash replaces the element.

(() => {
    const TICKS_MIN = 3;
    const ROUND_DIGITS = [1, 2, 5];
    const NUMBER_AND_UNIT = /^([\d.,]+)(.*)$/;

    const same = (one, other) => JSON.stringify(one ?? null) === JSON.stringify(other ?? null);
    const axisNames = (layout) => Object.keys(layout).filter((key) => /^[xy]axis\d*$/.test(key));

    // Note on each axis how the server drew it. Plotly ignores the note, and Dash's copies keep it.
    function noteUnzoomed(layout) {
        for (const name of axisNames(layout)) {
            const { range, tickmode, tickvals, ticktext } = layout[name];
            layout[name].unzoomed ??= structuredClone({ range, ticks: { tickmode, tickvals, ticktext } });
        }
    }

    // Return the visible values of an axis as [from, to], or null unless the reader has zoomed or panned.
    function zoomOf(figure, name) {
        const axis = figure._fullLayout[name];
        if (!axis || axis.autorange) return null;
        const homes = [figure.layout[name].unzoomed?.range, [axis._rangeInitial0, axis._rangeInitial1]];
        if (homes.some((home) => same(home, axis.range))) return null;
        return axis.range.map((end) => (axis.type === "log" ? 10 ** end : end));
    }

    // --- Ticks -----------------------------------------------------------------------------------

    function fitTicks(figure) {
        const changes = {};
        for (const name of axisNames(figure.layout)) {
            const axis = figure.layout[name];
            if (!axis.unzoomed || axis.type === "category") continue;
            const ticks = ticksFor(axis, zoomOf(figure, name));
            for (const key of ["tickmode", "tickvals", "ticktext"]) {
                if (!same(ticks[key], axis[key])) changes[`${name}.${key}`] = ticks[key] ?? null;
            }
        }
        return relayout(figure, changes);
    }

    function ticksFor({ type, unzoomed: { ticks } }, zoom) {
        if (!zoom) return ticks;
        const [low, high] = [Math.min(...zoom), Math.max(...zoom)];
        const visible = ticks.tickvals?.filter((value) => low <= value && value <= high) ?? [];
        if (visible.length >= TICKS_MIN) return ticks;
        const unit = ticks.ticktext && unitNear(ticks, high);
        if (!unit) return { ...ticks, tickmode: "auto" };
        const numbers = roundNumbers(low / unit.size, high / unit.size, type === "log");
        return {
            tickmode: "array",
            tickvals: numbers.map((number) => number * unit.size),
            ticktext: numbers.map((number) => number.toLocaleString("en", { maximumSignificantDigits: 9 }) + unit.name),
        };
    }

    // A label may use a larger unit than its value, as in "16 KiB" for 16,384.
    function unitNear({ tickvals, ticktext }, high) {
        const units = tickvals.flatMap((value, index) => {
            const [, number, name] = ticktext[index].match(NUMBER_AND_UNIT) ?? [];
            return value && number ? [{ value, name, size: value / number.replaceAll(",", "") }] : [];
        });
        return units.findLast(({ value }) => value <= high) ?? units[0];
    }

    // Return at least TICKS_MIN round numbers in a range.
    function roundNumbers(low, high, isLog) {
        if (isLog && high >= 10 * low) return oneTwoFive(low, high);
        const stepMax = (high - low) / TICKS_MIN;
        const step = oneTwoFive(stepMax / 10, stepMax).at(-1);
        return integers(Math.ceil(low / step), Math.floor(high / step)).map((count) => count * step);
    }

    function oneTwoFive(low, high) {
        return integers(Math.floor(Math.log10(low)), Math.floor(Math.log10(high)))
            .flatMap((power) => ROUND_DIGITS.map((digit) => digit * 10 ** power))
            .filter((number) => low <= number && number <= high);
    }

    const integers = (first, last) => Array.from({ length: last - first + 1 }, (_, index) => first + index);

    // --- Redraws ---------------------------------------------------------------------------------

    const views = new Map(); // The reader's view of each dashboard graph, by the graph's id.
    const graphId = (figure) => figure.closest(".dash-graph")?.id;
    const lineName = (trace) => trace.legendgroup ?? trace.name;

    // A view applies only while the graph shows the same plot of the same sweep.
    function subjectOf({ layout }) {
        const query = new URLSearchParams(location.search);
        query.delete("point"); // The side panel changes no figure.
        const heading = document.querySelector("h1")?.textContent;
        return [location.pathname, `${query}`, heading, layout.title?.text, layout.meta?.x, layout.uirevision];
    }

    // New runs can add panels, which renumbers the axes.
    function axisKey({ layout }, name) {
        const letter = name[0];
        const panel = layout.meta?.panels?.find((each) => each[`${letter}axis`] === name.replace("axis", ""));
        const titles = panel ? [panel.title, panel.x_title, panel.y_title] : [name, layout[name].title?.text];
        return JSON.stringify([letter, layout[name].type === "category", ...titles]);
    }

    function remember(figure) {
        if (!graphId(figure)) return;
        const zooms = axisNames(figure.layout).map((name) => [axisKey(figure, name), zoomOf(figure, name)]);
        const hidden = figure.data.filter((trace) => trace.visible === "legendonly").map(lineName);
        views.set(graphId(figure), { subject: subjectOf(figure), zooms: new Map(zooms), hidden });
    }

    // This follows the first drawing, so that a double click still returns to the full range.
    async function restore(figure) {
        const view = views.get(graphId(figure));
        if (!view || !same(view.subject, subjectOf(figure))) return;
        const changes = {};
        for (const name of axisNames(figure.layout)) {
            const zoom = view.zooms.get(axisKey(figure, name));
            const range = figure.layout[name].type === "log" ? zoom?.map(Math.log10) : zoom;
            if (range?.every(Number.isFinite) && !zoomOf(figure, name)) changes[`${name}.range`] = range;
        }
        await relayout(figure, changes);
        const hasReappeared = (trace) => view.hidden.includes(lineName(trace)) && trace.visible !== "legendonly";
        const indices = figure.data.flatMap((trace, index) => (hasReappeared(trace) ? [index] : []));
        if (indices.length) await globalThis.Plotly.restyle(figure, { visible: "legendonly" }, indices);
    }

    function relayout(figure, changes) {
        return Object.keys(changes).length ? globalThis.Plotly.relayout(figure, changes) : null;
    }

    const watched = new WeakSet();

    async function watch(figure) {
        if (!figure?.on || figure._context.staticPlot) return figure; // Removed meanwhile, or for print.
        await restore(figure);
        await fitTicks(figure);
        if (!watched.has(figure)) {
            watched.add(figure);
            figure.on("plotly_restyle", () => remember(figure));
            figure.on("plotly_relayout", () => {
                remember(figure);
                fitTicks(figure);
            });
        }
        return figure;
    }

    // Reports pass the layout as an argument, and Dash passes a whole figure.
    for (const name of ["newPlot", "react"]) {
        const draw = globalThis.Plotly[name];
        globalThis.Plotly[name] = (element, data, layout, ...rest) => {
            noteUnzoomed(data?.layout ?? layout ?? {});
            return draw(element, data, layout, ...rest).then(watch);
        };
    }
})();
