// Lets the server read what is typed into a number filter of the page "Runs". See typed_numbers.py.
// The grid needs a number at once, so it learns of an input only after the server has answered.

(() => {
    const numbers = new Map(); // By column and text. A refused text has null.
    const watched = new WeakSet();

    async function holdBack(column, event) {
        const field = event.target;
        const text = field.value;
        if (event.isRead || field.type !== "text") return;
        event.stopPropagation();
        const menu = event.currentTarget;
        const query = new URLSearchParams({ column, text });
        const address = globalThis.paxoscopePrefix.address(`/number?${query}`);
        const answer = text.trim() ? await (await fetch(address)).json() : {};
        numbers.set(`${column} ${text}`, answer.number ?? null);
        if (field.value !== text) return; // The answer to a later input follows.
        showRefusal(menu, answer.refusal ?? "");
        field.dispatchEvent(Object.assign(new Event("input", { bubbles: true }), { isRead: true }));
    }

    function showRefusal(menu, text) {
        menu.querySelector(".refusal")?.remove();
        if (!text) return;
        const line = document.createElement("div");
        menu.append(Object.assign(line, { className: "refusal", role: "alert", textContent: text }));
    }

    Object.assign((globalThis.dashAgGridFunctions ??= {}), {
        readNumbersOnServer({ column, eGui: menu }) {
            if (column.getColDef().filter !== "agNumberColumnFilter") return;
            if (!watched.has(menu)) menu.addEventListener("input", (event) => holdBack(column.getColId(), event), true);
            watched.add(menu);
        },

        // Return the number in a field. The grid itself has written any text that was not typed.
        typedNumber(column, text) {
            const key = `${column} ${text}`;
            if (numbers.has(key)) return numbers.get(key);
            return text ? Number(text) : null;
        },
    });
})();
