//! What a shadow session has beyond an ordinary one: the transcript of its output, and the checks that send a transaction back.

use super::message::{Answer, Carried, Column, Decline, Event, Report};
use super::reserve::{Counter, Reserve, VALUES_MAX};
use crate::common::sink::{CopyFormat, CopyInput, Field, Format, RowSink};
use crate::state::cancel::{CancelToken, interruptible};
use crate::state::guc::GucSnapshot;
use crate::state::session_state::SessionState;
use base::api::ticket::{ANSWER_BYTES_MAX, Ticket};
use base::codec::to_message;
use base::zoo::Bug;
use base::{BoxFuture, KvError, KvResult, Timestamp};
use catalog::Sequence;
use parking_lot::Mutex;
use std::sync::Arc;
use std::sync::atomic::AtomicI64;
use txn::Txn;
use types::{Datum, Settings, SqlError, SqlResult, oid};

/// A larger result is streamed by the gateway.
const TRANSCRIPT_BYTES_MAX: usize = 256 << 10;

/// What an event takes besides its contents.
const EVENT_BYTES: usize = 32;

/// A transaction that writes more is bulk work.
pub(crate) const WRITTEN_BYTES_MAX: usize = 1 << 20;

/// The state of a shadow session.
pub(crate) struct Shadow {
    /// Microseconds by which the gateway's clock is ahead.
    pub skew: AtomicI64,
    /// No other lock is taken under this one.
    pub run: Mutex<Run>,
    cancel: Arc<CancelToken>,
}

/// One request.
#[derive(Default)]
pub(crate) struct Run {
    pub settings: GucSnapshot,
    pub carried: Carried,
    pub ticket: Option<Ticket>,
    pub is_in_block: bool,
    /// Each with the number of its values that are taken.
    pub reserves: Vec<(Reserve, u32)>,
    /// The values that it has from the leaders of their sequences.
    pub drawn: Vec<(Arc<Sequence>, Vec<i64>)>,
    pub events: Vec<Event>,
    pub bytes: usize,
    /// That of the statement which ends with the commit.
    pub last_tag: Option<String>,
    pub declined: Option<Decline>,
    /// `None` inside: the outcome is unknown.
    pub commit: Option<Option<Timestamp>>,
}

impl SessionState {
    /// In a shadow session, sends the transaction back.
    pub(crate) fn require_gateway(&self) -> SqlResult<()> {
        self.shadow.as_ref().map_or(Ok(()), |shadow| Err(shadow.decline(Decline::Unsuited)))
    }

    /// The same for a query of the gateway's block. Equal values would not show that it has changed the block's modes, or
    /// made a local setting last.
    pub(crate) fn require_gateway_in_block(&self) -> SqlResult<()> {
        let is_in_block = self.shadow.as_ref().is_some_and(|shadow| shadow.run.lock().is_in_block);
        if is_in_block { self.require_gateway() } else { Ok(()) }
    }

    /// Before a sequence value or the clock is used: both have to ascend in the order of row locks.
    pub(crate) fn note_ordered_value(&self) -> SqlResult<()> {
        match (self.transaction.rows.note_value(), &self.shadow) {
            (false, Some(shadow)) => Err(shadow.decline(Decline::Overtaken)),
            _ => Ok(()),
        }
    }

    /// The commit that follows completes a statement.
    pub(crate) fn note_last_tag(&self, tag: &str) {
        if let Some(shadow) = &self.shadow {
            shadow.run.lock().last_tag = Some(tag.to_owned());
        }
    }

    pub(crate) fn carried(&self) -> Carried {
        let (unnamed_portals, sequences) = (self.portals.unnamed(), self.sequences.lock());
        let current = sequences.current.iter().map(|(oid, value)| (*oid, *value)).collect();
        Carried { current, last: sequences.last, unnamed_portals }
    }

    pub(crate) fn adopt_carried(&self, carried: &Carried) {
        self.portals.set_unnamed(carried.unnamed_portals);
        let mut sequences = self.sequences.lock();
        sequences.current.extend(carried.current.iter().copied());
        sequences.last = carried.last;
    }
}

impl Shadow {
    pub(crate) fn new(cancel: Arc<CancelToken>) -> Shadow {
        Shadow { skew: AtomicI64::new(0), run: Mutex::default(), cancel }
    }

