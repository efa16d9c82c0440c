// Reads a play, and returns the state of its hosts and messages at any time. The server describes
// the format in experiments/teaching/recorded_play.py.

export const START_MS = -1; // Before time 0, at which the first requests arrive.

const REFUSED_MS = 2; // So long a refused message stays visible.

export class Play {
    constructor(content, { label, colour }) {
        Object.assign(this, content, { label, colour });
        const refused = new Set(content.refused);
        this.messages = content.messages.map((row, at) => {
            const number = content.first + at;
            return readMessage(row, number, refused.has(number), content);
        });
        markRepeats(this.messages);
        this.hosts = Array.from({ length: content.hosts }, (_, number) => number);
        this.ordersIds = "BatchPayload" in content.kinds;
        this.captions = [...content.story, ...content.updates].sort(([one], [other]) => one - other);
        this.chosen = new Map(content.chosen.map(([at, instance, view, value]) => [instance, { at, view, value }]));
        this.ballots = this.messages.filter(({ kind }) => ["RequestVote", "VoteGranted", "VoteWithEntries"].includes(kind));
        this.longestTimeout = content.timers.reduce((most, [at, , expires]) => Math.max(most, (expires ?? at) - at), 1);
        this.replayed = { time: Infinity };
    }

    // Return the states of the hosts that are up, what each host stores, those that are paused, and
    // which links are cut.
    situation(time) {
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
        return { ...this.replay(time), paused, isCut };
    }

    // Apply the states up to a time. While time advances, only the new ones are applied.
    replay(time) {
        if (time < this.replayed.time) {
            this.replayed = { next: 0, states: new Map(), stored: new Map() };
        }
        const { replayed } = this;
        const { states, stored } = replayed;
        for (; replayed.next < this.states.length; replayed.next += 1) {
            const [at, host, row] = this.states[replayed.next];
            if (at > time && states.has(host)) {
                break;
            }
            const [before, state] = [states.get(host), row && readState(row)];
            states.set(host, state);
            if (state) {
                const log = before ? stored.get(host).log : new Map();
                before?.open.forEach(({ instance }) => log.delete(instance));
                [...state.open, ...state.learned].forEach((cell) => log.set(cell.instance, cell));
                stored.set(host, { view: state.view, undecided: state.undecided, log });
            }
        }
        replayed.time = time;
        return { time, states, stored };
    }

    // Return whether a quorum has accepted what a cell holds, whoever knows that.
    isChosen({ instance, view, value }, time) {
        const chosen = this.chosen.get(instance);
        return chosen?.at <= time && chosen.value === value && (!this.is_raft || chosen.view === view);
    }

    // Return the candidate for which a host of Raft has voted in a term, if it has.
    vote(host, term, time) {
        const cast = this.ballots.findLast(({ sender, view, sent }) => sender.host === host && view === term && sent <= time);
        return cast && (cast.kind === "RequestVote" ? host : cast.receiver.host);
    }

    // Return how long the election timer of a host has left, or null if it does not run.
    timeLeft(host, time) {
        const expires = this.timers.findLast(([at, its]) => at <= time && its === host)?.[2] ?? null;
        return expires === null ? null : Math.max(0, expires - time);
    }

    // Return the host to which the clients have last sent, if they all use the same.
    clientsHost(time) {
        const isSent = ({ kind, sent }) => kind === "Requests" && sent <= time;
        return this.clients_follow_leader ? this.messages.findLast(isSent)?.receiver.host : undefined;
    }

    // Return the caption of a time, and since when it is shown.
    moment(time) {
        return this.captions.findLast(([at]) => at <= time) ?? [START_MS, ""];
    }

    answered(time) {
        return this.completed.findLast(([at]) => at <= time)?.[1] ?? 0;
    }

    moving(time) {
        return this.messages.filter((each) => each.left <= time && time < each.gone);
    }

    // Return those of the messages in transit that left their hosts last, all at the same time.
    latest(time) {
        const last = this.moving(time).findLast((each) => each.isNotable && time < each.arrived);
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

function readState([view, leads, undecided, accepted, promises, learned, note]) {
    return {
        view,
        leads,
        undecided,
        note,
        promises: count(promises),
        open: accepted.map(([instance, its, votes, value]) => ({ instance, view: its, votes: count(votes), value })),
        learned: learned.map(([instance, its, value]) => ({ instance, view: its, value, isLearned: true })),
    };
}

// Return how many hosts a number stands for: it has one bit for each.
function count(hosts) {
    return hosts.toString(2).replaceAll("0", "").length;
}

function readMessage(row, number, isRefused, { kinds, contents, answered_ms }) {
    const [from, to, kind, size, sent, left, arrived, content] = row;
    const fields = Object.fromEntries(kinds[kind][0].map((name, at) => [name, contents[content][at]]));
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
        fields,
        instance: fields.instance ?? null,
        view: fields.view ?? fields.term ?? null,
        sent,
        left: leaves,
        arrived: arrives,
        // Lost messages vanish half way.
        gone: isLost ? leaves + (arrives - leaves) / 2 : arrives + (isRefused ? REFUSED_MS : 0),
        middle: leaves + 0.45 * Math.min(1, arrives - leaves),
        isLost,
        isRefused,
        isLocal,
        // Clients test a silent host with their last request, even if that was answered.
        isProbe: kind === "Requests" && sent > (answered_ms ?? Infinity),
        isRepeat: false,
        isNotable: !isLocal && kind !== "Alive",
    };
}

// Acknowledgements and probes are repeated while a host is silent. Like heartbeats, they are not
// narrated, unless one arrives after its predecessor was lost.
function markRepeats(messages) {
    const latest = new Map();
    for (const message of messages.filter(({ kind, isProbe }) => kind === "BatchAck" || isProbe)) {
        const link = JSON.stringify([message.sender, message.receiver]);
        const before = latest.get(link);
        message.isRepeat = JSON.stringify(before?.fields) === JSON.stringify(message.fields);
        message.isNotable &&= !message.isRepeat || (before.isLost && !message.isLost);
        latest.set(link, message);
    }
}

function readEnd(address) {
    const isClient = address === "clients";
    return { isClient, host: isClient ? null : Number(address.slice(1)) };
}
