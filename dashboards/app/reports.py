"""Adds the routes from which a reader downloads the report and the table of a result folder.

The report is rendered for each request. In an address, a folder is named by its path relative to
the root, which itself has the name ".".
"""

from collections.abc import Callable
from functools import partial
from io import BytesIO
from pathlib import Path

from dash import Dash
from flask import Response, request, send_file

from dashboards import folder_report
from dashboards.app.figure_table import to_csv
from dashboards.app.pages.operating_control import chosen_in
from dashboards.app.result_index import ResultIndex
from dashboards.export.tables import latex_with_notes
from dashboards.report import suite_report
from experiments.analysis import Sweep
from experiments.analysis.comparison_table.frame import as_frame
from experiments.errors import ExportFailed, InputError, exporting
from experiments.storage import read_runs


def connect(app: Dash, results: ResultIndex) -> None:
    """Serve the files at `components.report_address` and `components.table_address`."""

    def send_report(name: str) -> Response:
        return _download(partial(_report, results, name), name, "html")

    def send_table(ending: str) -> Response:
        name = request.args.get("folder", "")
        return _download(partial(_table, results, name, ending), name, ending)

    app.server.add_url_rule("/table.<any(csv, tex):ending>", view_func=send_table)
    app.server.add_url_rule("/report/<path:name>", view_func=send_report)
    app.server.add_url_rule("/report/", defaults={"name": "."}, view_func=send_report)


def _report(results: ResultIndex, name: str) -> str:
    chosen = chosen_in(request.args)
    if baseline := request.args.get("baseline"):
        return suite_report.render_pair(results.pair(name, baseline), chosen)
    if chosen:
        folder = results.path(name)
        return suite_report.render_folder(folder, Sweep(read_runs(folder), folder).at(chosen))
    is_reproduction = name in results.reproductions()
    folder = results.reproduction(name) if is_reproduction else results.path(name)
    return folder_report.render(folder)


def _table(results: ResultIndex, name: str, ending: str) -> str:
    sweep = results.sweep(name, request.args.get("baseline", "")).at(chosen_in(request.args))
    table = sweep.table(request.args.get("subject", ""), request.args.get("measure", ""))
    if ending == "csv":
        return to_csv(as_frame(table))
    return latex_with_notes(sweep, table, request.args.get("percentile", ""))


def _download(render: Callable[[], str], name: str, ending: str) -> Response:
    """Return a file named after its folder and baseline, or one line on why there is none."""
    file_name = "-".join(["paxoscope", *Path(name).parts])
    if baseline := request.args.get("baseline"):
        file_name = "-".join([file_name, "vs", *Path(baseline).parts])
    try:
        with exporting(f"{file_name}.{ending}"):
            content = BytesIO(render().encode())
    except (InputError, ExportFailed, OSError) as error:
        status = 404 if isinstance(error, InputError) else 500
        return Response(f"{error}\n", status=status, mimetype="text/plain")
    return send_file(content, as_attachment=True, download_name=f"{file_name}.{ending}")
