"""Makes the logs of an actor's process searchable by run and by actor."""

import logging
from functools import cache
from typing import Any

import ray

from actors.protocols.types import NodeId


def configure_logs(run_id: str, actor: NodeId) -> None:
    """Write logs of this process as JSON, with `run_id` and `actor` in each line."""
    _log_as_json()
    make_record = logging.getLogRecordFactory()

    def make_record_with_context(*arguments: Any, **options: Any) -> logging.LogRecord:
        record = make_record(*arguments, **options)
        record.run_id = run_id
        record.actor = str(actor)
        return record

    logging.setLogRecordFactory(make_record_with_context)


@cache  # Each call adds a handler.
def _log_as_json() -> None:
    # Passing this to `ray.init` would also change the command's output.
    ray.LoggingConfig(encoding="JSON", log_level="INFO")._apply()
