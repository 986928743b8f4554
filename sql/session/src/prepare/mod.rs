//! From the text of a statement to a plan that can be run any number of times, and the caches of both.

mod arbiters;
mod audited;
mod cached_plan;
pub mod catalog_write;
pub mod classify;
pub mod executed;
pub(crate) mod foreign_key_tables;
pub(crate) mod leaf_plan;
mod literals;
pub(crate) mod named;
pub(crate) mod normalize;
mod options;
pub(crate) mod partition_cache;
pub mod planning;
pub mod prepared;
mod published;
pub(crate) mod row_expression;
mod snapshot_timing;
pub(crate) mod statement_cache;
mod template;
pub(crate) mod text;
mod unbound;
