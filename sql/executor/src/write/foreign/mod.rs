//! Constraints between rows: foreign keys, unique keys that may wait, EXCLUDE; and triggers that run after
//! the writes.
//!
//! Writes note what they mean for such constraints; all of it is looked at when the writes of the
//! statement are done, in the order in which it was noted. An action such as ON DELETE CASCADE is a
//! statement whose own notes go to the end of the queue. What a deferred constraint has to say waits
//! for the end of the transaction.
//!
//! ```text
//! DELETE FROM parent ─► [left: 1, 2] ─► DELETE FROM child WHERE … ─► [left: 7] ─► … ─► []
//! ```

mod action;
mod children;
mod exclusion;
mod exclusion_locks;
mod exclusion_sweep;
mod keys;
mod parents;
mod periods;
mod statement_writes;
mod stored;
mod trigger_order;
mod unique;
mod unreferenced;
mod wanted;

pub use action::{Action, Change};
pub(super) use exclusion::{ExclusionCheck, check_exclusions, excludes_at_once, meets_other_row};
pub(super) use parents::{note_changed, note_deleted, note_moved, note_unreferenced};
pub use periods::{PeriodQuery, empty_period};
pub(super) use trigger_order::precedes_keys;

use super::changes::{keeps_columns, keeps_key};
use super::triggers::TransitionTables;
use crate::errors::ExecResult;
use crate::host::{ConstraintStatement, Firing, Surroundings, TriggerEvent};
use crate::owner::TxnOwner;
use crate::spill::ResourceLimits;
use crate::state::Cx;
use crate::{Context, ExecError};
use base::{BoxFuture, Key};
pub(super) use exclusion_sweep::{SWEPT_ROWS_MAX, SWEPT_ROWS_MIN};
use parents::RemovedKey;
use plan::physical::WriteTarget;
use schema::descriptor::{ColumnId, Index, Timing, Trigger};
use statement_writes::{StatementWrites, join};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::{Arc, OnceLock};
use stored::{Spool, StoredEvents, is_large};
use trigger_order::HeldEvents;
use txn::Txn;
use types::{Datum, Oid, Record, Settings, SqlResult};
pub(crate) use wanted::ParentChecks;
use wanted::WantedKeys;

/// About what a deferred event keeps of its plan.
const PLAN_BYTES: usize = 1 << 10;

/// What there is to look at.
#[derive(Clone)]
pub(super) enum Event {
    /// Keys that must exist, and the values they stand for.
    Wanted { target: Arc<WriteTarget>, wanted: Box<WantedKeys> },
    /// Rows that reference others, to be looked at once more: deferred and temporal constraints.
    Written { target: Arc<WriteTarget>, number: usize, written: Vec<Key> },
    /// Referenced keys that are no more.
    Left { target: Arc<WriteTarget>, number: usize, left: Vec<RemovedKey> },
    /// A trigger runs.
    Fired {
        role: Option<Oid>,
        target: Arc<WriteTarget>,
        number: usize,
        event: TriggerEvent,
        old: Option<Arc<Record>>,
        new: Option<Arc<Record>>,
        system: Option<Box<crate::write::system_columns::SystemColumns>>,
        tables: TransitionTables,
    },
    /// Keys of a unique index that one row may have, by what their entries begin with.
    Single { target: Arc<WriteTarget>, index: u16, keys: BTreeMap<Vec<u8>, Vec<Datum>> },
    /// Rows that were written, which an EXCLUDE constraint keeps apart from all others.
    Apart { target: Arc<WriteTarget>, index: u16, rows: Vec<Key> },
    /// Many of the others, in a temporary file.
    Stored(StoredEvents),
}

impl Event {
    fn wanted(wanted: WantedKeys) -> Option<Event> {
        Some(Event::Wanted { target: wanted.target()?.clone(), wanted: Box::new(wanted) })
    }

    /// When the constraint is checked that it is about. Triggers may be none: those never wait.
    fn timing(&self) -> Timing {
        let found = match self {
            Event::Wanted { .. } | Event::Stored(_) => None,
            Event::Written { target, number, .. } => {
                target.parents.get(*number).map(|parent| parent.key.timing())
            }
            Event::Left { target, number, .. } => {
                target.children.get(*number).map(|child| child.key.timing())
            }
            Event::Single { target, index, .. } | Event::Apart { target, index, .. } => {
                target.table.index(*index).map(Index::timing)
            }
            Event::Fired { target, number, .. } => {
                trigger_at(target, *number).map(Trigger::constraint_timing)
            }
        };
        found.unwrap_or_default()
    }

