// Runs Python in WebAssembly, and answers the calls of the page. `python.js` starts it.
//
// The first start makes an image: the memory of Python, and its packages with their bytecode. Later
// starts unpack neither packages nor compile them.

const PLACE = "https://paxoscope.invalid/"; // There is no network: `fetch` returns the files.
const TYPES = { json: "application/json", wasm: "application/wasm" };
const MEMORY = "memory";
const FOLDERS = ["/home/pyodide", "/lib/python3.14/site-packages"]; // Our modules, and the packages.

// Modules of Python that ours import. Those that are in the memory take no time later.
const LIBRARY = `
import datetime, decimal, difflib, hashlib, importlib.metadata, importlib.resources, ipaddress
import numbers, pickle, pkgutil, platform, secrets, sysconfig, tarfile, urllib.parse, uuid
`;
// Import all of ours, so that the image has their bytecode.
const OURS = `
import sys
sys.dont_write_bytecode = False
from experiments.extras.teaching import play_requests
from experiments.extras.checking.case_options import playable
playable()
sys.dont_write_bytecode = True
`;

// Reports to the page that it runs, and then that Python has started, or why not.
onmessage = async ({ data: [files, packages, image], ports: [page] }) => {
    page.postMessage({ hasStarted: false });
    globalThis.fetch = async (address) => {
        const name = String(address).replace(PLACE, "");
        const type = TYPES[name.split(".").at(-1)] ?? "application/octet-stream";
        return new Response(files.get(name), { headers: { "Content-Type": type } });
    };
    try {
        const { python, made } = await Promise.race([refusal(), start(files, packages, image)]);
        page.onmessage = ({ data }) => page.postMessage(answer(python, data));
        page.postMessage({ hasStarted: true, image: made }, made ? [made.buffer] : []);
    } catch (error) {
        // The last line of a traceback names the error.
        page.postMessage({ failure: String(error?.message || error).trim().split("\n").at(-1) });
    }
};

function answer(python, { number, name, texts }) {
    const [module, attribute] = name.split(":");
    try {
        return { number, answer: python.pyimport(module)[attribute](...texts) };
    } catch (error) {
        return { number, error: error.message };
    }
}

// Reject if the browser does not run Pyodide's WebAssembly. Pyodide only logs that, and waits for ever.
function refusal() {
    return new Promise((_, reject) => {
        if (!globalThis.WebAssembly) {
            throw new Error("WebAssembly is switched off in this browser");
        }
        const { instantiateStreaming } = WebAssembly;
        WebAssembly.instantiateStreaming = (...all) => {
            const instance = instantiateStreaming(...all);
            instance.catch(reject);
            return instance;
        };
    });
}

// Return Python, and the image that was `made` if there was none.
async function start(files, packages, image) {
    const load = (name) =>
        import(URL.createObjectURL(new Blob([files.get(name)], { type: "text/javascript" })));
    const { loadPyodide } = await load("pyodide.mjs");
    const { default: createPyodideModule } = await load("pyodide.asm.mjs");
    const place = { indexURL: PLACE, packageBaseUrl: PLACE, createPyodideModule };
    if (image) {
        const { [MEMORY]: memory, ...modules } = unpack(image);
        const python = await loadPyodide({ ...place, _loadSnapshot: memory });
        write(python.FS, modules);
        return { python };
    }
    const python = await loadPyodide({ ...place, _makeSnapshot: true });
    python.runPython(LIBRARY);
    const memory = python.makeMemorySnapshot();
    await python.loadPackage(packages, { messageCallback: () => {} });
    python.unpackArchive(files.get("paxoscope.tar.xz"), "xztar");
    python.runPython(OURS);
    const modules = FOLDERS.flatMap((folder) => [...read(python.FS, folder)]);
    return { python, made: pack([[MEMORY, memory], ...modules]) };
}

// --- Images -------------------------------------------------------------------------------------

// Yield the path and the content of each file below a folder.
function* read(FS, folder) {
    for (const name of FS.readdir(folder).filter((each) => each !== "." && each !== "..")) {
        const path = `${folder}/${name}`;
        if (FS.isDir(FS.stat(path).mode)) {
            yield* read(FS, path);
        } else {
            const content = FS.readFile(path);
            if (name.endsWith(".pyc")) {
                content[4] = 1; // Valid whatever the time of its source. See PEP 552.
            }
            yield [path, content];
        }
    }
}

function write(FS, modules) {
    for (const [path, content] of Object.entries(modules)) {
        FS.mkdirTree(path.slice(0, path.lastIndexOf("/")));
        FS.writeFile(path, content, { canOwn: true });
    }
}

// Return files as one array: their contents, an index of their names and sizes, and its size.
function pack(files) {
    const index = new TextEncoder().encode(JSON.stringify(files.map(([name, { length }]) => [name, length])));
    const size = new Uint8Array(Uint32Array.of(index.length).buffer);
    const parts = [...files.map(([, content]) => content), index, size];
    const packed = new Uint8Array(parts.reduce((sum, { length }) => sum + length, 0));
    let end = 0;
    for (const part of parts) {
        packed.set(part, end);
        end += part.length;
    }
    return packed;
}

function unpack(packed) {
    const end = packed.byteLength - 4;
    const size = new DataView(packed).getUint32(end, true);
    const index = JSON.parse(new TextDecoder().decode(new Uint8Array(packed, end - size, size)));
    let start = 0;
    return Object.fromEntries(
        index.map(([name, length]) => [name, new Uint8Array(packed, (start += length) - length, length)]),
    );
}
