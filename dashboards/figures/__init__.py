"""Plotly figures, drawn from tables, with one module per subject.

Most take `points`, the result of `experiments.analysis.aggregate_repeats`. Each function is a
`theme.FigureType`, whose `description` explains how to read the figure. `catalogue` lists the
figures that can be drawn from a result folder by name, and `selection` chooses those that a sweep
shows.
"""
