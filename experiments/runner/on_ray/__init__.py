"""Connects to Ray, and executes runs and tasks on it."""
