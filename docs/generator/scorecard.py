"""Stores the results of a validation as the built-in scorecard, and draws it.

`make scorecard` runs this with the folder of `paxoscope reproduce validation`.
"""

import sys
from pathlib import Path

import msgspec
from msgspec.structs import replace

from dashboards.reproduction.model_figures import (
    latency_against_measured,
    predicted_against_measured,
)
from docs.generator import image_files
from experiments.model.model_errors import BUILT_IN_FILE, VALIDATION_FILE, Statistic, Validation
from experiments.storage.side_files import read_json


def store(folder: Path) -> None:
    """Replace the built-in scorecard, and the two figures of the manual."""
    validation = read_json(folder / VALIDATION_FILE, Validation)
    without_folder = msgspec.json.encode(replace(validation, folder=""))
    BUILT_IN_FILE.write_bytes(msgspec.json.format(without_folder) + b"\n")
    peaks = {
        f"{origin.name.lower()}: {situation.value}": points
        for origin in validation.origins
        for situation, points in validation.peaks_by_situation(origin).items()
    }
    means = validation.latencies_by_situation(Statistic.MEAN)
    peaks_figure = predicted_against_measured(peaks)
    means_figure = latency_against_measured({key.value: means[key] for key in means})
    figures = {
        "errors-of-peaks.png": peaks_figure,
        "errors-of-latency.png": means_figure,
    }
    image_files.save(figures)


if __name__ == "__main__":
    store(Path(sys.argv[1]))
