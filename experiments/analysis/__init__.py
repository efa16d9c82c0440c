"""Turns rows into decisions: estimates, ratios, the comparison table and warnings.

It also exports the parts of `metrics` and `model` that figures apply to a run's tables.
"""

from typing import TYPE_CHECKING

from experiments.on_demand import exports_of

if TYPE_CHECKING:
    from experiments.analysis.best_trials import best_first, tuning_candidates
    from experiments.analysis.comparison_table.dimensions import (
        Dimension,
        find_dimensions,
        letters,
        repeats_protocol,
    )
    from experiments.analysis.comparison_table.marks import ColumnMarks, Marking
    from experiments.analysis.comparison_table.point_roles import (
        BELOW_PEAK,
        IS_HIGHEST,
        IS_REFERENCE,
        PEAK,
        READING,
        as_read,
        nearest_runs,
        with_roles,
    )
    from experiments.analysis.comparison_table.question import Question
    from experiments.analysis.comparison_table.ratio_map import RatioMap
    from experiments.analysis.comparison_table.table import (
        REGION,
        ComparisonTable,
        Row,
        Values,
        is_latency,
        load_of,
    )
    from experiments.analysis.curves.operating_point import OperatingPoint
    from experiments.analysis.estimates.cell import WARNED, WARNINGS, Cell
    from experiments.analysis.estimates.estimate import (
        AT_LEAST,
        AT_MOST,
        ENDS,
        INTERPOLATED,
        Estimate,
    )
    from experiments.analysis.estimates.points import aggregate_repeats, medians
    from experiments.analysis.estimates.ratio import (
        INCONCLUSIVE,
        TIE,
        TIE_SHARE,
        Ratio,
        Verdict,
        compare,
        leading,
    )
    from experiments.analysis.estimates.speedups import best_of, speedup
    from experiments.analysis.last_suite import LastSuite
    from experiments.analysis.real_cores import CoreKind, cores_by_kind, has_lifted_quota
    from experiments.analysis.reference_rate import is_at_reference_rate, reference_order
    from experiments.analysis.regions import place_in_regions, region_names
    from experiments.analysis.stored_table import StoredTable
    from experiments.analysis.sweep import Sweep, read_regions
    from experiments.analysis.sweep_context import NO_SUITE, Baseline, SweepContext
    from experiments.analysis.sweep_pair import SweepPair
    from experiments.analysis.variation import (
        KEYS,
        LOADS,
        PROTOCOL,
        SETTINGS,
        Variation,
        is_quantity,
        matching,
        named_by_variants,
        rows_of,
        swept_settings,
        usual_load,
    )
    from experiments.analysis.warnings.fixes import Change
    from experiments.analysis.warnings.result_checks import (
        at_percentile,
        group_by_rule,
        group_by_rule_among,
    )
    from experiments.metrics.bottlenecks.host_resources import (
        RESOURCE_OF_USAGE,
        has_own_resources,
        limits_of,
        own_capacities,
    )
    from experiments.metrics.bottlenecks.unequal_hosts import (
        capacities_by_host,
        slow_resources,
        utilization_by_host,
    )
    from experiments.metrics.group_leaders import groups_led
    from experiments.metrics.health import FAULTS
    from experiments.metrics.host_usage import (
        CLIENTS,
        actor_usage_by_run,
        follow_leader,
        has_single_leader,
        host_us_per_message,
        lead_shares,
        lead_shares_by_run,
        usage_by_host,
        with_interface_traffic,
    )
    from experiments.metrics.latency_tables import (
        distribution,
        histogram,
        over_time,
        percentiles_by_bin,
    )
    from experiments.metrics.measurement_window import (
        Floats,
        in_window,
        measured_window,
        replies_by_bin,
    )
    from experiments.metrics.offered_load import sustained_load
    from experiments.metrics.served_clients import service_by_host
    from experiments.metrics.window_latency import (
        is_lower_bound,
        percentiles_ms,
        waiting_at,
        window_bins,
    )
    from experiments.model.capacity import batch_settings
    from experiments.schema.rows import are_external
else:
    __getattr__, __dir__ = exports_of(__name__)
