// Moves the slider through the shown lesson. Returns each caption with the instances that are drawn
// beside it, and the texts that are cut off or push the timeline out of the window.
(times) => {
    const slider = document.querySelector(".timeline input");
    const [captions, cutOff] = [new Map(), new Set()];
    const isClipped = (text) => {
        const { top, bottom } = text.getBoundingClientRect();
        for (let around = text; !around.matches(".playground"); around = around.parentElement) {
            const box = around.getBoundingClientRect();
            const isBeyond = top < box.top - 1 || bottom > box.bottom + 1 || text.scrollHeight > text.clientHeight + 1;
            if (isBeyond && getComputedStyle(around).overflowY !== "visible") {
                return true;
            }
        }
        return bottom > innerHeight;
    };
    for (const time of times) {
        slider.value = time;
        slider.dispatchEvent(new Event("input"));
        for (const stage of document.querySelectorAll(".stage")) {
            const [story, says] = [".story", ".says"].map((each) => stage.querySelector(each).textContent);
            const drawn = [...stage.querySelector(".host").querySelectorAll(".index")].map((each) => each.textContent);
            captions.set([story, says, drawn].join(), [story, says, drawn.join(" ")]);
        }
        for (const text of document.querySelectorAll(".question, .safe, .story, .says, .timeline")) {
            if (text.checkVisibility() && isClipped(text)) {
                cutOff.add(`${text.className}: ${text.textContent}`);
            }
        }
    }
    return { captions: [...captions.values()], cutOff: [...cutOff] };
}
