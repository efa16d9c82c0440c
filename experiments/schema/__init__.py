"""What results consist of: rows, columns, measures, and values such as `Bottleneck`."""
