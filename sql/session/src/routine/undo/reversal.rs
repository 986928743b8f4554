//! `sharddb.undo`: writes the rows that one commit has replaced.
//!
//! **A row is put back only if, under its lock, it is as the commit has left it**: in its values, and in the stamp of its last
//! update. Stamps come back with their rows, so after the undo of a commit that of the one before it finds no conflict.

use super::conflicts::Conflicts;
use super::period::{Period, reader_at};
use super::reader::{ChangeReader, Portion, Window, values};
use super::reversible::Commit;
use crate::access::changes::ChangeAccess;
use crate::execute::{pins, query, retry};
use crate::resolve::statement_context::StatementContext;
use crate::routine::as_of::check_added_column;
use crate::routine::functions::sequence;
use crate::routine::language::current_view;
use crate::state::errors;
use crate::transaction::Transaction;
use crate::transaction::misplaced::read_only;
use crate::{audit, copy};
use base::api::increment::Counter;
use base::api::lock::{LockStrength, LockWait};
use base::{Key, Timestamp};
use bytes::Bytes;
use catalog::acl::right;
use catalog::layout::{self, RowReader, STAMP, is_stored_alike};
use catalog::{Oid, Sequence, Table};
use executor::spill::ResultRows;
use executor::{ExecResult, Restoration, RestoreWriter, TxnOwner};
use plan::Plan;
use replication::publication::check_identity;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use txn::{
    ChangedRow, Isolation, LockMark, PreviousRow, RowLockRequest, Txn, TxnLocked, ViewScope,
};
use types::{Datum, SqlError, SqlResult, sqlstate, tuple};

/// The rows of a truncated table without a primary key get the ids from here on, which neither a counter nor a rewrite gives.
/// They are the same in each undo, so a second one finds them taken.
const FIRST_RESTORED_ID: i64 = i64::MIN / 2;

/// What an undo does to a row, and the privilege for it.
const ACTIONS: [(&str, u32); 3] =
    [("insert", right::INSERT), ("update", right::UPDATE), ("delete", right::DELETE)];

/// An undo at work.
struct Reversal<'a> {
    window: &'a Window<'a>,
    /// The catalog under which the tables are pinned.
    view: &'a Arc<StatementContext>,
    access: ChangeAccess<'a>,
    skips_conflicts: bool,
    /// `None` in a dry run, and once a conflict has doomed the call: the rest is only read.
    writer: Option<Box<RestoreWriter>>,
    conflicts: Conflicts,
    output: ResultRows,
}

/// One of the commit's tables.
struct Target {
    /// Its versions before and after the commit, and the present one.
    before: Arc<Table>,
    after: Arc<Table>,
    table: Arc<Table>,
    plan: Option<Arc<Plan>>,
    /// Both give the present columns: of rows from before the commit, and of later ones.
    old_reader: RowReader,
    reader: RowReader,
    next_row_id: i64,
    /// By [`ACTIONS`]: whether it was found allowed, and for how many rows it was taken.
    is_admitted: [bool; 3],
    counts: [i64; 3],
}

/// A changed row on its way back.
struct Candidate {
    change: ChangedRow,
    earlier: Option<(Vec<Datum>, Datum)>,
    /// The key to which it returns, if the commit has left that empty.
    vacated: Option<Key>,
}

pub(super) async fn run(
    caller: &StatementContext,
    args: &[Datum],
    txn: &mut dyn TxnOwner,
) -> ExecResult<ResultRows> {
    let &[Datum::Int8(id), Datum::Bool(is_dry_run), Datum::Bool(skips_conflicts)] = args else {
        let message = "the arguments of sharddb.undo must not be null";
        return Err(SqlError::new(sqlstate::NULL_VALUE_NOT_ALLOWED, message).into());
    };
    let tx = Transaction::behind(txn).ok_or_else(|| errors::not_callable("sharddb.undo"))?;
    if !is_dry_run && tx.refuses_writes(&caller.shared) {
        return Err(read_only("sharddb.undo()").into());
    }
    ChangeAccess::new(caller, caller.role)?;

    let period = Period::of_commit(caller, id).await?;
    let window = Window::open(caller, period.after, period.upto).await?;
    let commit = Commit::find(&window, id).await?;

    // Like any volatile function it has a snapshot of its own, as far as the isolation level allows.
    let mut scope = ViewScope::function(tx, true);
    let tx = &mut *scope;
    let (view, mut targets) = open_tables(&window, &commit, is_dry_run, tx).await?;
    if tx.txn.isolation() != Isolation::ReadCommitted && tx.txn.snapshot().await? < period.upto {
        return Err(errors::concurrent_update().into());
    }

    let context = || view.execution_context(view.shared.settings());
    let first = targets.first().and_then(|target| target.plan.as_ref());
    let mut reversal = Reversal {
        window: &window,
        view: &view,
        access: ChangeAccess::new(&view, caller.role)?,
        skips_conflicts,
        writer: first.map(|plan| RestoreWriter::new(plan, context())).transpose()?.map(Box::new),
        conflicts: Conflicts::default(),
        output: ResultRows::default(),
    };
    for target in &mut targets {
        reversal.reverse_table(target, tx).await?;
    }
    if !is_dry_run {
        reversal.finish(&commit, tx).await?;
    }
    Ok(reversal.output)
}

