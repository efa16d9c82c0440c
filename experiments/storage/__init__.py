"""Result folders: how they are written, read, bundled and deleted."""

from typing import TYPE_CHECKING

from experiments.on_demand import exports_of

if TYPE_CHECKING:
    from experiments.storage.atomic_files import make_folder, replace_file, replace_files
    from experiments.storage.bundle import PAPER
    from experiments.storage.generated_files import Output
    from experiments.storage.joined_runs import measurements_of
    from experiments.storage.notes import read_notes
    from experiments.storage.presentations import (
        built_in_protocols,
        find_presentation,
        presented_protocols,
        protocol_name,
    )
    from experiments.storage.progress_file import CurrentRun, ProgressSample
    from experiments.storage.run_placement import PlacedNode, Placement, has_placement, to_placement
    from experiments.storage.store import (
        CONFIGURATION_COLUMNS,
        MACHINE_COLUMNS,
        REPORT_FILE,
        RUNS_FILE,
        SUITE_FILE,
        read_runs,
        read_suite,
    )
    from experiments.storage.table_files import ResultsError, digest
else:
    __getattr__, __dir__ = exports_of(__name__)
