"""Keeps the modules of earlier releases importable under their old names.

An old name leads to the very same module as the new one, so classes keep their identity. Each top
package imports this module, which installs the finder.

Under `python -m`, a user's `random.py` would still shadow Python's own here. So this module avoids
`importlib.abc`, which imports that and many others.
"""

import sys
from importlib import import_module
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
    "dashboards.app.pages.findings": "dashboards.app.pages.results",
    "dashboards.app.simulation": "dashboards.app.background",
    "dashboards.app.site": "dashboards.playground.site",
    "dashboards.bottleneck": "dashboards.findings.bottleneck",
    "dashboards.findings.comparison": "dashboards.plots.compared_pair",
    "dashboards.findings.delays": "dashboards.findings.summary",
    "dashboards.findings.designs": "dashboards.findings.summary",
    "dashboards.findings.facts": "dashboards.findings.summary",
    "dashboards.findings.figures": "dashboards.figure_choice.figures",
    "dashboards.findings.headline": "dashboards.findings.summary",
    "dashboards.findings.illustrations": "dashboards.figure_choice.illustrations",
    "dashboards.findings.last_suite": "experiments.overview.last_suite",
    "dashboards.findings.peaks": "dashboards.findings.summary",
    "dashboards.findings.questions": "dashboards.figure_choice.questions",
    "dashboards.findings.relief": "dashboards.findings.summary",
    "dashboards.findings.study": "dashboards.findings.summary",
    "dashboards.findings.usage": "dashboards.plots.host_load",
    "dashboards.findings.words": "experiments.overview.names",
    "dashboards.lessons": "dashboards.playground.lessons",
    "dashboards.markup": "dashboards.style.markup",
    "dashboards.plots.limit_curves": "dashboards.advice_plots.limit_curves",
    "dashboards.plots.need_curves": "dashboards.advice_plots.need_curves",
    "dashboards.report.figures": "dashboards.figure_choice.figures",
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
    "experiments.form.value_lists": "experiments.suite.value_lists",
    "experiments.region_file": "experiments.suite.region_file",
    "experiments.reproduction.bundle": "experiments.results.storage.bundle",
    "experiments.results.atomic_files": "experiments.results.storage.atomic_files",
    "experiments.results.bounds": "experiments.results.estimates.bounds",
    "experiments.results.bundle": "experiments.results.storage.bundle",
    "experiments.results.calibration_file": "experiments.results.storage.calibration_file",
    "experiments.results.capacity": "experiments.results.model.capacity",
    "experiments.results.claim_evidence": "experiments.results.storage.claim_evidence",
    "experiments.results.client_retry": "experiments.results.metrics.client_retry",
    "experiments.results.environment": "experiments.results.storage.environment",
    "experiments.results.estimate": "experiments.results.estimates.estimate",
    "experiments.results.failover": "experiments.results.metrics.failover",
    "experiments.results.gains": "experiments.results.estimates.gains",
    "experiments.results.group_leaders": "experiments.results.metrics.group_leaders",
    "experiments.results.guarantees": "experiments.results.estimates.guarantees",
    "experiments.results.health": "experiments.results.metrics.health",
    "experiments.results.history_file": "experiments.results.storage.history_file",
    "experiments.results.host_resources": "experiments.results.bottlenecks.host_resources",
    "experiments.results.host_usage": "experiments.results.metrics.host_usage",
    "experiments.results.intervals": "experiments.results.estimates.intervals",
    "experiments.results.journal": "experiments.results.storage.journal",
    "experiments.results.latency_tables": "experiments.results.metrics.latency_tables",
    "experiments.results.lateness": "experiments.results.metrics.lateness",
    "experiments.results.limit_detection": "experiments.results.bottlenecks.limit_detection",
    "experiments.results.limit_evidence": "experiments.results.bottlenecks.limit_evidence",
    "experiments.results.limit_words": "experiments.results.bottlenecks.limit_words",
    "experiments.results.limits": "experiments.results.bottlenecks.limits",
    "experiments.results.measurement_window": "experiments.results.metrics.measurement_window",
    "experiments.results.model_errors": "experiments.results.model.model_errors",
    "experiments.results.offered_load": "experiments.results.metrics.offered_load",
    "experiments.results.peaks": "experiments.results.estimates.peaks",
    "experiments.results.points": "experiments.results.estimates.points",
    "experiments.results.precision": "experiments.results.estimates.precision",
    "experiments.results.presentations": "experiments.results.storage.presentations",
    "experiments.results.progress_file": "experiments.results.storage.progress_file",
    "experiments.results.redundancy": "experiments.results.metrics.redundancy",
    "experiments.results.reproduction_files": "experiments.results.storage.reproduction_files",
    "experiments.results.request_sizes": "experiments.results.model.request_sizes",
    "experiments.results.run_metrics": "experiments.results.metrics.run_metrics",
    "experiments.results.steady_window": "experiments.results.metrics.stopping_rule",
    "experiments.results.store": "experiments.results.storage.store",
    "experiments.results.table_files": "experiments.results.storage.table_files",
    "experiments.results.tables": "experiments.results.storage.tables",
    "experiments.results.trace_mix": "experiments.results.metrics.trace_mix",
    "experiments.results.variants": "experiments.results.estimates.variants",
    "experiments.results.window_latency": "experiments.results.metrics.window_latency",
    "experiments.run_config": "experiments.suite.run_config",
    "experiments.runner.benchmark": "experiments.cli.bench",
    "experiments.runner.causes": "experiments.runner.simulated.causes",
    "experiments.runner.local_pool": "experiments.runner.simulated.local_pool",
    "experiments.runner.machine_speed": "experiments.runner.on_ray.machine_speed",
    "experiments.runner.monitor": "experiments.runner.progress.monitor",
    "experiments.runner.peak_guess": "experiments.planning.peak",
    "experiments.runner.peak_search": "experiments.runner.search.peak_search",
    "experiments.runner.peak_settings": "experiments.runner.search.peak_settings",
    "experiments.runner.peak_sizing": "experiments.planning.sizing",
    "experiments.runner.points_table": "experiments.cli.result_table",
    "experiments.runner.progress.points_table": "experiments.cli.result_table",
    "experiments.runner.progress_display": "experiments.runner.progress.progress_display",
    "experiments.runner.ray_address": "experiments.runner.on_ray.ray_address",
    "experiments.runner.ray_backend": "experiments.runner.on_ray.ray_backend",
    "experiments.runner.ray_connection": "experiments.runner.on_ray.ray_connection",
    "experiments.runner.ray_internals": "experiments.runner.on_ray.ray_internals",
    "experiments.runner.ray_pool": "experiments.runner.on_ray.ray_pool",
    "experiments.runner.signals": "experiments.signals",
    "experiments.runner.simulated_backend": "experiments.runner.simulated.simulated_backend",
    "experiments.runner.simulation_cost": "experiments.planning.simulation_cost",
    "experiments.runner.suite_estimate": "experiments.runner.progress.suite_estimate",
    "experiments.runner.time_estimate": "experiments.runner.progress.time_estimate",
    "experiments.runner.tuning": "experiments.runner.search.tuning",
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


class _OldNames:
    """Finds and loads a module by its old name."""

    def find_spec(self, name: str, *_: object) -> ModuleSpec | None:
        new = new_name(name)
        if not (new and find_spec(new)):
            return None
        return ModuleSpec(name, self, loader_state=new)  # type: ignore[arg-type] # See the top.

    def create_module(self, _: ModuleSpec) -> None:
        """Let Python create a module, which `exec_module` then replaces."""

    def exec_module(self, module: ModuleType) -> None:
        assert module.__spec__ is not None
        # An import returns whatever `sys.modules` holds after this call.
        sys.modules[module.__name__] = import_module(module.__spec__.loader_state)


sys.meta_path.insert(0, _OldNames())
