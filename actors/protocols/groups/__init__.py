"""Groups: independent logs on the same hosts, each with a share of the keys."""
