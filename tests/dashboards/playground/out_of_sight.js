// Returns what a reader cannot see of the picture, the caption and the timeline, at the moment of
// the longest caption. The picture must have `share` of the height of the window.
async (share) => {
    // The page needs two frames to adapt to another window.
    await new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(() => setTimeout(done))));
    const problems = [];
    const stages = document.querySelector(".stages").getBoundingClientRect();
    const isShown = (stage) => stage.getBoundingClientRect().right <= stages.right + 1;
    const shown = [...document.querySelectorAll(".stage")].filter(isShown);
    const check = (name, element) => {
        const { left, right, top, bottom, width, height } = element.getBoundingClientRect();
        const corners = [left + 4, right - 4].flatMap((x) => [top + 4, bottom - 4].map((y) => [x, y]));
        if (!width || !height || left < 0 || top < 0 || right > innerWidth || bottom > innerHeight) {
            problems.push(`${name} is not in the window`);
        } else if (!corners.every((corner) => element.contains(document.elementFromPoint(...corner)))) {
            problems.push(`${name} is covered`);
        }
    };
    for (const stage of shown) {
        const [picture, story] = ["svg", ".story"].map((selector) => stage.querySelector(selector));
        const before = picture.getBoundingClientRect().height;
        const caption = story.textContent;
        story.textContent = story.dataset.longest;
        check("the picture", picture);
        check("the caption", story);
        const { height } = picture.getBoundingClientRect();
        if (height < share * innerHeight) {
            problems.push(`the picture has only ${Math.round(height)} of ${innerHeight} pixels`);
        } else if (height !== before) {
            problems.push("the caption changes the size of the picture");
        }
        story.textContent = caption;
    }
    check("the timeline", document.querySelector(".timeline"));
    check("the button that plays", document.querySelector(".toggle"));
    if (!shown.length || document.documentElement.scrollWidth > innerWidth) {
        problems.push("the page is wider than the window");
    }
    return problems;
}
