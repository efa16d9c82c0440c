"""Measures the hardware of unmodelled hosts once per folder, and fits a suite to it."""
