"""A run of an external system: actors supervise its processes, and drive it as its clients."""
