"""The exercises, in order of difficulty. Titles, tasks and gaps are in the folder `files`."""

import ast
import re
from importlib import resources
from typing import NamedTuple


class Exercise(NamedTuple):
    """A protocol with a gap, and how to judge it."""

    name: str
    """The name of its file, and of the protocol in it."""
    hints: tuple[str, ...]
    """From vague to plain."""
    scenarios: tuple[str, ...]
    """Kinds of faults in the test cases, which take turns. See `paxoscope check`."""
    hosts: tuple[int, ...] = (3, 5)
    methods: tuple[str, ...] = ()
    """The method to write, or another one in its place; empty if the file has all of them."""
    shares_load: bool = False
    """Whether no host may send every batch more than once."""

    @property
    def source(self) -> str:
        """The file with the gap."""
        file = resources.files("experiments.teaching.exercises") / "files" / f"{self.name}.py"
        return file.read_text(encoding="utf-8")

    @property
    def title(self) -> str:
        """The first line of the file, without its full stop."""
        return self._text[0].rstrip(".")

    @property
    def task(self) -> str:
        """What to do, in paragraphs."""
        return "\n\n".join(" ".join(each.split()) for each in self._text[1:])

    @property
    def _text(self) -> list[str]:
        return (ast.get_docstring(ast.parse(self.source)) or "").split("\n\n")


TUTORIAL = Exercise(
    "primary_backup",
    (
        "A message may be lost, and a host may crash. Who would notice, and when?",
        "See the next exercises. They repair one thing at a time.",
    ),
    ("none", "none", "network", "crash"),
)
"""The first protocol of docs/tutorials, to play with. It works as long as nothing fails."""

EXERCISES = (
    Exercise(
        "forgetful_backup",
        (
            "What does the leader do with a batch that a backup does not?",
            "A backup gets its batches in `on_message`, in the case `Store`.",
            "Call `self.execute` there, as the leader does, before the backup confirms the batch.",
        ),
        ("none",),
    ),
    Exercise(
        "lost_message",
        (
            "The leader knows which backups have not confirmed a batch.",
            "`on_timer` is called every 50 milliseconds. `self.batches` has what is not confirmed.",
            "There, broadcast `Copy(number, batch)` to `self.missing[number]` for each of them.",
        ),
        ("network",),
    ),
    Exercise(
        "small_quorum",
        (
            "Write down all quorums of three replicas. Which two have no replica in common?",
            "Two groups meet for sure if each has more than half of all replicas.",
            "`len(self.others)` does not count this replica itself.",
        ),
        ("crash", "views"),
        methods=("is_quorum",),
    ),
    Exercise(
        "hasty_leader",
        (
            "Who knows what the old leader has achieved, now that it is silent?",
            "`start_view` only sends `Prepare(view)` to all. `on_promise` gets each answer.",
            "Collect the answers in `self.promises`. If `self.is_quorum(len(self.promises))`, call "
            "`self.lead(self.choose(self.promises.values()))`. Ignore answers for an old view, and "
            "those that arrive when this replica leads (`self.ordering.is_leader`).",
        ),
        ("views", "crash", "rivals"),
        methods=("start_view",),
    ),
    Exercise(
        "wrong_choice",
        (
            "If a batch was decided, what did all later leaders propose for its number?",
            "The answers contain the view of each batch. Here it is not used.",
            "For each number, choose the batch with the highest view.",
        ),
        ("rivals", "rivals", "views"),
        methods=("choose",),
    ),
    Exercise(
        "late_message",
        (
            "How does this replica notice that a message comes from an old leader?",
            "Compare `view` with `self.view`, which is the highest view that it has joined.",
            "Do not vote if the leader's view is the lower one.",
        ),
        ("views", "network"),
        methods=("on_propose",),
    ),
    Exercise(
        "early_answer",
        (
            "When does the leader learn of the vote, and when is it on disk?",
            "Messages wait for everything that was written before them, not for what comes after.",
            "Call `self.send` last.",
        ),
        ("full",),
        methods=("vote", "on_propose"),
    ),
    Exercise(
        "busy_leader",
        (
            "Who else has the batch, as soon as one backup has it?",
            "Stand in a line: each host passes a batch on to the next one.",
            "Send `Copy` to `NodeId('replica', self.me + 1)`, unless this is the last host.",
        ),
        ("none",),
        hosts=(5,),
        shares_load=True,
    ),
)


def find_exercise(source: str, name: str = "") -> Exercise | None:
    """Return the exercise that a file is for.

    Its name is that of the file, or else a string in the text, or else a part of the file's name.
    """
    by_name = {each.name: each for each in EXERCISES}
    strings = re.findall(r"""["'](\w+)["']""", source)
    parts = [each for each in by_name if each in name]
    return next((by_name[each] for each in (name, *strings, *parts) if each in by_name), None)
