// The source of a protocol beside its picture. The site runs it in `Python`, away from the page.

import { Drafts } from "./drafts.js";
import { element } from "./playground/elements.js";
import { download } from "./playground/saving.js";

const FORM = `
    <label>Protocol <select class="file"></select></label>
    <p class="reason"></p>
    <p class="task"></p>
    <div class="hints"></div>
    <div class="choices">
        <button class="check" title="Check your code by deterministic simulation testing">Check it</button>
        <button class="play" title="Watch your code run (Ctrl+Enter)">Play it</button>
        <button class="reset" title="Restore the original code">Reset</button>
        <button class="download" title="Save the file, to use it with paxoscope run or paxoscope grade">Download</button>
        <select class="earlier" aria-label="Earlier versions"></select>
    </div>
    <p class="verdict" role="status"></p>
    <pre class="printed" aria-label="Printed by your code" tabindex="0" hidden></pre>
    <button class="next" hidden>Next exercise</button>
    <textarea spellcheck="false" autocapitalize="off" aria-label="Code"></textarea>`;

export class Editor {
    // Each file has a name, a title, a task, hints, a number of hosts and its source. The task is also
    // in its head, which only the downloaded file has. The last one is no exercise.
    // `onPlay` and `onCheck` get a file with its present source. They return a text, the line that it
    // is about if there is one, and a function that shows the result if there is something to see.
    // `onShow` is called after a click that has shown something.
    constructor(root, files, { onPlay, onCheck, onShow }) {
        Object.assign(this, { root, files });
        root.innerHTML = FORM;
        this.choice = this.find(".file");
        const options = files.map(({ title, name }) => new Option(title, name));
        this.choice.append(
            element("optgroup", { label: "Exercises" }, ...options.slice(0, -1)),
            element("optgroup", { label: "After the exercises" }, options.at(-1)),
        );
        this.play = (...how) => this.attempt((file) => onPlay(file, ...how));
        this.check = () => this.attempt(onCheck);
        const watch = async (attempt) => (await attempt()) && onShow();
        const actions = {
            play: () => watch(this.play),
            check: () => watch(this.check),
            reset: () => this.rewrite(this.file.source),
            download: () => this.download(),
            next: () => this.change(files[files.indexOf(this.file) + 1].name),
        };
        for (const [name, action] of Object.entries(actions)) {
            this.find(`.${name}`).onclick = action;
        }
        this.choice.onchange = () => this.change(this.choice.value);
        this.find(".earlier").onchange = ({ target }) => this.rewrite(target.value);
        this.find("textarea").oninput = () => this.drafts.keep(this.source);
        root.onkeydown = (event) => {
            if (event.key === "Enter" && (event.ctrlKey || event.metaKey)) {
                event.preventDefault();
                actions.play();
            }
        };
    }

    find(selector) {
        return this.root.querySelector(selector);
    }

    get source() {
        return this.mirror?.getValue() ?? this.find("textarea").value;
    }

    // Open a file as this page has left it, or with the source of a link, or else in its last version.
    open(name = this.files[0].name, source = undefined) {
        this.file = this.files.find((each) => each.name === name) ?? this.files[0];
        this.choice.value = this.file.name;
        const paragraphs = this.file.task.split("\n\n");
        this.find(".task").replaceChildren(...formatted(paragraphs.pop()));
        this.find(".reason").replaceChildren(...formatted(paragraphs.join("\n\n")));
        this.find(".hints").replaceChildren(...this.file.hints.map(hidden));
        const drafts = new Drafts(this.file.name);
        this.write(drafts.own()?.source ?? source ?? drafts.all()[0]?.source ?? this.file.source);
        this.mirror?.clearHistory(); // Otherwise, undo would return to the file before.
    }

    // Show a source, and keep its changes as a new version.
    write(source) {
        this.drafts = new Drafts(this.file.name);
        this.find("textarea").value = source;
        this.find("textarea").setSelectionRange(0, 0);
        this.mirror?.setValue(source);
        const earlier = this.drafts.all().filter((each) => each.source !== source);
        const options = earlier.map((each) => new Option(new Date(each.begun).toLocaleString(), each.source));
        this.find(".earlier").replaceChildren(new Option("Earlier versions"), ...options);
        this.find(".earlier").hidden = !earlier.length;
        this.show({ text: "" });
    }

