// Describes messages in the terms of the textbooks: ballots and phases for Paxos, terms and entries for
// Raft. The story of a whole play comes from experiments/teaching/narrator.py.

const PAXOS = {
    view: "ballot",
    instance: "instance",
    empty: "nothing accepted",
    accepted: "accepted",
    chosen: "chosen, not yet learned",
    decided: "learned",
};
const RAFT = {
    view: "term",
    instance: "index",
    empty: "no entry",
    accepted: "stored",
    chosen: "committed, not yet known",
    decided: "known committed",
};

// Return what the paper of a protocol calls views, instances, and the states of a cell.
export function terms(play) {
    return play.is_raft ? RAFT : PAXOS;
}

const value = (m, play) => (m.value === "no-op" ? "a no-op" : `${m.value}${play.ordersIds ? " (only batch ids)" : ""}`);

// Return what an AppendEntries carries.
function entries(m, play) {
    if (m.instance > m.prev_log_index + 1) {
        return `entries ${m.prev_log_index + 1} to ${m.instance}`;
    }
    return m.value ? `${value(m, play)} as entry ${m.instance}` : "no entries";
}

const votes = (m) => `${m.from} ${m.are("votes", "vote")} for ${m.to} in term ${m.term}.`;

const relays = (m, play) => `${m.from} sends ${value(m, play)} to ${m.to}, to be relayed: ${m.bytes}.`;

const relayed = (m, play) => `${m.from} relays ${value(m, play)} to ${m.to}.`;

const SENTENCES = {
    Requests: (m) =>
        m.isProbe
            ? `No request is waiting. A client repeats its answered one, to find out whether ${m.to} is back.`
            : `Requests go to ${m.to}: ${m.bytes}.`,
    Redirect: (m) => `${m.from} is not the leader, so it redirects the clients.`,
    BatchPayload: (m) => `${m.from} ${m.are("disseminates", "disseminate")} a batch of requests to ${m.to}: ${m.bytes}.`,
    BatchAck: (m) => `${m.from} ${m.are("acknowledges", "acknowledge")} the batch to ${m.to}${m.isRepeat ? " again" : ""}.`,
    BatchStatus: (m) => `${m.from} ${m.are("reports", "report")} to ${m.to} which replicas store the batch.`,
    Propose: (m, play) => `Phase 2a: ${m.from} proposes ${value(m, play)} in instance ${m.instance} with ballot ${m.view} to ${m.to}, ${m.bytes}.`,
    AppendEntries: (m, play) => `AppendEntries: ${m.from} sends ${entries(m, play)} to ${m.to}, ${m.bytes}.`,
    AppendOk: (m) => `${m.from} ${m.are("acknowledges", "acknowledge")} entry ${m.match_index}.`,
    AppendRejected: (m) => `${m.from} ${m.are("answers", "answer")} ${m.to} that AppendEntries has failed.`,
    Relay: relays,
    RelayEntry: relays,
    RelayedPropose: relayed,
    RelayedAppend: relayed,
    Votes: (m) => `${m.from} ${m.are("sends the votes of its group", "send the votes of their groups")} to ${m.to}.`,
    Accept: (m, play) =>
        play.is_raft
            ? `${m.from} ${m.are("acknowledges", "acknowledge")} entry ${m.instance}.`
            : `Phase 2b: ${m.from} ${m.are("has", "have")} accepted the value of ballot ${m.view} in instance ${m.instance}.`,
    Decide: (m, play) =>
        `${m.from} announces to ${m.to} which ${play.is_raft ? "entries are committed" : "values are chosen"}.`,
    Decision: (m) => `${m.from} sends the chosen value of instance ${m.instance} to ${m.to}.`,
    Replies: (m) => `${m.from} ${m.are("has", "have")} executed the requests and ${m.are("replies", "reply")} to the clients.`,
    Prepare: (m) => `Phase 1a: ${m.from} sends Prepare with ballot ${m.view} to ${m.to}.`,
    PreVote: (m) => `${m.from} has timed out, and asks ${m.to} for pre-votes for term ${m.term}.`,
    PreVoteOk: (m) => `${m.from} ${m.are("grants", "grant")} ${m.to} a pre-vote for term ${m.term}.`,
    RequestVote: (m) => `${m.from} sends RequestVote for term ${m.term} to ${m.to}.`,
    VoteGranted: votes,
    VoteWithEntries: votes,
    VoteRefused: (m) => `${m.from} ${m.are("refuses", "refuse")} to vote for ${m.to}.`,
    TimeoutNow: (m) => `${m.from} hands its leadership over to ${m.to}.`,
    PrepareOk: (m) =>
        `Phase 1b: ${m.from} ${m.are("promises", "promise")} ballot ${m.view} to ${m.to}` +
        (m.accepted === "none" ? "." : `, and ${m.are("reports", "report")} ${m.accepted}.`),
    CatchUpQuery: (m) => `${m.from} ${m.are("lags", "lag")} behind and ${m.are("asks", "ask")} ${m.to} for missed decisions.`,
    CatchUpResponse: (m) => `${m.from} ${m.are("sends", "send")} missed decisions to ${m.to}.`,
    Probe: (m) => `${m.from} has no answer yet, and probes the link to ${m.to}.`,
    ProbeReply: (m) => `${m.from} ${m.are("answers", "answer")} the probe, so earlier messages have arrived or were lost.`,
    Alive: (m) => `${m.from} sends a heartbeat to ${m.to}.`,
};

