//! Plan fragments: the part of a plan that runs next to the data. A fragment decodes the columns it
//! needs, filters, and emits columns of all rows or of the first in an order, or aggregates; its
//! output is encoded column batches.
//!
//! ```text
//! fragment = version, columns, with key?, filter?, limit,
//!            (emit slots | partial aggregate | emit slots, sort keys | emit slots, joins, partial aggregate),
//!            [slots with the keys for which joins above want rows]
//! output   = version, columns, rows, column data
//! ```
//!
//! Functions and operators travel by name and argument types: both sides look them up in the same
//! registry, and a node that does not know one refuses the fragment.

mod block;
mod drafted;
mod expr_codec;
mod fragment;
mod key_filter;
mod local;
mod partial;
mod run;
mod runtime_filters;
mod sample;
pub(crate) mod stage;
mod stored;
mod top;
mod wire;
mod writing;

pub use fragment::{Fragment, Output, PartialCall};
pub use key_filter::KeyFilter;
pub(crate) use local::{LocalFragment, aggregate_rows};
pub(crate) use partial::PartialState;
pub use run::FragmentHost;
pub use sample::Sample;
pub(crate) use stored::Reader;
pub use wire::decode_batch;
pub(crate) use wire::encode_batch;
pub(crate) use writing::encode_writing;
