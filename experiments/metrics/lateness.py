"""Measures how late the actors of a run were, to see whether the machine has kept up.

Each actor takes a sample of its counters every `BIN_S` seconds, a row of the table `counters`. Two
pairs of counters show lateness, each as a total delay and a count:

- `sampled_late_s` and `samples`: the timer that takes these samples.
- `late_s` and `handed_over`: the deliveries by the modelled network and CPU of a host.
"""

import pandas as pd

from experiments.suite.run_config import BIN_S, RunConfig


def lateness_ms(
    config: RunConfig, counters: pd.DataFrame, events: pd.DataFrame
) -> dict[str, float]:
    """Return the mean lateness of each actor in the window, in ms of the run's time.

    It is the larger of two: timer lateness, and modelled network and CPU lateness. Actors
    that a fault has paused or a soft quota throttles are omitted: they are late on any machine.
    """
    samples = _samples_due_in_window(config, counters, events)
    if config.soft_quota_cores:
        samples = samples[samples["host"] < 0]
    columns = ["late_s", "handed_over", "sampled_late_s", "samples"]
    sums = samples.reindex(columns=columns).astype(float).groupby(samples["actor"]).sum()
    by_model = sums["late_s"] / sums["handed_over"].clip(lower=1)
    by_timers = sums["sampled_late_s"] / sums["samples"].clip(lower=1)
    late_s = by_timers.clip(lower=by_model)  # The larger of the two.
    return {str(actor): 1e3 * actor_late_s for actor, actor_late_s in late_s.items()}


def stall_s(config: RunConfig, counters: pd.DataFrame, events: pd.DataFrame) -> float:
    """Return how long all actors stalled in the window, as if their machine was paused.

    Actors that a fault has paused, or that did not run until the end, are omitted.
    """
    samples = _samples_due_in_window(config, counters, events)
    end_s = config.warmup_s + config.duration_s
    ran_to_end = counters.groupby("actor")["time_s"].max() >= end_s
    # An actor stalled from when a sample was due until it was taken.
    due_s = (samples["time_s"] - samples["sampled_late_s"]).clip(lower=config.warmup_s)
    taken_s = samples["time_s"].clip(upper=end_s)
    longest_stall_s = (taken_s - due_s).groupby(samples["actor"]).max()
    longest_stall_s = longest_stall_s[ran_to_end.reindex(longest_stall_s.index)]
    # A pause of the machine stalls every actor, so it lasts at most the shortest stall.
    return float(longest_stall_s.clip(lower=0.0).min())


def _samples_due_in_window(
    config: RunConfig, counters: pd.DataFrame, events: pd.DataFrame
) -> pd.DataFrame:
    """Return the samples of actors that no fault has paused, if they were due in the window.

    This includes samples that were due before the window and taken in it, or taken only after it.
    They are the only evidence of a pause that spans the start or the end of the window.
    """
    paused = events.loc[events["event"] == "pause", "target"]
    hosts = "host-" + counters["host"].astype(str)
    running = counters[~(counters["actor"].isin(paused) | hosts.isin(paused))]
    taken_s = running["time_s"] - BIN_S / 100  # Allow for the rounding of times.
    late_s = running["sampled_late_s"].fillna(0.0) if "sampled_late_s" in running else 0.0
    end_s = config.warmup_s + config.duration_s
    return running[(taken_s > config.warmup_s) & (taken_s - late_s <= end_s)]
