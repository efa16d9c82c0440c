"""Tests of request tracing."""
