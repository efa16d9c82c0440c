"""The reader of EDN."""

from contextlib import suppress
from decimal import Decimal

import pytest
from hypothesis import given
from hypothesis import strategies as st

from experiments.extras.checking.jepsen import edn
from experiments.extras.checking.jepsen.edn import (
    Element,
    Exact,
    Float,
    Keyword,
    LineError,
    Map,
    Symbol,
    Tagged,
)

NAMES = st.text("abc-?/.", min_size=1, max_size=5)
ATOMS = st.one_of(
    st.none(),
    st.integers(),
    st.floats(allow_nan=False, allow_infinity=False).map(Float),
    st.decimals(-9, 9, places=2).map(Exact),
    st.text(max_size=8).map(lambda text: Tagged("#inst", text)),
    st.text(max_size=8),
    NAMES.map(Keyword),
    NAMES.map(Symbol),
)
ELEMENTS = st.recursive(
    ATOMS,
    lambda inner: st.one_of(
        st.lists(inner, max_size=3).map(tuple),
        st.frozensets(inner, max_size=3),
        st.dictionaries(inner, inner, max_size=3).map(Map),
    ),
    max_leaves=8,
)


@pytest.mark.system
@given(ELEMENTS)
def test_an_element_is_read_as_it_was_written(element: Element) -> None:
    assert edn.read_first(f"{edn.to_text(element)} rest (") == (element, " rest (")


@given(st.lists(ELEMENTS, max_size=4), st.sampled_from(["\n", ",\n", ' ; "]\n', " #_[1 {}]\n"]))
def test_each_item_of_a_vector_has_its_line(elements: list[Element], separator: str) -> None:
    maps = [Map({Keyword("value"): element}) for element in elements]
    text = f"[{separator.join(map(edn.to_text, maps))}]"
    assert list(edn.read_items(text)) == list(enumerate(maps, 1))


@given(st.text('[](){}#_<>"\\;:1.eMNu \n', max_size=30))
def test_any_text_is_read_or_refused_with_a_line(text: str) -> None:
    with suppress(LineError):
        for line, element in edn.read_items(text):
            assert 1 <= line <= text.count("\n") + 1
            assert edn.to_text(element)


@pytest.mark.parametrize(
    ("text", "element"),
    [
        ("12N", 12),
        ("1.50M", Exact(Decimal("1.5"))),
        ("(1, 2)", (1, 2)),
        ("[#_#_ 1 2 3]", (3,)),
        ('#inst "2020"', Tagged("#inst", "2020")),
        ('#uuid "AB"', Tagged("#uuid", "ab")),
        ("#pair [#_ #a 1 2 #b {} 3]", (2, Tagged("#b", Map()), 3)),
        ("#a.Record{:b nil}", Tagged("#a.Record", Map({Keyword("b"): None}))),
        (r'"\u00e9\n\""', '\u00e9\n"'),
        (r"[\] \newline]", (Symbol(r"\]"), Symbol(r"\newline"))),
        ("0x1f", Symbol("0x1f")),
    ],
)
def test_elements_have_several_spellings(text: str, element: Element) -> None:
    assert edn.read_first(text) == (element, "")


def test_elements_that_python_would_confuse_differ() -> None:
    items, _ = edn.read_first('[[1] [true] ["true"] [:true] [0] [false] [nil]]')
    assert len(set(items)) == len(items)


def test_half_of_a_surrogate_pair_can_be_printed() -> None:
    element, _ = edn.read_first(r'"\ud83d"')
    assert edn.to_text(element).encode() == rb'"\ud83d"'


def test_nesting_has_a_bound() -> None:
    deepest = "#{" * edn.DEPTH_MAX + "}" * edn.DEPTH_MAX
    assert edn.to_text(edn.read_first(deepest)[0]) == deepest
    with pytest.raises(LineError):
        edn.read_first(f"[{deepest}]")
