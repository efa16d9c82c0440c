"""Reads round-trip times between regions from a table, as cloud measurements publish them.

The table has one of two layouts, perhaps below some titles:

    a matrix, whole or triangular        a row for each pair
           paris  tokyo  ohio            paris  tokyo  220
    paris         220    95              paris  ohio   95
    tokyo                140             tokyo  ohio   140
"""

from experiments.suite.region_file.setting import expand, names_file

__all__ = ["expand", "names_file"]
