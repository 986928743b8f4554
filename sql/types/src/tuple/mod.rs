//! Row values: the shape of the row, then its columns at places that follow from the shape.
//!
//! ```text
//! row      = form, varint length of the shape, shape, fixed part, variable part
//! shape    = a tag for each column, ids ascending from 1; SKIP and a varint: so many ids have none
//! fixed    = for each column: its payload, or where it ends in the variable part
//! variable = the payloads whose length is not known from the tag
//! ```
//!
//! Nearly all rows of a table have the same few shapes. A reader finds the places of its columns once
//! and keeps them as long as the rows begin with the same bytes ([`Columns`]); no column is read to
//! get at another one. A row needs no catalog to be read, and a reader gets past tags that it does not
//! know. A column that is not there was added later: its default is the reader's affair; NULL is
//! written as such. A column may hold a reference to a large value instead; the form says so, and decoding it fails.

mod column;
mod deferred;
mod digest;
mod encode;
mod fields;
mod nested;
mod payload;
mod raw;
mod read;
mod renumber;
mod retag;
mod varint;

pub use column::{Column, Shape};
pub use deferred::{as_deferred, deferred, deferred_length, split_reference};
pub use digest::{digest, digest_if_longer};
pub use encode::{Encoder, encode};
pub use fields::assemble;
pub use nested::{put_row_type, take_row_type};
pub use payload::{DEPTH_MAX, is_readable, put_value, take_value};
pub(crate) use payload::{put_numeric, read_numeric};
pub use raw::RawValue;
pub use read::{Columns, fields, read_into};
pub use renumber::renumber;
pub use retag::retag;
pub(crate) use varint::{put_framed, replace_by_varint};
pub use varint::{put_sized, put_varint, take_sized, take_varint, unzigzag, zigzag};

/// Forms of rows: how wide the places are at which variable payloads end.
pub const NARROW: u8 = 2;
const WIDE: u8 = 3;

/// Id that the first tag of a shape stands for.
const FIRST_ID: u32 = 1;