/// Pins all tables before the first write, under one catalog.
async fn open_tables(
    window: &Window<'_>,
    commit: &Commit,
    is_dry_run: bool,
    tx: &mut Transaction,
) -> SqlResult<(Arc<StatementContext>, Vec<Target>)> {
    let shared = &window.view.shared;
    'attempts: loop {
        let view = current_view(shared, tx);
        let access = ChangeAccess::new(&view, window.view.role)?;
        let mut targets = Vec::new();
        for (before, after) in &commit.tables {
            access.check_read(after)?;
            let table = commit.present((window.catalogs.at(window.after), &view.catalog), after)?;
            targets.push(Target::new(before, after, table)?);
        }

        for target in targets.iter_mut().filter(|_| !is_dry_run) {
            match plan_writes(&view, &target.table, tx).await {
                Err(error)
                    if errors::is_catalog_changed(&error)
                        && !Arc::ptr_eq(&view, &current_view(shared, tx)) =>
                {
                    shared.interrupted().map_or(Ok(()), Err)?;
                    continue 'attempts;
                }
                planned => target.plan = Some(planned?),
            }
        }
        return Ok((view, targets));
    }
}

/// An INSERT has the table's constraints and the expressions of its indexes. The caller checks the privileges.
async fn plan_writes(
    view: &Arc<StatementContext>,
    table: &Table,
    tx: &mut Transaction,
) -> SqlResult<Arc<Plan>> {
    let planned = copy::whole_row_plan(view, table)?;
    planned.check_state()?;
    pins::prepare_write(&view.shared, tx, &planned).await?;
    pins::pin_referencing(view, tx, table).await?;
    Ok(planned.plan.clone())
}

impl Target {
    fn new(before: &Arc<Table>, after: &Arc<Table>, table: Arc<Table>) -> SqlResult<Target> {
        // TRUNCATE forgets that the old rows may hold a column in an earlier type.
        let mut as_stored = Table::clone(&table);
        for column in &mut as_stored.columns {
            column.is_retagged |= before.column(column.id).is_some_and(|own| own.is_retagged);
        }

        Ok(Target {
            before: before.clone(),
            after: after.clone(),
            old_reader: RowReader::new(&as_stored)?,
            reader: RowReader::new(&table)?,
            table,
            plan: None,
            next_row_id: FIRST_RESTORED_ID,
            is_admitted: [false; 3],
            counts: [0; 3],
        })
    }

    async fn candidate(
        &mut self,
        window: &Window<'_>,
        change: ChangedRow,
    ) -> ExecResult<Candidate> {
        let Some(old) = &change.old else {
            return Ok(Candidate { change, earlier: None, vacated: None });
        };
        let mut row = window.values(&self.old_reader, old, window.after).await?;
        let mut vacated = change.is_vacated.then(|| old.0.clone());

        if self.before.storage_id != self.table.storage_id && vacated.is_some() {
            if let Some(at) = self.table.row_id().and_then(|own| self.table.position(own.id)) {
                row[at] = Datum::Int8(self.next_row_id);
                self.next_row_id += 1;
            }
            vacated = Some(layout::row_key(&self.table, &row)?);
        }
        let earlier = Some((row, stamp_of(&old.1)?));
        Ok(Candidate { change, earlier, vacated })
    }

