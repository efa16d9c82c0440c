// The timeline: a slider, with marks for replies and for what was done to hosts and messages.

import { button, element } from "./elements.js";
import { START_MS } from "./play.js";

const CLOSE_PERCENT = 2; // Marks that are closer together become one.

export class Timeline {
    // `onSeek` gets the time of the slider, `onMark` a click and the interventions of its mark.
    constructor(root, { onSeek, onMark }) {
        this.root = root;
        this.onMark = onMark;
        this.marks = element("div", { class: "marks" });
        this.ticks = element("div", { class: "ticks" });
        this.slider = element("input", { type: "range", "aria-label": "Time", step: "any" });
        this.slider.oninput = () => onSeek(Number(this.slider.value));
        root.append(this.marks, this.slider, this.ticks);
    }

    show(plays, duration, interventions) {
        Object.assign(this.slider, { min: START_MS, max: duration });
        const place = (time) => (100 * (time - START_MS)) / (duration - START_MS);
        this.ticks.replaceChildren(
            ...plays.map((play) => {
                const places = new Set(play.completed.map(([at]) => place(at).toFixed(1)));
                const row = element("div", { style: `--protocol:${play.colour}`, title: `${play.label}: replies` });
                row.append(...[...places].map((at) => element("i", { style: `left:${at}%` })));
                return row;
            }),
        );
        const groups = [];
        for (const each of interventions.toSorted((one, other) => one.at - other.at)) {
            const last = groups.at(-1);
            if (last && place(each.at) - place(last[0].at) < CLOSE_PERCENT) {
                last.push(each);
            } else {
                groups.push([each]);
            }
        }
        this.marks.replaceChildren(...groups.map((group) => this.mark(group, place(group[0].at))));
    }

    mark(group, place) {
        const names = group.map(({ name, at }) => `${name} at ${Number(at.toFixed(2))} ms`).join(", ");
        return button(group.length > 1 ? group.length : "!", (event) => this.onMark(event, group), {
            style: `left:${place}%`,
            title: names,
            "aria-label": names,
        });
    }

    draw(time) {
        this.slider.value = time;
    }
}
