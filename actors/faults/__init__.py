"""Fault schedules: their language and their validation."""
