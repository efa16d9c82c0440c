// The browser's side of the form on the page "New sweep". See pages/start_form.py.

(() => {
    const TYPING_PAUSE_MS = 250;
    let timer;
    let edits = 0;
    let wantedKey = null; // The field that gets the focus as soon as it is there.

    function focusWanted() {
        const input = document.getElementById(JSON.stringify({ entry: wantedKey }));
        if (input) {
            wantedKey = null;
            const isHidden = !input.closest(".form-field")?.offsetParent; // By the load choice.
            (isHidden ? document.querySelector(".load-choice :checked") : input)?.focus();
        }
    }

    const functions = (globalThis.dashMantineFunctions ??= {});

    // Match the typed words in any order. Matching keywords come first, then matching names.
    functions.matchAllWords = ({ options, search }) => {
        const words = search.toLowerCase().split(/\s+/);
        const matches = (text) => words.every((word) => text.toLowerCase().includes(word));
        const rank = (option) => 2 * matches(option.keywords) + matches(option.label.split(":")[0]);
        return options
            .filter((option) => matches(`${option.label} ${option.keywords}`))
            .sort((one, other) => rank(other) - rank(one));
    };

    functions.describedOption = ({ option }) => {
        const { createElement } = globalThis.React;
        const look = { className: "option-description" };
        const description = createElement("div", look, option.description);
        return createElement("div", null, option.label, description);
    };

    const clientside = (globalThis.dash_clientside ??= {});
    clientside.sweepForm = {
        // Ask for a review after a pause. The inputs themselves report each change at once, so that
        // a click on a button never acts on older values.
        edited() {
            clearTimeout(timer);
            timer = setTimeout(() => {
                focusWanted();
                if (document.querySelector(".sweep-form")) {
                    clientside.set_props("form-edited", { data: ++edits });
                }
            }, TYPING_PAUSE_MS);
        },

        // Go to the field that was chosen in the search. The server may still have to add it.
        focus(key) {
            if (key) {
                wantedKey = key;
                focusWanted();
            }
        },

        // Open the form with another origin. Dash also calls this when the form appears.
        open(address, shownQuery) {
            const origin = (query) => {
                const parameters = new URLSearchParams(query);
                return JSON.stringify([parameters.get("suite"), parameters.get("folder")]);
            };
            const isOther = origin(address.slice(address.indexOf("?"))) !== origin(shownQuery);
            return isOther ? globalThis.paxoscopePrefix.address(address) : clientside.no_update;
        },
    };
})();
