"""Writes a sweep's report as one self-contained HTML file."""
