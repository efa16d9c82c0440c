"""Draws a box per Ray node: its name, a chip per actor, and meters of its CPU and its link.

Boxes of a few actors spell out their roles. Others show only numbers, and the figure gets a key.
With many nodes the boxes shrink, and the roles share lines.
"""

import math
from collections.abc import Iterator, Sequence
from typing import NamedTuple

import plotly.graph_objects as go

from dashboards.figures.drawing.boxes import Area, BoxGrid, draw_boxes, rectangles, texts
from dashboards.figures.drawing.grid import Json
from dashboards.figures.style import theme
from experiments.schema import SATURATED_SHARE
from experiments.storage import PlacedNode, Placement
from experiments.text import counted, figure_text, format_rounded, shorten

KEY_PIXELS = 24
"""The height of the key above the boxes."""

_ROOMY_NODES_MAX = 16
_SPELLED_HOSTS_MAX = 3
_NUMBERS_PER_LINE_MAX = 10
_COMPACT_CHIPS_PER_LINE = 3
_NAME_LENGTH_MAX = 24
"""It fits an IPv4 address with the end of a node's id."""
_BOLD_WIDTH, _PLAIN_WIDTH = 0.66, 0.53
"""The mean width of a character of a name and of a label, relative to the font size."""
_STRETCH_MAX = 2.2
_LEADER_MARK = "\N{BLACK STAR}"


class _Role(NamedTuple):
    name: str
    symbol: str
    """Stands for the shape of its chips in the key."""
    fill: str
    edge: str
    radius: int = 3


_LEADER = _Role("leader", _LEADER_MARK, "#1971c2", "#1971c2")
_REPLICA = _Role("replica", "\N{BLACK SQUARE}", "rgba(58, 123, 213, 0.24)", "#3A7BD5")
_COORDINATOR = _Role("coordinator", "\N{WHITE SQUARE}", theme.CLEAR, "#B8509E")
_CLIENTS = _Role("client actors", "\N{BLACK CIRCLE}", "rgba(94, 140, 49, 0.24)", "#5E8C31", 9)

_BOX_FILL, _BOX_EDGE = "rgba(116, 128, 141, 0.06)", "rgba(116, 128, 141, 0.5)"
_METER_FILL, _SATURATED_FILL = "rgba(116, 128, 141, 0.42)", "rgba(232, 89, 12, 0.55)"


class _Sizes(NamedTuple):
    """Sizes in pixels. `line` is the height of a name, chip or meter with the space below it."""

    font: int
    line: int
    padding: int
    gap: int
    width_min: int


_ROOMY = _Sizes(font=12, line=24, padding=8, gap=8, width_min=150)
_COMPACT = _Sizes(font=10, line=16, padding=4, gap=4, width_min=96)


class _Chip(NamedTuple):
    role: _Role
    text: str
    line: int
    slot: int
    slots: int = 1


class _Meter(NamedTuple):
    name: str
    text: str
    share: float | None


def draw_nodes(title: str, placement: Placement) -> go.Figure:
    """Return a figure of the nodes, in their order."""
    design = _Design(placement)
    figure = draw_boxes(title, design.grid, design.traces())
    if design.spells_roles:
        return figure
    figure.add_annotation(
        text=_key(design.roles), font_size=11, showarrow=False,
        x=0, xref="paper", xanchor="left", y=1, yref="paper", yanchor="bottom", yshift=2,
    )  # fmt: skip
    return figure


def has_link_load(node: PlacedNode) -> bool:
    """Return whether the utilization or the traffic of a node's link is known."""
    return node.link_share is not None or _busier_mbit_s(node) is not None


