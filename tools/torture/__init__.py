"""A black-box test of the promises in docs/reliability.md, on real processes and over the wire."""