    // Open another file, and play it, so that the picture belongs to the code.
    change(name) {
        this.open(name);
        this.play();
    }

    // Go on with another source of the same file.
    rewrite(source) {
        this.write(source);
        this.drafts.keep(source);
        this.play();
    }

    // Return whether there is something to see.
    async attempt(action) {
        const attempt = (this.latest = {});
        this.show({ text: "" });
        this.print("");
        this.root.setAttribute("aria-busy", true);
        const file = { ...this.file, source: this.source };
        const found = await action(file).catch(({ message }) => ({ text: message }));
        if (attempt !== this.latest || this.root.hidden) {
            return false; // The reader has gone on to something else.
        }
        this.root.setAttribute("aria-busy", false);
        this.show(found);
        await found.show?.();
        return Boolean(found.show);
    }

    // Show what was found, and go to the line that it is about.
    show({ text, line, passed = false }) {
        this.find(".verdict").textContent = text;
        this.find(".verdict").classList.toggle("passed", passed);
        this.find(".next").hidden = !passed || this.files.indexOf(this.file) >= this.files.length - 2;
        if (line) {
            this.goTo(line);
        }
    }

    // Show what the code has printed.
    print(text) {
        this.find(".printed").textContent = text;
        this.find(".printed").hidden = !text;
    }

    goTo(line) {
        if (this.mirror) {
            this.mirror.setCursor(line - 1);
            this.mirror.focus();
            return;
        }
        const lines = this.source.split("\n");
        const start = lines.slice(0, line - 1).reduce((sum, each) => sum + each.length + 1, 0);
        this.find("textarea").focus();
        this.find("textarea").setSelectionRange(start, start + (lines[line - 1] ?? "").length);
    }

    // Colour the code with CodeMirror, from its files: the address and the checksum of each. Without
    // them, it stays plain.
    async colour(files) {
        if (!files.length || this.mirror) {
            return;
        }
        try {
            for (const [address, integrity] of files) {
                await load(address, { integrity, crossOrigin: "anonymous" });
            }
        } catch {
            return;
        }
        const { selectionStart } = this.find("textarea");
        this.mirror = globalThis.CodeMirror.fromTextArea(this.find("textarea"), {
            lineNumbers: true,
            lineWrapping: true,
            indentUnit: 4,
            viewportMargin: Infinity,
            screenReaderLabel: "Code",
            extraKeys: {
                // Python refuses tabs among spaces.
                Tab: (mirror) => mirror.execCommand(mirror.somethingSelected() ? "indentMore" : "insertSoftTab"),
                "Shift-Tab": "indentLess",
                Esc: () => this.find(".check").focus(), // The way out by keyboard.
            },
        });
        this.mirror.setCursor(this.mirror.posFromIndex(selectionStart));
        this.mirror.on("change", (_, { origin }) => origin !== "setValue" && this.drafts.keep(this.source));
    }

    download() {
        const content = [this.file.head, this.source];
        download(`${this.file.name}.py`, new Blob(content, { type: "text/x-python" }));
    }
}

// Return a text as nodes, with `code` as such.
function formatted(text) {
    return text.split("`").map((part, at) => element(at % 2 ? "code" : "span", {}, part));
}

// Return a hint that opens at a click. The last one says nearly all.
function hidden(hint, at) {
    return element("details", {}, element("summary", {}, `Hint ${at + 1}`), ...formatted(hint));
}

// Add a style sheet or a script to the page, and wait for it.
function load(address, attributes) {
    const added = address.endsWith(".css")
        ? element("link", { rel: "stylesheet", href: address, ...attributes })
        : element("script", { src: address, ...attributes });
    return new Promise((resolve, reject) => {
        added.onload = resolve;
        added.onerror = reject;
        document.head.append(added);
    });
}
