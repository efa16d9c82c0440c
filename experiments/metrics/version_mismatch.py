"""Describes how the nodes of a run differ in their versions of the measured packages."""

from collections import defaultdict
from collections.abc import Sequence

from actors.notation.formatting import listed
from experiments.metrics.placement_rows import Rows
from experiments.schema.node_names import node_names
from experiments.schema.tables import VERSION_COLUMNS

_NODES_NAMED_MAX = 4
"""How many nodes with the same versions are named. The table `placement` has all."""


def version_mismatch(rows: Rows) -> str:
    """Return the column `version_mismatch`, from a run's rows of the table `placement`.

    It is empty if all nodes agree. Otherwise it lists each set of versions with its nodes, the
    rarest first: "xxhash 3.6.0 on 192.0.2.2; xxhash 4.1.0 on 192.0.2.1 and 192.0.2.3".
    """
    differing = [
        name for name, column in VERSION_COLUMNS.items() if len({row[column] for row in rows}) > 1
    ]
    if not differing:
        return ""
    names = node_names(rows)
    nodes_with: defaultdict[str, set[str]] = defaultdict(set)
    for row in rows:
        versions = listed(f"{name} {row[VERSION_COLUMNS[name]]}" for name in differing)
        nodes_with[versions].add(names[row["node_id"]])
    rarest_first = sorted(nodes_with, key=lambda versions: (len(nodes_with[versions]), versions))
    return "; ".join(f"{each} on {_nodes(sorted(nodes_with[each]))}" for each in rarest_first)


def _nodes(names: Sequence[str]) -> str:
    if len(names) <= _NODES_NAMED_MAX:
        return listed(names)
    named = names[: _NODES_NAMED_MAX - 1]
    return listed([*named, f"{len(names) - len(named)} other nodes"])
