"""Executes runs in the simulator, on the cores of this machine."""
