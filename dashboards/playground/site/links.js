// Links that hold the source of a protocol, compressed, behind `#`. No web server gets to see it.

const FORM = /^#(\w+):([\w-]+)$/;

async function convert(content, converter) {
    return new Uint8Array(await new Response(new Blob([content]).stream().pipeThrough(converter)).arrayBuffer());
}

// Return the end of a link to a file.
export async function writeCode(name, source) {
    const packed = await convert(source, new CompressionStream("deflate-raw"));
    const text = btoa(String.fromCharCode(...packed));
    return `#${name}:${text.replaceAll("+", "-").replaceAll("/", "_").replaceAll("=", "")}`;
}

// Return the name and the source of the file in the link of this page, if there is one.
export async function readCode() {
    const [, name, text] = location.hash.match(FORM) ?? [];
    if (!name) {
        return undefined;
    }
    try {
        const packed = atob(text.replaceAll("-", "+").replaceAll("_", "/"));
        const bytes = Uint8Array.from(packed, (each) => each.charCodeAt(0));
        return [name, new TextDecoder().decode(await convert(bytes, new DecompressionStream("deflate-raw")))];
    } catch {
        return undefined; // The link was cut off.
    }
}