class _Design:
    """The sizes and the contents of the boxes of one placement."""

    def __init__(self, placement: Placement) -> None:
        self._nodes, self._leader = placement.nodes, placement.leader
        hosts = max(max(len(node.replicas), len(node.coordinators)) for node in self._nodes)
        self._is_compact = len(self._nodes) > _ROOMY_NODES_MAX
        self.spells_roles = not self._is_compact and hosts <= _SPELLED_HOSTS_MAX
        self._sizes = _COMPACT if self._is_compact else _ROOMY
        self._slots = min(max(hosts, 1), _NUMBERS_PER_LINE_MAX)
        if self._is_compact:
            self._slots = _COMPACT_CHIPS_PER_LINE
        self._chips = [list(self._chips_of(node)) for node in self._nodes]
        self._names = [shorten(node.name, _NAME_LENGTH_MAX) for node in self._nodes]
        self._meters = [_meters(node, self._nodes) for node in self._nodes]
        self._chip_lines = 1 + max(chip.line for chips in self._chips for chip in chips)
        self.roles = {chip.role for chips in self._chips for chip in chips}
        self.grid = self._grid()

    def traces(self) -> Iterator[Json]:
        """Yield the traces from the back to the front."""
        yield from self._frames()
        yield from self._chip_traces()
        yield from self._meter_traces()

    def _chips_of(self, node: PlacedNode) -> Iterator[_Chip]:
        """Yield a chip per replica and coordinator, and one for all client actors."""
        place = 0
        for role, hosts in ((_REPLICA, node.replicas), (_COORDINATOR, node.coordinators)):
            for host in hosts:
                yield _Chip(*self._role_and_text(role, host), *divmod(place, self._slots))
                place += 1
            if not self._is_compact:  # The next role begins a line.
                place = math.ceil(place / self._slots) * self._slots
        if count := len(node.client_actors):
            line, slot = divmod(place, self._slots)
            is_short = self._is_compact and slot > 0
            text = f"{count}\N{MULTIPLICATION SIGN}" if is_short else counted(count, "client actor")
            yield _Chip(_CLIENTS, text, line, slot, self._slots - slot)

    def _role_and_text(self, role: _Role, host: int) -> tuple[_Role, str]:
        leads = role is _REPLICA and host == self._leader
        mark = _LEADER_MARK if leads else ""
        text = f"{mark} {role.name} {host}".strip() if self.spells_roles else f"{mark}{host}"
        return _LEADER if leads else role, text

    def _grid(self) -> BoxGrid:
        """Return the grid of the smallest box that fits the texts of every node."""
        font, line, padding, gap, width_min = self._sizes
        chip = max((len(each.text) + 1) / each.slots for chips in self._chips for each in chips)
        meter = max(len(each.name + each.text) + 2 for row in self._meters for each in row)
        name = max(map(len, self._names))
        longest_line = max(_BOLD_WIDTH * name, _PLAIN_WIDTH * max(chip * self._slots, meter))
        width = max(longest_line * font + 2 * padding + gap, width_min)
        lines = 1 + self._chip_lines + len(self._meters[0])
        height = lines * line + 2 * padding + gap
        return BoxGrid(len(self._nodes), width, _STRETCH_MAX * width, height)

    def _line(self, box: int, line: float) -> Area:
        """Return the area of a line's content."""
        sizes = self._sizes
        side = (sizes.gap / 2 + sizes.padding) / self.grid.width_min
        top = sizes.padding + line * sizes.line
        return Area(box, side, 1 - side, top, sizes.line - sizes.gap / 2)

    def _frames(self) -> Iterator[Json]:
        side = self._sizes.gap / 2 / self.grid.width_min
        boxes = range(len(self._nodes))
        height = self.grid.height - self._sizes.gap
        yield rectangles(
            self.grid,
            [Area(box, side, 1 - side, 1, height) for box in boxes],
            marker=_look(_BOX_FILL, _BOX_EDGE, self._sizes.padding),
            hovertext=[_hover(node, self._leader) for node in self._nodes],
            hoverinfo="text",
        )
        names = [(self._line(box, 0), f"<b>{figure_text(self._names[box])}</b>") for box in boxes]
        yield texts(self.grid, names, 0, size=self._sizes.font)

    def _chip_traces(self) -> Iterator[Json]:
        space = self._sizes.gap / 2 / self.grid.width_min
        pitch = (1 + space) / self._slots

        def area(box: int, chip: _Chip) -> Area:
            ends = chip.slot * pitch, (chip.slot + chip.slots) * pitch - space
            return self._line(box, 1 + chip.line).part(*ends)

        for role in (_LEADER, _REPLICA, _COORDINATOR, _CLIENTS):
            labels = [
                (area(box, chip), chip.text)
                for box, chips in enumerate(self._chips)
                for chip in chips
                if chip.role is role
            ]
            look = _look(role.fill, role.edge, role.radius)
            yield rectangles(self.grid, [each for each, _ in labels], name=role.name, marker=look)
            colour = "white" if role is _LEADER else None
            yield texts(self.grid, labels, 0.5, size=min(self._sizes.font, 11), color=colour)

    def _meter_traces(self) -> Iterator[Json]:
        placed = [
            (self._line(box, 1.2 + self._chip_lines + index), meter)
            for box, meters in enumerate(self._meters)
            for index, meter in enumerate(meters)
        ]
        shares = [(area, meter.share) for area, meter in placed if meter.share is not None]
        tracks = [area for area, _ in shares]
        yield rectangles(self.grid, tracks, marker=_look(theme.NEUTRAL_BACKGROUND))
        filled = [area.part(0, min(share, 1)) for area, share in shares]
        fills = [_SATURATED_FILL if each >= SATURATED_SHARE else _METER_FILL for _, each in shares]
        yield rectangles(self.grid, filled, marker=_look(fills))
        inset, size = 4 / self.grid.width_min, min(self._sizes.font, 11)
        inner = [(area.part(inset, 1 - inset), meter) for area, meter in placed]
        yield texts(self.grid, [(area, meter.name) for area, meter in inner], 0, size=size)
        yield texts(self.grid, [(area, meter.text) for area, meter in inner], 1, size=size)


