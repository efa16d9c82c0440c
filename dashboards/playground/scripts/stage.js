// Shows one protocol: its hosts, its messages in transit, and the bytes that each host has sent.

import { element, svg } from "./elements.js";
import { HEIGHT, Host, WIDTH, shownInstances } from "./host.js";
import { Mark } from "./message.js";
import { bytes, describeLatest } from "./words.js";

const CLIENTS_Y = 15;
const LANES = 2;
const LETTERS = 180; // Of the sentences about messages in transit.
const NARROW_LETTERS = 110;
const NOTE = 17; // Height of a note below a host.

// The places of the hosts in the right half, from host 0 down, by the number of hosts.
const PLACES = {
    3: [[0, 96], [190, 262]],
    5: [[0, 88], [208, 160], [128, 298]],
    7: [[0, 88], [208, 112], [208, 236], [112, 360]],
};
const NARROW_PLACES = {
    3: [[0, 100], [95, 250]],
    5: [[0, 84], [95, 196], [95, 308]],
    7: [[0, 84], [95, 192], [95, 300], [95, 408]],
};

const FRAME = `
    <header>
        <h2></h2>
        <span class="safe" title="After the simulation, all faults are repaired and the logs of all replicas are compared."></span>
        <span class="answered"><b></b> answered</span>
    </header>
    <svg></svg>
    <div class="told">
        <p class="story" aria-live="polite"></p>
        <p class="says"></p>
        <div class="sent">Sent to other hosts</div>
    </div>`;

export class Stage {
    // `on` has the functions `host`, `link` and `message`, which are called on a click.
    constructor(play, clients, on, isNarrow) {
        this.play = play;
        this.on = on;
        this.isNarrow = isNarrow;
        this.middle = this.isNarrow ? 185 : 300;
        this.notes = this.isNarrow ? 1 : 2;
        this.root = element("section", { class: "stage", style: `--protocol:${play.colour}` });
        this.root.innerHTML = FRAME;
        this.find("h2").textContent = play.label;
        this.links = new Map();
        this.boxes = play.hosts.map((host) => this.host(host));
        this.messages = svg("g");
        this.marks = [];
        this.clients = clients ? `${clients} client${clients > 1 ? "s" : ""}` : "clients";
        this.clientsText = svg("text", { x: this.middle, y: CLIENTS_Y + 5, "text-anchor": "middle" });
        const drawing = this.find("svg");
        const lowest = Math.max(...play.hosts.map((host) => this.place({ host })[1]));
        drawing.setAttribute("viewBox", `0 0 ${2 * this.middle} ${lowest + HEIGHT / 2 + this.notes * NOTE + 2}`);
        drawing.append(
            ...play.hosts.flatMap((one) =>
                play.hosts.filter((other) => other > one).map((other) => this.link(one, other)),
            ),
            svg("rect", { x: this.middle - 115, y: CLIENTS_Y - 12, width: 230, height: 24, rx: 12, class: "clients" }),
            this.clientsText,
            ...this.boxes.map((box) => box.root),
            this.messages,
        );
        this.bars = play.hosts.map((host) =>
            element("div", {}, element("span", {}, `host ${host}`), element("i"), element("span")),
        );
        this.find(".sent").append(...this.bars);
    }

    find(selector) {
        return this.root.querySelector(selector);
    }

    // Return the place of a host, or that of the clients. Hosts are numbered clockwise.
    place({ host, isClient }) {
        if (isClient) {
            return [this.middle, CLIENTS_Y];
        }
        const count = this.play.hosts.length;
        const isLeft = host > count / 2;
        const row = isLeft ? count - host : host;
        // A test case may have more hosts than a script.
        const beyond = [row && this.middle - WIDTH / 2 - 2, 84 + 120 * row];
        const [x, y] = (this.isNarrow ? NARROW_PLACES : PLACES)[count]?.[row] ?? beyond;
        return [this.middle + (isLeft ? -x : x), y];
    }

    createHost(number) {
        return new Host(number, this.place({ host: number }), this.play, this.notes);
    }

    createMark(onClick) {
        return new Mark(this.play, onClick);
    }

    host(number) {
        const host = this.createHost(number);
        host.root.onclick = (event) => this.on.host(event, number, this.play);
        host.root.onkeydown = (event) => {
            if (event.key === "Enter") {
                event.preventDefault(); // Otherwise it clicks the menu's first button.
                host.root.onclick(event);
            }
        };
        return host;
    }

