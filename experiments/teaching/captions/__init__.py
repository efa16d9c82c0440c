"""The parts of `narrator`: the state of a play, and what is said about each topic."""
