// Changes scripts. A script holds the settings of plays as in a link: see `Script` in
// experiments/teaching/playground.py. No function changes it in place, so that each can be undone.
//
// Messages are known by their numbers, which differ behind a change. So each change drops what
// happens to later messages.

const DURATION_MAX_MS = 500;
const CONSEQUENCES_MS = 150; // Clients get replies again, even if only the leader was cut off.
const CLIENT_TIMEOUT_MS = 80; // So much longer for each further host of a minority that they try.
const RETRANSMITTED_MS = 60; // By then a lost message is retransmitted.

const EVENT = /^(\+?) ?(\d+(?:\.\d+)?)( ?ms)?(?: ?\.\.\S+)?\s+(.*)$/; // Time and words of a fault.

// Change the settings of a lesson's script. With another number of hosts, the lesson may have other
// faults. Those of hosts that no longer exist are dropped. Other clients replace its single requests.
export function withSettings(script, settings, lesson) {
    const changed = { ...script, ...settings, lose: "", delay: "", ...(settings.clients && { requests: "" }) };
    if (!settings.hosts || !script.faults) {
        return changed;
    }
    const isOwn = script.faults === scriptOf(lesson, script.hosts).faults;
    const exists = (event) => [...event.matchAll(/(?:host|replica|coordinator) (\d+)/g)].every(([, host]) => Number(host) < settings.hosts);
    return { ...changed, faults: eventsOf(isOwn ? scriptOf(lesson, settings.hosts) : script).filter(exists).join("; ") };
}

// Return the script of a lesson for a number of hosts, apart from that number.
function scriptOf(lesson, hosts) {
    return { ...lesson.script, ...lesson.for_hosts?.[hosts] };
}

// Return the script of a link to a lesson. The lesson supplies the settings that the link omits.
export function linkedScript(lesson, settings) {
    if (settings.lose || settings.delay) {
        // Numbers of messages depend on all settings, so the link has them all.
        return settings;
    }
    return { ...scriptOf(lesson, settings.hosts), ...settings };
}

// Add faults at a time, such as "kill host 0".
export function withFaults(script, plays, time, faults) {
    const at = Math.max(0, time);
    const events = faults.map((fault) => `${Number((at / 1000).toFixed(6))} ${fault}`);
    const side = new Set(faults.map((fault) => fault.split(" from ")[0])).size;
    return {
        ...lasting(script, at + CONSEQUENCES_MS + CLIENT_TIMEOUT_MS * (side - 1)),
        ...settingsOf(changedMessages(script, plays).filter(({ message }) => message.sent <= at)),
        faults: [...eventsOf(script), ...events].join("; "),
    };
}

// Delay a message by some milliseconds, or lose it.
export function withMessage(script, plays, play, message, delay = null) {
    const changed = {
        key: delay === null ? "lose" : "delay",
        words: [play.protocol, message.number, delay].filter((word) => word !== null).join(" "),
    };
    const others = changedMessages(script, plays).filter(isBefore(play, message));
    return {
        ...lasting(script, message.sent + RETRANSMITTED_MS + (delay ?? 0)),
        ...settingsOf([...others, changed]),
    };
}

// Return all that a script does to hosts, links and messages: when, in words, and the script
// without it.
export function interventions(script, plays) {
    const changes = changedMessages(script, plays);
    const events = eventsOf(script);
    let before = 0;
    const faults = events.map((event, number) => {
        const [, plus, time, unit, words] = event.match(EVENT) ?? ["", "", 0, "", event];
        const at = (plus ? before : 0) + time * (unit ? 1 : 1000);
        before = at;
        const kept = settingsOf(changes.filter(({ message }) => message.sent <= at));
        const without = { ...script, ...kept, faults: events.toSpliced(number, 1).join("; ") };
        return { at, name: words.replace(/^kill/, "crash"), without };
    });
    const messages = changes.map(({ key, play, message }) => ({
        at: message.left,
        name: `${play.label}: ${key === "lose" ? "lost" : "delayed"} message`,
        without: { ...script, ...settingsOf(changes.filter(isBefore(play, message))) },
    }));
    return [...faults, ...messages];
}

function eventsOf(script) {
    return (script.faults ?? "").split(/\s*;\s*/).filter(Boolean);
}

function changedMessages(script, plays) {
    return ["lose", "delay"].flatMap((key) =>
        (script[key] ?? "").split(/\s*,\s*/).flatMap((words) => {
            const [name, number] = words.split(" ");
            const play = plays.find((each) => each.protocol === name);
            const message = play?.messages[number - play.first];
            return message ? [{ key, words, play, message }] : [];
        }),
    );
}

function settingsOf(changes) {
    const words = (key) => changes.filter((each) => each.key === key).map((each) => each.words);
    return { lose: words("lose").join(", "), delay: words("delay").join(", ") };
}

// Return a test for what a change of a message does not affect: other plays, and earlier messages.
function isBefore(play, message) {
    return (other) => other.play !== play || other.message.number < message.number;
}

function lasting(script, until) {
    const duration = Math.max(script.duration_ms ?? 0, Math.ceil(until));
    return { ...script, duration_ms: Math.min(DURATION_MAX_MS, duration) };
}
