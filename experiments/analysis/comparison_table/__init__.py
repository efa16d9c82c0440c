"""A sweep's comparison table: what varies, its rows, ratios and marks, and its answer."""