    fn concerns(&self, table: Oid) -> bool {
        match self {
            Event::Stored(stored) => stored.templates().any(|own| own.concerns(table)),
            _ => self.target().is_some_and(|target| target.table.oid == table),
        }
    }

    fn calls_code_in_replica(&self) -> bool {
        match self {
            Event::Stored(stored) => stored.templates().any(|own| own.calls_code_in_replica()),
            Event::Fired { target, number, .. } => {
                trigger_at(target, *number).is_some_and(|own| own.firing.fires(true))
            }
            Event::Apart { target, .. } => exclusion::may_call_user_code(&target.table),
            _ => false,
        }
    }

    fn target(&self) -> Option<&WriteTarget> {
        match self {
            Event::Stored(_) => None,
            Event::Wanted { target, .. }
            | Event::Written { target, .. }
            | Event::Left { target, .. }
            | Event::Single { target, .. }
            | Event::Apart { target, .. }
            | Event::Fired { target, .. } => Some(target),
        }
    }
}

/// The trigger that an event names by its number.
fn trigger_at(target: &WriteTarget, number: usize) -> Option<&Trigger> {
    let (trigger, _) = target.triggers.as_ref()?.list.get(number)?;
    Some(trigger)
}

/// Notes rows that were written. Each comes with the one that it replaces, if there is one.
pub(super) fn note_written<'r>(
    target: &Arc<WriteTarget>,
    rows: impl Iterator<Item = (Option<&'r [Datum]>, &'r [Datum])> + Clone,
    cx: &mut Cx<'_>,
) -> ExecResult<()> {
    note_unchecked(target, rows, false, cx)
}

/// The same. `are_apart`: [`check_exclusions`] has seen the rows.
pub(super) fn note_unchecked<'r>(
    target: &Arc<WriteTarget>,
    rows: impl Iterator<Item = (Option<&'r [Datum]>, &'r [Datum])> + Clone,
    are_apart: bool,
    cx: &mut Cx<'_>,
) -> ExecResult<()> {
    unique::note_keys(target, rows.clone(), cx)?;
    exclusion::note_rows(target, rows.clone(), are_apart, cx)?;
    children::note_parents(target, rows, cx)
}

/// True if the table has a constraint on an index that the store does not check by its keys.
pub(super) fn has_index_checks(target: &WriteTarget) -> bool {
    target.table.indexes.iter().any(|index| index.is_deferrable || index.is_exclusion())
}

/// False if it is plain that an update means nothing to constraints between rows.
pub(super) fn may_concern(target: &WriteTarget, old: &[Datum], new: &[Datum]) -> bool {
    let referring = target.parents.iter().flat_map(|parent| &parent.key.columns);
    let referenced = target.children.iter().flat_map(|child| &child.key.referenced_columns);
    has_index_checks(target)
        || !keeps_columns(&target.table, referring.chain(referenced).copied(), old, new)
        || !target.parents.is_empty() && !keeps_key(&target.table, old, new)
}

/// Moves what the writes have noted out of memory, if it is much.
pub(super) async fn bound(cx: &mut Cx<'_>) -> ExecResult<()> {
    cx.state.seen.hand_over(&mut cx.state.references);
    cx.state.references.release_all();
    if let Some(mut checks) =
        cx.state.references.parents.take_if(|checks| checks.is_large(&*cx.txn))
    {
        if cx.state.references.is_action {
            Event::wanted(checks.wanted)
                .into_iter()
                .for_each(|event| cx.state.references.now(event));
        } else {
            Box::pin(checks.spill(cx.state)).await?;
            cx.state.references.parents = Some(checks);
        }
    }

    if is_large(cx.state.references.memory(), &*cx.txn) {
        let limits = cx.state.limits().clone();
        cx.state.references.spill(&limits).await?;
    }
    Ok(())
}

/// What a statement's writes mean for foreign keys.
#[derive(Default)]
pub struct References {
    /// These are checked before all events.
    parents: Option<Box<ParentChecks>>,
    /// The statement is the action of a foreign key, so all of this goes to the queue of another one.
    pub(super) is_action: bool,
    now: VecDeque<Event>,
    held: HeldEvents,
    spool: Spool,
    later: Deferred,
    /// Writes of this statement whose triggers for the whole statement have been looked at.
    writes: StatementWrites,
    /// The system columns of replaced rows by their keys, until their triggers are noted.
    pub(super) replaced: BTreeMap<Key, crate::write::system_columns::SystemColumns>,
}

