"""The JSON routes of the sweep list: read it, and edit, delete or restore a sweep.

A change has the same protection as starting a sweep: `activity.can_start_suites` must hold, and the
request must be JSON, which foreign websites cannot send.
"""

from collections.abc import Callable, Mapping

import msgspec
from dash import Dash
from flask import Response, abort, request

from dashboards.app import activity
from dashboards.app.result_index import ResultIndex, printable
from dashboards.app.sweep_list import ListedSweep, SweepList
from experiments.errors import InputError
from experiments.storage import read_notes, trash
from experiments.storage.notes import StaleEditError, edit_notes

PATH = "/activity/sweeps"
"""A new top-level route would rule out a proxy prefix of the same name."""

_SUMMARIES_MAX = 4
"""Summaries per request, so that no request holds a server thread for long."""


class _Body(msgspec.Struct):
    name: str = ""
    names: list[str] = []
    title: str | None = None
    note: str | None = None
    previous: dict[str, str] = {}
    """The title and the note from which an edit started; by default, the stored ones."""
    id: str = ""
    like: str = ""
    """The sweep that needs a baseline. The list takes it as a query parameter."""


def connect(app: Dash, results: ResultIndex) -> None:
    """Add the routes of `sweep_actions.js`."""
    routes = _Routes(results)
    app.server.add_url_rule(PATH, view_func=routes.list_sweeps)
    app.server.add_url_rule(f"{PATH}/<action>", view_func=routes.act_on_sweeps, methods=["POST"])


class _Routes:
    def __init__(self, results: ResultIndex) -> None:
        self._results = results
        self._list = SweepList(results)

    def list_sweeps(self) -> Response:
        root = self._results.root
        can_edit = activity.can_start_suites(self._results)
        deleted = [
            {"id": each.id, "name": each.name, "title": read_notes(each.folder).title}
            for each in (trash.contents(root) if can_edit else ())
        ]
        return _json(
            {
                "sweeps": self._rows(self._list.names(), request.args.get("like", "")),
                "can_edit": can_edit,
                "trash": deleted,
                "trash_folder": printable(str(root / trash.TRASH_FOLDER)),
            }
        )

    def act_on_sweeps(self, action: str) -> Response:
        changes: Mapping[str, Callable[[_Body], object]] = {
            "edit": self._edit,
            "delete": self._delete,
            "restore": lambda body: trash.restore(self._results.root, body.id),
        }
        if action not in (*changes, "summarize"):
            abort(404)
        if not request.is_json:
            abort(415)
        try:
            body = msgspec.json.decode(request.get_data(), type=_Body)
            if action not in changes:
                return _json(self._summarize(body))
            if reason := activity.why_no_suites(self._results):
                raise InputError(reason)
            with activity.changing_folders:
                return _json(changes[action](body) or {})
        except StaleEditError as error:
            return _json({"error": str(error), "saved": error.saved}, 409)
        except (InputError, msgspec.DecodeError, UnicodeDecodeError) as error:
            return _json({"error": printable(str(error))}, 400)
        except OSError as error:
            return _json({"error": f"Cannot {action} this sweep: {error.strerror}."}, 400)

    def _summarize(self, body: _Body) -> object:
        wanted = body.names[:_SUMMARIES_MAX]
        names = [name for name in self._list.names() if printable(name) in wanted]
        for name in names:
            self._list.summarize(name)
        return {"sweeps": self._rows(names, body.like)}

    def _rows(self, names: list[str], like: str) -> list[ListedSweep]:
        """Return the rows of some sweeps. `like` is ignored unless it is a listed sweep."""
        return self._list.rows(names, like if like and like in self._list.names() else "")

    def _edit(self, body: _Body) -> None:
        folder = self._results.root / self._listed(body.name)
        texts = {}
        if body.title is not None:
            texts["title"] = " ".join(body.title.split())
        if body.note is not None:
            texts["note"] = body.note.strip()
        edit_notes(folder, texts, body.previous)

    def _delete(self, body: _Body) -> object:
        (row,) = self._list.rows([self._listed(body.name)])
        if row.is_running:
            raise InputError(f"{row.name} is running. Stop it first.")
        return {"id": trash.delete(self._results.root, body.name).id}

    def _listed(self, name: str) -> str:
        if name not in self._list.names():
            raise InputError(f"There is no sweep named {name}.")
        return name


def _json(content: object, status: int = 200) -> Response:
    return Response(msgspec.json.encode(content), status, mimetype="application/json")
