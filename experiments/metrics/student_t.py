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

_ANGLES = 1000
"""The steps of the numerical integration. They give a quantile to four digits."""


def student_t_975(freedom: ArrayLike) -> NDArray[np.float64]:
    """Return the 97.5% quantile of Student's t with at least 1 degree of freedom."""
    return np.interp(1 / np.asarray(freedom), 1 / _DEGREES_OF_FREEDOM, _T_975)


def simultaneous_t(freedom: float, intervals: int) -> float:
    """Return the quantile with which several intervals all hold with 95% confidence (Bonferroni).

    `freedom` must be finite, and at least 1.
    """
    if intervals == 1:
        return float(student_t_975(freedom))
    # With t = sqrt(freedom) * tan(angle), the density is proportional to cos(angle)^(freedom - 1).
    angles = np.linspace(0, math.pi / 2, _ANGLES)
    areas = np.append(0, np.cos((angles[:-1] + angles[1:]) / 2) ** (freedom - 1)).cumsum()
    angle = np.interp(1 - 0.05 / intervals, areas / areas[-1], angles)
    return math.sqrt(freedom) * math.tan(angle)
