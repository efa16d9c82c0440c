"""What docs/guides/teaching.md#show-your-own-protocol promises to a protocol of your own."""

from typing import Any

import pytest

from experiments.errors import InputError
from experiments.extras.teaching.playground import play, read_script
from tests.docs.pages import blocks, read
from tests.support.captions import false_claims, told
from tests.support.own_protocols import load

(PARTS,) = blocks(read("guides/teaching.md"), "python")

REST = """
    def replicate(self, number, batch):
        self.suggested[self.turn] = batch, {self.me}
        self.out.broadcast(self.others, Suggest(self.turn, batch))
        self.turn += self.hosts

    def on_message(self, sender, message, now):
        if type(message) is Suggest:
            self.out.send(sender, Vote(message.instance))
            self.execute(message.instance, message.value)
        elif type(message) is Vote:
            batch, voters = self.suggested[message.instance]
            if len(voters) == 1:
                self.execute(message.instance, batch)
            voters.add(sender.number)
        else:
            super().on_message(sender, message, now)


class Vote(Message, frozen=True, tag=91):
    instance: int


from paxoscope.protocol import Protocol

PROTOCOL = Protocol("shown", "", Replica, messages=(Suggest, Vote), clients="nearest")
"""
"""Completes the example to a protocol whose hosts all have clients."""


def played(monkeypatch: pytest.MonkeyPatch, source: str, **script: str) -> dict[str, Any]:
    load(monkeypatch, "shown", source)
    return play("shown", read_script({"duration_ms": "20", **script}))


def test_slots_states_and_messages_of_the_example_are_shown(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    a_play = played(monkeypatch, PARTS + REST)
    assert a_play["safety"] == "ok"
    assert (a_play["first_instance"], a_play["owners"][:4]) == (3, [0, 1, 2, 0])
    state = next(state for _, host, state in a_play["states"] if host == 1 and state.accepted)
    assert (state.accepted, state.note) == (((4, None, 0b10, "B"),), "next turn: 7")
    fields, about, _ = a_play["kinds"]["Suggest"]
    assert (fields, about.startswith("Only the owner")) == (["instance", "value"], True)
    ((_, first),) = told(a_play, "own_message")
    assert first.caption == "suggests A in its instance 3"
    assert [*false_claims(a_play)] == []


def test_captions_name_the_owner_for_which_all_wait(monkeypatch: pytest.MonkeyPatch) -> None:
    a_play = played(monkeypatch, PARTS + REST, faults="3ms pause host 1; 12ms resume host 1")
    assert {(each.host, each.instance) for _, each in told(a_play, "gap")} == {(1, 7)}
    assert [*false_claims(a_play)] == []


@pytest.mark.parametrize("wrong", ["dict(", "slot._replace(value=[], "])
def test_a_wrong_answer_of_show_slot_is_one_line(
    monkeypatch: pytest.MonkeyPatch, wrong: str
) -> None:
    source = PARTS.replace("slot._replace(", wrong) + REST
    with pytest.raises(InputError, match="show_slot must return a Slot"):
        played(monkeypatch, source)
