// Fits the playground into the window. playground_layout.css does all that needs no measuring.

import { button } from "./elements.js";

const HEADER_SHARE = 0.25; // Of the window. Readers scroll to a playground that begins below that.
const NARROW_PX = 450; // A narrower stage draws its hosts in two columns.

export class Screen {
    // `onResize` is called whenever the room for the playground may have changed.
    constructor(root, onResize) {
        Object.assign(this, { root, onResize });
        this.tabs = root.querySelector(".tabs");
        this.stages = root.querySelector(".stages");
        this.stages.onscroll = () => this.markTabs();
        const observer = new ResizeObserver(() =>
            root.isConnected ? requestAnimationFrame(() => this.measure()) : observer.disconnect(),
        );
        observer.observe(document.body);
        this.measure();
    }

    // Leave room for the header of the page.
    measure() {
        const top = this.root.getBoundingClientRect().top + scrollY;
        if (!this.isProjected) {
            this.root.style.setProperty("--above", `${top < HEADER_SHARE * innerHeight ? top : 0}px`);
        }
        this.onResize();
        this.markTabs();
    }

    // Return whether stages are narrow if there are so many.
    isNarrow(count) {
        return this.stages.clientWidth / count < NARROW_PX;
    }

    // Show other stages, with a tab for each.
    show(stages) {
        const { scrollLeft } = this.stages;
        for (const stage of stages) {
            const captions = stage.play.captions.map(([, text]) => text);
            stage.find(".story").dataset.longest = captions.reduce(longer, "");
        }
        this.stages.replaceChildren(...stages.map((stage) => stage.root));
        this.stages.scrollLeft = scrollLeft;
        this.tabs.replaceChildren(...stages.map(({ play, root }) => button(play.label, () => this.turnTo(root))));
        this.markTabs();
    }

    turnTo(stage) {
        this.stages.scrollLeft += stage.getBoundingClientRect().left - this.stages.getBoundingClientRect().left;
    }

    // Offer the tabs if not all stages fit, and mark those that are in sight.
    markTabs() {
        const { left, right } = this.stages.getBoundingClientRect();
        this.tabs.classList.toggle("needed", this.stages.scrollWidth > this.stages.clientWidth + 1);
        [...this.stages.children].forEach((stage, at) => {
            const { x, width } = stage.getBoundingClientRect();
            this.tabs.children[at].setAttribute("aria-pressed", left < x + width / 2 && x + width / 2 < right);
        });
    }

    // Show or hide the settings, and on a phone all other tools.
    unfold() {
        const isOpen = this.root.querySelector(".screen").classList.toggle("unfolded");
        this.root.querySelector(".unfold").setAttribute("aria-expanded", isOpen);
    }

    get isProjected() {
        return this.root.classList.contains("projected");
    }

    // Show only the hosts and their story, as large as the screen, or end this.
    async project(isOn = !this.isProjected) {
        this.root.classList.toggle("projected", isOn);
        this.root.querySelector(".projector").textContent = isOn ? "Close" : "Projector";
        this.measure();
        if (isOn && !document.fullscreenElement) {
            await this.root.requestFullscreen?.().catch(() => {}); // The page alone is large, too.
        } else if (!isOn && document.fullscreenElement) {
            await document.exitFullscreen();
        }
    }
}

function longer(one, other) {
    return other.length > one.length ? other : one;
}
