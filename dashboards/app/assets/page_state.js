// Keeps the page honest about its own state: that it is loading, or cut off from the server.
// It sets classes on the body, by which page_state.css shows the notices of layout.py.

(() => {
    const SILENT_MS = 10_000; // A server that has not answered a poll by then may hang.
    const COMMAND_BUTTONS = "[data-start], [data-stop], [data-abandon], [data-dismiss], #form-start, #design-simulate";
    const clientside = (globalThis.dash_clientside ??= {});

    const showLoading = (isLoading) => {
        document.body.classList.toggle("navigating", isLoading);
        document.getElementById("page").ariaBusy = isLoading ? "true" : null;
    };

    clientside.pageState = { navigating: () => showLoading(true) };

    globalThis.paxoscopePageState = {
        pageShown: () => showLoading(false),

        // Count the server as unreachable unless the returned function is called in time. The next
        // answer to any request clears that state; see `fetch` in paxoscope.js.
        expectAnswer() {
            const timer = setTimeout(() => document.body.classList.add("unreachable"), SILENT_MS);
            return () => clearTimeout(timer);
        },
    };

    // Requests are repeated until they arrive, so a command could start hours after its click.
    function refuseCommandWhileUnreachable(event) {
        if (document.body.classList.contains("unreachable") && event.target.closest?.(COMMAND_BUTTONS)) {
            event.preventDefault();
            event.stopPropagation();
        }
    }

    // Pages write their state into the address without telling Dash. So a link to the address that
    // Dash last saw would change the address, but keep that state.
    function followLinkThatDashIgnores(event) {
        const link = event.target.closest?.("a[href]");
        if (!link || link.hash || link.href === location.href) return;
        const { pathname, search } = globalThis.dash_component_api.getLayout("address").props;
        if (link.pathname !== pathname || link.search !== search) return;
        setTimeout(() => {
            if (link.href !== location.href) return; // It was opened in another tab.
            showLoading(true);
            clientside.set_props("redraw-query", { data: search });
            document.getElementById("redraw").click();
        });
    }

    addEventListener("click", refuseCommandWhileUnreachable, true);
    addEventListener("click", followLinkThatDashIgnores, true);
})();
