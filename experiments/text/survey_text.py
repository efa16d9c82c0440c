"""Describes the survey of a folder: as a table and notes for the terminal, and in a paper."""

from collections.abc import Iterator, Sequence
from itertools import starmap

from rich.table import Table

from actors.cluster.links import Link, Rate, slower_links
from actors.notation.formatting import counted, format_rounded, format_span, listed
from experiments.suite.definition import Suite, Survey
from experiments.terminal import Terminal, numbers, titled_table
from experiments.text.setting_names import setting_phrase

_AT_LEAST = "\N{GREATER-THAN OR EQUAL TO}"


def print_survey(console: Terminal, asked: Suite, surveyed: Suite) -> None:
    """Print what a survey has measured, and what it has chosen for the suite that was `asked`."""
    if (survey := surveyed.survey) is None:
        return
    if survey.links:
        console.print(_table(survey.links))
    if any(rate.is_lower_bound for rate in _rates(survey.links)):
        console.print(
            f"{_AT_LEAST} A lower bound: a CPU, the other links or the distance may have limited "
            "the measurement.",
            style="dim",
        )
    for link, share in slower_links(survey.links):
        console.print(slower_link_sentence(link, share), style="yellow")
    if survey.failure:
        console.print(_failure(asked, surveyed, survey), style="yellow")
    elif asked.lacks_request_size and survey.link_mbit_s:
        console.print(f"For these links, the suite uses {_requests(surveyed)}.")
    if survey.soft_quota_cores:
        purpose = "the shared machine is not the bottleneck"
        if surveyed.fills_cpu:
            purpose = "its CPU is the bottleneck rather than a link or the shared machine"
        console.print(
            f"Each host gets a soft quota of {survey.soft_quota_cores:g} cores, so that {purpose}. "
            "To run without a quota: --set soft_quota_cores=0"
        )


def survey_sentences(survey: Survey | None) -> Iterator[str]:
    """Yield the sentences of a methods paragraph about the surveyed links."""
    if survey is None or not survey.links:
        return
    of_hosts = [link for link in survey.links if link.hosts]
    measured = [f"{_both_ways(of_hosts)} per host node"]
    if of_clients := [link for link in survey.links if not link.hosts]:
        measured.append(f"{_both_ways(of_clients)} per client node")
    round_trips = format_span([link.round_trip_ms for link in survey.links])
    yield (
        f"Before the runs, bulk TCP transfers measured {', and '.join(measured)}; idle round "
        f"trips took {round_trips} ms."
    )
    yield from starmap(slower_link_sentence, slower_links(survey.links))


def slower_link_sentence(link: Link, share: float) -> str:
    """Say whose link has only a `share` of the usual rate."""
    percent = format_rounded(100 * share, 2)
    return f"The link of {_actors(link)} had only {percent}% of the other nodes' bandwidth."


def _table(links: Sequence[Link]) -> Table:
    columns = numbers("Up (Mbit/s)", "Down (Mbit/s)", "Round trip (ms)")
    table = titled_table("Measured links", "Node", "Runs", *columns)
    for link in links:
        rates = (
            f"{_AT_LEAST} " * rate.is_lower_bound + format_rounded(rate.mbit_s)
            for rate in (link.up, link.down)
        )
        table.add_row(link.address, _actors(link), *rates, format_rounded(link.round_trip_ms))
    return table


def _actors(link: Link) -> str:
    hosts = f"{'hosts' if len(link.hosts) > 1 else 'host'} {listed(map(str, link.hosts))}"
    return listed([*[hosts] * bool(link.hosts), *["the clients"] * link.has_clients])


def _rates(links: Sequence[Link]) -> list[Rate]:
    return [rate for link in links for rate in (link.up, link.down)]


def _both_ways(links: Sequence[Link]) -> str:
    up, down = _span([link.up for link in links]), _span([link.down for link in links])
    return f"{up} in each direction" if up == down else f"{up} up and {down} down"


def _span(rates: Sequence[Rate]) -> str:
    bound = "at least " if any(rate.is_lower_bound for rate in rates) else ""
    return f"{bound}{format_span([rate.mbit_s for rate in rates])} Mbit/s"


def _requests(suite: Suite) -> str:
    return setting_phrase("request_bytes", suite.surveyed_settings["request_bytes"])


def _failure(asked: Suite, surveyed: Suite, survey: Survey) -> str:
    """Say why a survey has failed, what is assumed in its place, and how to measure anew."""
    links = f"the stated {format_rounded(survey.link_mbit_s)} Mbit/s" if survey.link_mbit_s else ""
    assumed = [
        links or "fast links",
        *([_requests(surveyed)] if asked.lacks_request_size else []),
        f"{'pinned' if survey.can_pin else 'unpinned'} hosts",
        f"at most {counted(survey.client_actors_max, 'client actor')}",
    ]
    return (
        f"The survey failed twice: {survey.failure}. This folder assumes {listed(assumed)}. "
        "To measure anew, choose a new folder with --out."
    )
