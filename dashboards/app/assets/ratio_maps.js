// A click on a cell of a map selects it, as the dropdown below the maps does.
// See dashboards/app/pages/result_figures.py.

(globalThis.dash_clientside ??= {}).ratioMaps = {
    selectCell(clicks, [options]) {
        const index = clicks.find(Boolean)?.points[0].customdata;
        if (!options || !Number.isInteger(index)) throw globalThis.dash_clientside.PreventUpdate;
        return [options[index].value];
    },
};
