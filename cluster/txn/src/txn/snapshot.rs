//! What the reads of a transaction see.

use super::{Isolation, TouchLog, Txn};
use crate::buffer::Visibility;
use crate::sender::SendOptions;
use crate::snapshots::PinnedSnapshot;
use crate::view::View;
use base::{Key, Span, Timestamp};

impl Txn {
    /// A statement begins. READ COMMITTED: the next read draws a fresh snapshot. `alone` says that
    /// the statement is a transaction of its own.
    pub fn begin_statement(&mut self, alone: bool) {
        self.buffer.forget_callers();
        self.keeps_hidden = false;
        self.buffer.hide(false);
        self.note_used_ranges();
        self.touched = TouchLog::default();
        if self.isolation == Isolation::ReadCommitted {
            self.view = View::Open;
        }
        self.is_alone = alone;
    }

    /// A command of the statement begins, as with PostgreSQL's command counter: its reads see all earlier writes, and its own
    /// unless it hides them. Locks and [`crate::ViewScope::latest`] always see them.
    pub fn begin_command(&mut self, hides_writes: bool) {
        if !std::mem::take(&mut self.keeps_hidden) {
            self.buffer.hide(hides_writes);
        }
    }

    /// Begins to hide writes for the rest of the command, unless they are hidden already.
    pub fn hide_later_writes(&mut self) {
        if self.buffer.horizon().is_none() {
            self.buffer.hide(true);
        }
    }

    /// True when reads do not see all that was written. A reader ([`Txn::reader`]) would.
    pub fn hides_some(&self) -> bool {
        self.buffer.hides_some()
    }

    /// True when a key was written since writes are hidden. It must have been locked since the last spill, or else
    /// see [`Txn::recall`].
    pub fn is_hidden(&self, key: &Key) -> bool {
        self.buffer.is_hidden(key)
    }

    /// True when a function that the statement has called has written the key.
    pub fn is_changed_by_function(&self, key: &Key) -> bool {
        self.buffer.is_changed_by_function(key)
    }

    /// It reads only tables of this database and system tables, so its later snapshots keep no other history.
    pub fn set_database(&mut self, database: u32) {
        self.database = Some(database);
    }

    pub(crate) fn pin(&self, ts: Timestamp) -> PinnedSnapshot {
        self.core.snapshots.pin(ts, self.database)
    }

    /// Reads as of this timestamp from now on (historical reads; the caller has made sure that
    /// garbage collection keeps it).
    pub fn set_snapshot(&mut self, at: Timestamp) {
        self.private.exclude(Span::all());
        self.view = View::Drawn(self.pin(at));
    }

    /// The timestamp of the statement's snapshot, once it has one.
    pub fn snapshot_ts(&self) -> Option<Timestamp> {
        self.suspended.map_or(self.view.ts(), |own| own.ts)
    }

    /// The timestamp of the next read, also within [`crate::ViewScope::latest`].
    pub fn read_ts(&self) -> Option<Timestamp> {
        self.view.ts()
    }

    /// True while the newest state is read instead of the snapshot.
    pub(crate) fn reads_newest(&self) -> bool {
        self.suspended.is_some()
    }

    /// Which of its own changes a read sees.
    pub(crate) fn visibility(&self) -> Visibility {
        if self.reads_newest() { Visibility::Newest } else { Visibility::Statement }
    }

    /// Requests that read: they wait for no locks, only for commits under way.
    pub(crate) fn reading(&self) -> SendOptions {
        SendOptions {
            txn: self.id.or(self.reads_for),
            wait: self.core.env.config.outage,
            // A follower may not have the intents yet.
            any_replica: self.follower_reads && !self.has_spilled() && !self.is_optimistic(),
            may_use_lease: !self.has_spilled() && self.allows(crate::Shortcut::ReadLease),
            is_spawned: false,
            in_each_range: false,
            in_key_order: false,
            gives_way: false,
            is_for_one_epoch: false,
        }
    }
}
