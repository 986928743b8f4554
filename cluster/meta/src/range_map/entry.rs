//! One entry of the RangeMap.

use base::meta_api::RangeStatus;
use base::{NodeId, RangeDescriptor, RangeId, Span};
use bincode::{Decode, Encode};

/// A range and one of its epochs.
pub type EntryId = (RangeId, u64);

/// A range as it was reported.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct RangeEntry {
    /// The range's descriptor, without the keys that later reports have claimed.
    pub descriptor: RangeDescriptor,
    /// The node that was the last to report as leader.
    pub leader: Option<NodeId>,
    /// The leader's Raft term.
    pub term: u64,
    /// Estimated size when it was reported.
    pub bytes: u64,
}

impl RangeEntry {
    pub fn id(&self) -> EntryId {
        (self.descriptor.range, self.descriptor.epoch)
    }

    /// The same entry for one of its spans.
    pub fn cut(&self, span: &Span) -> RangeEntry {
        let mut piece = self.clone();
        piece.descriptor.spans = span.clone().into();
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
