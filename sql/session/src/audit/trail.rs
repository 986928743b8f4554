//! A session's audit trail: numbers its entries, and writes each once however often its statement is retried.

use super::{Entry, losses};
use crate::state::session_state::SessionState;
use bytestring::ByteString;
use parking_lot::Mutex;
use sha2::{Digest, Sha256};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use types::{SqlError, SqlResult, sqlstate};

/// A retry repeats the entries of a statement beyond so many.
const REMEMBERED_MAX: usize = 100_000;
/// With `pgaudit.log_rows`, most entries that wait for the end of their statement.
const HELD_MAX: usize = 1_000;

/// The digest of an entry's lines.
type Fingerprint = [u8; 32];

#[derive(Default)]
pub(crate) struct Trail {
    /// Spares other sessions the lock.
    is_used: AtomicBool,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    /// The client's statement, and the commands within it.
    texts: Vec<ByteString>,
    /// Only statements with lines are counted.
    statement: u64,
    substatement: u64,
    /// What this statement has written, with the numbers of the substatements.
    written: Vec<(Fingerprint, u64)>,
    /// What its undone attempts have written, the first number last.
    undone: BTreeMap<Fingerprint, Vec<u64>>,
    /// Another attempt may count other rows.
    held: Vec<Entry>,
    /// How many entries have left `held`.
    released: usize,
}

/// Where an attempt begins.
#[derive(Clone, Copy, Default)]
pub(crate) struct TrailMark {
    written: usize,
    held: usize,
}

impl Trail {
    pub(super) fn current_text(&self) -> ByteString {
        self.state.lock().texts.last().cloned().unwrap_or_default()
    }

    pub(crate) fn mark(&self) -> TrailMark {
        if !self.is_used.load(Ordering::Relaxed) {
            return TrailMark::default();
        }
        let state = self.state.lock();
        TrailMark { written: state.written.len(), held: state.released + state.held.len() }
    }

    /// The next attempt writes only what differs from the lines since the mark.
    pub(crate) fn retry_from(&self, mark: TrailMark) {
        let state = &mut *self.state.lock();
        state.held.truncate(mark.held.saturating_sub(state.released));
        for (fingerprint, number) in
            state.written.drain(mark.written.min(state.written.len())..).rev()
        {
            state.undone.entry(fingerprint).or_default().push(number);
        }
    }
}

impl State {
    /// The numbers of an entry, and whether it is new.
    fn number(&mut self, fingerprint: Fingerprint) -> (u64, u64, bool) {
        let earlier = self.undone.get_mut(&fingerprint).and_then(Vec::pop);
        if earlier.is_none() {
            self.statement += u64::from(self.substatement == 0);
            self.substatement += 1;
        }

        let substatement = earlier.unwrap_or(self.substatement);
        if self.written.len() < REMEMBERED_MAX {
            self.written.push((fingerprint, substatement));
        }
        (self.statement, substatement, earlier.is_none())
    }

    /// The last entry is not in the log after all, so a retry has to write it.
    fn forget(&mut self, fingerprint: Fingerprint) {
        self.written.pop_if(|(last, _)| *last == fingerprint);
    }

    /// The held entries that are due.
    fn release(&mut self, must: bool) -> Vec<Entry> {
        if !must && !self.texts.is_empty() && self.held.len() < HELD_MAX {
            return Vec::new();
        }
        self.released += self.held.len();
        std::mem::take(&mut self.held)
    }
}

/// A statement or command that runs. The outermost one begins a new statement number.
pub(crate) struct Scope(Arc<SessionState>);

impl Scope {
    pub(crate) fn enter(shared: &Arc<SessionState>, text: ByteString) -> Scope {
        let mut state = shared.audit.state.lock();
        if state.texts.is_empty() {
            *state = State { statement: state.statement, ..State::default() };
        }
        state.texts.push(text);
        Scope(shared.clone())
    }
}

impl Drop for Scope {
    fn drop(&mut self) {
        let due = {
            let mut state = self.0.audit.state.lock();
            state.texts.pop();
            state.release(false)
        };

        // The statement is over, so nothing is left to refuse.
        let _ = write_all(&due, &self.0);
    }
}

impl Entry {
    /// A shadow session writes nothing: its transaction returns to the gateway.
    pub(crate) fn log(self, shared: &SessionState) -> SqlResult<()> {
        if self.is_empty() || shared.require_gateway().is_err() {
            return Ok(());
        }
        shared.audit.is_used.store(true, Ordering::Relaxed);

        let due = {
            let (mut state, is_final) = (shared.audit.state.lock(), !self.counts_rows());
            state.held.push(self);
            state.release(is_final)
        };
        match due.is_empty() {
            true => losses::require_log(shared),
            false => write_all(&due, shared),
        }
    }

    fn write(&self, shared: &SessionState) -> SqlResult<()> {
        let lines = self.render();
        let digest = lines
            .iter()
            .fold(Sha256::new(), |all, (kind, rest)| all.chain_update(kind).chain_update(rest));
        let fingerprint = digest.finalize().into();
        let (statement, substatement, is_new) = shared.audit.state.lock().number(fingerprint);

        for (kind, rest) in lines {
            let line = format!("AUDIT: {kind},{statement},{substatement},{rest}");
            if is_new {
                write_line(shared, &line)
                    .inspect_err(|_| shared.audit.state.lock().forget(fingerprint))?;
            }
            // A retry takes back the notices of its first attempt.
            if let Some(severity) = self.settings.client {
                shared.notice(
                    SqlError::new(sqlstate::SUCCESSFUL_COMPLETION, line).with_severity(severity),
                );
            }
        }
        Ok(())
    }
}

/// Tries each, also after a failure.
fn write_all(entries: &[Entry], shared: &SessionState) -> SqlResult<()> {
    let mut outcome = Ok(());
    for entry in entries {
        outcome = outcome.and(entry.write(shared));
    }
    outcome
}

/// Superusers can change their own auditing, but that leaves a trace.
pub(crate) fn log_setting(shared: &SessionState, name: &str, value: Option<&str>) {
    if shared.require_gateway().is_ok() {
        // This is the way out if the log cannot be mended.
        let _ = write_line(shared, &format!("{name} is set to {:?}", value.unwrap_or("DEFAULT")));
    }
}

fn write_line(shared: &SessionState, line: &str) -> SqlResult<()> {
    let catalog = shared.engine.catalog().current();
    let user = catalog
        .role(shared.login)
        .map_or_else(|| shared.login.to_string(), |role| role.name.clone());
    let system_user = shared.guc.lock().system_user().map(str::to_owned);
    let client = shared.info.connection.map(|[client, _]| client.to_string());

    // As in PostgreSQL's log, a continued line begins with a tab. So no statement can pass for a record.
    let line = line.replace('\n', "\n\t").replace('\r', "\r\t");
    losses::written(shared, || {
        tracing::info!(target: "pgaudit", pid = shared.process_id, user, system_user, database = shared.database_name, client, "{line}");
    })
}