// These messages of several hosts share a sentence. Other sentences have one sender.
const SHARED = new Set([
    ...["BatchPayload", "BatchAck", "BatchStatus", "Accept", "Votes", "PrepareOk"],
    ...["PreVoteOk", "Replies", "CatchUpQuery", "CatchUpResponse", "ProbeReply"],
    ...["AppendOk", "AppendRejected", "VoteGranted", "VoteRefused", "VoteWithEntries"],
]);

// Describe the messages in transit that left their hosts last. Messages of the same kind share a sentence.
// Those whose sentences go beyond so many `letters` are only counted.
export function describeLatest(play, time, letters) {
    const alike = ({ kind, instance, view, size, sender, fields }) =>
        [kind, instance, view, play.groups && fields.group, fields.accepted, fields.prev_log_index, fields.match_index, SHARED.has(kind) || sender.host, kind === "BatchPayload" && bytes(size)].join();
    let [text, untold] = ["", 0];
    for (const messages of Map.groupBy(play.latest(time), alike).values()) {
        const longer = `${text} ${describe(messages, play)}`.trim();
        if (text && (untold || longer.length > letters)) {
            untold += messages.length;
        } else {
            text = longer;
        }
    }
    return untold ? `${text} And ${untold} more message${untold > 1 ? "s" : ""}.` : text;
}

// Describe messages of the same kind, sent at the same time.
export function describe(messages, play) {
    const [{ kind, size, fields, isProbe }] = messages;
    const [senders, receivers] = ["sender", "receiver"].map((end) => ends(messages.map((each) => each[end])));
    const isFromAll = senders.length === play.hosts.length;
    const words = {
        ...fields,
        isProbe,
        isRepeat: messages.every((each) => each.isRepeat),
        from: isFromAll ? "every host" : named(senders),
        to: addressed(messages, senders, receivers, play.hosts.length),
        bytes: `${bytes(size)}${receivers.length > 1 ? " each" : ""}`,
        are: (one, many) => (senders.length > 1 && !isFromAll ? many : one),
    };
    const [, about, template] = play.kinds[kind];
    const caption = template.replace(/\{(\w+)\}/g, (whole, name) => fields[name] ?? whole);
    const plain = `${words.from} ${words.are("sends", "send")} ${kind} to ${words.to}`;
    // A protocol without our log may use our names for messages of its own.
    const known = play.has_ballots || about === null ? SENTENCES[kind] : undefined;
    const sentence = caption ? `${plain}: it ${caption}.` : (known?.(words, play) ?? `${plain}.`);
    const lost = isProbe ? "" : fate(messages, "isLost", "is lost", "are lost");
    const refused = fate(messages, "isRefused", "will be rejected", "will be rejected");
    const ending = play.groups && "group" in fields ? ` (group ${fields.group}).` : ".";
    return sentence[0].toUpperCase() + sentence.slice(1).replace(/\.$/, ending) + lost + refused;
}

// Return the receivers of messages in words. A broadcast goes to "all others".
function addressed(messages, senders, receivers, hosts) {
    const links = new Set(messages.map(({ sender, receiver }) => `${sender.host} ${receiver.host}`));
    const reachesAll = (count) => links.size === senders.length * (count - 1);
    if ([...senders, ...receivers].includes(null)) {
        return named(receivers);
    } else if (reachesAll(hosts)) {
        return "all others";
    }
    return senders.join() === receivers.join() && reachesAll(senders.length) ? "each other" : named(receivers);
}

// Return a sentence about those of the messages that have a fate, such as "isLost".
function fate(messages, key, one, many) {
    const some = messages.filter((each) => each[key]);
    const verb = some.length > 1 ? many : one;
    if (some.length === messages.length) {
        return ` ${some.length > 1 ? "They" : "It"} ${verb}.`;
    }
    const [from, to] = ["sender", "receiver"].map((end) => ends(some.map((each) => each[end])));
    const hasOneSender = messages.every((each) => each.sender.host === messages[0].sender.host);
    const hosts = `${hasOneSender ? "" : `from ${named(from)} `}to ${named(to)}`;
    return some.length ? ` ${some.length > 1 ? `${some.length} messages` : "The message"} ${hosts} ${verb}.` : "";
}

function ends(all) {
    return [...new Set(all.map((end) => end.host))].sort((one, other) => one - other);
}

// Return hosts in words, such as "hosts 1, 2 and 4". Clients have no number.
export function named(hosts) {
    if (hosts.includes(null)) {
        return "the clients";
    }
    const last = hosts.at(-1);
    return hosts.length > 1 ? `hosts ${hosts.slice(0, -1).join(", ")} and ${last}` : `host ${last}`;
}

export function bytes(number) {
    return number >= 1000 ? `${(number / 1000).toFixed(number < 1e5 ? 1 : 0)} kB` : `${number} B`;
}
