// What readers can do to hosts, links and messages, in menus that open at a click.

import { button, element, openMenu } from "./elements.js";
import { card } from "./message.js";
import { withFaults, withMessage } from "./script.js";

const DELAYS_MS = [5, 60]; // Shorter than an election, and longer.

export class Menus {
    constructor(playground) {
        this.playground = playground;
    }

    open(event, entries) {
        this.playground.clock.pause();
        if (!this.playground.recorded) {
            openMenu(this.playground.root, event, entries);
        }
    }

    // Return a button that changes the script, and plays the consequences.
    change(name, script) {
        return button(name, () => {
            this.playground.clock.run();
            this.playground.change(script());
        });
    }

    inject(name, ...faults) {
        const { playground } = this;
        return this.change(name, () =>
            withFaults(playground.script, playground.plays, playground.clock.time, faults),
        );
    }

    // With a key, offer to cut each link, too, because only the mouse can click links.
    host(event, host, play) {
        const others = event.key ? play.hosts.filter((other) => other !== host) : [];
        const { states, paused, isCut } = play.situation(this.playground.clock.time);
        if (!states.get(host)) {
            this.open(event, [this.inject(`Restart host ${host}`, `restart host ${host}`)]);
            return;
        }
        this.open(event, [
            this.inject(`Crash host ${host}`, `kill host ${host}`),
            this.inject(`Cut host ${host} off from the others`, `cut host ${host}`),
            paused.has(host)
                ? this.inject(`Resume host ${host}`, `resume host ${host}`)
                : this.inject(`Pause host ${host}`, `pause host ${host}`),
            ...(play.groups ? [] : [this.inject(`Make host ${host} suspect the leader`, `suspect replica ${host}`)]),
            ...others.map((other) => this.cut(host, other)),
            ...(play.hosts.some((other) => isCut(host, other)) ? [this.heal()] : []),
        ]);
    }

    link(event, one, other) {
        this.open(event, [this.cut(one, other), this.heal()]);
    }

    cut(one, other) {
        return this.inject(`Cut host ${one} from host ${other}`, `cut host ${one} from host ${other}`);
    }

    heal() {
        return this.inject("Restore all links", "heal");
    }

    // Show what a message contains. Unless the play is recorded, offer to lose or delay it.
    message(event, play, message) {
        const { playground } = this;
        const change = (delay) => () =>
            withMessage(playground.script, playground.plays, play, message, delay);
        const choices = playground.recorded
            ? [button("Close", () => {})]
            : [
                  this.change("Lose this message", change(null)),
                  ...DELAYS_MS.map((delay) => this.change(`Delay this message by ${delay} ms`, change(delay))),
              ];
        playground.clock.pause();
        openMenu(playground.root, event, [card(message, play), ...choices]);
    }

    // Lose the message that `step` went to.
    loseCurrent() {
        const { clock, plays, recorded, script } = this.playground;
        const isCurrent = (each) => each.isNotable && Math.abs(each.middle - clock.time) < 0.01;
        const play = plays.find((each) => each.messages.some(isCurrent));
        if (play && !recorded) {
            this.playground.change(withMessage(script, plays, play, play.messages.find(isCurrent)));
        }
    }

    // Ask which hosts are on one side, and cut all links to the other side.
    split(event) {
        const [{ hosts }] = this.playground.plays;
        const boxes = hosts.map((host) => element("input", { type: "checkbox", value: host }));
        boxes.slice(0, Math.floor(hosts.length / 2)).forEach((box) => (box.checked = true));
        const side = (isChecked) => boxes.filter((box) => box.checked === isChecked).map((box) => box.value);
        const split = button("Split", () => {
            const { script, plays, clock } = this.playground;
            const faults = side(true).flatMap((one) =>
                side(false).map((other) => `cut host ${one} from host ${other}`),
            );
            clock.run();
            this.playground.change(withFaults(script, plays, clock.time, faults));
        });
        const check = () => (split.disabled = !side(true).length || !side(false).length);
        boxes.forEach((box) => (box.onchange = check));
        const labels = boxes.map((box) => element("label", {}, box, `host ${box.value}`));
        this.open(event, [element("p", {}, "Which hosts are on one side of the partition?"), ...labels, split]);
    }

    // Offer to go to what was done, and to take each part of it back.
    mark(event, group) {
        const { clock } = this.playground;
        const [{ at }] = group;
        if (this.playground.recorded) {
            clock.pause(at);
            return;
        }
        this.open(event, [
            button(`Go to ${Number(at.toFixed(2))} ms`, () => clock.pause(at)),
            ...group.map(({ name, without }) => this.change(`Remove: ${name}`, () => without)),
        ]);
    }
}
