//! Tables that inherit from others, partitions among them.
//!
//! * `create`: what CREATE TABLE takes over from the parents.
//! * `bound`: FOR VALUES.
//! * `attach`: tables that become or cease to be partitions.
//! * `attach_index`: indexes that a partitioned table has before its partitions do.
//! * `column`: a column that the tables below lose with their parent.
//! * `errors`: those that CREATE TABLE and ALTER TABLE have in common.
//! * `family`: changes of a table that its children follow.
//! * `index`: indexes and foreign keys of partitions.
//! * `parent`: tables that become or cease to be children.
//! * `partition_key`: PARTITION BY.
//! * `reference`: foreign keys that refer to partitioned tables.
//! * `refusals`: changes that would leave a family in disorder.

mod ancestry;
mod attach;
mod attach_index;
mod bound;
mod column;
mod create;
mod errors;
mod family;
mod fences;
mod follow_checks;
mod follow_columns;
mod follow_not_null;
mod index;
mod merge;
mod only;
mod parent;
mod partition_key;
mod partition_reference;
mod reference;
mod refusals;
mod unreferenced;

pub(super) use column::inherited_columns;
pub(super) use create::in_child;
pub(super) use errors::{conflicting_check, not_with_only};
pub(super) use index::check_covers_partition_key;
pub(super) use reference::{KeyChange, drop_with_copies};
