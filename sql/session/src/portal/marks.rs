//! Puts cursors back where they stood before a statement that runs again.
//!
//! **The next attempt fetches the rows that the first one has fetched, and no query runs twice.** So a cursor cannot go
//! back if its query has had effects meanwhile, which are undone with the attempt.

use super::current_row::Place;
use super::suspended::Progress;
use super::{Portal, PortalTable};
use crate::prepare::planning::CachedPlan;
use crate::state::session_state::SessionState;

use executor::spill::{CursorRows, ResourceLimits};
use parking_lot::Mutex;
use std::sync::{Arc, Weak};

/// Where the portals of a session stood. They can return there until this is dropped.
pub(crate) struct PortalMarks(Vec<PortalMark>);

struct PortalMark {
    marked: Arc<Marked>,
    number: u64,
    is_fresh: bool,
    position: u64,
    place: Option<Place>,
    /// See [`Trail::next`].
    next: usize,
    effects: u64,
    locks: u64,
}

/// What all marks of one portal share.
struct Marked {
    limits: ResourceLimits,
    /// The portal with its name, once it is closed.
    closed: Mutex<Option<(String, Portal)>>,
}

/// What a portal notes for its marks.
#[derive(Default)]
pub(crate) struct Undo {
    marked: Weak<Marked>,
    pub(super) trail: Option<Box<Trail>>,
    /// Counts its failures, and the reads of a query with volatile calls.
    effects: u64,
    /// Counts the reads of a query that locks rows.
    locks: u64,
}

/// The rows that a cursor which keeps none has passed under a mark.
pub(super) struct Trail {
    pub(super) rows: CursorRows,
    /// Those from here on come again, ahead of the query's next.
    pub(super) next: usize,
}

impl Undo {
    pub(super) fn is_marked(&self) -> bool {
        self.marked.strong_count() > 0
    }

    /// Before a cursor moves that keeps no rows.
    pub(super) fn begin_trail(&mut self) {
        if let Some(marked) = self.marked.upgrade().filter(|_| self.trail.is_none()) {
            let rows = CursorRows::new(marked.limits.clone());
            self.trail = Some(Box::new(Trail { rows, next: 0 }));
        }
    }

    pub(super) fn drop_spent_trail(&mut self) {
        if !self.is_marked() {
            self.trail.take_if(|trail| trail.next == trail.rows.count());
        }
    }

    pub(super) fn note_read(&mut self, planned: &CachedPlan) {
        self.effects += u64::from(planned.has_volatile_calls());
        self.locks += u64::from(planned.has_locks());
    }

    pub(super) fn note_effect(&mut self) {
        self.effects += 1;
    }
}

impl PortalMarks {
    pub(crate) fn of(shared: &SessionState, is_meant: impl Fn(&Portal) -> bool) -> PortalMarks {
        if !shared.portals.any(&is_meant) {
            return PortalMarks(Vec::new());
        }

        let limits = shared.limits();
        let PortalTable { by_name, nameless, .. } = &mut *shared.portals.0.lock();
        let meant = by_name.values_mut().chain(nameless).filter(|portal| is_meant(portal));
        PortalMarks(meant.map(|portal| PortalMark::of(portal, &limits)).collect())
    }

    /// False if one cannot go back. The portals that were opened since are closed already. `keeps_locks`: the rows that
    /// were locked since stay so.
    #[must_use]
    pub(crate) fn restore(&self, shared: &SessionState, keeps_locks: bool) -> bool {
        self.0.iter().all(|mark| {
            let closed = mark.marked.closed.lock().take();
            if let Some((name, portal)) = closed {
                portal.listing.iter().for_each(|listing| listing.show());
                portal.current.iter().for_each(|row| shared.current_rows.lock().add(&name, row));
                shared.portals.put(&name, portal);
            }

            let PortalTable { by_name, nameless, .. } = &mut *shared.portals.0.lock();
            let found = by_name.values_mut().chain(nameless).find(|own| own.number == mark.number);
            found.is_some_and(|portal| mark.restore(portal, keeps_locks))
        })
    }
}

impl PortalMark {
    fn of(portal: &mut Portal, limits: &ResourceLimits) -> PortalMark {
        let undo = &mut portal.undo;
        undo.drop_spent_trail();
        let marked = (undo.marked.upgrade()).unwrap_or_else(|| {
            Arc::new(Marked { limits: limits.clone(), closed: Mutex::default() })
        });
        undo.marked = Arc::downgrade(&marked);

        PortalMark {
            marked,
            number: portal.number,
            is_fresh: matches!(portal.progress, Progress::Fresh),
            position: portal.position,
            place: portal.current.as_ref().map(|current| current.place()),
            next: undo.trail.as_ref().map_or(0, |trail| trail.next),
            effects: undo.effects,
            locks: undo.locks,
        }
    }

    fn restore(&self, portal: &mut Portal, keeps_locks: bool) -> bool {
        let undo = &mut portal.undo;
        if self.is_fresh {
            // All that its statement has done is undone with the attempt.
            (portal.progress, portal.has_failed, undo.trail) = (Progress::Fresh, false, None);
            (undo.effects, undo.locks) = (self.effects, self.locks);
            portal
                .kept
                .iter_mut()
                .for_each(|kept| *kept = CursorRows::new(self.marked.limits.clone()));
        } else if undo.effects != self.effects || undo.locks != self.locks && !keeps_locks {
            return false;
        }

        undo.trail.iter_mut().for_each(|trail| trail.next = self.next);
        portal.position = self.position;
        if let Some((current, place)) = portal.current.as_ref().zip(self.place.as_ref()) {
            current.return_to(place.clone());
        }
        true
    }
}

/// Closes a portal that has been taken out of the session. Its marks keep it.
pub(crate) fn discard(shared: &SessionState, name: &str, portal: Portal) {
    if let Some(marked) = portal.undo.marked.upgrade() {
        portal.listing.iter().for_each(|listing| listing.hide());
        shared.current_rows.lock().remove(name);
        *marked.closed.lock() = Some((name.to_owned(), portal));
    }
}
