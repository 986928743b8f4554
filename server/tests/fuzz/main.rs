//! A seeded mutation fuzzer for the parsers of this repository (`docs/reliability.md`).
//!
//! No input may make a parser panic, overflow its stack or take memory out of proportion, and what it accepts has to
//! survive being written and read again. `testdata/fuzz` has a file for each target, with samples and former failures.

mod allocator;
mod backups;
mod extensions;
mod input;
mod messages;
mod mutator;
mod pg;
mod runner;
mod statements;
mod values;
