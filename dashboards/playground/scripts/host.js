// Draws a host: its role, its ballot or its term and vote, some instances of its log, its election
// timer, and the votes that it waits for.

import { svg } from "./elements.js";
import { bytes, terms } from "./words.js";

export const WIDTH = 176;
export const HEIGHT = 86;

const SLOTS = 5; // Instances that are shown. They are the same for all hosts.
const LEARNED_SLOTS = 3; // Those of them that some host has learned.
const WAITING_BYTES = 1000; // Less than this is sent at once.
const LATE_MS = 4; // A round of consensus is faster.
const NAMED = /\b(?:instance|instances from|entry|entries up to|index) (\d+)/gi;
const LEFT = 9; // The margin inside a host.
const INNER = WIDTH - 2 * LEFT;

// Return the instances that all hosts show: those that `captions` name, an older one that a host has
// still open or that a late proposal is for, because there logs may disagree, and the latest ones.
export function shownInstances(play, { states, time }, captions) {
    const up = [...states.values()].filter(Boolean);
    const undecided = Math.max(0, ...up.map((each) => each.undecided));
    const proposed = up.flatMap(({ open }) => open.filter(({ value }) => value !== "no-op").map(({ instance }) => instance));
    const ahead = Math.min(undecided - 1, Math.max(0, ...proposed) - (SLOTS - 1));
    const first = Math.max(play.first_instance, undecided - LEARNED_SLOTS, ahead);
    const late = play.moving(time).filter((each) => "value" in each.fields && each.arrived - each.left > LATE_MS);
    const older = [...up.map(({ open }) => open[0]?.instance), ...late.map((each) => each.instance)];
    const isInPlay = (instance) => Number.isInteger(instance) && instance >= play.first_instance;
    const oldest = Math.min(first, ...older.filter(isInPlay));
    const named = [...captions.matchAll(NAMED)].map(([, number]) => Number(number)).filter(isInPlay);
    const latest = Array.from({ length: SLOTS - 1 }, (_, at) => first + at + 1);
    const byPriority = oldest < first ? [...named, oldest, ...latest] : [...named, ...latest, first];
    return [...new Set(byPriority)].slice(0, SLOTS).sort((one, other) => one - other);
}

// Fill a text with a value and, below the line, its ballot or term.
export function label(text, value, view) {
    const below = view === null || view === undefined ? [] : [svg("tspan", { class: "view", dy: 3 }, view)];
    text.replaceChildren(value === "no-op" ? "∅" : value, ...below);
}

export class Host {
    // Below the host there is room for so many `notes`.
    constructor(number, [x, y], play, notes) {
        Object.assign(this, { number, play });
        this.root = svg("g", {
            class: "host",
            transform: `translate(${x - WIDTH / 2} ${y - HEIGHT / 2})`,
            tabindex: 0,
            role: "button",
        });
        this.name = svg("text", { class: "name", x: LEFT, y: 17 });
        this.ballot = svg("text", { class: "ballot", x: LEFT, y: 32 });
        this.slots = Array.from({ length: SLOTS }, (_, at) => new Slot(LEFT + 32 * at, play));
        this.left = svg("rect", { class: "left", x: LEFT, y: 77, height: 4, rx: 2 });
        const track = svg("rect", { class: "track", x: LEFT, y: 77, width: INNER, height: 4, rx: 2 });
        this.timer = svg("g", { class: "timer" }, svg("title"), track, this.left);
        this.notes = [15, 30]
            .slice(0, notes)
            .map((below) => svg("text", { class: "note", x: WIDTH / 2, y: HEIGHT + below, "text-anchor": "middle" }));
        this.root.append(
            svg("rect", { class: "box", width: WIDTH, height: HEIGHT, rx: 9 }),
            this.name,
            this.ballot,
            ...this.slots.map((slot) => slot.root),
            this.timer,
            ...this.notes,
        );
    }

