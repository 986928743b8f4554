//! Locks other than those of rows: advisory locks, fences on tables, and the deadlocks that go over them.

pub(crate) mod advisory;
mod advisory_queue;
pub mod deadlock;
pub(crate) mod fence;
pub mod fence_wait;
mod wait_graph;
