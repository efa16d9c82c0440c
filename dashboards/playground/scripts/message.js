// A message in transit: its mark, and the card that a click on it shows.

import { element, svg } from "./elements.js";
import { label } from "./host.js";
import { bytes, describe, named } from "./words.js";

const LARGE_BYTES = 300; // Larger messages carry requests, others ids and votes.
const ELECTION = new Set([
    ...["Prepare", "PrepareOk", "PreVote", "PreVoteOk"],
    ...["RequestVote", "VoteGranted", "VoteRefused", "VoteWithEntries"],
]);

// The name and the phase of each message in "Paxos Made Simple", and in the Raft paper.
const PAXOS = {
    Prepare: ["prepare request", "phase 1a"],
    PrepareOk: ["promise", "phase 1b"],
    Propose: ["accept request", "phase 2a"],
    Accept: ["accepted", "phase 2b"],
};
const RAFT = {
    PreVote: ["PreVote", "before an election"],
    PreVoteOk: ["pre-vote granted", "before an election"],
    RequestVote: ["RequestVote", "leader election"],
    VoteGranted: ["vote granted", "leader election"],
    VoteRefused: ["vote refused", "leader election"],
    VoteWithEntries: ["vote granted", "leader election"],
    AppendEntries: ["AppendEntries", "log replication"],
    AppendOk: ["AppendEntries succeeded", "log replication"],
    AppendRejected: ["AppendEntries failed", "log replication"],
    Accept: ["AppendEntries succeeded", "log replication"], // Through a relay.
    TimeoutNow: ["TimeoutNow", "leadership transfer"],
};
const BOTH = {
    Alive: ["heartbeat", "failure detection"],
    Requests: ["requests of clients", "before consensus"],
    Replies: ["replies to clients", "after execution"],
    Redirect: ["redirect of clients", "before consensus"],
    Decide: ["announcement of decisions", "learning"],
    CatchUpQuery: ["request for missed decisions", "learning"],
    CatchUpResponse: ["missed decisions", "learning"],
};

// What the papers call the fields. A function also converts the number; null hides the field.
const last = (name) => (end) => [name, end - 1];
const SHARED_FIELDS = { epochs: null, has_leader: "has a leader", silent: "suspects", are_copies: "retransmitted" };
const PAXOS_FIELDS = {
    view: "ballot",
    first: "from instance",
    undecided: last("learned up to instance"),
    executed: last("executed up to instance"),
};
const RAFT_FIELDS = {
    view: "term",
    instance: "index",
    leader_id: "leaderId",
    prev_log_index: "prevLogIndex",
    prev_log_term: "prevLogTerm",
    leader_commit: "leaderCommit",
    match_index: "matchIndex",
    conflict_index: "conflictIndex",
    last_log_index: "lastLogIndex",
    last_log_term: "lastLogTerm",
    commit_index: "commitIndex",
    is_forced: "forced",
    undecided: last("commitIndex"),
    executed: last("lastApplied"),
};
const LAST_ENTRY = { instance: null, value: null, entry_term: null }; // For the mark, not on the wire.

export class Mark {
    constructor(play, onClick) {
        this.play = play;
        this.root = svg("g", {}, svg("title"), svg("circle"), svg("text", { y: 4, "text-anchor": "middle" }));
        this.root.onpointerdown = (event) => {
            event.stopPropagation();
            onClick(event, play, this.message);
        };
    }

    // Show a message at a place, or nothing.
    draw(message, place) {
        this.root.style.display = message ? "" : "none";
        if (message) {
            this.root.setAttribute("transform", `translate(${place})`);
        }
        if (message && message !== this.message) {
            this.message = message;
            const { kind, size, view, fields, isLost, isRefused } = message;
            const [title, circle, text] = this.root.children;
            const isElection = ELECTION.has(kind) && view !== null;
            const value = /^([A-Z]+|no-op)$/.exec(fields.value ?? fields.requests)?.[0];
            label(text, isElection ? String(view) : (value ?? ""), value && (fields.entry_term ?? view));
            const type = size > LARGE_BYTES && !isElection ? "requests" : isElection ? "election" : kind === "Alive" ? "heartbeat" : "";
            const least = value ? 11 : isElection ? 9 : kind === "Alive" ? 3 : 4.5;
            circle.setAttribute("r", type === "requests" ? Math.max(least, Math.min(17, 5 + Math.sqrt(size) / 10)) : least);
            this.root.setAttribute("class", `message dot ${isLost ? "lost" : isRefused ? "refused" : type}`);
            title.textContent = describe([message], this.play);
        }
    }
}

// Return the name, the phase and the fields of a message.
export function card(message, play) {
    const { kind, sender, receiver, size, isLost, isRefused } = message;
    const [, about] = play.kinds[kind];
    const [name, phase] = (about === null && { ...BOTH, ...(play.is_raft ? RAFT : PAXOS) }[kind]) || [kind];
    const fate = isLost ? ", lost" : isRefused ? ", rejected" : "";
    const route = `From ${named([sender.host])} to ${named([receiver.host])}, ${bytes(size)}${fate}.`;
    const rows = fieldsOf(message, play).flatMap(([field, value]) => [element("dt", {}, field), element("dd", {}, value)]);
    return element(
        "div",
        { class: "card" },
        element("p", {}, element("b", {}, name[0].toUpperCase() + name.slice(1)), phase ? `: ${phase}` : ""),
        element("p", { class: "about" }, `${route} ${about || (name === kind ? "" : `In the code: ${kind}.`)}`),
        element("dl", {}, ...rows),
    );
}

function fieldsOf({ fields }, play) {
    const ofPaper = play.is_raft ? { ...RAFT_FIELDS, ...("entry_term" in fields && LAST_ENTRY) } : PAXOS_FIELDS;
    const names = play.has_ballots ? { ...SHARED_FIELDS, ...ofPaper } : SHARED_FIELDS;
    return Object.entries(fields)
        .filter(([field]) => names[field] !== null)
        .map(([field, value]) => (typeof names[field] === "function" ? names[field](value) : [names[field] ?? field, value]));
}
