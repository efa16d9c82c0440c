"""The replicated log that protocols share: leadership, durability, reads and catch-up."""
