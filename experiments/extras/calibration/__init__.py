"""Fits the model to a measured system, and predicts the peaks of its variants."""
