// The playground: runs the same script with several protocols and shows them side by side.
//
// `setup.ask` returns the plays of a script: see `play` in experiments/teaching/playground.py. It is
// the only place that needs a server. Exported files contain recorded plays and all this code.

import { Clock } from "./clock.js";
import { Controls } from "./controls.js";
import { closeMenu } from "./elements.js";
import { GroupPlay, GroupStage, groupLegend } from "./groups.js";
import { legend } from "./legend.js";
import { Menus } from "./menus.js";
import { Path } from "./path.js";
import { Play, START_MS } from "./play.js";
import { copyLink, savePage, savePicture } from "./saving.js";
import { Screen } from "./screen.js";
import { interventions, linkedScript, withSettings } from "./script.js";
import { Stage } from "./stage.js";
import { Timeline } from "./timeline.js";

const SOON_MS = 30; // The server returns the next moments first, because the rest takes longer.
const LINK_MS = 200; // Safari refuses a hundred changes of the address in 10 s. A slider makes more.
const SENT_BYTES_MIN = 300; // The longest bar stands for at least so much.

const FRAME = `
    <div class="bar">
        <div class="actions">
            <button class="undo" title="Undo the last change (Ctrl+Z)">Undo</button>
            <button class="split" title="Partition the network into two groups of hosts">Split…</button>
            <button class="projector" title="Full screen, without settings. Page Down plays to the next event.">Projector</button>
            <button class="copy" title="The link reproduces this simulation">Copy link</button>
            <button class="picture" title="Save a PNG file for slides">Picture</button>
            <button class="save" disabled title="Save one HTML file that works offline">Save</button>
        </div>
        <button class="unfold" aria-expanded="false"><span class="wide">Settings</span><span class="narrow">More</span></button>
    </div>
    <div class="question"><h1></h1> <p class="text"></p></div>
    <p class="problem" role="alert"></p>
    <div class="tabs" role="group" aria-label="Shown protocol"></div>
    <div class="stages"></div>
    <div class="legend"></div>
    <footer>
        <button class="before" title="Previous event (Page Up)" aria-label="Previous event">«</button>
        <button class="back" title="Previous message (left arrow)" aria-label="Back">‹</button>
        <button class="toggle" title="Play or pause (space)"></button>
        <button class="on" title="Next message (right arrow). Press Delete to lose it." aria-label="Forward">›</button>
        <button class="next" title="Play to the next event (Page Down)" aria-label="Next event">»</button>
        <div class="timeline"></div>
        <span class="clock"></span>
    </footer>`;

export class Playground {
    // `recorded` holds the plays of a test case or of an exported file. They cannot be changed.
    constructor(root, setup, recorded = setup.recorded) {
        Object.assign(this, { root, setup, recorded });
        this.plays = [];
        this.history = [];
        this.requests = 0;
        root.className = "playground";
        root.innerHTML = `<div class="screen">${FRAME}</div>`;
        this.screen = new Screen(root, () => this.onResize());
        this.clock = new Clock(() => this.draw());
        this.menus = new Menus(this);
        this.timeline = new Timeline(this.find(".timeline"), {
            onSeek: (time) => this.clock.pause(time),
            onMark: (event, group) => this.menus.mark(event, group),
        });
        this.listen();
        if (recorded) {
            this.open(recorded);
        } else {
            this.addControls();
            this.restore();
        }
        requestAnimationFrame((now) => this.tick(now, now));
    }

    find(selector) {
        return this.root.querySelector(selector);
    }

    tick(before, now) {
        if (this.root.isConnected) {
            this.clock.tick(before, now);
            requestAnimationFrame((next) => this.tick(now, next));
        }
    }

    // --- Scripts and links ---

    open({ lesson, script, plays, time = START_MS }) {
        const isFile = !this.setup.ask;
        for (const each of this.root.querySelectorAll(`.undo, .split${isFile ? ", .copy, .save" : ""}`)) {
            each.remove();
        }
        Object.assign(this, { lesson, script });
        this.clock.time = time;
        this.show(plays);
    }

    addControls() {
        const { lessons, protocols, comparisons } = this.setup;
        this.path = new Path(lessons, (lesson) => this.choose(lesson));
        this.controls = new Controls(protocols, comparisons, (settings) =>
            this.change(withSettings(this.script, settings, this.lesson)),
        );
        this.find(".bar").prepend(this.path.root);
        this.find(".bar").after(this.controls.root);
    }

