// A click on a cell of a map selects it, as the dropdown below the maps does.
// See dashboards/app/pages/result_figures.py.

(globalThis.dash_clientside ??= {}).ratioMaps = {
    selectCell(clicks, [id], [options]) {
        const index = clicks.find(Boolean)?.points[0].customdata;
        if (options && Number.isInteger(index)) {
            globalThis.dash_clientside.set_props(id, { value: options[index].value });
        }
    },
};