/// What waits for the end of the transaction.
#[derive(Clone, Default)]
pub struct Deferred {
    events: Vec<Arc<Event>>,
    /// With those in blocks, so that a spill moves no mark.
    count: usize,
    spool: Spool,
    /// Shared with the marks. It gets the list before events are taken out of it.
    former: Option<Arc<OnceLock<Deferred>>>,
}

/// A place for [`Deferred::return_to`].
pub struct DeferredMark {
    count: usize,
    bytes: usize,
    former: Option<Arc<OnceLock<Deferred>>>,
}

impl References {
    /// `is_deferred`: what the event asks for is done at the end of the transaction, not of the
    /// statement.
    pub(super) fn note(&mut self, event: Event, is_deferred: bool) {
        if is_deferred { self.later(event) } else { self.now(event) }
    }

    pub(super) fn now(&mut self, event: Event) {
        self.spool.bytes += event.memory();
        self.now.push_back(event);
    }

    pub(super) fn later(&mut self, event: Event) {
        self.later.push(Arc::new(event));
    }

    fn memory(&self) -> usize {
        let tables = self.writes.gathered.iter().map(|(.., tables)| tables.memory());
        self.spool.bytes + self.later.spool.bytes + tables.sum::<usize>()
    }

    #[inline(never)]
    fn spill<'a>(&'a mut self, limits: &'a ResourceLimits) -> BoxFuture<'a, SqlResult<()>> {
        Box::pin(async move {
            for (.., tables) in &mut self.writes.gathered {
                tables.spill(limits).await?;
            }
            let stored = self.spool.spill(self.now.iter().collect(), limits).await?;
            self.now = stored;
            self.later.spill(limits).await
        })
    }

    fn with_parents_queued(mut self) -> References {
        self.release_all();
        if let Some(event) = self.parents.take().and_then(|checks| Event::wanted(checks.wanted)) {
            self.spool.bytes += event.memory();
            self.now.push_front(event);
        }
        self
    }

    /// The memory for checks of parents, for the next run.
    pub(crate) fn take_parents(&mut self) -> Option<Box<ParentChecks>> {
        self.parents.iter_mut().for_each(|checks| checks.reset());
        self.parents.take()
    }

    #[inline]
    pub(crate) fn with_parents(parents: Option<Box<ParentChecks>>) -> References {
        References { parents, ..References::default() }
    }

    fn extend(&mut self, more: References) {
        join(&mut self.now, more.now);
        self.spool.bytes += more.spool.bytes;
        self.later.append(more.later);
    }

    /// What waits for the end of the transaction, taken out.
    pub fn take_deferred(&mut self) -> Deferred {
        std::mem::take(&mut self.later)
    }
}

impl Deferred {
    /// Whether nothing waits.
    pub fn is_empty(&self) -> bool {
        self.events.is_empty()
    }

    /// Marks what waits now, without copying it.
    pub fn mark(&mut self) -> DeferredMark {
        let former = (!self.is_empty()).then(|| self.former.get_or_insert_default().clone());
        DeferredMark { count: self.count, bytes: self.spool.bytes, former }
    }

    /// Forgets what came after a mark, and brings back what was taken out since.
    pub fn return_to(&mut self, mark: &DeferredMark) {
        if let Some(former) = mark.former.as_ref().and_then(|former| former.get()) {
            *self = former.clone();
        }
        self.truncate(mark.count);
        self.spool.bytes = self.spool.bytes.min(mark.bytes);
    }

    /// Keeps only what some constraints have to say.
    pub fn retain(&mut self, stays: impl Fn(Timing) -> bool) {
        let (kept, shared) = (self.of(stays), self.former.take());
        let former = std::mem::replace(self, kept);
        if let Some(shared) = shared {
            shared.get_or_init(|| former);
        }
    }

    fn truncate(&mut self, mark: usize) {
        while self.count > mark
            && let Some(last) = self.events.pop()
        {
            self.count -= last.count();
            if let Event::Stored(stored) = &*last
                && self.count < mark
            {
                self.push(Arc::new(Event::Stored(stored.part(mark - self.count, |_| true))));
            }
        }
    }

    fn push(&mut self, event: Arc<Event>) {
        self.count += event.count();
        self.spool.bytes += event.memory();
        self.events.push(event);
    }

