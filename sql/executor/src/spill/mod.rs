//! Rows beyond the memory that an operator may use: they go to temporary files.
//!
//! An operator asks `State::should_spill` as it gathers rows. Once it is, the
//! rows go to a `RowFile`, in blocks of the form in which shards send rows. How they come back
//! depends on the operator:
//!
//! * `Sorter`: the file holds sorted runs, which are merged.
//! * `Partitioner`: rows with equal keys are in the same part, and the parts are worked on one by one. So
//!   aggregates and joins find room.
//! * `Store`: the rows are read in their order, as often as they are needed.
//!
//! Blocks are not compressed: the form is compact already, and the files seldom leave the cache of the
//! operating system.

mod cursor_rows;
mod merge;
mod partitioner;
mod result_rows;
mod row_file;
pub(crate) mod shared_file;
mod sorter;
mod store;

pub use ::spill::{MemorySpace, ResourceLimits, TempFile, TempSpace};
pub use cursor_rows::CursorRows;
pub(crate) use partitioner::{OverflowRows, Part, Partitioner};
pub use result_rows::ResultRows;
pub(crate) use row_file::{Block, RowFile};
pub(crate) use sorter::{Sorter, SorterOutput};
pub use store::Store;
