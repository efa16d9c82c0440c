// Callbacks that run in the browser. The Python code in dashboards/app refers to them by name.

(() => {
    const clientside = (window.dash_clientside = window.dash_clientside || {});
    const saving = "/playground/scripts/saving.js";

    clientside.paxoscope = {
        // Return the figures in a colour scheme, on phones with their legends below. Figures that
        // already look like this are not updated.
        dress(scheme, figures, templates) {
            const template = innerWidth < 700 ? withLegendBelow(templates[scheme]) : templates[scheme];
            return figures.map((figure) =>
                !template || !figure?.layout || look(figure.layout.template) === look(template)
                    ? clientside.no_update
                    : { ...figure, layout: { ...figure.layout, template } },
            );
        },

        // Return the names of the rows that pass the filters and of those ticked, if they changed.
        rowsShown(rows, ticked, filters, known) {
            const shown = {
                rows: (rows ?? []).map((row) => row.id),
                ticked: Array.isArray(ticked) ? ticked.map((row) => row.id) : (ticked?.ids ?? []),
                filters: Object.keys(filters ?? {}).length ? JSON.stringify(filters) : "",
            };
            return !rows || JSON.stringify(shown) === JSON.stringify(known)
                ? clientside.no_update
                : shown;
        },

        // Open the drawer at once. The run that was clicked follows from the server.
        openDrawer(cell, mark) {
            const isRow = clientside.callback_context.triggered_id === "runs-table";
            const name = isRow ? cell?.rowId : mark?.points[0].customdata;
            const found = typeof name === "string";
            return found ? [true, "Opening the run…", null, name] : Array(4).fill(clientside.no_update);
        },

        // Forget the clicked point when the drawer is closed, so that it can be clicked again.
        // As an output of a callback, the click would delay `openDrawer` until the server answers.
        forgetClick(opened) {
            if (!opened) {
                clientside.set_props({ graph: "runs" }, { clickData: null });
                clientside.set_props("runs-clicked", { data: null });
            }
        },

        // Request the figures of claims when the reader comes near them.
        noteWhatIsSeen(ids) {
            const places = new Map(ids.map((id) => [element(id), id.claim]));
            const observer = new IntersectionObserver(
                (entries) => {
                    for (const { target } of entries.filter((each) => each.isIntersecting)) {
                        observer.unobserve(target);
                        const claim = places.get(target);
                        clientside.set_props({ claim, part: "seen" }, { data: claim });
                    }
                },
                { rootMargin: "300px" },
            );
            places.forEach((_, place) => observer.observe(place));
            return clientside.no_update;
        },

        // Run the clicked menu item. Return data for a CSV file, code to show, or nothing.
        take() {
            const { triggered, triggered_id: item, states_list } = clientside.callback_context;
            const nothing = [clientside.no_update, clientside.no_update, clientside.no_update];
            if (!triggered.some((each) => each.value)) {
                return nothing; // A menu was added, not clicked.
            }
            if (item.take === "link") {
                clientside.paxoscope.copyLink((text) =>
                    clientside.set_props({ share: item.graph }, { children: text }),
                );
                return nothing;
            }
            if (item.take.endsWith("paper")) {
                if (item.take === "result-paper") {
                    // The address may leave the folder to the server, whose latest may have changed.
                    const query = new URLSearchParams(location.search);
                    query.set("folder", document.getElementById("shown-sweep").dataset.folder);
                    clientside.set_props("result-paper-wanted", { data: { graph: item.graph, query: `${query}` } });
                }
                clientside.set_props(`${item.take}-dialog`, { opened: true });
                return nothing;
            }
            const [figures, codes, [tableCode], { value: templates }] = states_list;
            if (item.graph === "table") {
                return [clientside.no_update, tableCode.value, true];
            }
            const figure = figures.find((each) => each.id.graph === item.graph).value;
            const name = fileName(item.graph, figure.layout);
            if (item.take === "csv") {
                return [{ name, figure }, clientside.no_update, clientside.no_update];
            }
            if (item.take === "code") {
                const code = codes.find((each) => each.id.code === item.graph).value;
                return [clientside.no_update, code, true];
            }
            const drawn = drawing(item.graph);
            const conditions = document.getElementById("conditions")?.textContent ?? "";
            globalThis.paxoscopeImage(drawn, { format: item.take, filename: name, template: templates.light, conditions });
            return nothing;
        },

        async copyLink(show) {
            (await import(globalThis.paxoscopePrefix.address(saving))).copyLink(show);
        },
    };

    // Repeat each request until its whole answer has arrived, and show that meanwhile. If a tunnel to
    // the server drops, Dash would give up: it would never update the page again.
    const send = window.fetch;
    window.fetch = async (...request) => {
        for (;;) {
            try {
                const answer = await send(...request);
                await answer.clone().arrayBuffer();
                const isCallback = String(request[0]).includes("/_dash-update-component");
                const isJson = answer.headers.get("Content-Type")?.includes("json");
                if (isCallback && answer.status === 200 && !isJson) {
                    throw new Error("A proxy has answered, such as with its login page.");
                }
                document.body.classList.remove("unreachable");
                return answer;
            } catch {
                await new Promise((resume) => setTimeout(resume, 1000));
                document.body.classList.add("unreachable");
            }
        }
    };

    // Mantine sets this attribute when the toggle, another window or the system changes the scheme.
    const root = document.documentElement;
    const publish = () => clientside.set_props("scheme", { data: root.dataset.mantineColorScheme });
    new MutationObserver(publish).observe(root, { attributeFilter: ["data-mantine-color-scheme"] });

    // Return the element of a component. The keys of its id are in alphabetical order.
    function element(id) {
        return document.getElementById(JSON.stringify(id));
    }

    // Return the element that Plotly draws a graph in.
    function drawing(graph) {
        return element({ graph }).querySelector(".js-plotly-plot");
    }

    function withLegendBelow(template) {
        const place = { x: 0, xanchor: "left", y: 0, yanchor: "bottom", yref: "container" };
        const legend = { ...place, orientation: "h" };
        return template && { ...template, layout: { ...template.layout, legend } };
    }

    // Return the parts of a template in which figures can differ.
    function look(template) {
        return `${template?.layout?.paper_bgcolor} ${template?.layout?.legend?.orientation}`;
    }

    // Return a file name made of the graph's name and the figure's title.
    function fileName(graph, layout) {
        const markup = (layout.title?.text ?? "").replaceAll("<br>", " ");
        const title = new DOMParser().parseFromString(markup, "text/html").body.textContent;
        const words = `paxoscope ${graph} ${title}`.toLowerCase();
        return [...new Set(words.match(/[a-z0-9]+/g))].join("-").slice(0, 100);
    }

    // Functions for the columns of the table of runs.
    window.dashAgGridFunctions = {
        // Open the run of a row as a click does.
        openOnEnter({ event, node }) {
            if (event.key === "Enter") {
                const cellClicked = { rowId: node.id, timestamp: Date.now() };
                clientside.set_props("runs-table", { cellClicked });
            }
        },

        // Return the text of a number with its interval, or else format the number.
        measured(value, text) {
            if (text || value == null) {
                return text || "–";
            }
            const digits = value < 1000 ? { maximumSignificantDigits: 3 } : { maximumFractionDigits: 0 };
            return value.toLocaleString("en", digits);
        },
    };
})();
