// Python in the browser: a worker calls its functions, with the files of Pyodide.
//
// The worker belongs to a frame without an origin and without a network. So code from a link reaches
// neither the page nor any host. The page loads all files, and passes them on.

import { download } from "./download.js";

const LOADED_SHARE = 0.6; // Of the time to the first answer. The rest is the start of Python.
const START = 0; // The number under which the start waits among the calls.

// A browser says nothing if it blocks the script of a frame, or ends a worker for lack of memory.
const WORKER_S = 20;
const PYTHON_S = 180;

// A worker from a blob needs an origin. One from a data URL does not, and also obeys this policy.
const FRAME = `<!doctype html>
<meta http-equiv="Content-Security-Policy"
    content="default-src 'none'; script-src 'unsafe-inline' 'unsafe-eval' blob:; worker-src data:">
<script>
    onmessage = ({ data: [script, ...rest], ports: [calls, failures] }) => {
        try {
            const worker = new Worker("data:text/javascript," + encodeURIComponent(script), { type: "module" });
            worker.onerror = ({ message }) => failures.postMessage(message ?? "the browser refuses to run it");
            worker.postMessage(rest, [calls]);
        } catch ({ message }) {
            failures.postMessage(message);
        }
    };
</script>`;

export class Python {
    // `runtime` is the address of Pyodide, `lock` its list of packages, and `hashes` has the hash of
    // each of its files. `code` is the address and the hash of our modules, and `image` a name that
    // changes with any content. `bytes` is the size of all files. `onProgress` gets the share of the
    // start that is over, from 0 to 1, and `onFailure` the reason why it has failed.
    constructor({ runtime, lock, hashes, code, image, bytes }, onProgress, onFailure = () => {}) {
        Object.assign(this, { runtime, lock, hashes, code, bytes, onProgress, onFailure });
        this.images = new Images(image);
        this.files = new Map(); // Contents by address, as promises.
        this.loadedBytes = 0;
        this.waiting = new Map(); // By number: the functions that end a call.
        this.isReady = false;
        this.calls = 0;
        onProgress(0);
    }

    // Call a function, named as `module:function`, with texts, and return its answer.
    async call(name, ...texts) {
        this.port ??= this.start();
        const port = await this.port;
        const number = ++this.calls;
        port.postMessage({ number, name, texts });
        const answer = await this.answerTo(number);
        this.isReady = true;
        return answer;
    }

    // End all calls, also one that never returns. The next one starts Python again.
    stop(reason) {
        clearTimeout(this.deadline);
        this.frame?.remove();
        this.port = undefined;
        this.waiting.forEach(({ reject }) => reject(new Error(reason)));
        this.waiting.clear();
    }

    answerTo(number) {
        return new Promise((resolve, reject) => this.waiting.set(number, { resolve, reject }));
    }

    receive({ number, answer, error }) {
        const call = this.waiting.get(number);
        this.waiting.delete(number);
        if (error) {
            call?.reject(new Error(error));
        } else {
            call?.resolve(answer);
        }
    }

    // Return the port of a worker in which Python has started.
    start() {
        const frame = (this.frame = document.createElement("iframe"));
        Object.assign(frame, { hidden: true, srcdoc: FRAME, sandbox: "allow-scripts" });
        const opening = new Promise((resolve) => (frame.onload = resolve));
        document.body.append(frame);
        const fail = (reason) => {
            if (frame.isConnected) {
                this.stop(`Python does not start: ${reason}`);
                this.onFailure(reason);
            }
        };
        this.load()
            .then(async (loaded) => {
                await opening;
                return frame.isConnected && this.launch(loaded, fail);
            })
            .catch(({ message }) => fail(message));
        return this.answerTo(START);
    }

    launch({ script, files, image }, fail) {
        const [calls, failures] = [new MessageChannel(), new MessageChannel()];
        const expect = (seconds, reason) => {
            clearTimeout(this.deadline);
            this.deadline = setTimeout(() => fail(reason), 1000 * seconds);
        };
        expect(WORKER_S, `its worker has not run within ${WORKER_S} s; the browser or the web server may forbid workers`);
        failures.port1.onmessage = ({ data }) => fail(`its worker has failed: ${data}`);
        calls.port1.onmessage = ({ data }) => {
            if (data.failure) {
                this.images.forget(); // It may be the cause.
                fail(data.failure);
            } else if (!data.hasStarted) {
                expect(PYTHON_S, `it has not answered within ${PYTHON_S} s; the browser may be short of memory`);
            } else {
                clearTimeout(this.deadline);
                // Later, the code of a reader could send an image. It would then run on each visit.
                calls.port1.onmessage = ({ data: answer }) => this.receive(answer);
                failures.port1.close();
                this.receive({ number: START, answer: calls.port1 });
                if (data.image) {
                    this.images.keep(data.image);
                }
            }
        };
        const packages = Object.keys(this.lock.packages);
        this.frame.contentWindow.postMessage([script, files, packages, image], "*", [calls.port2, failures.port2]);
    }

    // Return the script of the worker, the kept image if there is one, and the files by name. An image
    // holds the packages and our modules.
    async load() {
        const image = await this.images.find();
        const places = Object.entries(this.hashes)
            .filter(([name]) => !(image && name.endsWith(".whl")))
            .map(([name, hash]) => [name, this.runtime + name, hash]);
        const own = image ? [] : [["paxoscope.tar.xz", ...this.code]];
        const [script, ...contents] = await Promise.all([
            this.file("worker.js"),
            ...[...places, ...own].map(async ([name, ...place]) => [name, await this.file(...place)]),
        ]);
        const files = new Map(contents).set("pyodide-lock.json", JSON.stringify(this.lock));
        return { script: new TextDecoder().decode(script), files, image };
    }

    // Return the content of a file, which is loaded once.
    file(address, hash) {
        const onBytes = (bytes) => {
            this.loadedBytes += bytes;
            // Other files go on arriving after one has failed.
            if (this.waiting.has(START)) {
                this.onProgress(LOADED_SHARE * Math.min(1, this.loadedBytes / this.bytes));
            }
        };
        if (!this.files.has(address)) {
            const loading = download(address, hash, onBytes);
            this.files.set(address, loading);
            loading.catch(() => this.files.delete(address));
        }
        return this.files.get(address);
    }
}

// Keeps Python as it is after its start, with its packages. Later starts need a third of the time.
class Images {
    constructor(name) {
        this.address = new URL(`image/${name}`, location).href;
        // Private windows and pages without HTTPS have no such place.
        this.cache = Promise.resolve(globalThis.caches?.open("paxoscope")).catch(() => undefined);
    }

    async find() {
        return (await (await this.cache)?.match(this.address))?.arrayBuffer();
    }

    async keep(image) {
        await this.forget();
        await (await this.cache)?.put(this.address, new Response(image)).catch(() => {}); // No space.
    }

    // Remove all images of this site.
    async forget() {
        const cache = await this.cache;
        const folder = new URL(".", this.address).href;
        const old = ((await cache?.keys()) ?? []).filter(({ url }) => url.startsWith(folder));
        await Promise.all(old.map((request) => cache.delete(request)));
    }
}
