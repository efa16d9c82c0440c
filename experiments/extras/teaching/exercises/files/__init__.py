"""The files with gaps that students complete. Each one says its task."""
