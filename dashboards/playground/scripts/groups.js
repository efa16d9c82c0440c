// Shows a play with several Raft groups. A host has a cell for each of its groups instead of one
// log, and a message has the colour of its group. experiments/extras/teaching/recorded_groups.py describes
// the format.

import { element, svg } from "./elements.js";
import { HEIGHT, WIDTH } from "./host.js";
import { Mark } from "./message.js";
import { Play } from "./play.js";
import { Stage } from "./stage.js";
import { bytes } from "./words.js";

const MARGIN = 9; // Inside a host.
const CELL_WIDTH_MAX = 32;
const QUEUED_BYTES_MIN = 1000; // Less than this is sent at once.
const LABELLED_RADIUS = 10; // A smaller message has no room for the number of its group.

export class GroupPlay extends Play {
    constructor(content, { label, colour }) {
        super(content, { label: `Multi-${label}`, colour });
    }

    // Return for each host its members by group: in `states` if it is up, and always in `stored`.
    replay(time) {
        const states = new Map();
        const stored = new Map(this.hosts.map((host) => [host, new Map()]));
        for (const [at, host, group, member] of this.members) {
            if (at > time) {
                break;
            }
            if (member) {
                const [role, term, commitIndex] = member;
                stored.get(host).set(group, { role, term, commitIndex });
            }
            states.set(host, member && stored.get(host));
        }
        return { time, states, stored };
    }
}

export class GroupStage extends Stage {
    createHost(number) {
        return new GroupHost(number, this.place({ host: number }), this.play, this.notes);
    }

    createMark(onClick) {
        return new GroupMark(this.play, onClick);
    }

    drawHosts(now, { sent, waiting }) {
        this.boxes.forEach((box, host) => box.draw(now, sent.get(host) ?? 0, waiting.get(host) ?? 0));
    }

    // A host has several replicas, so the verdict does not count them.
    showSafety(time, up) {
        super.showSafety(time, up);
        if (this.play.safety === "ok") {
            this.find(".safe").textContent = "✓ replicas agree";
        }
    }
}

// Return one element for each mark of the picture.
export function groupLegend() {
    const cell = (role) => {
        const sample = new Cell(0, 0, 30, 1);
        sample.draw({ role, term: 0, commitIndex: 4 });
        return sample.root;
    };
    const dot = (kind, r, text = "") =>
        svg(
            "g",
            { class: `dot ${kind}`, transform: "translate(19 11)" },
            svg("circle", { r }),
            svg("text", { y: 4, "text-anchor": "middle" }, text),
        );
    const cut = svg("g", { class: "cut" }, svg("line", { class: "link", x1: 2, x2: 28, y1: 11, y2: 11 }));
    const entries = [
        [cell("leader"), "leader of a group, commit index 4"],
        [cell("follower"), "follower, commit index 4"],
        [dot("grouped group-2", 10, "2"), "requests or entries of group 2"],
        [dot("grouped group-2", 4.5), "other message of that group"],
        [dot("election", 9, "2"), "election in group 2"],
        [dot("heartbeat", 3), "heartbeat"],
        [dot("refused", 6), "rejected"],
        [dot("lost", 6), "lost"],
        [cut, "cut link"],
    ];
    const sample = (mark) => svg("svg", { viewBox: "0 0 30 24", "aria-hidden": true }, mark);
    return [
        ...entries.map(([mark, text]) => element("span", {}, sample(mark), text)),
        element("span", {}, element("b", { class: "fault" }, "!"), "fault"),
        element("span", {}, element("b", {}, "❙"), "reply"),
    ];
}

