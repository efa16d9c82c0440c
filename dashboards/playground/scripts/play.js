// Reads a play, and returns the state of its hosts and messages at any time. The server describes
// the format in experiments/teaching/recorded_play.py.

export const START_MS = -1; // Before time 0, at which the first requests arrive.

const REFUSED_MS = 2; // So long a refused message stays visible.

export class Play {
    constructor(content, { label, colour }) {
        Object.assign(this, content, { label, colour });
        const [refused, empty] = [new Set(content.refused), new Set(content.empty)];
        this.messages = content.messages.map((row, at) => {
            const number = content.first + at;
            return { ...readMessage(row, number, refused.has(number)), isEmpty: empty.has(number) };
        });
        this.hosts = Array.from({ length: content.hosts }, (_, number) => number);
        this.ordersIds = this.messages.some((message) => message.kind === "BatchPayload");
    }

    // Return the states of the hosts that are up, those that are paused, and which links are cut.
    situation(time) {
        const states = new Map();
        for (const [at, host, state] of this.states) {
            if (at <= time || !states.has(host)) {
                states.set(host, state && readState(state));
            }
        }
        const paused = new Set();
        let cuts = [];
        for (const [at, event, target, detail] of this.faults) {
            const host = Number(target.split("-")[1]);
            if (at > time) {
                break;
            } else if (event === "pause") {
                paused.add(host);
            } else if (event === "resume" || event === "kill") {
                paused.delete(host);
            } else if (event === "cut") {
                const other = detail.match(/host (\d+)/);
                cuts.push([host, other && Number(other[1])]);
            } else if (event === "heal") {
                cuts = [];
            }
        }
        const isCut = (one, other) =>
            cuts.some(([a, b]) => (a === one && (b === null || b === other)) || (b === null && a === other));
        return { states, paused, isCut };
    }

    // Return the last moment of the story, as its time and text.
    moment(time) {
        return this.story.findLast(([at]) => at <= time) ?? [START_MS, ""];
    }

    answered(time) {
        return this.completed.findLast(([at]) => at <= time)?.[1] ?? 0;
    }

    moving(time) {
        return this.messages.filter((each) => each.left <= time && time < each.gone);
    }

    // Return the messages that left their hosts last, all at the same time.
    latest(time) {
        const last = this.messages.findLast((each) => each.isNotable && each.left <= time);
        const isTogether = (each) => each.isNotable && Math.abs(each.left - last.left) < 0.01;
        return last ? this.messages.filter(isTogether) : [];
    }

    sentBytes(time) {
        return this.bytes((each) => each.left <= time && !each.receiver.isClient);
    }

    waitingBytes(time) {
        return this.bytes((each) => each.sent <= time && time < each.left);
    }

    // Return the bytes that each host sends to other machines in the counted messages.
    bytes(isCounted) {
        const total = new Map();
        for (const message of this.messages) {
            if (!message.isLocal && !message.sender.isClient && isCounted(message)) {
                const { host } = message.sender;
                total.set(host, (total.get(host) ?? 0) + message.size);
            }
        }
        return total;
    }
}

function readState([view, leads, undecided, accepted, promises]) {
    const open = accepted.map(([instance, itsView, votes]) => ({ instance, view: itsView, votes: count(votes) }));
    return { view, leads, undecided, open, promises: count(promises) };
}

// Return how many hosts a number stands for: it has one bit for each.
function count(hosts) {
    return hosts.toString(2).replaceAll("0", "").length;
}

function readMessage([from, to, kind, size, sent, left, arrived, instance, view], number, isRefused) {
    const [sender, receiver] = [readEnd(from), readEnd(to)];
    const leaves = left ?? sent;
    const isLost = arrived === null;
    const arrives = arrived ?? leaves + 1;
    const isLocal = sender.host === receiver.host && !sender.isClient && !receiver.isClient;
    return {
        number,
        sender,
        receiver,
        kind,
        size,
        instance,
        view,
        sent,
        left: leaves,
        arrived: arrives,
        // Lost messages vanish half way.
        gone: isLost ? leaves + (arrives - leaves) / 2 : arrives + (isRefused ? REFUSED_MS : 0),
        middle: leaves + 0.45 * Math.min(1, arrives - leaves),
        isLost,
        isRefused,
        isLocal,
        isNotable: !isLocal && kind !== "Alive",
    };
}

function readEnd(address) {
    const [role, number] = address.split("-");
    const isClient = role === "client_actor";
    return { isClient, host: isClient ? null : Number(number) };
}
