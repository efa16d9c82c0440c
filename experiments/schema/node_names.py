"""The names by which figures and warnings refer to the Ray nodes of a run."""

from collections import Counter
from collections.abc import Iterable, Mapping
from typing import Any

from actors.cluster.layout import ID_DIGITS


def node_names(rows: Iterable[Mapping[Any, Any]]) -> dict[str, str]:
    """Return the name of each node by its id, from a run's rows of the table `placement`.

    It is the node's address, followed by the end of its id if other nodes have that address.
    """
    addresses = {row["node_id"]: row["address"] for row in rows}
    nodes_at = Counter(addresses.values())
    return {
        node_id: address if nodes_at[address] == 1 else f"{address} ({node_id[-ID_DIGITS:]})"
        for node_id, address in addresses.items()
    }
