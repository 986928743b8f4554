"""Runs the long suites in small units, and keeps their results by commit (docs/reliability.md)."""
