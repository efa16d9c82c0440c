"""Adds the routes from which a reader downloads the report and the table of a result folder.

The report is rendered for each request. In an address, a folder is named by its path relative to
the root, which itself has the name ".".
"""

from io import BytesIO
from pathlib import Path

from dash import Dash
from flask import Response, request, send_file

from dashboards import folder_report
from dashboards.app.figure_table import to_csv
from dashboards.app.result_index import ResultIndex
from dashboards.export.tables import latex_with_notes
from dashboards.report import suite_report
from experiments.analysis.comparison_table.frame import as_frame
from experiments.errors import InputError


def connect(app: Dash, results: ResultIndex) -> None:
    """Serve the files at `components.report_address` and `components.table_address`."""

    def send_report(name: str) -> Response:
        try:
            if baseline := request.args.get("baseline"):
                return _download(
                    suite_report.render_pair(results.pair(name, baseline)), name, "html"
                )
            is_reproduction = name in results.reproductions()
            folder = results.reproduction(name) if is_reproduction else results.path(name)
            page = folder_report.render(folder)
        except InputError as error:
            return Response(f"{error}\n", status=404, mimetype="text/plain")
        return _download(page, name, "html")

    def send_table(ending: str) -> Response:
        name = request.args.get("folder", "")
        try:
            choices = request.args.get("subject", ""), request.args.get("measure", "")
            sweep = results.sweep(name, request.args.get("baseline", ""))
            table = sweep.table(*choices)
        except InputError as error:
            return Response(f"{error}\n", status=404, mimetype="text/plain")
        if ending == "csv":
            return _download(to_csv(as_frame(table)), name, ending)
        percentile = request.args.get("percentile", "")
        return _download(latex_with_notes(sweep, table, percentile), name, ending)

    app.server.add_url_rule("/table.<any(csv, tex):ending>", view_func=send_table)
    app.server.add_url_rule("/report/<path:name>", view_func=send_report)
    app.server.add_url_rule("/report/", defaults={"name": "."}, view_func=send_report)


def _download(text: str, name: str, ending: str) -> Response:
    """Return a file that is named after its folder, and after the request's baseline."""
    file_name = "-".join(["paxoscope", *Path(name).parts])
    if baseline := request.args.get("baseline"):
        file_name = "-".join([file_name, "vs", *Path(baseline).parts])
    content = BytesIO(text.encode())
    return send_file(content, as_attachment=True, download_name=f"{file_name}.{ending}")