class GroupHost {
    // Below the host there is room for so many `notes`.
    constructor(number, [x, y], play, notes) {
        this.number = number;
        this.name = svg("text", { class: "name", x: MARGIN, y: 17 });
        this.roles = svg("text", { class: "roles", x: MARGIN, y: 33 });
        this.notes = [15, 30]
            .slice(0, notes)
            .map((below) => svg("text", { class: "note", x: WIDTH / 2, y: HEIGHT + below, "text-anchor": "middle" }));
        this.root = svg(
            "g",
            { class: "host", transform: `translate(${x - WIDTH / 2} ${y - HEIGHT / 2})`, tabindex: 0, role: "button" },
            svg("rect", { class: "box", width: WIDTH, height: HEIGHT, rx: 9 }),
            this.name,
            this.roles,
            ...this.notes,
        );
        // A group has the same place on all hosts, and leaves a gap on those that do not store it.
        const width = Math.min(CELL_WIDTH_MAX, (WIDTH - 2 * MARGIN) / play.groups.length);
        this.cells = new Map();
        play.groups.forEach((hosts, group) => {
            if (hosts.includes(number)) {
                const left = MARGIN + width * group;
                const heading = svg("text", { class: "group-name", x: left + width / 2, y: 50, "text-anchor": "middle" }, `g${group}`);
                this.cells.set(group, new Cell(group, left, width, 55));
                this.root.append(heading, this.cells.get(group).root);
            }
        });
    }

    // Draw this host among the states of all, with the bytes that it has sent and that wait.
    draw({ states, stored, paused }, sent, waiting) {
        const isUp = Boolean(states.get(this.number));
        let name = `host ${this.number}`;
        if (!isUp) {
            name += ", crashed";
        } else if (paused.has(this.number)) {
            name += ", paused";
        }
        const roles = isUp ? describeRoles(this.number, states) : "";
        this.name.textContent = name;
        this.roles.textContent = roles;
        this.root.setAttribute("aria-label", roles ? `${name}, ${roles}` : name);
        this.root.classList.toggle("down", !isUp);
        for (const [group, cell] of this.cells) {
            const member = stored.get(this.number).get(group);
            cell.draw(isUp ? member : { ...member, role: "crashed" });
        }
        const notes = [`${bytes(sent)} sent`, isUp && waiting >= QUEUED_BYTES_MIN ? `${bytes(waiting)} queued` : ""];
        this.notes.forEach((note, at) => (note.textContent = notes[at]));
    }
}

// Return which groups a host leads or, if none, in which it is an old leader or a candidate.
function describeRoles(host, states) {
    const members = states.get(host);
    const groupsAs = (role) => [...members.keys()].filter((group) => members.get(group).role === role).sort();
    const isReplaced = (group) =>
        [...states.values()]
            .map((others) => others?.get(group))
            .some((other) => other?.role === "leader" && other.term > members.get(group).term);
    const [words, groups] = [
        ["leads", groupsAs("leader").filter((group) => !isReplaced(group))],
        ["old leader of", groupsAs("leader")],
        ["candidate in", groupsAs("candidate")],
    ].find(([, found]) => found.length) ?? ["leads no group", []];
    if (groups.length > 1) {
        const list = `${words} groups ${groups.join(", ")}`;
        return list.length > "leads groups 0, 1, 2".length ? `${words} ${groups.length} groups` : list;
    }
    return groups.length ? `${words} group ${groups[0]}` : words;
}

// The replica of one group on one host. It shows its commit index, and is filled if it leads.
class Cell {
    constructor(group, x, width, y) {
        this.group = group;
        this.title = svg("title");
        this.value = svg("text", { class: "value", x: x + width / 2, y: y + 15.5, "text-anchor": "middle" });
        const box = svg("rect", { x: x + 1, y, width: width - 3, height: 22, rx: 3 });
        this.root = svg("g", {}, box, this.value, this.title);
    }

    draw({ role, term, commitIndex }) {
        this.root.setAttribute("class", `member ${role} group-${this.group}`);
        this.value.textContent = commitIndex;
        this.title.textContent = `group ${this.group}: ${role}, term ${term}, commit index ${commitIndex}`;
    }
}

class GroupMark extends Mark {
    draw(message, place) {
        const isNew = message && message !== this.message;
        super.draw(message, place);
        if (isNew && "group" in message.fields) {
            const [, circle, text] = this.root.children;
            this.root.classList.add("grouped", `group-${message.fields.group}`);
            const carriesRequests = message.kind === "Requests" || Boolean(message.fields.value);
            const isLabelled = carriesRequests || text.textContent !== ""; // An election has a label.
            text.textContent = isLabelled ? message.fields.group : "";
            if (isLabelled) {
                circle.setAttribute("r", Math.max(LABELLED_RADIUS, Number(circle.getAttribute("r"))));
            }
        }
    }
}
