//! Temporary files, and the external sort of queries, loads, index builds and logical decoding.
//!
//! [`Runs`] keeps sorted runs in a file, and [`Merge`] merges them. Both work on blocks of any [`Format`]: queries keep
//! column batches in them. All others sort pairs of byte strings, with a [`Sorter`].

mod block_file;
mod memory;
mod merge;
mod records;
mod runs;
mod sorter;
mod space;

pub use block_file::{BlockFile, Extent};
pub use memory::MemorySpace;
pub use merge::{Cursor, Format, Merge, Run};
pub use records::{RecordCursor, Records, SortedRecords};
pub use runs::Runs;
pub use sorter::Sorter;
pub use space::{ResourceLimits, TempFile, TempSpace};
