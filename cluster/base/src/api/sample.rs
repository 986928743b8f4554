//! Chooses blocks of rows for a sample (`docs/design/storage.md#sampling`). The caller reads them at its snapshot.

use super::*;
use crate::Span;

/// One page of a span. Every key is in a block with the probability `block_bytes / stride_bytes`.
#[derive(Clone, Debug, Encode, Decode)]
pub struct SampleRequest {
    pub span: Span,
    /// With 0, only the size is wanted.
    pub block_bytes: u64,
    /// From the start of one block to that of the next.
    pub stride_bytes: u64,
    pub seed: u64,
}

/// The blocks of the page.
#[derive(Clone, Debug, Encode, Decode)]
pub struct SampleResponse {
    /// In order, and disjoint.
    pub blocks: Vec<Span>,
    /// The estimated size of the page.
    pub bytes: u64,
    /// Where the next page begins.
    pub end: Key,
}
