"""JPaxos, and its baselines without batching and without replication."""