    /// `None` if the row, or the key to which it returns, is not as the commit has left it.
    async fn restoration(
        &self,
        window: &Window<'_>,
        candidate: &mut Candidate,
        found: &BTreeMap<Key, TxnLocked>,
        txn: &mut Txn,
    ) -> ExecResult<Option<Restoration>> {
        let is_free =
            |key: &Key| matches!(found.get(key), Some(TxnLocked::Held { value: None, .. }));
        if !candidate.vacated.as_ref().is_none_or(is_free) {
            return Ok(None);
        }
        let Some(new @ (key, left)) = &candidate.change.new else {
            return Ok(Some(Restoration { present: None, earlier: candidate.earlier.take() }));
        };
        let Some(TxnLocked::Held { value: Some(stored), .. }) = found.get(key) else {
            return Ok(None);
        };

        // An index build or another undo may have encoded it anew.
        let row = values(&self.reader, key, stored, txn).await?;
        if stored != left {
            let then = window.values(&self.reader, new, window.upto).await?;
            let mut columns = self.table.columns.iter().zip(row.iter().zip(&then));
            if !is_stored_alike(&stamp_of(stored)?, &stamp_of(left)?)
                || columns.any(|(own, (now, then))| own.is_visible() && !is_stored_alike(now, then))
            {
                return Ok(None);
            }
        }

        let present = Some((key.clone(), PreviousRow::new(txn, key, Some(stored.clone())), row));
        Ok(Some(Restoration { present, earlier: candidate.earlier.take() }))
    }
}

impl Candidate {
    /// Its place among the [`ACTIONS`].
    fn action(&self) -> usize {
        usize::from(self.change.new.is_some()) + usize::from(self.change.old.is_none())
    }

    fn new_key(&self) -> Option<&Key> {
        self.change.new.as_ref().map(|(key, _)| key)
    }
}

impl Reversal<'_> {
    async fn reverse_table(&mut self, target: &mut Target, tx: &mut Transaction) -> ExecResult<()> {
        if let Some((writer, plan)) = self.writer.as_mut().zip(target.plan.as_ref()) {
            writer.begin_table(plan)?;
        }
        let mut reader = ChangeReader::open(self.window, &[&target.after]).await?;
        loop {
            let portion = reader.next().await?;
            if portion.is_empty() {
                break;
            }
            self.reverse(target, portion, tx).await?;
        }
        if let Some(writer) = &mut self.writer {
            writer.end_table(tx).await?;
        }

        let taken = ACTIONS.into_iter().zip(target.counts).filter(|(_, count)| *count > 0);
        let rows = taken.map(|((action, _), count)| result(target.table.oid, action, count, None));
        let (rows, shared) = (rows.collect::<Vec<_>>(), &self.view.shared);
        Ok(self.output.extend(rows, || shared.limits()).await?)
    }

    async fn reverse(
        &mut self,
        target: &mut Target,
        portion: Portion,
        tx: &mut Transaction,
    ) -> ExecResult<()> {
        let mut candidates = Vec::with_capacity(portion.len());
        for (_, change) in portion {
            let candidate = target.candidate(self.window, change).await?;
            self.admit(target, candidate.action())?;
            candidates.push(candidate);
        }
        let mark = LockMark::of(&tx.txn);
        let found = find(&candidates, self.writer.is_some(), &mut tx.txn).await?;

        let (mut rows, mut skipped) = (Vec::with_capacity(candidates.len()), BTreeSet::new());
        for mut candidate in candidates {
            let row = target.restoration(self.window, &mut candidate, &found, &mut tx.txn).await?;
            let then = (&**self.window.catalogs.at(self.window.upto), &*target.after);
            self.conflicts.note_row(then, &candidate.change, row.is_none());
            if let Some(row) = row {
                target.counts[candidate.action()] += 1;
                rows.push(row);
            } else {
                skipped.extend(
                    candidate.new_key().cloned().into_iter().chain(candidate.vacated.clone()),
                );
                self.list_conflict(target, candidate).await?;
            }
        }

        // Locks without a write would stay in memory, and keep the application waiting.
        if !skipped.is_empty() && self.writer.is_some() {
            mark.unlock(&mut tx.txn, &|key| skipped.contains(key)).await;
        }
        if !self.skips_conflicts && !self.conflicts.is_empty() {
            self.writer = None;
        }
        match &mut self.writer {
            Some(writer) => writer.write(rows, tx).await,
            None => Ok(()),
        }
    }

    /// Fails unless the caller may do this to rows of the table, and the table allows it.
    fn admit(&self, target: &mut Target, action: usize) -> SqlResult<()> {
        if std::mem::replace(&mut target.is_admitted[action], true) {
            return Ok(());
        }
        let (view, table, (_, privilege)) = (self.view, &target.table, ACTIONS[action]);
        self.access.check(&target.after, privilege)?;

        if privilege == right::INSERT {
            for column in
                table.visible_columns().filter(|own| target.before.column(own.id).is_none())
            {
                check_added_column(&view.shared, column, &column.missing_value()?)?;
            }
        } else {
            let is_update = privilege == right::UPDATE;
            check_identity(
                &view.catalog,
                table,
                is_update,
                view.version,
                grammar::referenced_columns,
            )?;
        }
        audit::log_table_access(
            view,
            table,
            target.plan.as_ref().map_or(right::SELECT, |_| privilege),
        )
    }

    async fn list_conflict(&mut self, target: &Target, candidate: Candidate) -> ExecResult<()> {
        let row = match &candidate.change.new {
            Some(new) => self.window.values(&target.reader, new, self.window.upto).await?,
            None => candidate.earlier.map(|(row, _)| row).unwrap_or_default(),
        };
        let key = self.conflicts.add(&target.table, &row, &self.view.cast_settings());
        let (row, shared) = (result(target.table.oid, "conflict", 1, Some(key)), &self.view.shared);
        Ok(self.output.extend([row], || shared.limits()).await?)
    }

    async fn finish(&mut self, commit: &Commit, tx: &mut Transaction) -> ExecResult<()> {
        let shared = &self.view.shared;
        match self.skips_conflicts {
            true => self
                .conflicts
                .check_skipped(commit.id, self.window.catalogs.at(self.window.upto))?,
            false => self.conflicts.refuse(commit.id)?,
        }
        if let Some(writer) = &mut self.writer {
            let deferred = writer.finish(tx).await?;
            query::put_off(shared, tx, deferred)?;
        }
        if retry::needs_spill(tx) {
            retry::finish_spills(shared, tx).await?;
        }

        for (before, after) in &commit.restarted {
            resume_sequence(self.view, (before, after), self.window.after, tx).await?;
        }
        Ok(())
    }
}

