"""The comparison table of a sweep: what it has varied, its rows and ratios, and its answer."""
