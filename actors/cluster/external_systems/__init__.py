"""A run of a real system: actors supervise its processes, and drive it as its clients."""
