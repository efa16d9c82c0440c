"""Analysis of results: comparisons between folders, warnings, and the warm-up."""
