// Downloads a file, and checks that it is the one with which the site was built.

const STALLED_S = 30;

// One timer for all downloads, because some wait for the connections of the others.
const running = new Set();
let timer;

// Return the content of a file. `integrity` is its hash, as in the attribute of that name; our own
// scripts and plays have none. `onBytes` gets the size of each part that arrives.
export async function download(address, integrity, onBytes = () => {}) {
    // The browser may have kept a file of an earlier site.
    for (const cache of ["default", "reload"]) {
        const parts = await receive(address, cache, onBytes).catch(({ message }) => {
            throw new Error(`${address}: ${message}`);
        });
        const content = await unpacked(parts).catch(() => undefined);
        if (content && (!integrity || (await hasHash(content, integrity)))) {
            return content;
        }
    }
    throw new Error(`${address}: its hash is wrong, so the file is damaged or was replaced`);
}

async function receive(address, cache, onBytes) {
    const stalled = new AbortController();
    running.add(stalled);
    try {
        restartTimer();
        const response = await fetch(address, { cache, signal: stalled.signal });
        if (!response.ok) {
            throw new Error(`${response.status} ${response.statusText}`);
        }
        const parts = [];
        const reader = response.body.getReader();
        for (let part = await reader.read(); !part.done; part = await reader.read()) {
            restartTimer();
            onBytes(part.value.length);
            parts.push(part.value);
        }
        return parts;
    } catch (error) {
        throw stalled.signal.reason ?? error;
    } finally {
        running.delete(stalled);
    }
}

function restartTimer() {
    const giveUp = (each) => each.abort(new Error(`nothing has arrived for ${STALLED_S} s`));
    clearTimeout(timer);
    timer = setTimeout(() => running.forEach(giveUp), 1000 * STALLED_S);
}

// The files of a site are compressed, because not every web server does it. Some unpack them.
function unpacked(parts) {
    const [first, second] = parts.slice(0, 2).flatMap((part) => [...part.subarray(0, 2)]);
    const stream = new ReadableStream({
        start(controller) {
            parts.forEach((part) => controller.enqueue(part));
            controller.close();
        },
    });
    const isPacked = first === 0x1f && second === 0x8b;
    return new Response(isPacked ? stream.pipeThrough(new DecompressionStream("gzip")) : stream).arrayBuffer();
}

async function hasHash(content, integrity) {
    if (crypto.subtle) {
        const [, bits, expected] = integrity.match(/^sha(\d+)-(.*)$/);
        const digest = new Uint8Array(await crypto.subtle.digest(`SHA-${bits}`, content));
        return btoa(String.fromCharCode(...digest)) === expected;
    }
    // Without HTTPS, only `fetch` computes hashes. That takes longer.
    const address = URL.createObjectURL(new Blob([content]));
    const isSame = await fetch(address, { integrity }).then(() => true, () => false);
    URL.revokeObjectURL(address);
    return isSame;
}
