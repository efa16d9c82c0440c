"""The verdict of a run: whether replicas agreed, and whether replies were linearizable."""
