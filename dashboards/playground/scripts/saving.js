// Saves what is shown: as a page that works offline, or as a picture for slides.

import { element, svg } from "./elements.js";

const SCALE = 2; // Pixels for each unit of the drawing, so that it is sharp on a projector.
const MARGIN = 24;
const LINE = 22;
const LETTER = 7.6; // Average width of a letter of the story.
const STYLES = [
    ...["fill", "stroke", "stroke-width", "stroke-dasharray", "paint-order"],
    ...["font-size", "font-weight", "text-anchor", "display"],
];

export function download(name, blob) {
    const href = URL.createObjectURL(blob);
    element("a", { href, download: name }).click();
    URL.revokeObjectURL(href);
}

// Copy the address of the page, and show whether that worked.
export async function copyLink(show) {
    // Browsers allow this only over HTTPS or on localhost.
    const copying = navigator.clipboard?.writeText(location.href);
    const isCopied = await copying?.then(() => true, () => false);
    show(isCopied ? "Link copied" : "See the address bar");
}

// Save plays as one HTML file. `player` is the address of the modules as one script.
export async function savePage(player, content) {
    const sheets = [...document.querySelectorAll("link[href*='playground']")].map((link) => link.href);
    const [script, ...styles] = await Promise.all(
        [player, ...sheets].map(async (address) => (await fetch(address)).text()),
    );
    const data = JSON.stringify(content).replaceAll("<", "\\u003c");
    const page =
        '<!doctype html><html lang="en"><meta charset="utf-8">' +
        '<meta name="viewport" content="width=device-width"><title>Paxoscope playground</title>' +
        `<style>:root{color-scheme:light dark}body{margin:20px}${styles.join("")}</style>` +
        '<div id="playground"></div>' +
        `<script type="application/json" id="recorded">${data}<\/script>` +
        `<script>${script}<\/script></html>`;
    download("paxoscope-playground.html", new Blob([page], { type: "text/html" }));
}

// Save the stages side by side, each with its name above and its story below.
export async function savePicture(stages, time) {
    const drawings = stages.map((stage) => stage.find("svg"));
    const sizes = drawings.map((drawing) => drawing.viewBox.baseVal);
    const lines = stages.map((stage, at) => wrap(stage.play.moment(time)[1], sizes[at].width / LETTER));
    const width = sizes.reduce((sum, size) => sum + size.width + MARGIN, MARGIN);
    const below = LINE * (1 + Math.max(...lines.map((each) => each.length)));
    const height = Math.max(...sizes.map((size) => size.height)) + 2 * MARGIN + LINE + below;
    const { color, fontFamily } = getComputedStyle(stages[0].root);
    const picture = svg("svg", { width, height, viewBox: `0 0 ${width} ${height}`, "font-family": fontFamily });
    picture.append(svg("rect", { width, height, fill: ground(stages[0].root) }));
    let x = MARGIN;
    stages.forEach((stage, at) => {
        const part = svg("g", { transform: `translate(${x} ${MARGIN})`, fill: color });
        const drawing = svg("g", { transform: `translate(0 ${LINE})` }, ...styled(drawings[at]).childNodes);
        const name = getComputedStyle(stage.find("h2")).color;
        part.append(svg("text", { y: 18, "font-size": 20, "font-weight": 700, fill: name }, stage.play.label), drawing);
        lines[at].forEach((line, row) => {
            const y = LINE * (2 + row) + sizes[at].height;
            part.append(svg("text", { y, "font-size": 15 }, line));
        });
        picture.append(part);
        x += sizes[at].width + MARGIN;
    });
    download("paxoscope-playground.png", await paint(picture, width, height));
}

// Return a copy of a drawing that needs no style sheet.
function styled(drawing) {
    const copy = drawing.cloneNode(true);
    const originals = drawing.querySelectorAll("*");
    copy.querySelectorAll("*").forEach((each, at) => {
        const style = getComputedStyle(originals[at]);
        each.style.cssText = STYLES.map((name) => `${name}:${style.getPropertyValue(name)}`).join(";");
    });
    return copy;
}

async function paint(picture, width, height) {
    const image = new Image();
    image.src = `data:image/svg+xml,${encodeURIComponent(new XMLSerializer().serializeToString(picture))}`;
    await image.decode();
    const canvas = element("canvas", { width: SCALE * width, height: SCALE * height });
    canvas.getContext("2d").drawImage(image, 0, 0, canvas.width, canvas.height);
    return new Promise((resolve) => canvas.toBlob(resolve));
}

// Return the colour behind an element.
function ground(root) {
    const probe = element("span", { style: "background:var(--ground)" });
    root.append(probe);
    const { backgroundColor } = getComputedStyle(probe);
    probe.remove();
    return backgroundColor;
}

function wrap(text, letters) {
    const lines = [""];
    for (const word of text.split(" ")) {
        if (lines.at(-1).length + word.length >= letters) {
            lines.push("");
        }
        lines[lines.length - 1] += `${word} `;
    }
    return lines;
}
