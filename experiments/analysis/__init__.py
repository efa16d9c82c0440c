"""Analysis of results: comparisons between folders, warnings, and descriptions of settings."""
