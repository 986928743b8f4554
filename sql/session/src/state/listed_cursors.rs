//! The cursors of a session as others see them: `pg_cursors`.

use super::session_state::SessionState;
use bytestring::ByteString;
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

/// All cursors of a session, by the numbers of their portals.
#[derive(Default)]
pub struct ListedCursors {
    cursors: Mutex<BTreeMap<u64, Arc<ListedCursor>>>,
    /// Nearly every statement of a driver has the unnamed portal, so that one gets no [`Listing`].
    pub(crate) runs_unnamed: AtomicBool,
}

/// What DECLARE or Bind has said of a cursor.
pub struct ListedCursor {
    pub name: String,
    pub statement: ByteString,
    pub is_holdable: bool,
    pub is_binary: bool,
    pub is_scrollable: bool,
    /// Microseconds since 2000.
    pub created: i64,
}

/// A cursor's place in the list. It goes with its portal.
pub(crate) struct Listing {
    list: Arc<ListedCursors>,
    number: u64,
    cursor: Arc<ListedCursor>,
}

impl ListedCursors {
    /// When the oldest one was opened that is not older than this time.
    pub(crate) fn oldest_since(&self, time: i64) -> Option<i64> {
        self.cursors.lock().values().map(|cursor| cursor.created).filter(|own| *own >= time).min()
    }

    /// Lists a cursor as long as the answer is kept.
    pub(crate) fn add(self: &Arc<Self>, number: u64, cursor: ListedCursor) -> Listing {
        let listing = Listing { list: self.clone(), number, cursor: Arc::new(cursor) };
        listing.show();
        listing
    }
}

impl SessionState {
    /// The cursors in the order in which they were declared, and the unnamed portal while it runs.
    pub fn listed_cursors(&self) -> Vec<Arc<ListedCursor>> {
        let mut all: Vec<_> = self.cursors.cursors.lock().values().cloned().collect();
        if self.cursors.runs_unnamed.load(Ordering::Relaxed) {
            let statement = self.info.activity.lock().query.clone();
            all.push(Arc::new(ListedCursor {
                name: String::new(),
                statement,
                is_holdable: false,
                is_binary: false,
                is_scrollable: false,
                created: self.settings().statement_timestamp,
            }));
        }
        all
    }
}

impl Listing {
    pub(crate) fn show(&self) {
        self.list.cursors.lock().insert(self.number, self.cursor.clone());
    }

    pub(crate) fn hide(&self) {
        self.list.cursors.lock().remove(&self.number);
    }
}

impl Drop for Listing {
    fn drop(&mut self) {
        self.hide();
    }
}
