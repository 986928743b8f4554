"""The benchmarks of docs/performance.md. Each starts its own nodes and PostgreSQL servers, and prints a Markdown table."""