    /// Ends the transaction without an effect, also if the error is caught or dropped. No client sees it.
    pub(crate) fn decline(&self, reason: Decline) -> SqlError {
        if !(Bug::DeclineIsCaught.is_planted() && reason == Decline::Unsuited) {
            self.run.lock().declined.get_or_insert(reason);
            self.cancel.cancel();
        }
        SqlError::not_supported("the transaction returns to its gateway")
    }

    /// Before a plan runs.
    pub(crate) fn check_plan(&self, writes: bool, locks: bool) -> SqlResult<()> {
        let reason = match &*self.run.lock() {
            Run { is_in_block: true, .. } if writes || locks => Decline::Unsuited,
            Run { ticket: None, .. } if writes => Decline::NeedsTicket,
            _ => return Ok(()),
        };
        Err(self.decline(reason))
    }

    /// Notes a value from the leader.
    pub(crate) fn note_drawn(&self, sequence: &Arc<Sequence>, value: i64) -> SqlResult<()> {
        let count = {
            let drawn = &mut self.run.lock().drawn;
            let at = drawn.iter().position(|(own, _)| own == sequence).unwrap_or(drawn.len());
            if at == drawn.len() {
                drawn.push((sequence.clone(), Vec::new()));
            }
            drawn[at].1.push(value);
            drawn[at].1.len() as u32
        };

        if count > VALUES_MAX { Err(self.decline(Decline::Unsuited)) } else { Ok(()) }
    }

    /// Takes reserved values, and returns the first.
    pub(crate) fn take(&self, counter: Counter, edition: (u32, u64), count: u64) -> SqlResult<i64> {
        let count = u32::try_from(count.max(1)).unwrap_or(u32::MAX);
        let reason =
            match self.run.lock().reserves.iter_mut().find(|(own, _)| own.counter == counter) {
                None => Decline::NeedsValues(counter, count),
                Some((reserve, _)) if reserve.edition != edition => Decline::Transient,
                Some((reserve, used))
                    if used.saturating_add(count) as usize > reserve.values.len() =>
                {
                    Decline::NeedsValues(counter, used.saturating_add(count))
                }
                Some((reserve, used)) => {
                    *used += count;
                    return Ok(reserve.values[(*used - count) as usize]);
                }
            };
        Err(self.decline(reason))
    }

    /// Declines if the session has changed in a way that no answer tells.
    pub(crate) fn check_session(&self, shared: &SessionState) -> SqlResult<()> {
        let (settings, is_in_block, declined) = {
            let run = self.run.lock();
            (run.settings.clone(), run.is_in_block, run.declined)
        };

        let has_settings = shared.guc.lock().differs_from(&settings, !is_in_block);
        let has_cursors =
            shared.portals.any(|portal| portal.wants_hold || (is_in_block && portal.is_declared));
        let needs_aliases = shared.drafts.tid_aliases().take_refusal();
        let is_seeded = shared.random.lock().is_seeded();
        if declined.is_some() || has_settings || has_cursors || needs_aliases || is_seeded {
            return Err(self.decline(Decline::Unsuited));
        }
        Ok(())
    }

    /// Declines if the values that it has used were overtaken by a transaction that has only locked a row.
    pub(crate) async fn check_lock_order(&self, shared: &SessionState) -> SqlResult<()> {
        let check = async {
            let holds = shared.engine.client().is_in_lock_order(&shared.transaction.rows).await;
            if holds { Ok(()) } else { Err(self.decline(Decline::Overtaken)) }
        };
        interruptible(&self.cancel, shared.engine.clock(), check).await
    }

    /// The last step before COMMIT is sent: the receipt gets the answer as it will be.
    pub(crate) fn before_commit(&self, shared: &SessionState, txn: &mut Txn) -> SqlResult<()> {
        self.check_session(shared)?;
        if !txn.has_writes() {
            return Ok(());
        }
        let (ticket, mut events, tag) = {
            let run = self.run.lock();
            (run.ticket.clone(), run.events.clone(), run.last_tag.clone())
        };
        let ticket = ticket.ok_or_else(|| self.decline(Decline::NeedsTicket))?;

        let mut notices = shared.notices.lock().clone();
        notices.retain(|notice| shared.guc.lock().derived().wants(notice.severity));
        events.extend(notices.into_iter().map(|notice| Event::Notice(Report::of(notice))));
        events.extend(tag.map(Event::Complete));

        let answer = to_message(&self.answer(shared, events));
        if answer.len() > ANSWER_BYTES_MAX || txn.has_spilled() {
            return Err(self.decline(Decline::Unsuited));
        }
        txn.set_ticket(ticket);
        txn.set_answer(answer.into());
        Ok(())
    }