def _meters(node: PlacedNode, nodes: Sequence[PlacedNode]) -> list[_Meter]:
    """Return a node's meters. A link has one if the load of any link is known."""
    has_room_for_cores = node.host_cores is not None and len(nodes) <= _ROOMY_NODES_MAX
    name = f"CPU, {_cores(node)}" if has_room_for_cores else "CPU"
    if node.has_soft_quota and has_room_for_cores and len(node.replicas) > 1:
        name = f"Busiest host, {_cores(node)}"
    meters = [_Meter(name, _percent(node.cpu_share), node.cpu_share)]
    if any(map(has_link_load, nodes)):
        text = _percent(node.link_share)
        if node.link_share is None and (mbit_s := _busier_mbit_s(node)) is not None:
            text = _traffic(mbit_s)
        meters.append(_Meter("Link", text, node.link_share))
    return meters


def _hover(node: PlacedNode, leader: int | None) -> str:
    def numbers(actors: Sequence[int]) -> str:
        return shorten(", ".join(map(str, actors)), 48)

    facts = {
        "Leader": f"replica {leader}" if leader in node.replicas else "",
        "Replicas": numbers(node.replicas),
        "Coordinators": numbers(node.coordinators),
        "Client actors": numbers(node.client_actors),
        "Usable": _cores(node),
        "Sent": _traffic(node.network_mbit_s_out),
        "Received": _traffic(node.network_mbit_s_in),
        "Node id": shorten(node.node_id, 21),
    }
    title = figure_text(shorten(node.name, 2 * _NAME_LENGTH_MAX))
    return theme.hover(title, {name: text for name, text in facts.items() if text})


def _key(roles: set[_Role]) -> str:
    return "  ".join(
        f'<span style="color:{role.edge}">{role.symbol}</span> {role.name}'
        for role in (_LEADER, _REPLICA, _COORDINATOR, _CLIENTS)
        if role in roles
    )


def _look(fill: str | Sequence[str], edge: str = theme.CLEAR, radius: int = 3) -> Json:
    return {"color": fill, "line": {"color": edge, "width": 1}, "cornerradius": radius}


def _busier_mbit_s(node: PlacedNode) -> float | None:
    rates = (node.network_mbit_s_out, node.network_mbit_s_in)
    return max((rate for rate in rates if rate is not None), default=None)


def _cores(node: PlacedNode) -> str:
    if node.host_cores is None:
        return ""
    if node.has_soft_quota:
        return f"{format_rounded(node.host_cores)}-core soft quota"
    return f"{format_rounded(node.host_cores)} {'core' if node.host_cores == 1 else 'cores'}"


def _traffic(mbit_s: float | None) -> str:
    return "" if mbit_s is None else f"{format_rounded(round(mbit_s, 1))} Mbit/s"


def _percent(share: float | None) -> str:
    return "\N{EN DASH}" if share is None else f"{share:.0%}"
