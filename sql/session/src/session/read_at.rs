//! Follows `sharddb.read_at`: takes the session into the [`Past`] and back, between transactions or before the first
//! query of one.

use super::Session;
use crate::state::cancel::interruptible;
use crate::state::past::{Past, READ_AT, too_late};
use crate::transaction::{State, begin};
use base::Timestamp;
use std::sync::Arc;
use types::SqlResult;

impl Session {
    /// Called before a statement is planned. A failure is left to the statements that read, so that RESET and
    /// ROLLBACK always work.
    pub(super) async fn follow_read_at(&mut self) {
        self.unreachable_past = None;
        if self.shared.is_in_past() || !self.shared.follows_read_at() {
            self.unreachable_past = Box::pin(self.move_in_time()).await.err();
        }
    }

    async fn move_in_time(&mut self) -> SqlResult<()> {
        let past = self.shared.past();
        let has_ended = self.is_idle() && past.as_ref().is_some_and(|past| past.is_imported);
        if self.may_move() && (has_ended || !self.shared.follows_read_at()) {
            let wanted = self.shared.guc.lock().derived().read_at.clone();
            let next = match wanted {
                Some(text) => Some(self.find_past(&text).await?),
                None => None,
            };
            self.move_to(next);
        } else if let Some(past) = past.filter(|past| {
            !past
                .access
                .is_for(self.engine().catalog().current_id(), self.shared.identity().current)
        }) {
            *self.shared.past.lock() = Some(Arc::new(past.renewed(&self.shared)));
        }
        Ok(())
    }

    /// Runs SET. One of `sharddb.read_at` fails at once for a time that cannot be read, and counts an interval anew.
    pub(super) async fn set_and_follow(
        &mut self,
        name: &str,
        value: Option<&str>,
        is_local: bool,
    ) -> SqlResult<()> {
        let Some(text) =
            value.filter(|text| name.eq_ignore_ascii_case(READ_AT) && !text.is_empty())
        else {
            return self.set_parameter(name, value, is_local);
        };
        if !self.may_move() {
            return Err(too_late());
        }

        let past = Box::pin(self.find_past(text)).await?;
        self.set_parameter(name, value, is_local)?;
        self.move_to(Some(past));
        Ok(())
    }

    /// In the past, an imported snapshot brings its catalog: all connections of `pg_dump --jobs` read one moment.
    pub(super) async fn import_past(&mut self, at: Timestamp) -> SqlResult<()> {
        if let Some(past) = self.shared.past() {
            let mut past = Past::at(&self.shared, &past.text, at).await?;
            past.is_imported = true;
            self.move_to(Some(past));
        }
        Ok(())
    }

    /// Reads at this moment from now on; `None` is the present.
    pub(super) fn move_to(&mut self, past: Option<Past>) {
        let past = past.map(Arc::new);
        match past.clone() {
            Some(past) => self.shared.drafts.set(move |oid| past.definition(oid)),
            None => self.shared.drafts.clear(),
        }
        let is_past = past.is_some();
        *self.shared.past.lock() = past;

        // The transaction has done nothing yet, so another one of the store takes its place.
        if let State::Implicit(open) | State::Block(open) = &mut self.state {
            open.txn = begin(&self.shared, &self.shared.guc.lock(), open.isolation);
            let may_write = !open.is_read_only || open.is_read_only_for_past;
            (open.is_read_only, open.is_read_only_for_past) =
                (is_past || !may_write, is_past && may_write);
            self.shared.modes.lock().is_read_only = open.is_read_only;
        }
    }

    fn may_move(&self) -> bool {
        match &self.state {
            State::Idle => true,
            State::Implicit(open) | State::Block(open) => {
                !open.has_run && open.savepoints.is_empty()
            }
            State::Failed(_) => false,
        }
    }

    async fn find_past(&mut self, text: &str) -> SqlResult<Past> {
        let shared = self.shared.clone();
        interruptible(&shared.cancel, shared.engine.clock(), Past::named(&shared, text)).await
    }
}
