"""Turns the figures and claims that a user asks for into the figures of an evaluation."""

from collections.abc import Collection, Sequence
from pathlib import Path

from experiments.errors import ArgumentError
from experiments.reproduction.claims import CLAIMS, Claim
from experiments.reproduction.real_hosts.hardware import Hardware
from experiments.reproduction.real_hosts.suites import on_request
from experiments.suite.evaluations import EVALUATIONS, FIGURES, ON_REAL_HOSTS


def wanted_figures(
    evaluation: str, figure_ids: Sequence[str], claim_ids: Sequence[str], *, quick: bool
) -> list[str]:
    """Return the given figures and those that the claims need, or else all of an evaluation.

    Raise ArgumentError for an unknown id. Runs on real and on modelled hosts never share a folder,
    so each evaluation knows only the ids of its own kind of hosts.
    """
    is_measured = evaluation == ON_REAL_HOSTS
    figures = [name for name, figure in FIGURES.items() if figure.is_of_real_hosts == is_measured]
    claims = {claim.claim_id: claim for claim in CLAIMS if _is_of_real_hosts(claim) == is_measured}
    for name in figure_ids:
        _check_known("figure", name, figures)
    wanted = list(figure_ids)
    for claim_id in claim_ids:
        _check_known("claim", claim_id, claims)
        wanted += _figures_of(claims[claim_id])
    return list(dict.fromkeys(wanted)) or EVALUATIONS[evaluation].figures_for(quick=quick)


def measured_figures(folder: Path, hardware: Hardware, *, quick: bool) -> list[str]:
    """Return the figures of a measurement that names none, including all that it has begun."""
    unasked = {name for name in on_request(hardware) if quick and not (folder / name).is_dir()}
    figures = EVALUATIONS[ON_REAL_HOSTS].figures
    return [name for name in figures if unasked.isdisjoint(FIGURES[name].suites)]


def _check_known(what: str, name: str, known: Collection[str]) -> None:
    if name not in known:
        raise ArgumentError(what, name, f"no such {what}; there are {', '.join(known)}")


def _is_of_real_hosts(claim: Claim) -> bool:
    return any(FIGURES[name].is_of_real_hosts for name in _figures_of(claim))


def _figures_of(claim: Claim) -> list[str]:
    """Return the figures that are drawn from a claim's suites.

    A claim that can be judged without runs also gets the figures that need none.
    """
    needed = {*claim.suites, *claim.caveat_suites}
    return [
        figure.figure_id
        for figure in FIGURES.values()
        if needed.issuperset(figure.suites) and (figure.suites or not claim.suites)
    ]
