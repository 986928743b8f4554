//! Reads data directories of format 1.
