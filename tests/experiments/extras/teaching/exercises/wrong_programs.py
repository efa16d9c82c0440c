"""Wrong solutions as students write them: what to replace in the right one."""

from experiments.extras.teaching.exercises.catalogue import find_exercise
from tests.experiments.extras.teaching.exercises.solutions import solution

_MAJORITY = "replicas > (len(self.others) + 1) / 2"
_REPEAT = """Copy(number, batch))
        self.out.set_timer("repeat", now + 0.05)"""

MISTAKES = {
    "no acknowledgement": ("forgetful_backup", "self.out.send(sender, Stored(number))", "pass"),
    "counts itself": ("forgetful_backup", "= len(self.others)", "= len(self.others) + 1"),
    "off by one": (
        "forgetful_backup",
        "execute(number, requests)",
        "execute(number + 1, requests)",
    ),
    "timer fires once": ("lost_message", _REPEAT, "Copy(number, batch))"),
    "ignores repeats": (
        "lost_message",
        "if isinstance(message, Copied):",
        """if isinstance(message, Copy):
            if message.number in self.silent:
                return
            self.silent[message.number] = set()
        if isinstance(message, Copied):""",
    ),
    "quorum of all": ("small_quorum", _MAJORITY, "replicas == len(self.others) + 1"),
    "no return": ("small_quorum", f"return {_MAJORITY}", _MAJORITY),
    "quorum of two": ("small_quorum", _MAJORITY, "replicas >= 2"),
    "no Prepare": ("hasty_leader", "self.send_all(Prepare(view))", "pass"),
    "never leads": ("hasty_leader", "self.lead(self.choose(", "(self.choose("),
    "only higher views": ("late_message", "view >= self.view", "view > self.view"),
    "chain too short": (
        "busy_leader",
        "self.me < len(self.others)",
        "self.me + 1 < len(self.others)",
    ),
}


def wrong_program(mistake: str) -> str:
    """Return the solution of an exercise with a mistake in it."""
    name, right, wrong = MISTAKES[mistake]
    exercise = find_exercise("", name)
    assert exercise is not None
    text = solution(exercise)
    assert right in text
    return text.replace(right, wrong, 1)
