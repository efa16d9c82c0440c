// Callbacks of the controls of the page "Runs". See dashboards/app/pages/runs/controls.py.

(() => {
  const clientside = (globalThis.dash_clientside ??= {});
  const PLACES = ["x_axis", "columns", "rows"];

  clientside.view = {
    // Return the values of all controls, if they have changed. Resolve conflicts between them.
    choose(_values, _printed, known) {
      const { inputs_list: [controls, selectors], triggered } = clientside.callback_context;
      if (!controls.length) return clientside.no_update;
      const choices = Object.fromEntries(controls.map(({ id, value }) => [id.choice, value ?? ""]));
      const change = (choice, value) => {
        choices[choice] = value;
        clientside.set_props({ choice }, { value });
      };
      const isNew = (choice) => choices[choice] !== known[choice];

      for (const { id, value } of selectors) {
        const wasUsed = triggered.some((each) => each.value === value) && value !== id.drawn;
        const others = choices.where.filter((text) => !text.startsWith(`${id.printed}=`));
        if (wasUsed) change("where", [...others, value]);
      }
      // Each figure has its own horizontal axis.
      if (isNew("figure") && !isNew("x_axis") && choices.x_axis) change("x_axis", "");
      // A setting leaves its old place when it gets a new one.
      for (const place of PLACES.filter((each) => isNew(each) && choices[each])) {
        for (const other of PLACES) {
          if (other !== place && choices[other] === choices[place]) change(other, "");
        }
      }
      const isSame = (choice) => `${choices[choice]}` === `${known[choice]}`;
      return Object.keys(choices).every(isSame) ? clientside.no_update : choices;
    },

    // Return how many rows the table has, and how many of them are selected.
    countRows(shown, rows) {
      if (!shown || !rows) return clientside.no_update;
      const number = (list) => list.length.toLocaleString("en");
      const part = shown.rows.length < rows.length ? `${number(shown.rows)} of ` : "";
      const ticked = shown.ticked.length ? `, ${number(shown.ticked)} ticked` : "";
      return `${part}${number(rows)} ${rows.length === 1 ? "row" : "rows"}${ticked}`;
    },
  };
})();
