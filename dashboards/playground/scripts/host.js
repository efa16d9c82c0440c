// Draws a host: its role, the last instances of its log, and the votes that it waits for.

import { svg } from "./elements.js";
import { bytes } from "./words.js";

export const WIDTH = 158;
export const HEIGHT = 60;

const SLOTS = 5; // Instances that are shown. They are the same for all hosts.
const OPEN_SLOTS = 2; // Those of them that no host knows to be decided.
const WAITING_BYTES = 1000; // Less than this is sent at once.
const BEHIND = SLOTS - OPEN_SLOTS; // Then none of the shown instances is decided here.

export class Host {
    constructor(number, [x, y], votesNeeded) {
        this.number = number;
        this.votesNeeded = votesNeeded;
        this.root = svg("g", {
            class: "host",
            transform: `translate(${x - WIDTH / 2} ${y - HEIGHT / 2})`,
            tabindex: 0,
            role: "button",
        });
        this.name = svg("text", { class: "name", x: 10, y: 21 });
        this.slots = Array.from({ length: SLOTS }, (_, at) => new Slot(10 + 28 * at));
        this.notes = [17, 33].map((below) =>
            svg("text", { class: "note", x: WIDTH / 2, y: HEIGHT + below, "text-anchor": "middle" }),
        );
        this.root.append(
            svg("rect", { class: "box", width: WIDTH, height: HEIGHT, rx: 9 }),
            this.name,
            ...this.slots.map((slot) => slot.root),
            ...this.notes,
        );
    }

    // Draw the state of this host, among the states of all.
    draw({ states, paused }, waiting) {
        const state = states.get(this.number);
        const up = [...states.values()].filter(Boolean);
        const newest = Math.max(...up.map((each) => each.view));
        const undecided = Math.max(0, ...up.map((each) => each.undecided));
        const isReplaced = up.some((each) => each.leads && each.view > state?.view);
        const role = roleOf(state, paused.has(this.number), isReplaced);
        const name = `host ${this.number}${role && `, ${role}`}`;
        if (this.name.textContent !== name) {
            this.name.textContent = name;
            this.root.setAttribute("aria-label", name);
            this.root.classList.toggle("leads", Boolean(state?.leads));
            this.root.classList.toggle("down", !state);
        }
        const first = Math.max(0, undecided - SLOTS + OPEN_SLOTS);
        this.slots.forEach((slot, at) => slot.draw(first + at, state, newest));
        const notes = state ? [this.votes(state, states.size), this.problem(state, undecided, waiting)] : [];
        const shown = notes.filter(Boolean);
        this.notes.forEach((note, at) => (note.textContent = shown[at] ?? ""));
    }

    // Return the votes for the first open instance of a leader, or the promises to a candidate.
    votes({ leads, view, open, promises }, hosts) {
        const [oldest] = leads ? open.filter((each) => each.view === view) : [];
        const [number, what] = oldest ? [oldest.votes, "votes"] : [promises, "promises"];
        const needed = this.votesNeeded ? `, ${this.votesNeeded} needed` : "";
        return number ? `${number} of ${hosts} ${what}${needed}` : "";
    }

    problem({ undecided }, newest, waiting) {
        if (waiting >= WAITING_BYTES) {
            return `${bytes(waiting)} queued`;
        }
        return newest - undecided > BEHIND ? `${newest - undecided} instances behind` : "";
    }
}

function roleOf(state, isPaused, isReplaced) {
    if (!state) {
        return "crashed";
    } else if (isPaused) {
        return "paused";
    } else if (state.leads) {
        return isReplaced ? "old leader" : "leader";
    }
    return state.promises ? "candidate" : "";
}

// One instance of a log.
class Slot {
    constructor(x) {
        this.box = svg("rect", { x, y: 30, width: 25, height: 20, rx: 3 });
        this.number = svg("text", { x: x + 12.5, y: 44, "text-anchor": "middle" });
        this.title = svg("title");
        this.root = svg("g", {}, this.box, this.number, this.title);
    }

    draw(instance, state, newest) {
        const what = whatIsKnown(instance, state, newest);
        const key = `${instance} ${what}`;
        if (this.key !== key) {
            this.key = key;
            this.root.setAttribute("class", `slot ${what}`);
            this.number.textContent = instance;
            this.title.textContent = `instance ${instance}: ${TITLES[what]}`;
        }
    }
}

function whatIsKnown(instance, state, newest) {
    if (!state) {
        return "lost";
    } else if (instance < state.undecided) {
        return "decided";
    }
    const accepted = state.open.find((each) => each.instance === instance);
    return !accepted ? "empty" : accepted.view < newest ? "accepted old" : "accepted";
}

const TITLES = {
    decided: "known to be chosen (committed)",
    accepted: "accepted, but not known to be chosen",
    "accepted old": "accepted in a lower ballot (term), and may be replaced",
    empty: "nothing accepted",
    lost: "the host is down",
};
