"""Names a protocol together with its groups, so that readers can compare it with the plain one.

Figures and tables set protocols side by side, at equal settings. For them, Raft with five groups
is another protocol, a *variant*, and not Raft with another setting. "raft in 5x3" has 5 groups of
3 replicas.
"""

import re
from typing import NamedTuple

import pandas as pd

from experiments.schema.rows import RunOrPoint

SETTINGS = ("groups", "group_replicas")
"""The settings that the name of a variant contains."""

_NAME = re.compile(r"(.*) in (\d+)x(\d+)")


class Variant(NamedTuple):
    """A protocol, and its `SETTINGS`."""

    protocol: str
    groups: int = 1
    """The number of groups; 0 means one for each host."""
    group_replicas: int = 0
    """The number of replicas in each group; 0 means all hosts."""

    @classmethod
    def named(cls, name: str) -> Variant:
        """Return the variant with this `name`. The plain name of a protocol means one group."""
        match = _NAME.fullmatch(name)
        return cls(match[1], int(match[2]), int(match[3])) if match else cls(name)

    @property
    def name(self) -> str:
        """The text that stands for this variant in the column `protocol`."""
        groups = f" in {self.groups}x{self.group_replicas}" if self.groups != 1 else ""
        return self.protocol + groups

    @property
    def groups_text(self) -> str:
        """The groups as text, such as "5 groups of 3"; empty for a single one."""
        size = f" of {self.group_replicas}" if self.group_replicas else ""
        if self.groups == 1:
            return ""
        return f"{self.groups} groups{size}" if self.groups else f"a group{size} per host"


def variant_of(row: RunOrPoint) -> str:
    """Return the name of the variant of a run or a point."""
    return _variant_name(row["protocol"], row.get("groups", 1), row.get("group_replicas", 0))


def has_groups(table: pd.DataFrame) -> bool:
    """Return whether any run or point has several groups."""
    return "groups" in table and bool((table["groups"].to_numpy() != 1).any())


def with_variants(table: pd.DataFrame) -> pd.DataFrame:
    """Return runs or points whose column `protocol` has the names of their variants."""
    if not has_groups(table):
        return table
    names = map(
        _variant_name, table["protocol"], table["groups"], table["group_replicas"], strict=True
    )
    return table.assign(protocol=list(names))


def _variant_name(protocol: str, groups: int, group_replicas: int) -> str:
    plain_protocol = Variant.named(protocol).protocol  # It may be the name of a variant already.
    return Variant(plain_protocol, int(groups), int(group_replicas)).name
