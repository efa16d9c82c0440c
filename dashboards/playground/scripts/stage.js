// Shows one protocol: its hosts, its messages in transit, and the bytes that each host has sent.

import { element, svg } from "./elements.js";
import { HEIGHT, Host, WIDTH } from "./host.js";
import { bytes, describe, describeLatest } from "./words.js";

const LARGE_BYTES = 300; // Larger messages carry requests, others ids and votes.
const TOP = 96; // Where host 0 is. The clients are above it.
const ROW = 98; // Distance of two hosts with notes between them.
const NOTES = 38; // Height of two notes below a host.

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
    constructor(play, clients, on) {
        this.play = play;
        this.on = on;
        this.isPhone = innerWidth < 600;
        this.middle = this.isPhone ? 185 : 300;
        this.root = element("section", { class: "stage", style: `--protocol:${play.colour}` });
        this.root.innerHTML = FRAME;
        this.find("h2").textContent = play.label;
        this.links = new Map();
        this.boxes = play.hosts.map((host) => this.host(host));
        this.messages = svg("g");
        const drawing = this.find("svg");
        const lowest = Math.max(...play.hosts.map((host) => this.place({ host })[1]));
        drawing.setAttribute("viewBox", `0 0 ${2 * this.middle} ${lowest + HEIGHT / 2 + NOTES}`);
        drawing.append(
            ...play.hosts.flatMap((one) =>
                play.hosts.filter((other) => other > one).map((other) => this.link(one, other)),
            ),
            this.messages, // Behind the hosts, so that names can be read and clicked.
            svg("rect", { x: this.middle - 90, y: 4, width: 180, height: 28, rx: 14, class: "clients" }),
            svg(
                "text",
                { x: this.middle, y: 23, "text-anchor": "middle" },
                clients ? `${clients} client${clients > 1 ? "s" : ""}` : "clients",
            ),
            ...this.boxes.map((box) => box.root),
        );
        this.bars = play.hosts.map((host) =>
            element("div", {}, element("span", {}, `host ${host}`), element("i"), element("span")),
        );
        this.find(".sent").append(...this.bars);
    }

    find(selector) {
        return this.root.querySelector(selector);
    }

    // Return the place of a host on an ellipse that is flat at its sides, or that of the clients. On
    // phones all but host 0 are in two columns, so that they are large enough.
    place({ host, isClient }) {
        if (isClient) {
            return [this.middle, 18];
        }
        const angle = (number) => (2 * Math.PI * number) / this.play.hosts.length - Math.PI / 2;
        const down = this.isPhone ? ROW / (1 + Math.sin(angle(1))) : this.play.hosts.length > 5 ? 150 : 92;
        const side = (this.isPhone ? 3 : 1.35) * Math.cos(angle(host));
        return [
            this.middle + (this.middle - WIDTH / 2 - 16) * Math.max(-1, Math.min(1, side)),
            TOP + down * (1 + Math.sin(angle(host))),
        ];
    }

    host(number) {
        const host = new Host(number, this.place({ host: number }), this.play.votes_needed);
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
        this.find(".story").textContent = play.moment(time)[1];
        this.find(".says").textContent = describeLatest(play, time);
        this.showSafety([...now.states.values()].filter(Boolean).length);
        this.boxes.forEach((box, host) => box.draw(now, waiting.get(host) ?? 0));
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

    // Show the verdict on the play, as far as it concerns the hosts that are up.
    showSafety(up) {
        const { safety, hosts } = this.play;
        const badge = this.find(".safe");
        const isSafe = safety === "ok";
        const who = up === hosts.length ? "all replicas" : `${up} running replicas`;
        badge.classList.toggle("unsafe", !isSafe);
        badge.textContent = !isSafe ? `✗ ${safety}` : up > 1 ? `✓ ${who} agree` : "";
        badge.hidden = !safety;
    }

    drawMessages(time) {
        const moving = this.play.moving(time);
        while (this.messages.childElementCount < moving.length) {
            const circle = svg("circle", {}, svg("title"));
            circle.onpointerdown = (event) => {
                event.stopPropagation();
                this.on.message(event, this.play, circle.message);
            };
            this.messages.append(circle);
        }
        [...this.messages.children].forEach((circle, at) => {
            circle.style.display = at < moving.length ? "" : "none";
            if (at < moving.length) {
                this.drawMessage(circle, moving[at], time);
            }
        });
    }

    drawMessage(circle, message, time) {
        const { sender, receiver, size, isLost, isRefused, left, arrived } = message;
        // Refused messages stay in front of the host.
        const share = Math.min((time - left) / (arrived - left), isRefused ? 0.7 : 1);
        const [x1, y1] = this.place(sender);
        const [x2, y2] = this.place(receiver);
        const isLarge = size > LARGE_BYTES;
        circle.setAttribute("cx", x1 + (x2 - x1) * share);
        circle.setAttribute("cy", y1 + (y2 - y1) * share);
        if (circle.message !== message) {
            circle.message = message;
            circle.setAttribute("r", isLarge ? Math.min(17, 5 + Math.sqrt(size) / 10) : 4.5);
            const kind = isLost ? " lost" : isRefused ? " refused" : isLarge ? " requests" : "";
            circle.setAttribute("class", `message${kind}`);
            circle.firstChild.textContent = describe([message], this.play);
        }
    }
}
