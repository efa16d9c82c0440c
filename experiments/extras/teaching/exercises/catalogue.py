"""The exercises for students, in order of difficulty, with their hints and kinds of test cases.

Each exercise is a file in the folder `files`: a small replication protocol with a gap, that is, a
missing or wrong part that the student must write. The file's docstring has the title and the task.
"""

import ast
import re
from importlib import resources
from typing import NamedTuple


class Exercise(NamedTuple):
    """A protocol with a gap, and how to judge it."""

    name: str
    """The name of its file, and of the protocol in it."""
    hints: tuple[str, ...]
    """From a nudge to nearly the solution."""
    scenarios: tuple[str, ...]
    """Kinds of faults in the test cases, which take turns. See `paxoscope check`."""
    hosts: tuple[int, ...] = (3, 5)
    """Replica counts of the test cases, which take turns."""
    methods: tuple[str, ...] = ()
    """The Paxos methods of which a solution must define one; empty for primary-backup."""
    shares_load: bool = False
    """Whether no host may send every batch more than once."""

    @property
    def source(self) -> str:
        """The text of the file that students get."""
        file = (
            resources.files("experiments.extras.teaching.exercises") / "files" / f"{self.name}.py"
        )
        return file.read_text(encoding="utf-8")

    @property
    def title(self) -> str:
        """The first line of the file, without its full stop."""
        return self._paragraphs[0].rstrip(".")

    @property
    def task(self) -> str:
        """What to do, in paragraphs."""
        return "\n\n".join(" ".join(paragraph.split()) for paragraph in self._paragraphs[1:])

    @property
    def _paragraphs(self) -> list[str]:
        return (ast.get_docstring(ast.parse(self.source)) or "").split("\n\n")


TUTORIAL = Exercise(
    "primary_backup",
    (
        "A message may be lost, and a host may crash. Who would notice, and when?",
        "The exercises deal with these faults one at a time.",
    ),
    ("none", "none", "network", "crash"),
)
"""The protocol of docs/guides/extend.md#add-a-protocol. It works as long as nothing fails."""

EXERCISES = (
    Exercise(
        "forgetful_backup",
        (
            "What does the leader do with a batch that a backup does not?",
            "A backup gets its batches in `on_message`, in the case `Store`.",
            "Call `self.execute` there, as the leader does, before the backup sends `Stored`.",
        ),
        ("none",),
    ),
    Exercise(
        "lost_message",
        (
            "The leader knows which backups have not acknowledged a batch.",
            "`on_timer` is called every 50 ms. `self.batches` holds the unacknowledged batches.",
            "In `on_timer`, broadcast each `Copy(number, batch)` to `self.silent[number]`.",
        ),
        ("network",),
    ),
    Exercise(
        "small_quorum",
        (
            "Write down all quorums of three replicas. Which two have no replica in common?",
            "Two sets are sure to intersect if each has more than half of all replicas.",
            "`len(self.others)` does not count this replica itself.",
        ),
        ("crash", "views"),
        methods=("is_quorum",),
    ),
    Exercise(
        "hasty_leader",
        (
            "The old leader is gone. Who knows which of its batches may have been chosen?",
            "`start_view` only sends `Prepare(view)` to all. `on_promise` gets each promise.",
            "Collect the promises in `self.promises`. If `self.is_quorum(len(self.promises))`, "
            "call `self.lead(self.choose(self.promises.values()))`. Ignore promises for a lower "
            "view, and those that arrive once this replica leads (`self.ordering.is_leader`).",
        ),
        ("views", "crash", "rivals"),
        methods=("start_view",),
    ),
    Exercise(
        "wrong_choice",
        (
            "If a batch was chosen, what did all later leaders propose in its instance?",
            "A promise reports the view in which each batch was accepted. The code ignores it.",
            "For each instance, pick the batch that was accepted in the highest view.",
        ),
        ("rivals", "rivals", "views"),
        methods=("choose",),
    ),
    Exercise(
        "late_message",
        (
            "How does this replica notice that a message comes from an old leader?",
            "Compare `view` with `self.view`, which is the highest view that it has promised.",
            "Do not vote if the view of the proposal is the lower one.",
        ),
        ("views", "network"),
        methods=("on_propose",),
    ),
    Exercise(
        "early_answer",
        (
            "When does the leader learn of the vote, and when is it on disk?",
            "A message is held back until earlier writes are on disk, but not for later ones.",
            "Call `self.send` last.",
        ),
        ("full",),
        methods=("vote", "on_propose"),
    ),
    Exercise(
        "busy_leader",
        (
            "Who else has the batch, as soon as one backup has it?",
            "Use chain replication: each host forwards a batch to the next one.",
            "Send `Copy` to `NodeId('replica', self.me + 1)`, unless this is the last host.",
        ),
        ("none",),
        hosts=(5,),
        shares_load=True,
    ),
)


def find_exercise(source: str, name: str = "") -> Exercise | None:
    """Return the exercise that a file is for.

    `name` is the file's name without its suffix. The name of an exercise is looked for in three
    places, in this order: `name` itself, the string literals in `source`, and any part of `name`.
    """
    by_name = {exercise.name: exercise for exercise in EXERCISES}
    string_literals = re.findall(r"""["'](\w+)["']""", source)
    contained_in_name = [known for known in by_name if known in name]
    for candidate in (name, *string_literals, *contained_in_name):
        if candidate in by_name:
            return by_name[candidate]
    return None
