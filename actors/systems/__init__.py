"""External systems, a file each, and the interface that such a file implements."""
