"""Keeps the modules of earlier releases importable under their old names.

An old name leads to the very same module as the new one, so classes keep their identity. Each top
package imports this module, which installs the finder.
"""

import sys
from importlib import import_module
from importlib.abc import Loader
from importlib.machinery import ModuleSpec
from importlib.util import find_spec
from types import ModuleType

MOVED = {
    "actors.cluster.real_systems.socket_traffic": "actors.cluster.real_systems.host_node",
    "actors.extensions": "actors.plugins.extensions",
    "actors.protocols.clients.last_requests": "actors.protocols.clients.router",
    "actors.protocols.clients.run_verdict": "actors.protocols.verdict.run_verdict",
    "actors.protocols.execution.linearizability": "actors.protocols.verdict.linearizability",
    "actors.protocols.execution.safety_check": "actors.protocols.verdict.safety_check",
    "actors.protocols.jpaxos.compartmentalized": "actors.protocols.relays.compartmentalized",
    "actors.protocols.jpaxos.pigpaxos": "actors.protocols.relays.pigpaxos",
    "actors.protocols.log.quorums": "actors.protocols.quorums",
    "actors.protocols.log.replicated_log": "actors.protocols.paxos.replicated_log",
    "actors.protocols.log.stored_log": "actors.protocols.log.learner",
    "actors.protocols.paxos.consensus": "actors.protocols.log.consensus",
    "actors.protocols.paxos.durable_state": "actors.protocols.log.durable_state",
    "actors.protocols.paxos.failure_detector": "actors.protocols.log.failure_detector",
    "actors.protocols.paxos.lagging": "actors.protocols.log",
    "actors.protocols.paxos.lagging.backoff": "actors.protocols.log.retransmission",
    "actors.protocols.paxos.leadership": "actors.protocols.log.leadership",
    "actors.protocols.paxos.log": "actors.protocols.log.log",
    "actors.protocols.paxos.quorums": "actors.protocols.quorums",
    "actors.protocols.paxos.reads": "actors.protocols.log.reads",
    "actors.protocols.paxos.replica": "actors.protocols.log.replica",
    "actors.protocols.paxos.stored_log": "actors.protocols.log.learner",
    "actors.protocols.raft.pigraft": "actors.protocols.relays.pigraft",
    "actors.protocols.raft.published": "actors.protocols.raft.elections",
    "actors.simulation.history": "actors.checker.history",
    "actors.spelling": "actors.plugins.spelling",
    "actors.user_code": "actors.plugins.user_code",
    "dashboards.app.simulation": "dashboards.app.background",
    "dashboards.app.site": "dashboards.playground.site",
    "dashboards.bottleneck": "dashboards.findings.bottleneck",
    "dashboards.findings.relief": "dashboards.findings.headline",
    "dashboards.lessons": "dashboards.playground.lessons",
    "dashboards.markup": "dashboards.style.markup",
    "dashboards.report.player": "dashboards.playground.player",
    "dashboards.setting_labels": "dashboards.style.setting_labels",
    "dashboards.theme": "dashboards.style.theme",
    "dashboards.world_map": "dashboards.plots.world_map",
    "experiments.analysis.case_options": "experiments.checking.case_options",
    "experiments.analysis.exercises": "experiments.teaching.exercises",
    "experiments.analysis.message_counts": "experiments.checking.message_counts",
    "experiments.analysis.minimizing": "experiments.checking.minimizing",
    "experiments.analysis.narrator": "experiments.teaching.narrator",
    "experiments.analysis.play_requests": "experiments.teaching.play_requests",
    "experiments.analysis.playground": "experiments.teaching.playground",
    "experiments.analysis.recorded_play": "experiments.teaching.recorded_play",
    "experiments.analysis.regressions": "experiments.analysis.comparison",
    "experiments.analysis.warm_up": "experiments.results.statistics",
    "experiments.checking.coverage": "experiments.checking.seeds",
    "experiments.checking.mutation_testing": "experiments.cli.check",
    "experiments.checking.replaying": "experiments.checking.case_options",
    "experiments.cli.calibrate": "experiments.cli.scorecards",
    "experiments.cli.publish": "experiments.cli.app",
    "experiments.cli.remote_jobs": "experiments.jobs",
    "experiments.cli.reproduce": "experiments.cli.scorecards",
    "experiments.cli.teach": "experiments.cli.app",
    "experiments.region_file": "experiments.suite.region_file",
    "experiments.reproduction.bundle": "experiments.results.bundle",
    "experiments.run_config": "experiments.suite.run_config",
    "experiments.runner.benchmark": "experiments.cli.bench",
    "experiments.teaching.exercises.findings": "experiments.teaching.exercises.replay",
    "experiments.testbed.commands": "experiments.cli.testbed",
}
"""The new name of each module that has moved. The modules of a package have moved with it."""


def new_name(name: str) -> str | None:
    """Return the name that a module has today, or None if it has not moved."""
    if name in MOVED or "." not in name:
        return MOVED.get(name)
    package, _, module = name.rpartition(".")
    new_package = new_name(package)
    return f"{new_package}.{module}" if new_package else None


class _OldNames(Loader):
    """Finds and loads a module by its old name."""

    def find_spec(self, name: str, *_: object) -> ModuleSpec | None:
        new = new_name(name)
        return ModuleSpec(name, self, loader_state=new) if new and find_spec(new) else None

    def exec_module(self, module: ModuleType) -> None:
        assert module.__spec__ is not None
        # An import returns whatever `sys.modules` holds after this call.
        sys.modules[module.__name__] = import_module(module.__spec__.loader_state)


sys.meta_path.insert(0, _OldNames())
