"""The regions of cloud data centres that Paxoscope knows: their names and where they are."""

from typing import NamedTuple


class Position(NamedTuple):
    """A position on Earth, in degrees."""

    latitude: float
    longitude: float


PLACES = {
    "bahrain": Position(26.1, 50.5),
    "california": Position(37.4, -122.0),
    "canada": Position(45.5, -73.6),
    "cape-town": Position(-33.9, 18.4),
    "frankfurt": Position(50.1, 8.7),
    "hong-kong": Position(22.3, 114.2),
    "ireland": Position(53.3, -6.3),
    "jakarta": Position(-6.2, 106.8),
    "london": Position(51.5, -0.1),
    "milan": Position(45.5, 9.2),
    "mumbai": Position(19.1, 72.9),
    "ohio": Position(40.0, -83.0),
    "oregon": Position(45.8, -119.7),
    "paris": Position(48.9, 2.4),
    "sao-paulo": Position(-23.6, -46.6),
    "seoul": Position(37.6, 127.0),
    "singapore": Position(1.4, 103.8),
    "stockholm": Position(59.3, 18.1),
    "sydney": Position(-33.9, 151.2),
    "tokyo": Position(35.7, 139.7),
    "virginia": Position(39.0, -77.5),
}
"""The positions of the regions that a map can show."""


def place_name(region: str) -> str:
    """Return the display name of a region, such as Sao Paulo."""
    return region.replace("-", " ").title() if region in PLACES else region
