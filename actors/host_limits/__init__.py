"""Modelled hosts with network and CPU limits: the same on Ray and in virtual time."""
