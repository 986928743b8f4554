//! `age(xid)`, by which monitors find the oldest snapshot: `ORDER BY age(backend_xmin) DESC`.
//!
//! A subtraction cannot answer it. A snapshot is a timestamp, and most transactions never draw an id. And most values of the
//! type have no order at all, such as `xmin` and `datfrozenxid`: tools rely on their age being 0. So a session remembers
//! for which moments the values stand that views have shown to it. An age counts milliseconds, so the thresholds that people
//! have chosen mean what they would at a thousand transactions a second.

use crate::state::engine::Engine;
use crate::state::session_state::{EPOCH_MICROS, SessionState};
use base::Timestamp;
use rustc_hash::FxHashMap;
use types::Datum;

/// A session remembers at least so many ids, and at most twice as many.
const IDS_MIN: usize = 16_384;

/// The ids that a session was shown.
#[derive(Default)]
pub(crate) struct ShownIds {
    recent: FxHashMap<u32, Timestamp>,
    earlier: FxHashMap<u32, Timestamp>,
    /// Other nodes may have drawn later timestamps than this one knows of.
    newest: Timestamp,
}

impl SessionState {
    /// An `xid` whose age counts from this moment.
    pub fn show_xid(&self, xid: u32, since: Timestamp) -> Datum {
        let mut shown = self.shown_ids.lock();
        if shown.recent.len() >= IDS_MIN {
            shown.earlier = std::mem::take(&mut shown.recent);
        }
        shown.recent.insert(xid, since);
        shown.newest = shown.newest.max(since);
        Datum::Oid(xid)
    }

    /// The `xid` of a snapshot.
    pub fn show_snapshot(&self, at: Timestamp) -> Datum {
        self.show_xid(at.millis() as u32, at)
    }

    /// The milliseconds since then.
    pub fn age(&self, xid: u32) -> i32 {
        let shown = self.shown_ids.lock();
        let Some(since) = shown.recent.get(&xid).or(shown.earlier.get(&xid)) else { return 0 };
        let now = shown.newest.max(self.engine.client().horizon());
        (now.millis() - since.millis()).try_into().unwrap_or(i32::MAX)
    }
}

impl Engine {
    /// About what the oracle has said at a time of the wall clock, in microseconds since 2000. The oracle's time may be
    /// days behind that clock, so only the distance to the present carries over.
    pub fn timestamp_at(&self, micros: i64) -> Timestamp {
        let ago = (self.clock().wall_micros() as i64 - EPOCH_MICROS - micros).max(0) as u64;
        Timestamp(self.client().horizon().0.saturating_sub(Timestamp::from_micros(ago).0))
    }
}
