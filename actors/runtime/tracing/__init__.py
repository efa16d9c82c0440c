"""Samples the milestones of requests on each node, and joins them after a run."""
