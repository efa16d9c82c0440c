"""The solutions of the exercises: what to replace in each file."""

from experiments.extras.teaching.exercises.catalogue import Exercise

_GAPS = {
    "forgetful_backup": [
        (
            "self.out.send(sender, Stored(number))",
            """self.execute(number, requests)
                self.out.send(sender, Stored(number))""",
        )
    ],
    "lost_message": [
        (
            'every 50 milliseconds."""',
            '''every 50 milliseconds."""
        for number, batch in self.batches.items():
            self.out.broadcast(tuple(self.silent[number]), Copy(number, batch))''',
        )
    ],
    "small_quorum": [("replicas >= len(self.others) / 2", "replicas > (len(self.others) + 1) / 2")],
    "hasty_leader": [
        ("self.lead({})", "self.send_all(Prepare(view))"),
        (
            'a higher view.\n        """',
            '''a higher view.
        """
        if view == self.view and not self.ordering.is_leader:
            self.promises[sender] = accepted
            if self.is_quorum(len(self.promises)):
                self.lead(self.choose(self.promises.values()))''',
        ),
    ],
    "wrong_choice": [
        ("chosen: dict[int, bytes] = {}", "chosen, views = {}, {}"),
        (
            "chosen.setdefault(number, batch)",
            """if view > views.get(number, -1):
                    chosen[number], views[number] = batch, view""",
        ),
    ],
    "late_message": [
        (
            "self.vote(leader, view, number, batch)",
            """if view >= self.view:
            self.vote(leader, view, number, batch)""",
        )
    ],
    "early_answer": [
        ("self.send(leader, Accepted(view, number))", ""),
        (
            "# Writes to disk.",
            """
        self.send(leader, Accepted(view, number))""",
        ),
    ],
    "busy_leader": [
        (
            "self.out.broadcast(self.others, Copy(number, batch))",
            'self.out.send(NodeId("replica", 1), Copy(number, batch))',
        ),
        (
            "if isinstance(message, Copy):",
            """if isinstance(message, Copy):
            if self.me < len(self.others):
                self.out.send(NodeId("replica", self.me + 1), message)""",
        ),
    ],
}


def solution(exercise: Exercise) -> str:
    """Return the file of an exercise without its gap."""
    text = exercise.source
    for gap, filling in _GAPS[exercise.name]:
        assert gap in text
        text = text.replace(gap, filling, 1)
    return text
