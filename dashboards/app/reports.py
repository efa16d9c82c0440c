"""Adds the routes from which a reader downloads the report and the table of a result folder.

Both show the `SweepView` in their query, and are rendered for each request. In an address, a folder
is named by its path relative to the root, which itself has the name ".".
"""

from collections.abc import Callable
from dataclasses import replace
from functools import partial
from io import BytesIO
from pathlib import Path

from dash import Dash
from flask import Response, request, send_file

from dashboards import folder_report
from dashboards.app import result_views
from dashboards.app.figure_table import to_csv
from dashboards.app.result_index import ResultIndex
from dashboards.export.tables import shown_as_latex
from dashboards.report import suite_report
from dashboards.report.sweep_view import SweepView
from experiments.errors import ExportFailed, InputError, exporting
from experiments.text.table_frame import table_frame


def connect(app: Dash, results: ResultIndex) -> None:
    """Serve the files at `result_views.report_address` and `result_views.table_address`."""

    def send_report(name: str) -> Response:
        return _download(partial(_report, results), replace(_requested(), folder=name), "html")

    def send_table(ending: str) -> Response:
        return _download(partial(_table, results, ending), _requested(), ending)

    app.server.add_url_rule("/table.<any(csv, tex):ending>", view_func=send_table)
    app.server.add_url_rule("/report/<path:name>", view_func=send_report)
    app.server.add_url_rule("/report/", defaults={"name": "."}, view_func=send_report)


def _requested() -> SweepView:
    return SweepView.parse(request.query_string.decode(errors="replace"))


def _report(results: ResultIndex, view: SweepView) -> str:
    name = view.folder
    if view.baseline:
        return suite_report.render_pair(results.pair(name, view.baseline), view)
    if view != SweepView(name, view.baseline):
        return suite_report.render_folder(results.path(name), view=view)
    is_reproduction = name in results.reproductions()
    folder = results.reproduction(name) if is_reproduction else results.path(name)
    return folder_report.render(folder)


def _table(results: ResultIndex, ending: str, view: SweepView) -> str:
    shown = result_views.exactly(results, view)
    if ending == "csv":
        return to_csv(table_frame(shown.sweep, shown.table, percentile=shown.percentile))
    return shown_as_latex(shown.headline, shown.texts())


def _download(render: Callable[[SweepView], str], view: SweepView, ending: str) -> Response:
    """Return a file named after its folder and baseline, or one line on why there is none."""
    file_name = "-".join(["paxoscope", *Path(view.folder).parts])
    if view.baseline:
        file_name = "-".join([file_name, "vs", *Path(view.baseline).parts])
    try:
        if view.refusal:
            raise InputError(f"{view.at} {view.refusal}")
        with exporting(f"{file_name}.{ending}"):
            content = BytesIO(render(view).encode())
    except (InputError, ExportFailed, OSError) as error:
        status = 404 if isinstance(error, InputError) else 500
        return Response(f"{error}\n", status=status, mimetype="text/plain")
    return send_file(content, as_attachment=True, download_name=f"{file_name}.{ending}")
