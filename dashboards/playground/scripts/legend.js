// Explains the marks of the picture, in the words of the protocols that are shown.

import { element, svg } from "./elements.js";
import { label } from "./host.js";
import { terms } from "./words.js";

// Return one element for each mark. The samples have the classes of the marks themselves.
export function legend(plays) {
    const said = (key) => [...new Set(plays.map((play) => terms(play)[key]))].join(" / ");
    const hasBallots = plays.some((play) => play.has_ballots);
    const entries = [
        [cell("accepted", "A", 2), `value A, ${said("view")} 2: ${said("accepted")}`],
        [cell("chosen", "A", 2), said("chosen")],
        [cell("decided", "A", 2), said("decided")],
        [cell("accepted", "no-op"), "no-op"],
        !hasBallots && [cell("decided", "✓"), "learned, value not shown"],
        plays.some((play) => play.owners.length) && [svg("text", { x: 10, y: 15 }, "▾"), "own instance"],
        hasBallots && [timer(), "election timer, red if expired"],
        [dot("", 10, "A", 2), `proposal of A, ${said("view")} 2`],
        [dot("requests", 8), "carries requests"],
        hasBallots && [dot("election", 8, "2"), `election, ${said("view")} 2`],
        [dot("", 4.5), "other message"],
        [dot("heartbeat", 3), "heartbeat"],
        [dot("refused", 6), "rejected"],
        [dot("lost", 6), "lost"],
        [svg("g", { class: "cut" }, svg("line", { class: "link", x1: 2, x2: 28, y1: 11, y2: 11 })), "cut link"],
    ];
    const sample = (mark) => svg("svg", { viewBox: "0 0 30 22", "aria-hidden": true }, mark);
    return [
        ...entries.filter(Boolean).map(([mark, text]) => element("span", {}, sample(mark), text)),
        element("span", {}, element("b", { class: "fault" }, "!"), "fault"),
        element("span", {}, element("b", {}, "❙"), "reply"),
    ];
}

function cell(kind, value, view) {
    const text = svg("text", { class: "value", x: 15, y: 15, "text-anchor": "middle" });
    label(text, value, view);
    return svg("g", { class: `sample ${kind}` }, svg("rect", { x: 1, y: 1, width: 28, height: 20, rx: 3 }), text);
}

function timer() {
    const bar = (name, width) => svg("rect", { class: name, y: 9, width, height: 4, rx: 2 });
    return svg("g", { class: "timer" }, bar("track", 30), bar("left", 18));
}

function dot(kind, r, value = "", view = null) {
    const text = svg("text", { y: 4, "text-anchor": "middle" });
    label(text, value, view);
    return svg("g", { class: `dot ${kind}`, transform: "translate(19 11)" }, svg("circle", { r }), text);
}