/// Moves a restarted sequence behind the values that the restored rows have. Like `setval`, that is not rolled back.
async fn resume_sequence(
    view: &StatementContext,
    (before, after): (&Sequence, &Sequence),
    before_commit: Timestamp,
    tx: &mut Transaction,
) -> ExecResult<()> {
    let now = view.catalog.sequence(after.oid).filter(|now| now.storage_id == after.storage_id);
    let key = [layout::sequence_key(before)];
    let stored = reader_at(view, before_commit).get(&key).await?;
    let Some((now, stored)) = now.zip(stored.into_iter().flatten().next()) else {
        return Ok(());
    };

    let then = Counter::decode(&stored)?;
    sequence::pin(view, &[Datum::Oid(now.oid)], tx).await?;
    let state = sequence::state(view, now).await?.concat();
    let is_ahead =
        |last: i64| if now.increment > 0 { last > then.value } else { last < then.value };
    if !matches!(state[..], [Datum::Int8(last), ..] if is_ahead(last)) {
        sequence::setval(view, now.oid, then.value, true).await?;
    }
    Ok(())
}

/// What the keys of some rows hold now.
async fn find(
    candidates: &[Candidate],
    locks: bool,
    txn: &mut Txn,
) -> ExecResult<BTreeMap<Key, TxnLocked>> {
    let (mut kept, mut removed, mut vacated) = (Vec::new(), Vec::new(), Vec::new());
    for own in candidates {
        let is_kept = own.earlier.is_some() && own.vacated.is_none();
        if is_kept { &mut kept } else { &mut removed }.extend(own.new_key().cloned());
        vacated.extend(own.vacated.clone());
    }

    // An update that keeps its key lets others go on referring to the row.
    let mut found = Vec::with_capacity(candidates.len());
    let strengths = [Some(LockStrength::NoKeyExclusive), Some(LockStrength::Exclusive), None];
    for (mut keys, strength) in [kept, removed, vacated].into_iter().zip(strengths) {
        if keys.is_empty() {
            continue;
        }
        keys.sort();
        let answers: Vec<TxnLocked> = if locks {
            let request = match strength {
                Some(strength) => RowLockRequest::new(&keys, strength, LockWait::Block),
                None => RowLockRequest::insertion(&keys, None, LockWait::Block),
            };
            txn.lock_rows(request).await?.into_iter().collect()
        } else {
            let rows = txn.get(&keys).await?.into_iter();
            rows.map(|value| TxnLocked::Held { value, changed: false }).collect()
        };
        found.extend(keys.into_iter().zip(answers));
    }
    Ok(found.into_iter().collect())
}

/// NULL for a row that was never updated.
fn stamp_of(row: &Bytes) -> SqlResult<Datum> {
    let mut stamp = [Datum::Null];
    tuple::read_into(row, &[(STAMP, 0)], &mut stamp)?;
    let [stamp] = stamp;
    Ok(stamp)
}

fn result(table: Oid, action: &str, count: i64, key: Option<String>) -> Vec<Datum> {
    let key = key.map_or(Datum::Null, |key| Datum::Text(key.into()));
    vec![Datum::Oid(table), Datum::Text(action.into()), Datum::Int8(count), key]
}
