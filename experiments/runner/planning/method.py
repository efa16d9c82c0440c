"""What all peak searches of a suite have in common, beyond the settings of their points."""

from typing import NamedTuple, Self

from experiments.suite.definition import Suite, Survey


class Method(NamedTuple):
    """How a suite searches. The defaults are those of `peak = true` today, before a survey."""

    is_fair: bool = False
    """Whether unmodelled hosts get the `fair_settings`, as far as the user leaves them open."""
    survey: Survey | None = None

    @classmethod
    def of(cls, suite: Suite) -> Self:
        """Return the method of a suite."""
        return cls(bool(suite.load), suite.survey)


DEFAULT_METHOD = Method()
