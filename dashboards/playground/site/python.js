// Python in the browser: a worker calls its functions, with the files of Pyodide.
//
// The worker belongs to a frame without an origin and without a network. So code from a link reaches
// neither the page nor any host. The page loads all files, and passes them on.

const RUNTIME = ["pyodide.mjs", "pyodide.asm.mjs", "pyodide.asm.wasm", "python_stdlib.zip"];
const LOCK = "pyodide-lock.json";
const PACKAGES = ["msgspec", "numpy"];
const LOADED_SHARE = 0.6; // Of the time to the first answer. The rest is the start of Python.

// A worker from a blob needs an origin. One from a data URL does not, and also obeys this policy.
const FRAME = `<!doctype html>
<meta http-equiv="Content-Security-Policy"
    content="default-src 'none'; script-src 'unsafe-inline' 'unsafe-eval' blob:; worker-src data:">
<script>
    onmessage = ({ data: [script, ...rest], ports }) =>
        new Worker("data:text/javascript," + encodeURIComponent(script), { type: "module" })
            .postMessage(rest, ports);
</script>`;

export class Python {
    // `code` and `runtime` are the addresses of our modules and of Pyodide, and `image` is a name that
    // changes with their content. `bytes` is the size of all files. `onProgress` gets the share of the
    // start that is over, from 0 to 1.
    constructor({ code, runtime, image, bytes }, onProgress) {
        Object.assign(this, { code, runtime, bytes, onProgress });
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
        this.port ??= this.start().catch((error) => {
            this.stop(error.message); // The next call tries again.
            throw error;
        });
        const port = await this.port;
        const number = ++this.calls;
        return new Promise((resolve, reject) => {
            this.waiting.set(number, { resolve, reject });
            port.postMessage({ number, name, texts });
        });
    }

    // End all calls, also one that never returns. The next one starts Python again.
    stop(reason) {
        this.frame?.remove();
        this.port = undefined;
        this.waiting.forEach(({ reject }) => reject(new Error(reason)));
        this.waiting.clear();
    }

    async start() {
        const opening = this.openFrame();
        const image = await this.images.find();
        const files = await this.load(image ? [] : PACKAGES);
        const script = await text(this.file("worker.js"));
        await opening;
        const { port1: port, port2: other } = new MessageChannel();
        let isFirst = !image;
        port.onmessage = ({ data }) => {
            // Later, the code of a reader could send an image. It would then run on each visit.
            if (isFirst && data.image) {
                this.images.keep(data.image);
            } else {
                this.receive(data);
            }
            isFirst = false;
        };
        this.frame.contentWindow.postMessage([script, files, PACKAGES, image], "*", [other]);
        return port;
    }

    async openFrame() {
        this.frame = document.createElement("iframe");
        Object.assign(this.frame, { hidden: true, srcdoc: FRAME });
        this.frame.sandbox = "allow-scripts";
        const isReady = new Promise((resolve) => (this.frame.onload = resolve));
        document.body.append(this.frame);
        await isReady;
    }

    receive({ number, answer, error }) {
        const call = this.waiting.get(number);
        this.waiting.delete(number);
        if (error) {
            call?.reject(new Error(error));
        } else {
            this.isReady = true;
            call?.resolve(answer);
        }
    }

    // Return the files of Pyodide by name, with our modules if there are packages to load.
    async load(packages) {
        const loading = RUNTIME.map((name) => this.file(this.runtime + name));
        const code = packages.length ? this.file(this.code) : undefined;
        const lock = JSON.parse(await text(this.file(this.runtime + LOCK)));
        // Without the hundreds of packages that nobody needs here.
        lock.packages = Object.fromEntries(PACKAGES.map((name) => [name, lock.packages[name]]));
        const wheels = packages.map((name) => lock.packages[name].file_name);
        loading.push(...wheels.map((name) => this.file(this.runtime + name)));
        const contents = await Promise.all(loading);
        const files = new Map([...RUNTIME, ...wheels].map((name, at) => [name, contents[at]]));
        return files.set("paxoscope.zip", await code).set(LOCK, JSON.stringify(lock));
    }

    // Return the content of a file, which is loaded once.
    file(address) {
        const onBytes = (bytes) => {
            this.loadedBytes += bytes;
            this.onProgress(LOADED_SHARE * Math.min(1, this.loadedBytes / this.bytes));
        };
        if (!this.files.has(address)) {
            const loading = download(address, onBytes);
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
        const cache = await this.cache;
        const folder = new URL(".", this.address).href;
        const old = ((await cache?.keys()) ?? []).filter(({ url }) => url.startsWith(folder));
        await Promise.all(old.map((request) => cache.delete(request)));
        await cache?.put(this.address, new Response(image)).catch(() => {}); // No space.
    }
}

async function text(content) {
    return new TextDecoder().decode(await content);
}

async function download(address, onBytes) {
    const response = await fetch(address).catch(({ message }) => {
        throw new Error(`${address}: ${message}`);
    });
    if (!response.ok) {
        throw new Error(`${address}: ${response.status} ${response.statusText}`);
    }
    const count = new TransformStream({
        transform(chunk, stream) {
            onBytes(chunk.length);
            stream.enqueue(chunk);
        },
    });
    const content = await new Response(response.body.pipeThrough(count)).arrayBuffer();
    // The files of a site are compressed, because not every web server does it. Some unpack them.
    const [first, second] = new Uint8Array(content, 0, 2);
    if (first !== 0x1f || second !== 0x8b) {
        return content;
    }
    const unpacked = new Blob([content]).stream().pipeThrough(new DecompressionStream("gzip"));
    return new Response(unpacked).arrayBuffer();
}