    // Draw the state of this host, among the states of all.
    draw({ time, states, stored, paused }, instances, waiting) {
        const [state, disk] = [states.get(this.number), stored.get(this.number)];
        const up = [...states.values()].filter(Boolean);
        const isReplaced = up.some((each) => each.leads && each.view > state?.view);
        const role = roleOf(state, paused.has(this.number), isReplaced);
        const name = `host ${this.number}${role && `, ${role}`}`;
        if (this.name.textContent !== name) {
            this.name.textContent = name;
            this.root.setAttribute("aria-label", name);
            this.root.classList.toggle("leads", Boolean(state?.leads));
            this.root.classList.toggle("down", !state);
        }
        this.ballot.textContent = state?.note || this.promise(disk, time);
        this.slots.forEach((slot, at) => {
            const isApart = instances[at] + 1 < instances[at + 1];
            slot.draw(instances[at], this.number, disk, time, isApart);
        });
        this.drawTimer(state ? this.play.timeLeft(this.number, time) : null);
        const undecided = Math.max(0, ...up.map((each) => each.undecided));
        const notes = state ? [queue(waiting), this.votes(state), lag(undecided - state.undecided)] : [];
        const shown = notes.filter(Boolean);
        this.notes.forEach((note, at) => (note.textContent = shown[at] ?? ""));
    }

    // Return the ballot that this host has promised, or its term and its vote.
    promise(disk, time) {
        const { play, number } = this;
        if (!disk || !play.has_ballots) {
            return "";
        } else if (!play.is_raft) {
            return `promised ballot ${disk.view}`;
        }
        const vote = play.vote(number, disk.view, time);
        return `term ${disk.view}, ${vote === undefined ? "no vote cast" : `voted for ${vote === number ? "itself" : `host ${vote}`}`}`;
    }

    drawTimer(left) {
        this.timer.style.display = left === null ? "none" : "";
        if (left !== null) {
            this.timer.classList.toggle("expired", left === 0);
            this.timer.firstChild.textContent = `election timer: ${left ? `${left.toFixed(0)} ms left` : "expired"}`;
            this.left.setAttribute("width", INNER * Math.min(1, left / this.play.longestTimeout));
        }
    }

    // Return the votes for the first open proposal of this host, or those for it as a candidate.
    votes({ view, open, promises }) {
        const { hosts, is_raft, has_ballots, votes_needed } = this.play;
        const oldest = open.find((each) => each.votes && (!has_ballots || each.view === view));
        const [forValue, forLeader] = is_raft ? ["copies", "votes"] : ["votes", "promises"];
        const [number, what] = oldest ? [oldest.votes, forValue] : [promises, forLeader];
        return number ? `${number} of ${hosts.length} ${what}${votes_needed ? `, ${votes_needed} needed` : ""}` : "";
    }
}

function queue(waiting) {
    return waiting >= WAITING_BYTES ? `${bytes(waiting)} queued` : "";
}

function lag(behind) {
    return behind > LEARNED_SLOTS ? `${behind} instances behind` : "";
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

// One instance of a log: its number, and below it the value with its ballot or term.
class Slot {
    constructor(x, play) {
        this.play = play;
        this.index = svg("text", { class: "index", x: x + 15, y: 46, "text-anchor": "middle" });
        this.value = svg("text", { class: "value", x: x + 15, y: 65, "text-anchor": "middle" });
        this.title = svg("title");
        const box = svg("rect", { x: x + 1, y: 50, width: 28, height: 22, rx: 3 });
        this.root = svg("g", {}, box, this.index, this.value, this.title);
    }

    draw(instance, host, disk, time, isApart) {
        const { play } = this;
        const cell = disk?.log.get(instance);
        const isLearned = cell?.isLearned || instance < disk?.undecided;
        const what = isLearned ? "decided" : !cell ? "empty" : play.isChosen(cell, time) ? "chosen" : "accepted";
        const isOwn = play.owners[instance - play.first_instance] === host;
        const key = [instance, what, cell?.value, cell?.view, isApart].join();
        if (this.key !== key) {
            this.key = key;
            this.root.setAttribute("class", `slot ${what}${isOwn ? " own" : ""}`);
            this.index.textContent = `${isOwn ? "▾" : ""}${instance}${isApart ? "…" : ""}`;
            label(this.value, cell?.value ?? (isLearned ? "✓" : ""), cell?.view);
            const words = terms(play);
            const view = cell && cell.view !== null ? ` of ${words.view} ${cell.view}` : "";
            this.title.textContent = `${words.instance} ${instance}: ${cell ? `${cell.value}${view}, ` : ""}${words[what]}`;
        }
    }
}
