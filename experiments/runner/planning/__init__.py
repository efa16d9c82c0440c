"""The planner: derives the windows, batches, clients, timeouts and lengths of runs from a load.

It runs nothing. Peak searches, advice and time estimates all use it.

- `path` says how long a request takes, from what its protocol declares.
- `margins` is the table of all rules of thumb that the other modules add to that.
- `peak` plans a run at the capacity of the hosts, and `open_loop` one at a given rate.
- `rates` chooses the request rates of `load = "auto"`, and plans the runs at them.
- `windows` guesses the windows that a user has not set. Pilots start from that guess.
- `sizing` fits the timeouts, the buffers and the length of a run to its clients.
- `load` predicts the throughput of given settings, and `simulation_cost` the time to simulate them.
"""
