// Polls the server for all pages. It fills the bar under the menu, updates the pages that follow
// results, and starts and stops commands. See activity_bar.py and following.py.

(() => {
    const ROUTE = "/activity";
    const ACTIONS = ["start", "stop", "abandon", "dismiss"]; // Each is a route, and a data attribute of buttons.
    const SLOW_CHANGES = ["runs", "scorecards"]; // Their pages take long to draw.
    const QUICK_CHANGES = ["progress", "metrics"]; // They replace no figure.
    const STOPPING_MS = 100; // By then the server knows of a stop, which it answers only when the command has ended.
    const addressOf = (path) => globalThis.paxoscopePrefix.address(path);

    // For each trigger: the token that it has seen, and when it was clicked.
    const clicked = new WeakMap();
    let timer;
    let isPolling = false;
    let isWantedAgain = false;
    let refusal = null;
    let redrawnQuery = null; // The query of the redraw that is under way.
    let isOutdated = false; // Whether the page needs a redraw although no result has changed.

    // --- Polling ---------------------------------------------------------------------------------

    // Poll now, or as soon as the request that is under way has been answered.
    async function poll() {
        if (isPolling) {
            isWantedAgain = true;
            return;
        }
        clearTimeout(timer);
        if (document.hidden) {
            return;
        }
        isPolling = true;
        let pauseMs = 2000;
        const stopWatching = globalThis.paxoscopePageState.expectAnswer();
        try {
            pauseMs = await update();
        } catch (error) {
            console.warn("The activity cannot be shown.", error); // A proxy may have answered.
        }
        stopWatching();
        isPolling = false;
        timer = setTimeout(poll, isWantedAgain ? 0 : pauseMs);
        isWantedAgain = false;
    }

    // Ask for the state, and update the bar and the page. Return the time until the next poll.
    async function update() {
        const marker = document.getElementById("followed");
        const followed = { ...marker?.dataset };
        const triggers = [...document.querySelectorAll("[data-follows]")];
        const query = new URLSearchParams({ folder: followed.folder ?? "" });
        for (const change of [followed.change, ...triggers.map((each) => each.dataset.follows)]) {
            if (change) {
                query.append("change", change);
            }
        }
        const answer = await fetch(addressOf(`${ROUTE}?${query}`));
        if (answer.status === 403) {
            location.reload(); // The login has ended, so this shows the token page.
        }
        const state = await answer.json();
        showRows(refusal ? [...state.rows, refusal] : state.rows);
        const isSamePage = marker?.isConnected && marker.dataset.token === followed.token;
        if (isSamePage && (isOutdated || state.tokens[followed.change] !== followed.token)) {
            redrawPage(followed.change, state);
        }
        for (const trigger of triggers) {
            const change = trigger.dataset.follows;
            if (clicked.get(trigger)?.token !== state.tokens[change]) {
                fire(trigger, change, state);
            }
        }
        return state.poll_ms;
    }

    // --- Following -------------------------------------------------------------------------------

    function redrawPage(change, state) {
        // The page may have changed its address since it was laid out.
        globalThis.dash_clientside.set_props("redraw-query", { data: location.search });
        if (fire(document.getElementById("redraw"), change, state)) {
            redrawnQuery = location.search;
            isOutdated = false;
        }
    }

    // Click a trigger, unless that is too early. Then a later poll does it. Return whether it was clicked.
    function fire(trigger, change, state) {
        const pendingRequests = globalThis.dash_component_api.getLayout("pending-requests").props.data;
        if (pendingRequests[trigger.id]?.length) {
            return false;
        }
        if (SLOW_CHANGES.includes(change)) {
            const sinceMs = performance.now() - (clicked.get(trigger)?.atMs ?? -Infinity);
            const isMenuOpen = document.querySelector("#page [aria-expanded=true]");
            if (sinceMs < state.redraw_ms || isMenuOpen) {
                return false;
            }
        }
        if (!QUICK_CHANGES.includes(change)) {
            keepHeight();
        }
        clicked.set(trigger, { token: state.tokens[change], atMs: performance.now() });
        trigger.click();
        return true;
    }

    // Keep the scroll position. A page is shorter for a moment, until its figures are drawn again.
    function keepHeight() {
        const height = scrollY ? `${scrollY + innerHeight}px` : "";
        document.body.style.minHeight = height;
    }

    // --- The bar ---------------------------------------------------------------------------------

    // Update the rows in place, so that a button keeps the focus and a click is not lost.
    function showRows(rows) {
        const bar = document.getElementById("activity");
        while (bar.children.length > rows.length) {
            bar.lastChild.remove();
        }
        while (bar.children.length < rows.length) {
            bar.append(emptyRow());
        }
        rows.forEach((row, index) => fillRow(bar.children[index], row));
    }

    function emptyRow() {
        const link = document.createElement("a");
        link.append(document.createElement("b"), " ", document.createElement("span"));
        const row = document.createElement("div");
        row.append(link, document.createElement("button"));
        return row;
    }

    function fillRow(element, row) {
        const content = JSON.stringify(row);
        if (element.shownContent === content) {
            return;
        }
        element.shownContent = content;
        element.classList.toggle("failed", row.has_failed);
        element.style.setProperty("--share", `${100 * row.share}%`);
        const [link, button] = element.children;
        link.href = addressOf(row.address);
        link.title = `${row.title}: ${row.text}`;
        link.querySelector("b").textContent = row.title;
        link.querySelector("span").textContent = row.text;
        button.hidden = !row.button;
        button.textContent = row.button;
        button.ariaLabel = `${row.button} ${row.title}`;
        ACTIONS.forEach((action) => delete button.dataset[action]);
        button.dataset[row.action] = row.folder;
    }

    // --- Buttons and links -----------------------------------------------------------------------

    // Send one of the ACTIONS for the command of a name, and open its page unless the reader is on it.
    async function send(action, name, button) {
        if (button.ariaBusy === "true") {
            return;
        }
        button.ariaBusy = "true";
        refusal = null;
        setTimeout(poll, STOPPING_MS);
        try {
            const answer = await fetch(addressOf(`${ROUTE}/${action}`), {
                method: "POST",
                headers: { "Content-Type": "application/json" },
                body: JSON.stringify({ name }),
            });
            const { address, error } = await answer.json();
            if (error) {
                refusal = refusalRow(name, action, error);
            } else if (address && document.getElementById("shown-sweep")?.dataset.folder !== name) {
                open(addressOf(address));
            }
        } finally {
            button.ariaBusy = null;
            poll();
        }
    }

    function refusalRow(title, action, error) {
        const text = `was not ${action === "start" ? "started" : "stopped"}: ${error}`;
        const button = { button: "Dismiss", action: "dismiss" };
        return { folder: "", title, text, share: 0, address: "/start", ...button, has_failed: true };
    }

    function open(address) {
        if (address !== location.pathname + location.search) {
            globalThis.dash_clientside.set_props("address", { href: address });
            scrollTo(0, 0);
        }
    }

    document.addEventListener("click", (event) => {
        const button = event.target.closest(ACTIONS.map((name) => `[data-${name}]`).join());
        const link = event.target.closest("#activity a");
        if (button) {
            const action = ACTIONS.find((name) => name in button.dataset);
            send(action, button.dataset[action], button);
        } else if (link && !(event.ctrlKey || event.metaKey || event.shiftKey)) {
            event.preventDefault();
            open(link.getAttribute("href"));
        }
    });

    document.addEventListener("visibilitychange", poll);

    const clientside = (globalThis.dash_clientside ??= {});
    let shownPath;
    clientside.activity = {
        // Name the window after a page that was laid out. Poll at once, as it may have new triggers.
        pageShown(title) {
            document.title = title;
            globalThis.paxoscopePageState.pageShown();
            // A redraw has undone what the reader chose while it was under way. The address has it.
            isOutdated ||= redrawnQuery !== null && redrawnQuery !== location.search;
            redrawnQuery = null;
            if (isOutdated) {
                clicked.delete(document.getElementById("redraw"));
            }
            if (shownPath !== location.pathname) {
                shownPath = location.pathname;
                document.body.style.minHeight = "";
            }
            requestAnimationFrame(() => setTimeout(poll));
        },

        open,

        // Lay out the page again, as soon as possible.
        redraw() {
            if (!document.getElementById("followed")) {
                location.reload();
            }
            isOutdated = true;
            clicked.delete(document.getElementById("redraw"));
            poll();
        },

        // Click a trigger soon, even if nothing has changed.
        fireAgain(id) {
            clicked.delete(document.getElementById(id));
            requestAnimationFrame(() => setTimeout(poll));
        },
    };
})();