    /// Adds what another statement has left.
    pub fn append(&mut self, more: Deferred) {
        // Its events may be all that keeps its plan in memory.
        self.spool.bytes += if more.is_empty() { 0 } else { PLAN_BYTES };
        more.events.into_iter().for_each(|event| self.push(event));
    }

    /// True when [`Deferred::spill`] should be called.
    pub fn is_large(&self, txn: &dyn TxnOwner) -> bool {
        is_large(self.spool.bytes, txn)
    }

    /// Moves all of it to a temporary file. A failure changes nothing.
    pub async fn spill(&mut self, limits: &ResourceLimits) -> SqlResult<()> {
        let events: Vec<&Event> = self.events.iter().map(|event| &**event).collect();
        let stored = self.spool.spill(events, limits).await?;
        self.events = stored.into_iter().map(Arc::new).collect();
        Ok(())
    }

    /// What some constraints have to say.
    pub fn of(&self, is_meant: impl Fn(Timing) -> bool) -> Deferred {
        let mut meant = Deferred::default();
        for event in &self.events {
            if let Event::Stored(stored) = &**event {
                let part = stored.part(event.count(), |own| is_meant(own.timing()));
                if part.templates().next().is_some() {
                    meant.push(Arc::new(Event::Stored(part)));
                }
            } else if is_meant(event.timing()) {
                meant.push(event.clone());
            }
        }
        meant
    }

    /// Whether something waits that concerns this table.
    pub fn concerns(&self, table: Oid) -> bool {
        self.events.iter().any(|event| event.concerns(table))
    }

    /// The unique and exclusion constraints that have something to look at.
    pub fn key_constraints(&self) -> BTreeSet<Oid> {
        let events = self.events.iter().flat_map(|event| match &**event {
            Event::Stored(stored) => stored.templates().collect(),
            other => vec![other],
        });
        let keys = events.filter(|own| matches!(own, Event::Single { .. } | Event::Apart { .. }));
        keys.map(|event| event.timing().constraint).collect()
    }

    /// Whether something waits that calls user-defined code under `session_replication_role = replica`.
    pub fn calls_code_in_replica(&self) -> bool {
        self.events.iter().any(|event| event.calls_code_in_replica())
    }

    /// Looks at all of it now.
    pub async fn check(self, txn: &mut dyn TxnOwner, context: Context) -> ExecResult<()> {
        // Actions are never deferred, so nothing is left to wait for.
        let events = self.events.into_iter().map(Arc::unwrap_or_clone).collect();
        QueueRun::new(txn, context).run(events).await.map(|_| ())
    }
}

/// Looks at what the statement's writes have noted.
pub(crate) async fn check_references(cx: &mut Cx<'_>) -> ExecResult<()> {
    super::spilling::settle(cx).await?;
    cx.state.references.release_all();
    cx.state.references.writes = StatementWrites::default();
    if let Some(mut checks) = cx.state.references.parents.take_if(|checks| !checks.is_empty()) {
        checks.check_all(cx).await?;
        cx.state.references.parents = Some(checks);
    }

    cx.state.references.spool = Spool::default();
    if cx.state.references.now.is_empty() {
        return Ok(());
    }
    let noted = std::mem::take(&mut cx.state.references.now);
    let later = QueueRun::new(cx.txn, cx.state.context()).run(noted).await?;
    cx.state.references.later.append(later);
    Ok(())
}

/// A foreign key, what its action does to which columns, and for how many keys.
type ActionId = (Oid, Change, Vec<ColumnId>, usize);

/// The queue at work.
struct QueueRun<'a> {
    txn: &'a mut dyn TxnOwner,
    host: Arc<dyn Surroundings>,
    settings: Settings,
    /// Plans of actions.
    plans: Vec<(ActionId, Arc<dyn ConstraintStatement>)>,
    /// Whether the actions on a table may go in batches.
    batched: BTreeMap<Oid, bool>,
}

impl AsMut<Txn> for QueueRun<'_> {
    fn as_mut(&mut self) -> &mut Txn {
        self.txn
    }
}

