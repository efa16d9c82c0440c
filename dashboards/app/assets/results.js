// The cards' switches and the side panel of the page "Results". Both keep their state in the link.
// See result_cards.py and point_panel.py in dashboards/app/pages.

(() => {
    const clientside = (globalThis.dash_clientside ??= {});

    // The folder that the page shows. Other pages have none.
    const shownFolder = () => document.getElementById("shown-sweep")?.dataset.folder;

    const hasPoint = () => new URLSearchParams(location.search).has("point");

    // Set a link parameter, or remove it if the value is null, without reloading the page.
    function remember(parameter, value) {
        const address = new URL(location);
        if (value === null) {
            address.searchParams.delete(parameter);
        } else {
            address.searchParams.set("folder", shownFolder());
            address.searchParams.set(parameter, value);
        }
        history.replaceState(history.state, "", address);
    }

    // The panel gets one history entry, so that Back closes it.
    function openPoint(id) {
        if (!history.state?.hasPanel) history.pushState({ hasPanel: true }, "");
        remember("point", id);
        showPanel();
    }

    addEventListener("popstate", () => {
        if (!shownFolder()) return;
        if (hasPoint()) showPanel();
        else clientside.set_props("point-panel", { opened: false });
    });

    // Open the panel at once. Its content follows from the server.
    function showPanel() {
        clientside.set_props("point-panel", { opened: true, title: "Loading…", children: null });
        clientside.set_props("point-query", { data: location.search });
    }

    // A row may span several loads, so a cell opens its own point.
    // Enter and Space on a row's button arrive here, too.
    addEventListener("click", ({ target }) => {
        const button = target.closest?.(".comparison tr")?.querySelector("[data-point]");
        const isSelectingText = target !== button && !getSelection().isCollapsed;
        if (button && !target.closest("summary") && !isSelectingText) {
            button.focus({ preventScroll: true }); // The panel returns the focus when it closes.
            openPoint(target.closest("[data-opens]")?.dataset.opens ?? button.dataset.point);
        }
    });

    clientside.results = {
        openMarker() {
            const [graphs] = clientside.callback_context.inputs_list;
            const clicked = shownFolder() && graphs.find((each) => each.value);
            if (!clicked) return;
            clientside.set_props(clicked.id, { clickData: null }); // Dash ignores a repeated click.
            const id = clicked.value.points[0].customdata;
            if (typeof id === "string" && !clicked.id.graph.startsWith("point-")) openPoint(id);
        },

        forgetPoint(isOpen) {
            if (isOpen) return;
            if (hasPoint()) remember("point", null);
            clientside.set_props("point-query", { data: null });
        },

        // Load the cards again. The page and the panel share one position per option.
        flipCard() {
            const { inputs_list: [switches], states_list: [positions, links] } = clientside.callback_context;
            const drawnAt = (name) => positions.find(({ id }) => id.position === name).value;
            const requested = (option) => new URLSearchParams(location.search).get(option);
            // Dash also reports switches that have only just appeared.
            const { triggered_id: trigger, triggered } = clientside.callback_context;
            const moved = triggered.length === 1 && switches.find(({ id }) => id.switch === trigger?.switch);
            if (!moved || moved.value === (requested(moved.id.option) ?? drawnAt(moved.id.switch))) return;
            remember(moved.id.option, moved.value);
            for (const { id, value } of links) {
                const address = new URL(value, location);
                address.searchParams.set(moved.id.option, moved.value);
                clientside.set_props(id, { href: address.pathname + address.search });
            }
            if (document.getElementById("further-figures")) clientside.set_props("further-query", { data: location.search });
            if (hasPoint()) clientside.set_props("point-query", { data: location.search });
        },
    };
})();
