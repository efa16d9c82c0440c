// The lessons as a path: where the reader is, and the next step.

import { button, element } from "./elements.js";

export class Path {
    // `onLesson` gets the lesson to which the reader goes.
    constructor(lessons, onLesson) {
        Object.assign(this, { lessons, onLesson });
        this.at = 0;
        this.list = element("select", { name: "lesson", "aria-label": "Lesson" });
        const option = (lesson) => new Option(`${lessons.indexOf(lesson) + 1}/${lessons.length} ${lesson.name}`, lesson.key);
        for (const [label, ofPart] of Map.groupBy(lessons, ({ part }) => part)) {
            this.list.append(element("optgroup", { label }, ...ofPart.map(option)));
        }
        // What is clicked keeps no focus. Otherwise, the space bar would click it again.
        this.list.onpointerdown = this.list.onkeydown = ({ key }) => (this.isClicked = !key);
        this.list.onchange = () => {
            onLesson(lessons.find(({ key }) => key === this.list.value));
            if (this.isClicked) {
                this.list.blur();
            }
        };
        this.previous = button("‹", () => this.go(-1), { "aria-label": "Previous lesson", title: "Previous lesson" });
        this.ahead = element("span", { class: "wide" });
        this.next = button("Next", () => this.go(1), { class: "onward" });
        this.next.append(this.ahead, " ›");
        this.previous.onmousedown = this.next.onmousedown = (event) => event.preventDefault();
        this.root = element("nav", { class: "path", "aria-label": "Lessons" }, this.previous, this.list, this.next);
    }

    go(steps) {
        const lesson = this.lessons[this.at + steps];
        if (lesson) {
            this.onLesson(lesson);
        }
    }

    show(lesson) {
        this.at = this.lessons.indexOf(lesson);
        this.list.value = lesson.key;
        const next = this.lessons[this.at + 1];
        this.previous.disabled = this.at < 1;
        this.next.disabled = !next;
        this.ahead.textContent = next ? `: ${next.name}` : "";
    }

    // Point to the next step once a play has ended.
    draw(hasEnded) {
        this.next.classList.toggle("due", hasEnded && !this.next.disabled);
    }
}
