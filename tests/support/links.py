"""Made-up results of a link survey."""

from actors.cluster.links import Link, Rate


def address_of(number: int) -> str:
    return f"192.0.2.{10 + number}"


def links_of(*rates_mbit_s: float, is_lower_bound: bool = False) -> list[Link]:
    """Return a link for each host, and the last one for the clients."""
    last = len(rates_mbit_s) - 1
    rates = (Rate(each, is_lower_bound) for each in rates_mbit_s)
    return [
        Link(address_of(number), (number,) * (number < last), number == last, rate, rate, 0.05)
        for number, rate in enumerate(rates)
    ]
