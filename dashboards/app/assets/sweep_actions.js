// What the sweep list and its dialogs share: requests, navigation and elements. See sweep_routes.py.

globalThis.paxoscopeSweeps = {
    // Read the list with a query or, with an action, post a body. Throws an Error whose message is for the user.
    async request(action, body) {
        const address = globalThis.paxoscopePrefix.address("/activity/sweeps");
        const post = { method: "POST", headers: { "Content-Type": "application/json" }, body: JSON.stringify(body) };
        const response = await (action ? fetch(`${address}/${action}`, post) : fetch(`${address}?${new URLSearchParams(body)}`));
        const answer = await response.json().catch(() => ({ error: `The server answered ${response.status}.` }));
        if (answer.error) throw new Error(answer.error, { cause: answer });
        return answer;
    },

    // Change a sweep, and update the open lists and the page behind them.
    async change(action, body) {
        const answer = await this.request(action, body);
        await Promise.all([...document.querySelectorAll("sweep-list")].map((list) => list.load()));
        if (!globalThis.paxoscopePrefix.isAt("/sweeps")) globalThis.dash_clientside.activity.redraw();
        return answer;
    },

    // Follow a clicked link without reloading the dashboard. Return false if it opens in a new tab.
    follow(event, link) {
        if (event.ctrlKey || event.metaKey || event.shiftKey) return false;
        event.preventDefault();
        globalThis.dash_clientside.activity.open(link.getAttribute("href"));
        return true;
    },

    // Create an element. Strings become text nodes, so users' text is never parsed as HTML.
    element(tag, properties = {}, ...children) {
        const element = Object.assign(document.createElement(tag), properties);
        element.append(...children.filter(Boolean));
        return element;
    },
};
