"""What results consist of: rows, columns, measures, and values such as `Bottleneck`."""

from typing import TYPE_CHECKING

from experiments.on_demand import exports_of

if TYPE_CHECKING:
    from experiments.schema.bottleneck import SATURATED_SHARE, Bottleneck, Bound, measures_latency
    from experiments.schema.bottleneck_names import short_name
    from experiments.schema.measures import (
        DOWNTIME,
        MEAN_LATENCY,
        MEASURES,
        MEDIAN,
        P99,
        THROUGHPUT,
        has_own_latencies,
        in_tables,
    )
    from experiments.schema.peak_roles import (
        AT,
        BELOW,
        LOWER_LOADS,
        RATE,
        as_asked,
        at_rates,
        design_numbers,
        has_peaks,
        has_rates,
        with_most_clients,
        without_lower_loads,
    )
    from experiments.schema.phases import ALL, PHASE_COLUMNS, PHASES, SLOWEST, Phase, mean_phases
    from experiments.schema.points import CHOSEN, FOLDER, POINT, varying, varying_settings
    from experiments.schema.rows import (
        Point,
        Run,
        RunOrPoint,
        as_point,
        as_run,
        cell,
        points_in,
        records_of,
        runs_in,
    )
    from experiments.schema.suite_order import SortKey, SuiteOrder
    from experiments.schema.tables import EVENTS_COLUMNS
    from experiments.schema.validity import is_valid
    from experiments.schema.variants import Variant, has_groups, variant_of, with_variants
else:
    __getattr__, __dir__ = exports_of(__name__)
