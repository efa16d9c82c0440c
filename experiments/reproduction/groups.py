"""The groups of claims, by who makes them. Each group is counted separately."""

from collections import Counter
from collections.abc import Mapping, Sequence
from typing import NamedTuple, get_args

from experiments.storage.reproduction_files import Score, Verdict

MEANINGS: Mapping[Verdict, str] = {
    "reproduced": "Our result matches the claim or exceeds it.",
    "trend": "Our result shows the claimed effect, but not its size.",
    "not reproduced": "Our result contradicts the claim.",
    "undecided": "Noise, a bound or a busy machine leaves either answer possible.",
    "fitted": "The model was fitted to this number, so it is no evidence.",
    "assumed": "The model assumes this result, so it is no evidence.",
    "not testable": "This hardware lacks something that the claim needs.",
    "not measured": "Runs that the claim needs failed or are missing.",
}
"""What each verdict says, for a reader who has not read the manual."""


class ClaimSource(NamedTuple):
    """A text that claims are taken from."""

    title: str
    url: str


class Group(NamedTuple):
    """Claims with the same kind of source."""

    title: str
    about: str
    """Where its claims come from, in a sentence or two."""
    sources: tuple[ClaimSource, ...]
    claimant: str
    """The label of the claimed value."""
    success: str
    """The word with which this group reports the verdict `reproduced`."""

    def word_for(self, verdict: Verdict) -> str:
        """Return this group's name for a verdict: an objection is "confirmed", for example."""
        if verdict == "trend":
            return f"partly {self.success}"
        if verdict == "undecided":
            return "inconclusive"
        return verdict.replace("reproduced", self.success)

    def counts(self, scores: Sequence[Score]) -> dict[Verdict, str]:
        """Return how many claims have each verdict, as text.

        The score comes first. It covers only the testable claims, so the untestable count is next.
        """
        verdicts = Counter(score["verdict"] for score in scores if is_testable(score))
        testable = verdicts.total()
        texts: dict[Verdict, str] = {}
        if testable:
            texts["reproduced"] = f"{verdicts.pop('reproduced', 0)} of {testable} {self.success}"
        if untestable := len(scores) - testable:
            texts["not testable"] = f"{untestable}{' more' if testable else ''} not testable here"
        for verdict in sorted(verdicts, key=get_args(Verdict).index):
            texts[verdict] = f"{verdicts[verdict]} {self.word_for(verdict)}"
        return texts

    def tally(self, scores: Sequence[Score]) -> str:
        """Return the `counts` in one line, such as "4 of 6 reproduced, 2 inconclusive"."""
        return ", ".join(self.counts(scores).values())


def is_testable(score: Score) -> bool:
    """Return whether the hardware of a reproduction could test a claim."""
    return score["verdict"] != "not testable"


def remark_on(score: Score) -> str:
    """Return the remark beside a verdict: why the claim was not tested, or its caveat."""
    if score["verdict"] in ("not measured", "not testable"):
        return score["reason"]
    return score.get("caveat", "")


_PAPER = ClaimSource("the S-Paxos paper (SRDS 2012)", "https://infoscience.epfl.ch/record/179912")
_NOTES = ClaimSource(
    "Heidi Howard's notes on it",
    "https://hh360.user.srcf.net/blog/2016/07/paper-notes-on-s-paxos-srds12/",
)
_README = ClaimSource(
    "the authors' README", "https://github.com/nfsantos/S-Paxos/blob/915a994/README.md"
)
_EXCERPT = ClaimSource(
    "a reader's excerpt",
    "https://github.com/6uoMycop/notes/blob/49b91f939ef9adc044de37ab76a320a651df9880/"
    "paxos_scalability.md",
)

_AT_SECOND_HAND = (
    "We know the paper's results only from secondary sources. The speedup, both peaks and the "
    "latency come from Heidi Howard's notes. The scaling of S-Paxos with host count comes from "
    "the authors' README. The claims about the leader's network and about JPaxos's clients, hosts "
    "and followers come from a reader's excerpt, apparently of the paper's introduction."
)

REAL_HOSTS = Group(
    title="The paper's claims, measured",
    about=_AT_SECOND_HAND,
    sources=(_PAPER, _NOTES, _README, _EXCERPT),
    claimant="Paper",
    success="reproduced",
)
PAPER = Group(
    title="The paper's claims",
    about=f"{_AT_SECOND_HAND} Hosts use the srds12 profile. Fitted and assumed results are not "
    "evidence.",
    sources=(_PAPER, _NOTES, _README, _EXCERPT),
    claimant="Paper",
    success="reproduced",
)
MEASURED = Group(
    title="The main claims, with costs measured in the authors' code",
    about="These verdicts assume no execution share: we measured the authors' JPaxos and S-Paxos. "
    "The java17 profile has the costs of their 2021 JPaxos, and the latency baseline is their "
    "2012 JPaxos. We used Java 17 on a modern CPU, not the paper's test bed.",
    sources=(),
    claimant="Paper",
    success="reproduced",
)
RELATED = Group(
    title="Claims of related papers",
    about="These claims come from the papers on PigPaxos, Compartmentalized MultiPaxos and "
    "Mandator.",
    sources=(),
    claimant="Paper",
    success="reproduced",
)
NOTES = Group(
    title="Objections to the paper",
    about="Heidi Howard's notes question how the paper compares the two systems.",
    sources=(_NOTES._replace(title="Paper notes on S-Paxos, by Heidi Howard"),),
    claimant="Notes",
    success="confirmed",
)
MODEL = Group(
    title="Model checks",
    about="These test Paxoscope itself, and say nothing about the paper.",
    sources=(),
    claimant="Expected",
    success="passed",
)

GROUPS = (REAL_HOSTS, PAPER, MEASURED, RELATED, NOTES, MODEL)
