// Starts the playground and the editor on a site without a server.
//
// The plays of the lessons are files, so that they can be seen at once. Python in the browser answers
// all other requests: see experiments/teaching/play_requests.py.

import { download } from "./download.js";
import { Editor } from "./editor.js";
import { readCode, writeCode } from "./links.js";
import { Playground } from "./playground/playground.js";
import { Python } from "./python.js";

const REQUESTS = "experiments.extras.teaching.play_requests:";
const SLOW_MS = 3000; // A call that needs longer can be stopped.
const EDITED = { clients: 2, duration_ms: 60 }; // The first script of edited protocols.
const ABOUT_EDITED = "This is your code. Click a host, a link or a message to inject a fault.";

const find = (id) => document.getElementById(id);
const setup = JSON.parse(find("setup").textContent);
const python = new Python(
    setup.python,
    (share) => showStatus(`Loading Python: ${Math.floor(100 * share)}%`),
    (reason) => showStatus(`Python does not start: ${reason}. Only the unchanged lessons can be played.`, true),
);
let playground;
let edited = {}; // The file that was played or checked last, with the answer to its first script.

// --- Python -------------------------------------------------------------------------------------

let calls = 0; // Those without an answer. Python works on one at a time.
let timer;

async function call(name, ...texts) {
    calls += 1;
    if (calls === 1) {
        watch();
    }
    try {
        const answer = JSON.parse(await python.call(REQUESTS + name, ...texts));
        showStatus("");
        return answer;
    } finally {
        calls -= 1;
        watch();
    }
}

function showStatus(text, hasFailed = false) {
    find("status").textContent = text;
    find("status").classList.toggle("failed", hasFailed);
    find("retry").hidden = !hasFailed;
}

// Start Python, and warm it up, so that the first change need not wait for it.
function warmUp() {
    showStatus("Loading Python: 0%");
    call("answer_plays", String(new URLSearchParams(setup.lessons[0].script))).catch(({ message }) => {
        if (find("retry").hidden) {
            showStatus(`Python has failed: ${message.trim().split("\n").at(-1)}`, true);
        }
    });
}

// Offer to stop the call that Python begins now, if it needs long.
function watch() {
    clearTimeout(timer);
    find("stop").hidden = true;
    timer = calls && setTimeout(() => (find("stop").hidden = !python.isReady), SLOW_MS);
}

// --- Plays --------------------------------------------------------------------------------------

async function ask(query) {
    const { first_ms, ...settings } = Object.fromEntries(query);
    const isAskedBy = ({ script }) =>
        Object.keys({ ...script, ...settings }).every((key) => String(script?.[key]) === settings[key]);
    if (isAskedBy(edited)) {
        return edited.plays;
    }
    const lesson = setup.lessons.find(isAskedBy);
    if (lesson) {
        return new Response(await download(`plays/${lesson.key}.json.gz`)).json();
    }
    const isEdited = settings.protocols?.split(",").includes(edited.name);
    return isEdited ? askEdited(query, edited) : call("answer_plays", String(query));
}

// Return the plays of a script with an edited protocol, and show what that prints.
async function askEdited(query, { name, source }) {
    const { printed, plays, ...failure } = await call("answer_edited", String(query), name, source);
    editor.print(printed);
    return plays ?? failure;
}

// Show the playground in a new element, because an old one goes on drawing in its own.
function open(recorded) {
    const root = document.createElement("div");
    find("playground").replaceChildren(root);
    const protocols = [...setup.protocols, ...(edited.name ? [edited] : [])];
    playground = new Playground(root, { ...setup, protocols, ask, recorded });
    return playground;
}

// --- Edited protocols ---------------------------------------------------------------------------

function firstScript({ name, hosts }) {
    return { ...EDITED, hosts, protocols: name };
}

// Return the script of the last play of a file, because its faults are still of interest. Messages
// may have other numbers after a change of the code.
function lastScript(file) {
    if (playground?.lesson?.key !== file.name) {
        return firstScript(file);
    }
    const { lose, delay, ...others } = playground.settings();
    return others;
}

async function play(file, script = lastScript(file), time = null) {
    const { name, source, title } = file;
    history.replaceState(history.state, "", await writeCode(name, source));
    const plays = await askEdited(new URLSearchParams(script), file);
    if (plays.error) {
        return { text: plays.error, line: plays.line };
    }
    const showPlay = () => {
        edited = { ...file, script, plays };
        return open().choose({ key: name, title, text: ABOUT_EDITED, script }, script, time);
    };
    return { text: "", show: showPlay };
}

async function check(file) {
    const code = await writeCode(file.name, file.source);
    history.replaceState(history.state, "", code);
    const { play: recorded, printed, ...verdict } = await call("answer_verdict", file.name, file.source);
    editor.print(printed);
    if (verdict.passed) {
        // The picture shows older code, or faults that the exercise does not ask to tolerate.
        return { ...(await play(file, firstScript(file))), ...verdict };
    }
    if (!recorded) {
        // A play replaces the failure that is gone.
        return playground?.recorded ? { ...(await play(file)), ...verdict } : verdict;
    }
    const showFailure = () => {
        edited = file;
        open(recorded);
        // The link repeats the check, which finds the same failure.
        history.replaceState(history.state, "", `?check=1${code}`);
    };
    return { ...verdict, show: showFailure };
}

const editor = new Editor(find("editor"), setup.files, {
    onPlay: play,
    onCheck: check,
    onShow: () => {
        // In a narrow window, the picture is above the code.
        if (find("playground").getBoundingClientRect().top < 0) {
            find("playground").scrollIntoView();
        }
    },
});

// --- Views --------------------------------------------------------------------------------------

function show(isEditing) {
    find("editor").hidden = !isEditing;
    find("lessons").setAttribute("aria-pressed", !isEditing);
    find("edit").setAttribute("aria-pressed", isEditing);
    editor.mirror?.refresh(); // It cannot measure its lines while it is hidden.
}

function edit(name, source) {
    show(true);
    if (name || !editor.file) {
        editor.open(name, source);
    }
    editor.colour(setup.codeMirror);
}

find("edit").onclick = () => {
    if (find("editor").hidden) {
        edit();
        editor.play();
    }
};
find("lessons").onclick = () => {
    show(false);
    const isLesson = playground?.isLesson;
    history.replaceState(null, "", location.pathname + (isLesson ? location.search : ""));
    if (!isLesson) {
        open();
    }
};
find("retry").onclick = warmUp;
find("stop").onclick = () => python.stop("The simulation was stopped. Does your code have an infinite loop?");

// --- Start --------------------------------------------------------------------------------------

// Other links differ from this one only behind `#`, for which browsers do not load the page again.
addEventListener("hashchange", () => location.reload());

const { lesson, t: time, check: isCheck, ...script } = Object.fromEntries(new URLSearchParams(location.search));
find("playground").replaceChildren();
const linked = await readCode();
if (!linked) {
    open();
}
warmUp();
if (linked) {
    edit(...linked);
    if (isCheck) {
        editor.check();
    } else {
        editor.play(...(lesson === editor.file.name ? [script, time] : []));
    }
}
