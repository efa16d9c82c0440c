"""Benchmarks of the CPU time and memory that moving requests takes."""
