//! One piece of the RangeMap.

use base::meta_api::RangeStatus;
use base::{Key, NodeId, RangeDescriptor, Span};
use bincode::{Decode, Encode};

/// One piece of the map.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct RangeEntry {
    /// The range's descriptor; its span is cut to the piece.
    pub descriptor: RangeDescriptor,
    /// The node that was the last to report as leader.
    pub leader: Option<NodeId>,
    /// The leader's Raft term.
    pub term: u64,
    /// Estimated size when it was reported.
    pub bytes: u64,
}

impl RangeEntry {
    pub(super) fn span(&self) -> &Span {
        &self.descriptor.span
    }

    /// The same entry for a part of its span.
    pub(super) fn cut(&self, start: Key, end: Key) -> RangeEntry {
        let mut piece = self.clone();
        piece.descriptor.span = Span::new(start, end);
        piece
    }

    /// The entry in the form of the request API.
    pub fn status(&self) -> RangeStatus {
        RangeStatus { descriptor: self.descriptor.clone(), leader: self.leader, bytes: self.bytes }
    }
}
