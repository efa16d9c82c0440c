"""What a percentile needs, for the planner and the warnings. The planner must not import pandas."""

SAMPLES_MIN = 10
"""The fewest independent samples above a percentile. Noise alone varies 10 from 7 to 13."""
