"""Quantiles of Student's t distribution, for 95% confidence intervals."""

import math

import numpy as np
from numpy.typing import ArrayLike, NDArray

_DEGREES_OF_FREEDOM = np.array([math.inf, 30, 15, 10, 9, 8, 7, 6, 5, 4, 3, 2, 1.5, 1])
_T_975 = (
    *(1.960, 2.042, 2.131, 2.228, 2.262, 2.306, 2.365),
    *(2.447, 2.571, 2.776, 3.182, 4.303, 6.017, 12.706),
)
"""Student's t at 97.5%, by degrees of freedom; between these, linear in their reciprocal."""


def student_t_975(freedom: ArrayLike) -> NDArray[np.float64]:
    """Return the 97.5% quantile of Student's t with at least 1 degree of freedom."""
    return np.interp(1 / np.asarray(freedom), 1 / _DEGREES_OF_FREEDOM, _T_975)