    // Start a lesson, or open another script of it at a time.
    async choose(lesson, script = lesson.script, time = null) {
        this.remember();
        Object.assign(this, { lesson, script });
        this.clock.time = time === null ? START_MS : Number(time) || 0;
        this.clock.isPlaying = time === null && !matchMedia("(prefers-reduced-motion: reduce)").matches;
        this.showScript();
        await this.perform();
    }

    // Open what the link describes, or the first lesson.
    async restore() {
        const query = new URLSearchParams(location.search);
        const { lesson: key, t: time = null, ...settings } = Object.fromEntries(query);
        const lesson = this.setup.lessons.find((each) => each.key === key);
        await (lesson
            ? this.choose(lesson, linkedScript(lesson, settings), time)
            : this.choose(this.setup.lessons[0]));
    }

    async change(script) {
        this.remember();
        this.script = script;
        await this.perform();
    }

    remember() {
        if (this.played) {
            this.history.push({ lesson: this.lesson, script: this.played });
        }
    }

    async undo() {
        if (this.history.length) {
            Object.assign(this, this.history.pop());
            await this.perform();
        }
    }

    // Request the plays of the script, and show them at the same time as before. If the script is
    // refused, the previous one stays.
    async perform(first_ms = Math.max(0, this.clock.time) + SOON_MS) {
        const request = ++this.requests;
        this.wait(first_ms > 0);
        const query = new URLSearchParams({ ...this.settings(), first_ms });
        const content = await this.setup.ask(query).catch(({ message }) => ({ error: message }));
        if (request !== this.requests) {
            return; // A newer request was sent.
        }
        this.wait(false);
        this.find(".problem").textContent = content.error ?? "";
        if (content.error) {
            Object.assign(this, this.history.pop() ?? { script: this.lesson.script });
            this.showScript();
            return;
        }
        this.played = this.script;
        this.show(content);
        if (!this.isWhole) {
            await this.perform(0);
        }
    }

    wait(isWaiting) {
        this.clock.isWaiting = isWaiting;
        this.root.setAttribute("aria-busy", isWaiting);
    }

    // Return the script without empty settings, unless a link would then get those of the lesson.
    settings() {
        const isNeeded = ([key, value]) => value !== "" || this.lesson.script?.[key];
        return Object.fromEntries(Object.entries(this.script).filter(isNeeded));
    }

    updateLink() {
        if (this.recorded) {
            return;
        }
        const query = new URLSearchParams({ lesson: this.lesson.key, ...this.settings() });
        if (!this.clock.isPlaying && this.clock.time > START_MS) {
            query.set("t", this.clock.time.toFixed(2));
        }
        history.replaceState(history.state, "", `?${query}${location.hash}`);
    }

    // --- Showing plays ---

    show(content) {
        this.content = content;
        this.isWhole = content.every((play) => play.safety);
        this.find(".save")?.toggleAttribute("disabled", !this.isWhole);
        const look = (name) => this.setup.protocols.find((each) => each.name === name);
        this.plays = content.map((play) => new (play.groups ? GroupPlay : Play)(play, look(play.protocol)));
        // A play ends early if it has too many messages. All plays stop where the shortest ends.
        const durations = this.isWhole
            ? this.plays.map((play) => play.duration_ms)
            : [Number(this.script.duration_ms)];
        const duration = Math.min(...durations);
        if (duration < Math.max(...durations)) {
            this.find(".problem").textContent =
                `The simulation stops after ${duration.toFixed(0)} ms, at its limit of messages. Use fewer clients or hosts.`;
        }
        this.clock.show(this.plays, duration);
        this.showScript();
        this.showStages();
        this.find(".legend").replaceChildren(...(this.plays[0].groups ? groupLegend() : legend(this.plays)));
        this.find(".legend").style.setProperty("--protocol", this.plays[0].colour);
        this.timeline.show(this.plays, duration, interventions(this.script, this.plays));
        this.draw();
        this.updateLink();
    }

    showStages() {
        const hosts = () => [...this.root.querySelectorAll(".host")];
        const focused = hosts().indexOf(document.activeElement);
        const [clients, isNarrow] = [Number(this.script.clients ?? 3), this.screen.isNarrow(this.plays.length)];
        this.stages = this.plays.map((play) => new (play.groups ? GroupStage : Stage)(play, clients, this.menus, isNarrow));
        this.screen.show(this.stages);
        hosts()[focused]?.focus({ preventScroll: true });
    }

