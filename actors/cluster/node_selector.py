"""Selectors choose Ray nodes by their labels.

A selector is `key=value` or `key!=value`, or several conditions with commas between, which must all
hold. `!=` also holds for a node without the label. The empty selector matches every node.
"""

import re
from collections import defaultdict
from collections.abc import Iterable, Mapping
from typing import NamedTuple, Self

# As in Ray, and in Kubernetes: a key may have a prefix, which is a domain.
_NAME = r"[A-Za-z0-9](?:[A-Za-z0-9_.-]{0,61}[A-Za-z0-9])?"
_CONDITION = re.compile(rf"((?:{_NAME}/)?{_NAME})\s*(!?=)\s*({_NAME})")


class NodeSelector(NamedTuple):
    """Conditions on the labels of a node: keys, `=` or `!=`, and values."""

    conditions: tuple[tuple[str, str, str], ...] = ()

    @classmethod
    def parse(cls, text: str) -> Self:
        """Parse a selector; raise ValueError."""
        selector = cls(tuple(_CONDITION.findall(text)))
        if str(selector) != "".join(text.split()):  # Part of the text is not a condition.
            raise ValueError(
                "must be labels such as role=host or role!=client, separated by commas"
            )
        return selector

    def __str__(self) -> str:
        return ",".join(f"{key}{operator}{value}" for key, operator, value in self.conditions)

    def matches(self, labels: Mapping[str, str]) -> bool:
        """Return whether a node with these labels matches."""
        return all(
            (labels.get(key) == value) == (operator == "=")
            for key, operator, value in self.conditions
        )

    def excluding(self, node_ids: Iterable[str]) -> Self:
        """Return a selector that matches the same nodes, except for these."""
        others = (("ray.io/node-id", "!=", node_id) for node_id in node_ids)
        return self._replace(conditions=(*self.conditions, *others))

    def for_ray(self) -> dict[str, str]:
        """Return this selector as a label selector of Ray, which has one condition for each key."""
        excluded: defaultdict[str, list[str]] = defaultdict(list)
        required = {}
        for key, operator, value in self.conditions:
            if operator == "=":
                required[key] = value
            else:
                excluded[key].append(value)
        not_in = {key: f"!in({','.join(values)})" for key, values in excluded.items()}
        return not_in | required  # A required value replaces the exclusions of its key.


def parse_for_hosts(text: str) -> tuple[NodeSelector, ...]:
    """Parse a selector for all hosts, or one for each with semicolons between; raise ValueError."""
    return tuple(map(NodeSelector.parse, text.split(";")))


def format_selectors(selectors: Iterable[NodeSelector]) -> str:
    """Return selectors as `parse_for_hosts` parses them."""
    return "; ".join(map(str, selectors))
