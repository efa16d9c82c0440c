// Lets the selected sweep follow the reader: the menu's links to "Results" and "Runs" carry it.
// Each browser tab has its own selection. Without one, these pages show the latest sweep.

(() => {
    const KEY = "paxoscope.selection";
    const { address, isAt } = globalThis.paxoscopePrefix;

    // Return the folders that this page selects, the baseline second, or null if it keeps the selection.
    function selectedHere() {
        const query = new URLSearchParams(location.search);
        if (isAt("/runs")) return query.has("folders") ? selectedOnRuns() : [];
        if (isAt("/run")) return stored().includes(query.get("folder")) ? null : query.getAll("folder");
        if (!isAt("/")) return null;
        const { folder, baseline, awaitedBaseline } = document.getElementById("shown-sweep")?.dataset ?? {};
        if (awaitedBaseline) return []; // This rerun is the latest sweep. Selecting it would turn off its baseline.
        return query.has("folder") || baseline ? [folder, baseline].filter(Boolean) : [];
    }

    // The server puts a rerun before its parent. A pair that the reader swapped on "Results" stays swapped.
    function selectedOnRuns() {
        const folders = JSON.parse(document.getElementById("runs-sweeps")?.dataset.folders ?? "[]");
        const isUnchanged = folders.length === stored().length && folders.every((each) => stored().includes(each));
        return isUnchanged ? null : folders;
    }

    const stored = () => JSON.parse(sessionStorage.getItem(KEY)) ?? [];

    function queryFor(path, folders) {
        if (path === "/runs") return new URLSearchParams(folders.map((folder) => ["folders", folder]));
        return new URLSearchParams({ folder: folders[0], baseline: folders.length === 2 ? folders[1] : "" });
    }

    // Pages change their address without an event, so look whenever the reader reaches for a link.
    function update(event) {
        const link = event.target.closest?.("a");
        if (!link) return;
        const folders = selectedHere() ?? stored();
        sessionStorage.setItem(KEY, JSON.stringify(folders));
        const path = link.closest("#links") && ["/", "/runs"].find((each) => address(each) === link.pathname);
        if (!path) return;
        link.href = address(folders.length ? `${path}?${queryFor(path, folders)}` : path);
        if (event.type === "click" && folders.length) {
            event.stopPropagation(); // Dash would open the address that the server gave the link.
            globalThis.paxoscopeSweeps.follow(event, link);
        }
    }

    for (const type of ["pointerover", "click"]) addEventListener(type, update, { capture: true });
})();
