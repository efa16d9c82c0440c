"""What to run: the settings of suites, how they are read, and the runs that they expand into."""

from typing import TYPE_CHECKING

from experiments.on_demand import exports_of

if TYPE_CHECKING:
    from actors.notation.spelling import parse_number
    from experiments.suite.defaults import default_settings
    from experiments.suite.definition import AUTO, MAIN_MEASURES, PERCENTILE_COLUMNS, Suite
    from experiments.suite.derived import derived_defaults
    from experiments.suite.evaluations import FIGURES
    from experiments.suite.expansion import (
        DEFAULT_POINT_KEYS,
        SHOWN_CHOICES,
        RunSpec,
        describe_point,
        describe_run,
        expand,
        repeats,
        run_of,
    )
    from experiments.suite.measured_suites import SUITES_OF_PEAKS
    from experiments.suite.overrides import selection
    from experiments.suite.parsing import built_in_suites, load_suite, parse
    from experiments.suite.profile_file import Profile, is_own
    from experiments.suite.run_config import (
        BIN_S,
        DECLARED,
        IMPLIED,
        NAMES,
        SYSTEM_SETTINGS,
        RunConfig,
        config_of,
        one_of,
        setting_unit,
    )
else:
    __getattr__, __dir__ = exports_of(__name__)
