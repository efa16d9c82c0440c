"""The parts that figures share: layouts, grids, axes, curves, bars and marks."""
