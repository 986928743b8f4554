//! Lists all ranges of meta's map, page by page.
//!
//! Several pages are no snapshot: keys that a split or merge moves meanwhile may be listed twice, or not at all.

use crate::meta_api::{MetaRequest, MetaResponse, RangeStatus};
use crate::{KvError, KvResult, RangeId};
use bincode::{Decode, Encode};

/// Which spans of each range are wanted.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum SpanDetail {
    All,
    /// The others may be missing, so such a descriptor is not for routing.
    First,
}

/// A listing in progress. Its owner sends the requests.
pub struct RangeListing {
    detail: SpanDetail,
    next: Option<RangeId>,
    ranges: Vec<RangeStatus>,
}

impl RangeListing {
    pub fn new(detail: SpanDetail) -> RangeListing {
        RangeListing { detail, next: Some(RangeId::FIRST), ranges: Vec::new() }
    }

    /// `None` when it is complete.
    pub fn next_request(&self) -> Option<MetaRequest> {
        let (from, detail) = (self.next?, self.detail);
        Some(MetaRequest::RangePage { from, limit: u64::MAX, detail })
    }

    pub fn add(&mut self, answer: MetaResponse) -> KvResult<()> {
        let MetaResponse::RangePage { ranges, next, .. } = answer else {
            return Err(KvError::Fatal("unexpected answer to a listing of ranges".into()));
        };
        self.ranges.extend(ranges);
        self.next = next;
        Ok(())
    }

    /// The ranges in the order of their lowest keys.
    pub fn finish(mut self) -> Vec<RangeStatus> {
        self.ranges.sort_by(|one, other| one.descriptor.start().cmp(other.descriptor.start()));
        self.ranges
    }
}