    // Draw the hosts in the other layout if the width of the window asks for it.
    onResize() {
        if (this.stages && this.stages[0].isNarrow !== this.screen.isNarrow(this.plays.length)) {
            this.showStages();
            this.draw();
        }
    }

    showScript() {
        this.find("h1").textContent = this.lesson.title;
        this.find(".text").textContent = this.lesson.text;
        this.path?.show(this.lesson);
        this.controls?.show(this.script);
        this.find(".undo")?.toggleAttribute("disabled", !this.history.length);
    }

    draw() {
        const { time, duration, isPlaying } = this.clock;
        const sent = this.plays.map((play) => play.sentBytes(time));
        const most = Math.max(SENT_BYTES_MIN, ...sent.flatMap((each) => [...each.values()]));
        this.stages?.forEach((stage, at) => stage.draw(time, sent[at], most));
        this.timeline.draw(time);
        this.path?.draw(this.hasEnded);
        this.find(".clock").textContent =
            `${Math.max(0, time).toFixed(1)} of ${Number(duration.toFixed(1))} ms`;
        const toggle = this.find(".toggle");
        toggle.textContent = isPlaying ? "❚❚" : "▶";
        toggle.setAttribute("aria-label", isPlaying ? "Pause" : "Play");
        clearTimeout(this.linking);
        if (!isPlaying) {
            this.linking = setTimeout(() => this.root.isConnected && this.updateLink(), LINK_MS);
        }
    }

    get hasEnded() {
        return Boolean(this.isWhole) && this.clock.time >= this.clock.duration;
    }

    get isLesson() {
        return Boolean(this.setup.lessons?.includes(this.lesson));
    }

    // --- Input ---

    listen() {
        const { clock, root } = this;
        const actions = {
            before: () => clock.skip(-1),
            back: () => clock.step(-1),
            toggle: () => clock.toggle(),
            on: () => clock.step(1),
            next: () => clock.skip(1),
            undo: () => this.undo(),
            split: (event) => this.menus.split(event),
            unfold: () => this.screen.unfold(),
            projector: () => this.screen.project(),
            copy: ({ target }) => {
                this.updateLink();
                copyLink((text) => (target.textContent = text));
            },
            picture: () => savePicture(this.stages, clock.time),
            save: () => this.save(),
        };
        for (const [name, action] of Object.entries(actions)) {
            this.find(`.${name}`).onclick = action;
        }
        // In a report, keys without a focus scroll the page.
        const isAlone = !root.closest("section");
        document.onkeydown = (event) => {
            const isForPage = isAlone && event.target === document.body;
            if (root.isConnected && (isForPage || root.contains(event.target))) {
                this.onKey(event);
            }
        };
        root.onpointerdown = (event) => {
            if (!event.target.closest(".menu")) {
                closeMenu(root);
            }
        };
        document.onfullscreenchange = () => this.screen.project(document.fullscreenElement === root);
    }

    onKey(event) {
        const { clock } = this;
        const actions = {
            ArrowLeft: () => clock.step(-1),
            ArrowRight: () => clock.step(1),
            PageUp: () => clock.skip(-1), // Remote controls for slides send these.
            PageDown: () => (this.hasEnded && this.isLesson ? this.path.go(1) : clock.skip(1)),
            Delete: () => this.menus.loseCurrent(),
        };
        if (event.key === "Escape") {
            closeMenu(this.root);
        } else if (event.target.matches("select, .menu *")) {
            return;
        } else if (event.key === "z" && (event.ctrlKey || event.metaKey)) {
            this.undo();
        } else if (event.key in actions) {
            actions[event.key]();
        } else if (event.key === " " && !event.target.matches("button:focus-visible")) {
            clock.toggle();
        } else {
            return;
        }
        event.preventDefault();
    }

    save() {
        savePage(this.setup.player, {
            protocols: this.setup.protocols,
            lesson: this.lesson,
            script: this.script,
            plays: this.content,
            time: this.recorded?.time,
        });
    }
}

// Exported files and reports contain their plays.
const recorded = document.getElementById("recorded");
if (recorded) {
    const content = JSON.parse(recorded.textContent);
    new Playground(document.getElementById("playground"), content, content);
}
