//! The parser and its printer.

mod released;
mod round_trip;