impl<'a> QueueRun<'a> {
    fn new(txn: &'a mut dyn TxnOwner, context: Context) -> QueueRun<'a> {
        QueueRun {
            txn,
            host: context.host,
            settings: context.settings,
            plans: Vec::new(),
            batched: BTreeMap::new(),
        }
    }

    /// Looks at everything, and at what comes of it; answers what waits for the end of the
    /// transaction.
    #[inline(never)]
    fn run(&mut self, now: VecDeque<Event>) -> BoxFuture<'_, ExecResult<Deferred>> {
        Box::pin(async move {
            let (mut noted, mut checks) =
                (References { now, ..References::default() }, ParentChecks::default());
            // So many events at the front have lost their unreferenced keys already.
            let mut screened = 0_usize;
            loop {
                let queue = &mut noted.now;
                if screened == 0 && queue.len() > 1 && matches!(queue[0], Event::Left { .. }) {
                    screened = Box::pin(self.drop_unreferenced(queue)).await?;
                }
                screened = screened.saturating_sub(1);
                let Some(event) = queue.pop_front() else { break };

                // ON DELETE CASCADE may reach many tables, so it must be possible to cancel it.
                if let Some(error) = self.host.interrupted() {
                    return Err(ExecError::Sql(error));
                }
                match event {
                    Event::Stored(stored) => {
                        stored
                            .read()
                            .await?
                            .into_iter()
                            .rev()
                            .for_each(|event| queue.push_front(event));
                    }
                    Event::Wanted { wanted, .. } => checks.append(*wanted),
                    Event::Written { target, number, written }
                        if target.parents[number].key.has_period =>
                    {
                        Box::pin(self.check_covered(&target, number, &written)).await?;
                    }
                    Event::Left { target, number, left }
                        if target.children[number].key.has_period =>
                    {
                        Box::pin(self.check_still_covered(&target, number, &left)).await?;
                    }
                    Event::Written { target, number, written } => {
                        self.add_still_wanted((&target, number), &written, &mut checks).await?;
                    }
                    Event::Single { target, index, keys } => {
                        self.check_single(&target, index, keys).await?;
                    }
                    Event::Apart { target, index, mut rows } => {
                        // The more rows a sweep has, the fewer of their neighbours it has to read.
                        while rows.len() < SWEPT_ROWS_MAX
                            && let Some(Event::Apart { target: next, index: same, rows: more }) =
                                queue.front_mut()
                            && (Arc::as_ptr(&next.table), *same)
                                == (Arc::as_ptr(&target.table), index)
                        {
                            rows.append(more);
                            queue.pop_front();
                        }
                        if let Some((_, error)) =
                            self.first_violation(&target, index, &rows).await?
                        {
                            return Err(error.into());
                        }
                    }
                    Event::Left { target, number, left } => {
                        // What an action has changed is looked at after all that waits already.
                        let more = self.settle_left(&target, number, left).await?;
                        noted.extend(more);
                    }
                    Event::Fired { role, target, number, event, old, new, system, tables } => {
                        let Some(trigger) = trigger_at(&target, number) else { continue };
                        let firing = Firing {
                            old,
                            new,
                            system,
                            tables,
                            ..Firing::new(&target, trigger, event)
                        };

                        let acting = role.and_then(|role| self.host.acting_for(role));
                        let host =
                            acting.as_ref().map_or(&self.host, |acting| &acting.host).clone();
                        host.fire(&firing, self.txn).await?;
                    }
                }

                // Parents that are wanted one after the other are asked for together.
                if checks.is_large(&*self.txn)
                    || !matches!(
                        noted.now.front(),
                        Some(Event::Wanted { .. } | Event::Written { .. })
                    )
                {
                    checks.check(self.txn, &*self.host, &self.settings).await?;
                }
                if !noted.now.is_empty() && self.bound(&mut noted).await? {
                    screened = 0;
                }
            }

            Ok(noted.later)
        })
    }

    /// Before a row counts as a violation: waits for a transaction that is changing it, once for each row. True if the
    /// newest state has to be searched again.
    async fn await_writer(&mut self, row: Key, awaited: &mut Vec<Key>) -> ExecResult<bool> {
        if awaited.contains(&row) {
            return Ok(false);
        }
        awaited.push(row.clone());
        let has_waited = self.txn.await_writer(row).await?;
        if has_waited {
            self.txn.advance_latest().await?;
        }
        Ok(has_waited)
    }

    /// Spills what many small actions and checks add up to. True if the events have moved to a file.
    async fn bound(&mut self, noted: &mut References) -> ExecResult<bool> {
        if self.txn.make_room().await? {
            Box::pin(self.txn.settle_spilled()).await?;
        }
        let is_large = is_large(noted.memory(), &*self.txn);
        if is_large {
            noted.spill(&self.host.limits()).await?;
        }
        Ok(is_large)
    }
}
