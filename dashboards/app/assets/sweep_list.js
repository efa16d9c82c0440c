// <sweep-list>: the searchable list of sweeps, on the page "Sweeps" and in the dialogs of "Results".
// A click on a row sets the link `parameter`, "folder" or "baseline". `shown` is the open sweep.

(() => {
    const sweeps = globalThis.paxoscopeSweeps;
    const { element } = sweeps;

    const COLUMNS = { title: "Sweep", answer: "Result", varied: "Varied", where: "Where", status: "Status", date: "Date" };
    const SEARCHED = [...Object.keys(COLUMNS), "note", "protocols", "likeness"];
    const PAGE_ROWS = 40;
    const SUMMARIES_PER_REQUEST = 4;
    const RELOAD_MS = 10_000;

    const byText = new Intl.Collator("en", { numeric: true }).compare;
    const dayFormat = new Intl.DateTimeFormat("en", { dateStyle: "medium" });
    const timeFormat = new Intl.DateTimeFormat("en", { timeStyle: "short", hourCycle: "h23" });

    const addressOf = (path) => globalThis.paxoscopePrefix.address(path);
    const counted = (count, noun) => `${count.toLocaleString("en")} ${noun}${count === 1 ? "" : "s"}`;
    const small = (text, className = "") => text && element("small", { className, title: text }, text);
    const button = (text, onclick) => element("button", { className: "button", onclick }, text);

    class SweepList extends HTMLElement {
        parameter = "folder";
        shown = "";
        #listing = { sweeps: [], trash: [] };
        #order = { key: "date", sign: -1 };
        #rowsMax = PAGE_ROWS;
        #rows = new Map(); // The drawn rows, by their sweep as JSON. An unchanged row keeps its focus.
        #isSummarizing = false;
        #timer;

        #search = element("input", { type: "search", ariaLabel: "Search sweeps", placeholder: "Search titles, notes, protocols…" });
        #count = element("small", { role: "status" }, "Loading…");
        #message = element("div", { className: "message", role: "alert" });
        #headings = Object.keys(COLUMNS).map((key) => this.#heading(key));
        #body = element("tbody");
        #empty = element("p", { className: "empty", hidden: true });
        #more = button("Show more", () => this.#draw(this.#rowsMax + PAGE_ROWS));
        #trash = element("details", { className: "trash", hidden: true });

        connectedCallback() {
            const head = element("thead", {}, element("tr", {}, ...this.#headings, element("td")));
            const table = element("table", {}, head, this.#body);
            const tools = element("div", { className: "search" }, this.#search, this.#count);
            this.#more.hidden = true;
            if (this.#like) this.#order = { key: "distance", sign: 1 };
            this.replaceChildren(tools, table, this.#empty, this.#more, this.#trash, this.#message);
            this.#search.oninput = () => this.#draw(PAGE_ROWS);
            this.onkeydown = (event) => this.#onKey(event);
            this.#body.onclick = (event) => this.#onClick(event);
            this.#timer = setInterval(() => document.hidden || this.load(), RELOAD_MS);
            this.load();
        }

        disconnectedCallback() {
            clearInterval(this.#timer);
        }

        async load() {
            try {
                const formerTrash = JSON.stringify(this.#listing.trash);
                this.#listing = await sweeps.request("", this.#like && { like: this.#like });
                if (JSON.stringify(this.#listing.trash) !== formerTrash) this.#drawTrash();
                this.#draw();
            } catch (error) {
                this.#count.textContent = `Cannot load the list: ${error.message}`;
            }
        }

        get #canEdit() {
            return this.#listing.can_edit && this.parameter === "folder";
        }

        // The sweep that needs a baseline, or "". The most similar sweeps then come first.
        get #like() {
            return this.parameter === "baseline" ? this.shown : "";
        }

        // --- Drawing -----------------------------------------------------------------------------

        #draw(rowsMax = this.#rowsMax) {
            this.#rowsMax = rowsMax;
            const { key, sign } = this.#order;
            const all = this.#listing.sweeps.filter(({ name }) => this.parameter === "folder" || name !== this.shown);
            const words = searchable(this.#search.value).match(/\S+/g) ?? [];
            const found = all.filter((sweep) => matches(sweep, words)).sort((a, b) => sign * byText(a[key], b[key]) || byText(b.date, a.date));
            const drawn = found.slice(0, rowsMax);
            this.#drawRows(drawn);

            // A search or another order depends on the summaries of all sweeps.
            const needed = words.length || key !== "date" ? new Set([...drawn, ...all]) : drawn;
            const pending = [...needed].filter((sweep) => sweep.is_pending);
            const share = words.length ? `${found.length.toLocaleString("en")} of ` : "";
            const progress = pending.length ? `, still reading ${pending.length.toLocaleString("en")}` : "";
            this.#count.textContent = share + counted(all.length, "sweep") + progress;
            this.#more.hidden = drawn.length === found.length;
            this.#empty.hidden = found.length > 0;
            this.#empty.textContent = all.length ? "No sweep matches." : `No ${this.shown && "other "}sweeps yet.`;
            const direction = sign > 0 ? "ascending" : "descending";
            for (const heading of this.#headings) heading.ariaSort = heading.className === key ? direction : null;
            this.#summarize(pending.slice(0, SUMMARIES_PER_REQUEST).map(({ name }) => name));
        }

        #drawRows(drawn) {
            const former = this.#rows;
            this.#rows = new Map(drawn.map((sweep) => {
                const content = JSON.stringify(sweep);
                return [content, former.get(content) ?? this.#row(sweep)];
            }));
            for (const [content, row] of former) {
                if (!this.#rows.has(content)) row.remove();
            }
            [...this.#rows.values()].forEach((row, index) => {
                const present = this.#body.children[index] ?? null;
                if (present !== row) this.#body.insertBefore(row, present);
            });
        }

        #heading(key) {
            const onclick = () => {
                this.#order = { key, sign: key === this.#order.key ? -this.#order.sign : 1 };
                this.#draw();
            };
            return element("th", { scope: "col", className: key }, element("button", { onclick }, COLUMNS[key]));
        }

        #row(sweep) {
            const link = element("a", { href: this.#addressOf(sweep), title: sweep.title }, sweep.title);
            const status = sweep.status && element("span", { className: `state ${sweep.tone}` }, sweep.status);
            const { origin, runs, day, time } = textsOf(sweep);
            const cells = {
                title: [link, small(origin), small(sweep.likeness, "likeness"), small(sweep.note, "note")],
                answer: [sweep.answer],
                varied: [sweep.varied, small(sweep.protocols)],
                where: [sweep.where],
                status: [status, small(runs)],
                date: [day, small(time)],
                buttons: this.#canEdit ? this.#buttons(sweep) : [],
            };
            const state = { ariaBusy: sweep.is_pending, ariaCurrent: sweep.name === this.shown };
            return element("tr", state, ...Object.entries(cells).map(([className, parts]) => element("td", { className }, ...parts)));
        }

        #addressOf({ name }) {
            // A new baseline keeps the reader's choices. Another sweep keeps those that suit any sweep.
            const query = new URLSearchParams(this.shown && location.search);
            for (const parameter of ["baseline", "subject", "point"]) query.delete(parameter);
            query.set("folder", this.shown);
            query.set(this.parameter, name);
            return addressOf(`/?${query}`);
        }

        #buttons(sweep) {
            const icon = (tag, kind, title, properties) =>
                element(tag, { className: `icon ${kind}`, title, ariaLabel: `${title}: ${sweep.name}`, ...properties });
            return [
                sweep.add_points && icon("a", "add", "Add points", { href: addressOf(sweep.add_points) }),
                icon("button", "edit", "Edit title and note", { onclick: () => sweeps.edit(sweep) }),
                icon("button", "delete", "Delete", { onclick: ({ detail }) => this.#delete(sweep, detail), disabled: sweep.is_running }),
            ];
        }

        #drawTrash() {
            const { trash, trash_folder } = this.#listing;
            const items = trash.map(({ id, name, title }) => {
                const deletedAt = new Date(Number(id) / 1e6);
                const when = isNaN(deletedAt) ? "" : `deleted ${dayFormat.format(deletedAt)}, ${timeFormat.format(deletedAt)}`;
                const restore = button("Restore", () => this.#change("restore", { id }));
                restore.ariaLabel = `Restore ${name}`;
                return element("li", {}, restore, title ? `${title} (${name})` : name, small(when));
            });
            this.#trash.hidden = !(this.#canEdit && trash.length);
            this.#trash.replaceChildren(
                element("summary", {}, `Trash (${trash.length})`),
                element("ul", {}, ...items),
                small(`To free the disk space, remove ${trash_folder}.`),
            );
        }

        // --- Requests ----------------------------------------------------------------------------

        async #summarize(names) {
            if (this.#isSummarizing || !names.length || !this.isConnected) return;
            this.#isSummarizing = true;
            const answer = await sweeps.request("summarize", { names, like: this.#like }).catch(() => null);
            this.#isSummarizing = false;
            if (!answer) return; // The next `load` tries again.
            this.#listing.sweeps = this.#listing.sweeps.flatMap((sweep) =>
                names.includes(sweep.name) ? answer.sweeps.filter(({ name }) => name === sweep.name) : sweep
            );
            this.#draw();
        }

        async #delete({ name }, clicks) {
            if (clicks > 1) return; // A double click would also hit the row that has moved up.
            const deleted = await this.#change("delete", { name });
            if (!deleted) return;
            const undo = button("Undo", () => this.#change("restore", deleted));
            this.#tell(`Moved ${name} to the trash.`, undo);
            undo.focus();
        }

        // Return the server's answer, or show its refusal.
        #change(action, body) {
            this.#message.replaceChildren();
            return sweeps.change(action, body).catch((error) => this.#tell(error.message));
        }

        #tell(text, ...buttons) {
            const onclick = () => this.#message.replaceChildren();
            const dismiss = element("button", { className: "icon close", ariaLabel: "Dismiss", onclick });
            this.#message.replaceChildren(text, ...buttons, dismiss);
        }

        // --- Mouse and keyboard ------------------------------------------------------------------

        #onClick(event) {
            const link = event.target.closest("a");
            const isOnRow = !event.target.closest(".buttons") && getSelection().isCollapsed;
            if (!link && !isOnRow) return;
            if (sweeps.follow(event, link ?? event.target.closest("tr").querySelector("a"))) this.closest("dialog")?.close();
        }

        #onKey(event) {
            const stops = [this.#search, ...this.#body.querySelectorAll(".title a")];
            const index = stops.indexOf(event.target);
            const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
            if (index >= 0 && step) {
                event.preventDefault();
                stops[index + step]?.focus();
            } else if (index === 0 && event.key === "Enter") {
                event.preventDefault(); // Or the key would press the button that gets the focus back.
                stops[1]?.click();
            }
        }
    }

    // Return the texts of a row that are not fields of its sweep.
    function textsOf(sweep) {
        const date = new Date(sweep.date);
        const origin = [sweep.name !== sweep.title && sweep.name, sweep.parent && `rerun of ${sweep.parent}`];
        return {
            origin: origin.filter(Boolean).join(", "),
            runs: sweep.runs ? counted(sweep.runs, "run") : "",
            day: isNaN(date) ? "" : dayFormat.format(date),
            time: isNaN(date) ? "" : timeFormat.format(date),
        };
    }

    // Without case and hyphens, a protocol's setting finds its name: "spaxos" finds "S-Paxos".
    function searchable(text) {
        return text.toLowerCase().replaceAll("-", "");
    }

    // Search all that a row shows.
    function matches(sweep, words) {
        if (!words.length) return true;
        const text = searchable([...SEARCHED.map((key) => sweep[key]), ...Object.values(textsOf(sweep))].join(" "));
        return words.every((word) => text.includes(word));
    }

    customElements.define("sweep-list", SweepList);
})();
