"""Actors write JSON logs, with the run and the address of the actor."""

import json
import logging
from collections.abc import Iterator

import pytest

from actors.cluster.actor_logs import configure_logs
from actors.protocols.types import NodeId


@pytest.fixture(autouse=True)
def _restore_logging() -> Iterator[None]:
    factory = logging.getLogRecordFactory()
    loggers = logging.getLogger(), logging.getLogger("ray")
    before = [(each.handlers[:], each.level, each.propagate) for each in loggers]
    yield
    logging.setLogRecordFactory(factory)
    for logger, (handlers, level, propagates) in zip(loggers, before, strict=True):
        logger.handlers[:], logger.propagate = handlers, propagates
        logger.setLevel(level)


def test_every_line_names_the_actor_and_the_run(capsys: pytest.CaptureFixture[str]) -> None:
    configure_logs("0123456789ab", NodeId("replica", 1))
    for name in ("actors.runtime.node_runner", "ray", "somebody.else"):
        logging.getLogger(name).info("%d %s", 3, "frames")
    lines = [json.loads(line) for line in capsys.readouterr().err.splitlines()]
    assert len(lines) == 3
    for line in lines:
        assert (line["run_id"], line["actor"]) == ("0123456789ab", "replica-1")
        assert (line["levelname"], line["message"]) == ("INFO", "3 frames")
        assert line["timestamp_ns"] > 0
