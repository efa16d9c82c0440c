// Says in words what messages do. What a whole play means is told by the server: see `story`.

const proposes = (m, play) =>
    m.isEmpty
        ? `${m.from} leads. It proposes an empty value to ${m.to}.`
        : play.ordersIds
          ? `${m.from} leads. It proposes only ids to ${m.to}: ${bytes(m.size)}${m.each}.`
          : `${m.from} leads. It copies the requests to ${m.to}: ${bytes(m.size)}${m.each}.`;

const relays = (m) =>
    `${m.from} leads. It has ${m.to} pass ${m.isEmpty ? "an empty value" : "the requests"} on: ${bytes(m.size)}${m.each}.`;

const passesOn = (m) =>
    `${m.from} passes ${m.isEmpty ? "the leader's empty value" : "the leader's requests"} on to ${m.to}.`;

const SENTENCES = {
    Requests: (m) => `Requests go to ${m.to}: ${bytes(m.size)} in one message.`,
    Redirect: (m) => `${m.from} does not lead: it redirects the clients.`,
    BatchPayload: (m) => `${m.from} copies requests of its clients to ${m.to}: ${bytes(m.size)}${m.each}.`,
    BatchAck: (m) => `${m.from} ${m.are("confirms", "confirm")} to ${m.to} which requests are stored.`,
    Propose: proposes,
    Append: proposes,
    Relay: relays,
    RelayEntry: relays,
    RelayedPropose: passesOn,
    RelayedAppend: passesOn,
    Votes: (m) => `${m.from} ${m.are("sends the votes of its group", "send the votes of their groups")} to ${m.to}.`,
    Accept: (m) => `${m.from} ${m.are("votes", "vote")} for instance ${m.instance}.`,
    Decide: (m) => `${m.from} leads. It announces to ${m.to} what is decided.`,
    Replies: (m) => `${m.from} ${m.are("has", "have")} executed the requests and ${m.are("replies", "reply")} to the clients.`,
    Prepare: (m) => `${m.from} wants to lead and asks ${m.to} for a promise.`,
    RequestVote: (m) => `${m.from} wants to lead and asks ${m.to} for a vote.`,
    PrepareOk: (m) =>
        `${m.from} ${m.are("promises", "promise")} to follow ${m.to}` +
        (m.instance === null ? "." : `, and ${m.are("sends", "send")} the value that was accepted in instance ${m.instance}.`),
    CatchUpQuery: (m) => `${m.from} ${m.are("lags", "lag")} behind and ${m.are("asks", "ask")} ${m.to} for decisions.`,
    CatchUpResponse: (m) => `${m.from} ${m.are("sends", "send")} missed decisions to ${m.to}.`,
    Alive: (m) => `${m.from} tells ${m.to} that it is up.`,
};

// Answers of several hosts share a sentence. Other sentences have one sender.
const ANSWERS = new Set(["BatchAck", "Accept", "Votes", "PrepareOk", "Replies", "CatchUpQuery", "CatchUpResponse"]);

// Describe the messages that left their hosts last. Messages of the same kind share a sentence.
export function describeLatest(play, time) {
    const alike = ({ kind, instance, sender, isLost, isRefused }) =>
        [kind, instance, ANSWERS.has(kind) || sender.host, isLost, isRefused].join();
    const groups = Map.groupBy(play.latest(time), alike);
    return [...groups.values()].map((each) => describe(each, play)).join(" ");
}

// Describe messages of the same kind, sent at the same time.
export function describe(messages, play) {
    const [{ kind, instance, size, isEmpty }] = messages;
    const [senders, receivers] = ["sender", "receiver"].map((end) => ends(messages.map((each) => each[end])));
    const words = {
        instance,
        size,
        isEmpty,
        from: named(senders),
        to: named(receivers),
        each: receivers.length > 1 ? " each" : "",
        are: (one, many) => (senders.length > 1 ? many : one),
    };
    const sentence = SENTENCES[kind]?.(words, play) ?? `${words.from} ${words.are("sends", "send")} ${kind} to ${words.to}.`;
    return sentence[0].toUpperCase() + sentence.slice(1) + fate(messages);
}

function fate([{ isLost, isRefused }, ...others]) {
    const [it, is] = others.length ? ["They", "are"] : ["It", "is"];
    return isLost ? ` ${it} ${is} lost.` : isRefused ? ` ${it} will be refused.` : "";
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
