from hypothesis import given
from hypothesis import strategies as st

from actors.systems.protobuf import decode, encode


def test_the_examples_of_the_specification_are_encoded() -> None:
    assert encode({1: 150}) == bytes.fromhex("089601")
    assert encode({2: b"testing"}) == bytes.fromhex("120774657374696e67")


@given(st.dictionaries(st.integers(1, 5000), st.integers(0, 2**64 - 1) | st.binary(max_size=300)))
def test_decoding_returns_all_fields_but_the_defaults(fields: dict[int, int | bytes]) -> None:
    assert decode(encode(fields)) == {number: each for number, each in fields.items() if each}


def test_fields_of_a_fixed_size_are_skipped() -> None:
    assert decode(b"\x09" + bytes(8) + b"\x15" + bytes(4) + b"\x18\x07")[3] == 7
