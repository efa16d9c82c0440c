// Keeps what readers write, in their browser, and where it is on this page.
//
// A version is replaced only by the page that has begun it. So neither a reset, nor a link, nor a
// second tab ever replaces what was written before.

const VERSIONS_MAX = 30; // Of each file. Later ones replace the oldest.
const FOLDER = new URL(".", location).pathname;

export class Drafts {
    // The versions of a file, each with its source and the time at which it was begun.
    constructor(name) {
        this.key = `${FOLDER} ${name}`;
    }

    // Return all versions, the last one first.
    all() {
        try {
            return JSON.parse(localStorage.getItem(this.key)) ?? [];
        } catch {
            return []; // The browser forbids it.
        }
    }

    // Return the version that this page has written before it was loaded again.
    own() {
        return this.all().find(({ begun }) => begun === history.state?.begun);
    }

    // Keep a source, as one version until this object is replaced.
    keep(source) {
        if (!this.begun) {
            this.begun = Date.now();
            history.replaceState({ ...history.state, begun: this.begun }, "");
        }
        const others = this.all().filter(({ begun }) => begun !== this.begun);
        const versions = [{ begun: this.begun, source }, ...others].slice(0, VERSIONS_MAX);
        try {
            localStorage.setItem(this.key, JSON.stringify(versions));
        } catch {
            // There is no space, or the browser forbids it.
        }
    }
}