    pub(crate) fn after_commit(&self, outcome: &KvResult<Option<Timestamp>>) {
        match outcome {
            Ok(None) => {}
            Ok(at) => self.run.lock().commit = Some(*at),
            Err(error) => {
                let is_unknown = error.is_ambiguous()
                    || matches!(
                        error,
                        KvError::TxnForgotten { .. } | KvError::TicketRefused { .. }
                    );
                if is_unknown {
                    self.run.lock().commit = Some(None);
                }
                if is_unknown || *error == KvError::LeaseRevoked {
                    self.decline(Decline::Unavailable);
                }
            }
        }
    }

    /// The answer of a transaction without an error.
    pub(crate) fn answer(&self, shared: &SessionState, events: Vec<Event>) -> Answer {
        let mut carried = shared.carried();
        let guc = shared.guc.lock();
        let run = self.run.lock();
        carried.current.retain(|own| !run.carried.current.contains(own));

        let used = run.reserves.iter().map(|(_, used)| *used).collect();
        Answer {
            events,
            carried,
            used,
            declared: guc.declared_since(&run.settings),
            ..Answer::default()
        }
    }

    fn record(&self, event: Event, bytes: usize) -> SqlResult<()> {
        let mut run = self.run.lock();
        run.bytes += bytes + EVENT_BYTES;
        if run.bytes > TRANSCRIPT_BYTES_MAX && run.commit.is_none() {
            drop(run);
            return Err(self.decline(Decline::Unsuited));
        }
        run.events.push(event);
        Ok(())
    }
}

/// Writes the transcript. A decline is noted even where no error can be returned.
impl RowSink for &Shadow {
    fn begin_rows(&mut self, fields: &Arc<[Field]>, _: &[Format], _: &Settings, announce: bool) {
        // The gateway writes the rows as text, and would not know that a row lock calls for aliases.
        if fields.iter().any(|field| matches!(field.ty.oid, oid::TID | oid::TID_ARRAY)) {
            self.decline(Decline::Unsuited);
        }

        let columns = announce.then(|| fields.iter().map(Column::of).collect());
        let _ = self.record(Event::Rows(columns), fields.len() * EVENT_BYTES);
    }

    fn row(&mut self, row: &[Datum]) -> SqlResult<()> {
        let mut bytes = Vec::with_capacity(16 * row.len());
        for value in row {
            if functions::is_large(value) || bytes.len() > TRANSCRIPT_BYTES_MAX {
                return Err(self.decline(Decline::Unsuited));
            }
            types::tuple::put_value(&mut bytes, value);
        }
        let length = bytes.len();
        self.record(Event::Row(bytes), length)
    }

    fn complete(&mut self, tag: &str) {
        let _ = self.record(Event::Complete(tag.to_owned()), 0);
    }

    fn suspended(&mut self) {
        let _ = self.record(Event::Suspended, 0);
    }

    fn notice(&mut self, notice: &SqlError) {
        let report = Report::of(notice.clone());
        let bytes = report.bytes();
        let _ = self.record(Event::Notice(report), bytes);
    }

    fn mark(&self) -> usize {
        self.run.lock().events.len()
    }

    fn rewind(&mut self, mark: usize) -> bool {
        self.run.lock().events.truncate(mark);
        true
    }

    /// No parameter changes for longer than the transaction.
    fn parameter_status(&mut self, _: &str, _: &str) {}

    fn empty_query(&mut self) {
        self.decline(Decline::Unsuited);
    }

    fn begin_copy_in<'a>(&'a mut self, _: &'a CopyFormat) -> BoxFuture<'a, SqlResult<()>> {
        Box::pin(std::future::ready(Err(self.decline(Decline::Unsuited))))
    }

    fn copy_data(&mut self) -> BoxFuture<'_, SqlResult<CopyInput>> {
        Box::pin(std::future::ready(Err(self.decline(Decline::Unsuited))))
    }

    fn begin_copy_out(&mut self, _: &CopyFormat) {}

    fn copy_out(&mut self, _: &[u8]) -> SqlResult<()> {
        Err(self.decline(Decline::Unsuited))
    }

    fn end_copy_out(&mut self) {
        self.decline(Decline::Unsuited);
    }
}
