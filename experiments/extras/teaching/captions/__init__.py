"""The parts of `narrator`: the state of a recorded run, and the captions about each topic."""
