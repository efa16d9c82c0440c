"""Detects a run's bottleneck."""
