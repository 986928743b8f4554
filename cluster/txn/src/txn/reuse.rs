//! A transaction that has only read ends in place, and its value serves the next one.

use super::{Isolation, TouchLog, Txn};
use crate::gateways::UsedRanges;
use crate::view::View;

impl Txn {
    /// Commits it if it has left nothing but a snapshot. Only [`Txn::begin_again`] may follow then.
    pub fn try_end_reading(&mut self) -> bool {
        // Each field is either as new, or reset by one of these two functions.
        let Txn {
            id: None,
            suspended: None,
            lease: None,
            receipt: None,
            spilled: None,
            reads_for: None,
            reads_before: None,
            kept: None,
            is_read_only: false,
            requires_locks: false,
            is_doomed: false,
            move_step: 0,
            own_moves: _,
            unspillable_bytes: 0,
            unspillable_locks: 0,
            buffer,
            log,
            locks,
            unconfirmed,
            reads,
            shadowed,
            private,
            cache,
            savepoints,
            core: _,
            isolation: _,
            view: _,
            database: _,
            keeps_hidden: _,
            is_alone: _,
            has_explicit_key_share: _,
            is_last_attempt: _,
            follower_reads: _,
            lock_timeout: _,
            spill_bytes: _,
            disabled: _,
            touched: _,
            used: _,
            watch: _,
            large: _,
            next_savepoint: _,
        } = self
        else {
            return false;
        };

        let is_unused = buffer.is_unused()
            && log.is_unused()
            && locks.is_empty()
            && unconfirmed.is_empty()
            && reads.is_unused()
            && shadowed.is_empty()
            && private.is_unused()
            && cache.is_unused()
            && savepoints.is_empty();
        if is_unused {
            self.count_calls();
            (self.view, self.touched, self.used) =
                (View::Open, TouchLog::default(), UsedRanges::begin());
        }
        is_unused
    }

    /// Like [`crate::TxnClient::begin`], but it keeps its watch.
    pub fn begin_again(&mut self, isolation: Isolation) {
        self.buffer.reset_timeline();
        self.has_explicit_key_share = false;
        (self.large.candidate_ts, self.is_last_attempt) = (None, false);
        (self.isolation, self.used, self.next_savepoint) = (isolation, UsedRanges::begin(), 1);
        (self.keeps_hidden, self.is_alone, self.follower_reads) = (false, false, false);
        (self.lock_timeout, self.spill_bytes, self.disabled) =
            (None, usize::MAX, Default::default());
    }
}
