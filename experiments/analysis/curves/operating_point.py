"""The *operating point* of a sweep: where its curves are compared.

That is at their peaks, within a p99 limit, or at a request rate. The suite gives the default. A
reader of the finished result may choose another, which changes no run. `SweepContext` holds both.
"""

from numbers import Real
from typing import Any, NamedTuple, Self

from experiments.errors import InputError, quoted

_LOWEST, _HIGHEST = 0.001, 1e9
_RANGE = f"a number from {_LOWEST} to {_HIGHEST:,.0f}"


class OperatingPoint(NamedTuple):
    """A p99 limit or a request rate. Without either, it stands for the peaks."""

    p99_limit_ms: float = 0.0
    rate_rps: float = 0.0

    @classmethod
    def given(cls, p99_limit_ms: Any = None, rate_rps: Any = None) -> Self | None:
        """Return a user's choice, or None without one. Raise InputError for a bad value."""
        if p99_limit_ms is not None and rate_rps is not None:
            raise InputError("p99_limit_ms and rate_rps: give only one of them")
        if rate_rps is not None:
            if not _is_in_range(rate_rps):
                raise InputError(f"rate_rps {quoted(rate_rps)}: must be {_RANGE}")
            return cls(rate_rps=float(rate_rps))
        if p99_limit_ms is not None:
            if not (_is_in_range(p99_limit_ms) or (_is_number(p99_limit_ms) and p99_limit_ms == 0)):
                advice = f"must be {_RANGE}, or 0 for the peaks"
                raise InputError(f"p99_limit_ms {quoted(p99_limit_ms)}: {advice}")
            return cls(float(p99_limit_ms))
        return None

    @classmethod
    def taken_from(cls, options: dict[str, Any]) -> Self | None:
        """Remove the arguments of `given` from a figure's options, and return the choice."""
        return cls.given(*(options.pop(key, None) for key in cls._fields))

    @property
    def options(self) -> dict[str, float]:
        """The keyword arguments with which `given` returns it."""
        return {"rate_rps": self.rate_rps} if self.rate_rps else {"p99_limit_ms": self.p99_limit_ms}

    @property
    def is_peak(self) -> bool:
        """Whether it has neither a limit nor a rate."""
        return not (self.p99_limit_ms or self.rate_rps)


def _is_in_range(value: Any) -> bool:
    return _is_number(value) and _LOWEST <= value <= _HIGHEST


def _is_number(value: object) -> bool:
    return isinstance(value, Real) and not isinstance(value, bool)
