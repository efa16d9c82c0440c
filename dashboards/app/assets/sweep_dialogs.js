// The dialogs that choose a sweep and edit its title and note, and the buttons that open them.

(() => {
    const sweeps = globalThis.paxoscopeSweeps;
    const { element } = sweeps;

    // A dialog lives outside the page, so that a live update cannot close it.
    function openDialog(title, className, content) {
        const close = () => dialog.close();
        const button = element("button", { className: "icon close", ariaLabel: "Close", onclick: close });
        const head = element("header", {}, element("h2", {}, title), button);
        const properties = { className: `sweep-dialog ${className}`, ariaLabel: title, onclose: () => dialog.remove() };
        const dialog = element("dialog", properties, element("div", {}, head, content));
        document.body.append(dialog);
        dialog.showModal();
        dialog.querySelector("input")?.focus();
        return dialog;
    }

    function choose({ choose: parameter, shown }) {
        const title = parameter === "baseline" ? `Compare ${shown} with…` : "Sweeps";
        const dialog = openDialog(title, "wide", element("sweep-list", { parameter, shown }));
        dialog.onmousedown = ({ target }) => target === dialog && dialog.close(); // The backdrop.
    }

    // Show what another tab has saved, so that the user can merge it into their own text.
    function savedText([key, value]) {
        const properties = { value, readOnly: true, rows: key === "note" ? 4 : 1, placeholder: "(empty)" };
        return element("label", {}, `Saved ${key}`, element("textarea", properties));
    }

    sweeps.edit = ({ name, own_title: title, default_title, note }) => {
        const titleInput = element("input", { value: title, placeholder: default_title });
        const noteInput = element("textarea", { value: note, rows: 6, placeholder: "What did you change, and why?" });
        const problem = element("p", { role: "alert", className: "problem" });
        const conflicts = element("div");
        const typed = () => ({ title: titleInput.value, note: noteInput.value });
        const previous = { title, note };
        const untouched = typed(); // Inputs normalize line breaks, so this may differ from `previous`.
        const form = element(
            "form",
            {},
            element("label", {}, "Title", titleInput),
            element("label", {}, "Note", noteInput),
            problem,
            conflicts,
            element(
                "footer",
                {},
                element("small", {}, "Reports and bundles include both."),
                element("button", { type: "button", className: "button", onclick: () => dialog.close() }, "Cancel"),
                element("button", { className: "button primary" }, "Save"),
            ),
        );
        const dialog = openDialog(`Edit ${name}`, "narrow", form);
        noteInput.onkeydown = ({ key, ctrlKey, metaKey }) => {
            if (key === "Enter" && (ctrlKey || metaKey)) form.requestSubmit();
        };
        form.onsubmit = async (event) => {
            event.preventDefault();
            try {
                const changes = Object.entries(typed()).filter(([key, text]) => text !== untouched[key]);
                await sweeps.change("edit", { name, previous, ...Object.fromEntries(changes) });
                dialog.close();
            } catch (error) {
                problem.textContent = error.message;
                const saved = error.cause?.saved;
                if (!saved) return;
                problem.append(" Copy what you need from the saved text, then save again to replace it.");
                conflicts.replaceChildren(...Object.entries(saved).map(savedText));
                Object.assign(previous, saved);
                Object.assign(untouched, saved);
            }
        };
    };

    async function editByName(name) {
        const { sweeps: [sweep] } = await sweeps.request("summarize", { names: [name] });
        if (!sweep) throw new Error(`The sweep ${name} is gone.`);
        sweeps.edit(sweep);
    }

    document.addEventListener("click", async ({ target }) => {
        const wanted = target.closest("#page :is([data-choose], [data-edit], [data-restore])")?.dataset ?? {};
        try {
            if (wanted.choose) choose(wanted);
            if (wanted.edit) await editByName(wanted.edit);
            if (wanted.restore) await sweeps.change("restore", { id: wanted.restore });
        } catch (error) {
            openDialog("Nothing was changed", "narrow", element("p", { role: "alert" }, error.message));
        }
    });
})();
