"""Checks the arguments of the public functions."""

from numbers import Number
from os import PathLike

import numpy as np

from experiments.errors import ArgumentError


def check_single_values(**arguments: object) -> None:
    """Raise ArgumentError for a list, an array or `pandas.NA` where one value is expected."""
    for name, value in arguments.items():
        if not (value is None or isinstance(value, str | PathLike | Number | np.bool_)):
            raise ArgumentError(name, value, "must be a single value")
