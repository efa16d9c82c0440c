"""Reads the folders of releases up to 1.2, which have no record. It never writes."""