    link(one, other) {
        const [x1, y1] = this.place({ host: one });
        const [x2, y2] = this.place({ host: other });
        const target = svg("line", { x1, y1, x2, y2, class: "link-target" });
        target.onclick = (event) => this.on.link(event, one, other);
        const link = svg("g", {}, svg("line", { x1, y1, x2, y2, class: "link" }), target);
        this.links.set([one, other], link);
        return link;
    }

    // Draw the state at a time. `sent` has the bytes that each host has sent, and `most` is the
    // length of the longest bar.
    draw(time, sent, most) {
        const { play } = this;
        const now = play.situation(time);
        const waiting = play.waitingBytes(time);
        this.find(".answered b").textContent = play.answered(time).toLocaleString("en");
        const [story, says] = [play.moment(time)[1], describeLatest(play, time, this.isNarrow ? NARROW_LETTERS : LETTERS)];
        this.find(".story").textContent = story;
        this.find(".says").textContent = says;
        this.showSafety(time, [...now.states.values()].filter(Boolean).length);
        const target = play.clientsHost(time);
        this.clientsText.textContent = this.clients + (target === undefined ? "" : `, sending to host ${target}`);
        this.drawHosts(now, { captions: `${story} ${says}`, sent, waiting });
        this.bars.forEach((row, host) => {
            const [, bar, number] = row.children;
            bar.style.width = `${(100 * (sent.get(host) ?? 0)) / most}%`;
            number.textContent = bytes(sent.get(host) ?? 0);
        });
        for (const [[one, other], link] of this.links) {
            link.classList.toggle("cut", now.isCut(one, other) || now.isCut(other, one));
        }
        this.drawMessages(time);
    }

    drawHosts(now, { captions, waiting }) {
        const instances = shownInstances(this.play, now, captions);
        this.boxes.forEach((box, host) => box.draw(now, instances, waiting.get(host) ?? 0));
    }

    // Show the verdict on the play, as far as it concerns the hosts that are up. Until it is true,
    // it is invisible but has its place, so that the picture does not move.
    showSafety(time, up) {
        const { safety, hosts, verdict_ms } = this.play;
        const badge = this.find(".safe");
        const isSafe = safety === "ok";
        const who = up === hosts.length ? "all replicas" : `${up} running replicas`;
        badge.classList.toggle("unsafe", !isSafe);
        badge.textContent = !isSafe ? `✗ ${safety}` : up > 1 ? `✓ ${who} agree` : "";
        badge.hidden = !safety;
        badge.style.visibility = time < verdict_ms ? "hidden" : "";
    }

    drawMessages(time) {
        // Heartbeats and small messages come first, so that they cover nothing.
        const moving = this.play
            .moving(time)
            .filter((message) => !message.isLocal)
            .sort((one, other) => one.isNotable - other.isNotable || one.size - other.size);
        while (this.marks.length < moving.length) {
            this.marks.push(this.createMark((...click) => this.on.message(...click)));
            this.messages.append(this.marks.at(-1).root);
        }
        const lanes = new Map(); // Messages that travel together are drawn side by side.
        this.marks.forEach((mark, at) => {
            const message = moving[at];
            const key = message?.isNotable && [message.sender.host, message.receiver.host, message.left].join();
            const lane = lanes.get(key) ?? 0;
            lanes.set(key, key ? Math.min(lane + 1, LANES - 1) : 0);
            mark.draw(message, message && this.placeOnLink(message, time, lane));
        });
    }

    // Return where a message is. It travels from the edge of its sender to that of its receiver,
    // where it stays if it is rejected.
    placeOnLink({ sender, receiver, left, arrived }, time, lane) {
        const [x1, y1] = this.place(sender);
        const [x2, y2] = this.place(receiver);
        const inside = Math.min(0.42, (WIDTH / 2 + 6) / Math.abs(x2 - x1), (HEIGHT / 2 + 6) / Math.abs(y2 - y1));
        const [from, to] = [sender.isClient ? 0.1 : inside, receiver.isClient ? 0.9 : 1 - inside];
        const share = from + (to - from) * Math.min(1, (time - left) / (arrived - left));
        // Messages in opposite directions pass each other.
        const aside = (5 + 18 * lane) / Math.hypot(x2 - x1, y2 - y1);
        return [x1 + (x2 - x1) * share - (y2 - y1) * aside, y1 + (y2 - y1) * share + (x2 - x1) * aside];
    }
}
