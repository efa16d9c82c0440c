"""Reads the folders of earlier releases, and those without a usable record. It never writes."""
