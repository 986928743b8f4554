//! The coordinator beside a small cluster in memory.

mod collection;
mod golden;
mod oracle;
mod send;
mod support;
