//! One piece of the RangeMap.

use base::meta_api::RangeStatus;
use base::{Key, NodeId, RangeDescriptor, Span};
use bincode::{Decode, Encode};

/// One piece of the map.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct RangeEntry {
    /// The range's descriptor; the map stores it cut to one span.
    pub descriptor: RangeDescriptor,
    /// The node that was the last to report as leader.
    pub leader: Option<NodeId>,
    /// The leader's Raft term.
    pub term: u64,
    /// Estimated size when it was reported.
    pub bytes: u64,
}

impl RangeEntry {
    /// The span of a stored piece.
    pub(super) fn span(&self) -> &Span {
        &self.descriptor.spans[0]
    }

    /// The same entry for a part of its span.
    pub(super) fn cut(&self, start: Key, end: Key) -> RangeEntry {
        let mut piece = self.clone();
        piece.descriptor.spans = Span::new(start, end).into();
        piece
    }

    /// The entry in the form of the request API.
    pub fn status(&self) -> RangeStatus {
        RangeStatus {
            descriptor: self.descriptor.clone(),
            leader: self.leader,
            bytes: self.bytes,
            span_bytes: Default::default(),
        }
    }
}
