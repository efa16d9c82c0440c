// Starts the playground on its page.

(() => {
    const clientside = (window.dash_clientside = window.dash_clientside || {});

    clientside.playground = {
        // Fill the page, and return the class of its element.
        async open(setup) {
            const { Playground } = await import(`${setup.scripts}/playground.js`);
            const root = document.getElementById("playground");
            const ask = async (query) => (await fetch(`${setup.plays}?${query}`)).json();
            return new Playground(root, { ...setup, ask }).root.className;
        },
    };
})();
