//! The intents that a read must take into account: those of its own transaction, and those of other
//! transactions that are committed but not resolved yet.

use super::intent_rows::IntentRows;
use super::read::ReadView;
use crate::conflict::IntentVisibility;
use base::api::WriteOp;
use base::{Key, KvResult, Span};
use std::ops::ControlFlow;
use storage::mvcc::{self, Intent, IntentRun, IntentSink, RawIntent, RawOp, ScanMode};

/// Most intents that one page of a scan reads.
const INTENTS_MAX: usize = 16_384;

/// Most intents that a scan gathers to ask about their transactions. Thousands in a row mostly belong to the same
/// one.
const BLOCKED_MAX: usize = 256;

/// So many intents in a span are likely to come from a large transaction.
const CROWD: usize = 64;

/// The effect of the intents in a span on a read.
#[derive(Default)]
pub(super) struct Overlay {
    /// The rows that visible intents write, in the order of the scan.
    pub(super) written: IntentRows,
    /// Intents of transactions whose state is not known, without their values.
    pub(super) blocked: Vec<(Key, Intent)>,
    /// Set if there were too many intents: the first one that was not read, in the order of the scan.
    pub(super) rest: Option<Key>,
    /// Some intents are not committed for the reader: its own, or those that it passes.
    pub(super) has_uncommitted: bool,
}

impl Overlay {
    /// Reads the intents in a span, until they have about `bytes_max` bytes or put `rows_max` visible rows.
    pub(super) fn of_span(
        read_view: &ReadView<'_>,
        span: &Span,
        mode: ScanMode,
        (rows_max, bytes_max): (u64, usize),
    ) -> KvResult<Overlay> {
        let mut overlay = Overlay::default();
        if read_view.view.is_free_of_intents {
            return Ok(overlay);
        }

        let mut gather =
            Gather { read_view, overlay: &mut overlay, count: 0, bytes: 0, rows_max, bytes_max };
        let rest = mvcc::feed_intents(&read_view.view.snapshot, span, mode, &mut gather)?;
        Ok(Overlay { rest, ..overlay })
    }

    /// That of one intent.
    pub(super) fn of_intent(read_view: &ReadView<'_>, key: &Key, intent: RawIntent<'_>) -> Overlay {
        let mut overlay = Overlay::default();
        match is_too_new(read_view, intent) {
            true => overlay.add_earlier(read_view, key, &intent.to_intent()),
            false => overlay.add(read_view, key, intent),
        }
        overlay
    }

    /// Adds what an own intent held when the statement began.
    fn add_earlier(&mut self, read_view: &ReadView<'_>, key: &[u8], intent: &Intent) {
        self.has_uncommitted = true;
        match intent.op_before(read_view.horizon) {
            WriteOp::Put(value) => self.written.push(key, Some(&value[..])),
            WriteOp::Delete => self.written.push(key, None),
            WriteOp::Check => {}
        }
    }

    /// Adds the effect of one intent.
    fn add(&mut self, read_view: &ReadView<'_>, key: &[u8], intent: RawIntent<'_>) {
        let meaning = read_view.meaning(intent);
        self.has_uncommitted |= !is_committed(read_view, intent, meaning);
        match meaning {
            IntentVisibility::Ignore => {}
            IntentVisibility::Unknown => self.blocked.push((Key::copy_from(key), intent.to_bare())),
            IntentVisibility::Visible => match intent.op {
                RawOp::Put(value) => self.written.push(key, Some(value)),
                RawOp::Delete => self.written.push(key, None),
                // The transaction has only locked the row, so its stored version stays visible.
                RawOp::Check => {}
            },
        }
    }
}

/// True if the reader's transaction has written it since the statement began.
fn is_too_new(read_view: &ReadView<'_>, intent: RawIntent<'_>) -> bool {
    intent.sequence >= read_view.horizon && read_view.own == Some(intent.txn)
}

/// True if a span has so many intents that a page should not look for all of them. They may show that a large
/// DELETE is committed, over whose rows readers can jump from then on.
pub(super) fn is_crowded(read_view: &ReadView<'_>, span: &Span, mode: ScanMode) -> KvResult<bool> {
    let (snapshot, mut count) = (&read_view.view.snapshot, 0);
    let rest = mvcc::visit_intents(snapshot, span, mode, &mut |key, intent| {
        count += 1;
        if count < CROWD {
            return ControlFlow::Continue(());
        }

        let meaning = read_view.conflicts.meaning(intent.txn, intent.ts, read_view.at, None);
        if intent.op == RawOp::Delete && meaning == IntentVisibility::Visible {
            let deletion = mvcc::Deletion { txn: intent.txn, sequence: intent.sequence };
            mvcc::commit_deleted(snapshot, key, deletion, read_view.at);
        }
        ControlFlow::Break(())
    })?;
    Ok(rest.is_some())
}

fn is_committed(
    read_view: &ReadView<'_>,
    intent: RawIntent<'_>,
    meaning: IntentVisibility,
) -> bool {
    meaning == IntentVisibility::Visible && read_view.own != Some(intent.txn)
}

/// Gathers the intents of a span.
struct Gather<'a> {
    read_view: &'a ReadView<'a>,
    overlay: &'a mut Overlay,
    /// Intents so far, and the bytes that were copied from them.
    count: usize,
    bytes: usize,
    rows_max: u64,
    bytes_max: usize,
}

impl Gather<'_> {
    /// How many more intents it takes.
    fn room(&self) -> usize {
        let rows = self.rows_max.saturating_sub(self.overlay.written.live_len() as u64);
        let rows = usize::try_from(rows).unwrap_or(usize::MAX);

        // Each may carry a large row, also one that the read does not see.
        let is_full = self.bytes >= self.bytes_max || self.overlay.blocked.len() >= BLOCKED_MAX;
        if is_full { 0 } else { rows.min(INTENTS_MAX.saturating_sub(self.count)) }
    }
}

impl IntentSink for Gather<'_> {
    fn intent(&mut self, key: &[u8], intent: RawIntent<'_>) -> ControlFlow<()> {
        if self.room() == 0 {
            return ControlFlow::Break(());
        }
        self.count += 1;
        self.bytes += key.len() + intent.value_len();
        if is_too_new(self.read_view, intent) {
            let intent = intent.to_intent();
            self.bytes += intent.op_before(self.read_view.horizon).value_len();
            self.overlay.add_earlier(self.read_view, key, &intent);
        } else {
            self.overlay.add(self.read_view, key, intent);
        }
        ControlFlow::Continue(())
    }

    fn run(&mut self, mut run: IntentRun) -> usize {
        // What is unreadable is reported when its turn comes.
        let Ok(first) = run.first() else { return 0 };
        if is_too_new(self.read_view, first) {
            return 0;
        }
        let meaning = self.read_view.meaning(first);
        self.overlay.has_uncommitted |= !is_committed(self.read_view, first, meaning);

        // The keys are needed to ask about an unknown transaction.
        run.truncate(self.room());
        if run.is_empty() || meaning == IntentVisibility::Unknown {
            return 0;
        }

        let taken = run.len();
        self.count += taken;
        if meaning == IntentVisibility::Visible {
            self.overlay.written.push_run(run);
        }
        taken
    }
}
