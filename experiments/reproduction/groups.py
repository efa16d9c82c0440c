"""The groups of claims, by who makes them. Each group is counted by itself."""

from collections import Counter
from collections.abc import Sequence
from typing import NamedTuple, get_args

from experiments.results.storage.reproduction_files import Score, Verdict


class Source(NamedTuple):
    """A text that claims are taken from."""

    title: str
    url: str


class Group(NamedTuple):
    """Claims with the same kind of source."""

    title: str
    about: str
    """Where its claims come from, in a sentence or two."""
    sources: tuple[Source, ...]
    claimant: str
    """The label of the claimed value."""
    success: str
    """The word with which this group reports the verdict `reproduced`."""

    def word_for(self, verdict: Verdict) -> str:
        """Return a verdict in the words of this group: an objection is confirmed, for example."""
        if verdict == "trend":
            return f"partly {self.success}"
        return verdict.replace("reproduced", self.success)

    def counts(self, scores: Sequence[Score]) -> dict[Verdict, str]:
        """Return how many claims have each verdict, in words.

        The score comes first. It covers the testable claims, so the number of the others is next.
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
        """Return the `counts` in one line, such as "4 of 6 reproduced, 2 undecided"."""
        return ", ".join(self.counts(scores).values())


def is_testable(score: Score) -> bool:
    """Return whether the hardware of a reproduction could test a claim."""
    return score["verdict"] != "not testable"


def remark_on(score: Score) -> str:
    """Return what must be read with a verdict: why the claim was not tested, or its caveat."""
    if score["verdict"] in ("not measured", "not testable"):
        return score["reason"]
    return score.get("caveat", "")


_PAPER = Source("the S-Paxos paper (SRDS 2012)", "https://infoscience.epfl.ch/record/179912")
_NOTES = Source(
    "Heidi Howard's notes on it",
    "https://hh360.user.srcf.net/blog/2016/07/paper-notes-on-s-paxos-srds12/",
)
_README = Source(
    "the authors' README", "https://github.com/nfsantos/S-Paxos/blob/915a994/README.md"
)
_EXCERPT = Source(
    "a reader's excerpt",
    "https://github.com/6uoMycop/notes/blob/49b91f939ef9adc044de37ab76a320a651df9880/"
    "paxos_scalability.md",
)

_AT_SECOND_HAND = (
    "We know the paper's results only at second hand. The ratio, both peaks and the latency "
    "are from Heidi Howard's notes. The growth of S-Paxos with its hosts is from the authors' "
    "README. The claims on the leader's network, and on the clients, hosts and followers of "
    "JPaxos, are from a reader's excerpt, apparently of the paper's introduction."
)

REAL_HOSTS = Group(
    title="What the paper claims, measured",
    about=_AT_SECOND_HAND,
    sources=(_PAPER, _NOTES, _README, _EXCERPT),
    claimant="Paper",
    success="reproduced",
)
PAPER = Group(
    title="What the paper claims",
    about=f"{_AT_SECOND_HAND} The hosts have the profile srds12. Fitted and assumed results are no "
    "evidence.",
    sources=(_PAPER, _NOTES, _README, _EXCERPT),
    claimant="Paper",
    success="reproduced",
)
MEASURED = Group(
    title="The main claims, with costs measured in the authors' code",
    about="These rest on no assumed share of execution. We measured the authors' JPaxos and "
    "S-Paxos. The profile java17 has the costs of their JPaxos of 2021, and the latency is "
    "compared with their JPaxos of 2012. This is Java 17 on a CPU of today, not the paper's test "
    "bed.",
    sources=(),
    claimant="Paper",
    success="reproduced",
)
RELATED = Group(
    title="What related papers claim",
    about="These claims come from the papers on PigPaxos, Compartmentalized MultiPaxos and "
    "Mandator.",
    sources=(),
    claimant="Its paper",
    success="reproduced",
)
NOTES = Group(
    title="What the notes object",
    about="Heidi Howard's notes question how the paper compares the two systems.",
    sources=(_NOTES._replace(title="Paper notes on S-Paxos, by Heidi Howard"),),
    claimant="Notes",
    success="confirmed",
)
MODEL = Group(
    title="Our checks of the model",
    about="These test Paxoscope itself, and say nothing about the paper.",
    sources=(),
    claimant="Expected",
    success="passed",
)

GROUPS = (REAL_HOSTS, PAPER, MEASURED, RELATED, NOTES, MODEL)
