"""Raft. `raft` and `elections` read beside figure 2 of the paper. `replicated_log` runs them."""
