"""Loads users' own code, and keeps code for earlier releases working."""
