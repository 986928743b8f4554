//! The one writer of new rows: partitions, row ids, triggers, constraints, conflicts and index entries
//! (`docs/design/queries.md#row-writer`).
//!
//! What depends on a row alone is done when the row is given, so an error is about that row. Rows reach the
//! transaction, foreign keys and AFTER triggers in portions; at once if a trigger or function could look for them.

use super::changes::Changes;
use super::conflict::Arbiter;
use super::inherited_write::tell;
use super::inserter::Inserter;
use super::returning::ReturningRows;
use super::row::{check_policies_of, check_shown, complete, with_generated};
use super::triggers::{self, TriggerOp, TriggerRow};
use super::{ENTRY_BYTES, borrowed, foreign, is_instead, routed};
use crate::errors::ExecResult;
use crate::host::{RoutedPartition, TriggerEvent};
use crate::op::mismatch;
use crate::portions::{Portion, Portions};
use crate::reuse;
use crate::state::Cx;
use functions::vector::datum_memory;
use plan::physical::{InsertNode, WriteTarget};
use plan::routes::{LeafNode, RoutesNode};
use schema::TriggerTiming;
use std::collections::btree_map::{BTreeMap, Entry};
use std::mem::take;
use std::ops::Range;
use std::sync::Arc;
use types::Datum;

const PORTION_BYTES: usize = 512 << 10;

/// Row ids that are drawn at first for an unknown number of rows, and the most at a time. A draw may cost a write.
const IDS_MIN: u64 = 1_000;
pub(super) const IDS_MAX: u64 = 100_000;

/// Where rows go.
#[derive(Clone, Copy)]
pub(super) struct Destination<'a> {
    /// The table that the statement names; `None` if its partitions alone have a say.
    pub(super) named: Option<Inserter<'a>>,
    pub(super) routes: Option<&'a RoutesNode>,
    /// Behind each returned row stands the OID of its partition.
    pub(super) tells_place: bool,
    /// The partition that an UPDATE moves the rows out of, and the positions of its columns in the named table.
    pub(super) left: Option<(&'a WriteTarget, &'a [Option<usize>])>,
}

impl<'a> Destination<'a> {
    pub(super) fn of(plan: &'a InsertNode) -> Destination<'a> {
        let (routes, tells_place) = (plan.routes.as_deref(), plan.tells_place);
        Destination { named: Some(Inserter::of(plan)), routes, tells_place, left: None }
    }

    pub(super) fn table(table: Inserter<'a>) -> Destination<'a> {
        Destination { named: Some(table), routes: None, tells_place: false, left: None }
    }

    /// The target that knows what policies and views ask of the rows. Partitions that rows are routed to do not.
    fn judge(&self) -> Option<&'a WriteTarget> {
        self.left.map(|(target, _)| target).or(self.named.map(|named| &**named.target))
    }

    /// A row of a partition, or else of the table, with the columns of [`Destination::judge`].
    fn as_judged(&self, leaf: Option<&Arc<LeafNode>>, row: &[Datum]) -> Vec<Datum> {
        let named = leaf.map_or_else(|| row.to_vec(), |leaf| leaf.from.row(row));
        match self.left {
            Some((_, positions)) => routed::from_root(positions, &named),
            None => named,
        }
    }

    /// The judge, if views WITH CHECK OPTION ask about written rows.
    fn viewed(&self) -> Option<&'a WriteTarget> {
        self.judge().filter(|judge| !judge.view_checks.is_empty())
    }

    /// The way into a partition; without one, into the table.
    fn way(&self, leaf: Option<&'a Arc<LeafNode>>) -> Inserter<'a> {
        let Some(leaf) = leaf else { return self.named.expect("rows go somewhere") };
        let named = self.named.unwrap_or(Inserter::new(&leaf.target));
        Inserter { target: &leaf.target, conflict: leaf.conflict.as_ref(), ..named }
    }
}

/// It can be kept for the next run of the same plan.
#[derive(Default)]
pub(super) struct RowWriter {
    /// The row to write: a datum for each column of the named table. Writing it uses it up.
    pub(super) row: Vec<Datum>,
    /// How many rows are to come, if that is known.
    pub(super) expected: Option<u64>,
    /// Row ids that the caller provides.
    pub(super) own_ids: Option<Range<i64>>,
    /// The line of the row in the data of a COPY, whose errors of EXCLUDE constraints and of the conditions of AFTER
    /// triggers name their row, too. After such an error it is the line of that row.
    pub(super) line: Option<u64>,
    /// Nothing can read the storage yet, and no constraint between rows is checked.
    pub(super) is_unwatched: bool,
    /// The partition of the row could not be opened. The row is as it was given.
    pub(super) is_unrouted: bool,
    pub(super) changes: Changes,
    pub(super) output: Output,
    /// The partitions that this run has opened, by their numbers in the tree.
    leaves: BTreeMap<usize, Arc<LeafNode>>,
    /// The tables that have got rows, in the order of these numbers.
    tables: Vec<TableWriter>,
    /// One of an earlier run, for its memory.
    spare: Option<TableWriter>,
    /// For partition keys, and for a row with the columns of its partition.
    scratch: Vec<Datum>,
    /// What ON CONFLICT has written: the place of each row, and that of its partition.
    decided: Vec<(usize, usize, Vec<Datum>)>,
    /// The table that has got the last row.
    current: usize,
    given: usize,
    /// Bytes of the portion.
    pending: usize,
}

/// The rows that were inserted, or updated instead.
#[derive(Default)]
pub(super) struct Output {
    pub(super) count: u64,
    pub(super) returned: ReturningRows,
    /// If it is set, they go here, each with its place among the given ones.
    listed: Option<Vec<(usize, Vec<Datum>)>>,
}

/// What is kept for a table that holds rows.
#[derive(Default)]
struct TableWriter {
    leaf: usize,
    has_triggers_before: bool,
    has_triggers_after: bool,
    /// Constraints between rows or triggers ask for written rows.
    is_watched: bool,
    /// The lines of the rows that are still to be noted, if EXCLUDE constraints check them at that time.
    lines: Option<Vec<u64>>,
    /// Each row is a portion.
    is_checked_singly: bool,
    /// The position of the hidden row id, the ids that are left, and how many were drawn.
    row_id: Option<usize>,
    ids: Range<i64>,
    drawn: u64,
    /// The values of the rows that are still to be noted, one after the other.
    written: Vec<Datum>,
    /// Rows for AFTER triggers.
    inserted: Vec<TriggerRow>,
    /// Rows that ON CONFLICT has to decide about, with their places.
    proposed: Vec<(usize, Vec<Datum>)>,
    arbiter: Option<Box<Arbiter>>,
}

impl RowWriter {
    /// Writes some rows; answers those that were written, each with its place among the given ones.
    pub(super) async fn write_all(
        to: &Destination<'_>,
        rows: Vec<Vec<Datum>>,
        cx: &mut Cx<'_>,
    ) -> ExecResult<Vec<(usize, Vec<Datum>)>> {
        let mut writer = RowWriter { expected: Some(rows.len() as u64), ..RowWriter::default() };
        writer.output.listed = Some(Vec::with_capacity(rows.len()));
        for row in rows {
            writer.row = row;
            writer.write(to, cx).await?;
        }
        writer.finish(to, cx).await?;
        Ok(writer.output.listed.unwrap_or_default())
    }

    /// Writes [`RowWriter::row`], unless a trigger leaves it out.
    pub(super) async fn write(&mut self, to: &Destination<'_>, cx: &mut Cx<'_>) -> ExecResult<()> {
        cx.state.env().go_on(self.given)?;
        self.given += 1;
        let leaf = match to.routes {
            Some(routes) => self.route(to, routes, cx).await?,
            None => 0,
        };
        let opened = self.leaves.get(&leaf).cloned();
        let way = to.way(opened.as_ref());
        self.turn_to(leaf, &way, cx);
        if self.tables[self.current].row_id.is_some() {
            self.number(to, &way, cx).await?;
        }

        let target = way.target;
        if self.tables[self.current].has_triggers_before {
            // Rows of other partitions may still be here.
            let row = Some(take(&mut self.row));
            match way.conflict {
                Some(_) if self.pending > 0 => Box::pin(self.flush(to, cx)).await?,
                _ => self.changes.apply(cx)?,
            }
            let decided = triggers::before_row(target, TriggerOp::INSERT, None, row, cx).await?;
            let Some(decided) = decided else { return Ok(()) };
            self.row = decided;
        }

        // Policies are about the row that the triggers have made.
        if let Some(judge) = to.judge().filter(|judge| !judge.policy_checks.is_empty()) {
            let row = to.as_judged(opened.as_ref(), &with_generated(target, &self.row, cx).await?);
            check_policies_of("new", &judge.policy_checks, (row, target.table.oid), cx).await?;
        }

        let table = &mut self.tables[self.current];
        let at_once = table.has_triggers_before || cx.state.plan.row_by_row && !self.is_unwatched;
        let ends_portion = table.is_checked_singly || at_once && way.conflict.is_some();
        complete(target, &mut self.row, cx).await?;
        let mut shown = None;
        if way.conflict.is_some() {
            self.pending += ENTRY_BYTES + self.row.iter().map(datum_memory).sum::<usize>();
            table.proposed.push((self.given - 1, take(&mut self.row)));
        } else {
            shown = to.viewed().map(|judge| (judge, to.as_judged(opened.as_ref(), &self.row)));
            self.store(to, &way, cx)?;
        }

        if ends_portion {
            Box::pin(self.flush(to, cx)).await?;
        } else if at_once {
            self.changes.apply(cx)?;
        }

        // A function in the condition of a view finds the row.
        if let Some((judge, row)) = shown {
            Box::pin(check_shown(judge, row, target.table.oid, cx)).await?;
        }
        Ok(())
    }

    /// Finds the partition, and gives the row its columns.
    async fn route(
        &mut self,
        to: &Destination<'_>,
        routes: &RoutesNode,
        cx: &mut Cx<'_>,
    ) -> ExecResult<usize> {
        let RowWriter { row, scratch, leaves, .. } = self;
        let leaf = routed::route(routes, row, scratch, cx).await?;

        let opened = match leaves.entry(leaf) {
            Entry::Occupied(known) => known.into_mut(),
            Entry::Vacant(new) => {
                let partition = RoutedPartition { plan: &cx.state.plan, routes, node: leaf };
                let opened = cx.state.host.open_partition(partition, &mut *cx.txn).await;
                self.is_unrouted = opened.is_err();
                new.insert(opened?)
            }
        };

        let positions = opened.from.positions.iter();
        scratch.clear();
        scratch.extend(positions.map(|position| match position {
            Some(at) => std::mem::replace(&mut row[*at], Datum::Null),
            None => Datum::Null,
        }));
        std::mem::swap(row, scratch);

        // AFTER triggers run in the order of the rows.
        if let Some(last) = self.tables.get_mut(self.current)
            && last.has_triggers_after
            && last.leaf != leaf
        {
            let way = to.way(self.leaves.get(&last.leaf));
            Box::pin(last.note(&way, &mut self.line, cx)).await?;
        }
        Ok(leaf)
    }

    /// Makes a table the current one.
    fn turn_to(&mut self, leaf: usize, way: &Inserter<'_>, cx: &Cx<'_>) {
        let found = self.tables.binary_search_by_key(&leaf, |table| table.leaf);
        self.current = found.unwrap_or_else(|at| {
            let mut table = self.spare.take().unwrap_or_default();
            table.begin(leaf, way, self.line.is_some(), cx);
            table.is_watched &= !self.is_unwatched;
            self.tables.insert(at, table);
            at
        });
    }

    /// Gives the row the number that is its key in a table without a primary key.
    async fn number(
        &mut self,
        to: &Destination<'_>,
        way: &Inserter<'_>,
        cx: &mut Cx<'_>,
    ) -> ExecResult<()> {
        let table = &mut self.tables[self.current];
        let ids = self.own_ids.as_mut().unwrap_or(&mut table.ids);
        if ids.is_empty() {
            let left = self.expected.map(|all| all.saturating_sub(self.given as u64) + 1);
            let count = match left {
                // It is not known how many of the rows this partition gets.
                Some(left) if to.routes.is_some() => table.drawn.clamp(1, left),
                Some(left) => left,
                None => table.drawn.max(IDS_MIN),
            };
            let count = count.min(IDS_MAX);
            let first = cx.state.host.row_ids(&way.target.table, count).await?;
            (*ids, table.drawn) = (first..first + count as i64, table.drawn + count);
        }

        if let (Some(position), Some(id)) = (table.row_id, ids.next()) {
            self.row[position] = Datum::Int8(id);
        }
        Ok(())
    }

    /// Encodes the complete row.
    fn store(
        &mut self,
        to: &Destination<'_>,
        way: &Inserter<'_>,
        cx: &mut Cx<'_>,
    ) -> ExecResult<()> {
        // The triggers of a view have done the work.
        let before = self.changes.memory();
        if !is_instead(way.target) {
            self.changes.insert(way.target, &self.row, &cx.state.env())?;
        }
        self.pending += (self.changes.memory() - before).max(ENTRY_BYTES);

        let table = &mut self.tables[self.current];
        self.output.push(to, self.leaves.get(&table.leaf), self.given - 1, &self.row);
        if table.is_watched {
            // A view may have no columns.
            self.row.extend(self.row.is_empty().then_some(Datum::Null));
            table.written.append(&mut self.row);
            table.lines.iter_mut().for_each(|lines| lines.extend(self.line));
        }
        Ok(())
    }

    pub(super) fn has_unchecked_lines(&self) -> bool {
        self.tables.iter().flat_map(|table| &table.lines).any(|lines| !lines.is_empty())
    }

    pub(super) fn pending_bytes(&self) -> usize {
        self.pending
    }

    /// True when [`RowWriter::flush`] should be called.
    pub(super) fn is_full(&self) -> bool {
        self.pending >= PORTION_BYTES
    }

    /// Locks the keys that decide for ON CONFLICT, in the order of the rows over all partitions.
    async fn look_at_proposed(&mut self, to: &Destination<'_>, cx: &mut Cx<'_>) -> ExecResult<()> {
        let (mut first, mut end, mut may_wait) = (usize::MAX, 0, None);
        for table in &mut self.tables {
            let (Some(own_first), Some(own_last)) = (table.proposed.first(), table.proposed.last())
            else {
                continue;
            };
            (first, end) = (first.min(own_first.0), end.max(own_last.0 + 1));

            let way = to.way(self.leaves.get(&table.leaf));
            let arbiter = match &mut table.arbiter {
                Some(arbiter) => arbiter,
                none => none.insert(Box::new(Arbiter::new(way.target)?)),
            };
            arbiter.propose(&way, &table.proposed, cx).await?;
            may_wait = Some(may_wait.is_none() && arbiter.is_in_key_order());
        }

        let mut portions = Portions::new(end.saturating_sub(first), may_wait == Some(true));
        while let Some(portion) = portions.next(cx.txn) {
            let result = self.look_at_portion(to, first, &portion, cx).await;
            portions.end(portion, result, cx.txn).await?;
        }
        Ok(())
    }

    /// The rows of the portion are counted from the place `first`.
    async fn look_at_portion(
        &mut self,
        to: &Destination<'_>,
        first: usize,
        portion: &Portion,
        cx: &mut Cx<'_>,
    ) -> ExecResult<()> {
        for TableWriter { leaf, proposed, arbiter, .. } in &mut self.tables {
            let before = |row: usize| proposed.partition_point(|(place, _)| *place < first + row);
            let rows = before(portion.rows.start)..before(portion.rows.end);
            if let Some(arbiter) = arbiter.as_mut().filter(|_| !rows.is_empty()) {
                arbiter.look_at(&to.way(self.leaves.get(leaf)), rows, portion.wait, cx).await?;
            }
        }
        Ok(())
    }

    /// Ends a portion: the transaction gets its rows, and constraints between rows and triggers hear of them.
    pub(super) async fn flush(&mut self, to: &Destination<'_>, cx: &mut Cx<'_>) -> ExecResult<()> {
        self.pending = 0;
        self.changes.apply(cx)?;

        if self.tables.iter().any(|table| !table.proposed.is_empty()) {
            Box::pin(self.look_at_proposed(to, cx)).await?;
        }
        let mut upserted = Vec::new();
        for table in &mut self.tables {
            let way = to.way(self.leaves.get(&table.leaf));
            if !table.proposed.is_empty() {
                table.arbitrate(&way, &mut upserted, cx).await?;
                let leaf = table.leaf;
                self.decided
                    .extend(table.proposed.drain(..).map(|(place, row)| (place, leaf, row)));
            }
            if table.is_watched {
                table.note(&way, &mut self.line, cx).await?;
            }
        }

        // AFTER triggers and RETURNING get rows in the order in which they came.
        upserted.sort_unstable_by_key(|(place, ..)| *place);
        for (_, leaf, row) in upserted {
            to.way(self.leaves.get(&leaf)).note_upserted(row, cx).await?;
        }
        self.decided.sort_unstable_by_key(|(place, ..)| *place);
        if let Some(judge) = to.viewed() {
            for (_, leaf, row) in &self.decided {
                let leaf = self.leaves.get(leaf);
                let table = &to.way(leaf).target.table;
                let row = to.as_judged(leaf, &row[..table.columns.len()]);
                Box::pin(check_shown(judge, row, table.oid, cx)).await?;
            }
        }
        for (place, leaf, row) in self.decided.drain(..) {
            self.output.push(to, self.leaves.get(&leaf), place, &row);
            self.row = row;
        }
        foreign::bound(cx).await
    }

    /// Ends the last portion. Triggers for the statement are noted too, unless the table is partitioned.
    pub(super) async fn finish(&mut self, to: &Destination<'_>, cx: &mut Cx<'_>) -> ExecResult<()> {
        self.flush(to, cx).await?;
        if self.tables.is_empty() && to.routes.is_none() {
            self.turn_to(0, &to.way(None), cx);
        }
        for table in &self.tables {
            let way = to.way(self.leaves.get(&table.leaf));
            if way.target.triggers.is_some() {
                way.note_triggers(&[], &[], cx).await?;
            }
        }
        Ok(())
    }

    /// After a flush: the next rows take other routes.
    pub(super) fn close_partitions(&mut self) {
        self.leaves.clear();
        self.tables.clear();
        self.is_unrouted = false;
    }

    pub(super) fn reset(&mut self) {
        if let Some(mut table) = self.tables.pop() {
            reuse::clear(&mut table.written);
            reuse::clear(&mut table.inserted);
            reuse::clear(&mut table.proposed);
            table.arbiter.iter_mut().for_each(|arbiter| arbiter.reset());
            self.spare = Some(table);
        }
        self.leaves.clear();
        reuse::clear(&mut self.tables);
        reuse::clear(&mut self.decided);

        self.row.clear();
        self.scratch.clear();
        self.changes.reset();
        self.output.returned.reset();
        (self.given, self.output.count) = (0, 0);
    }
}

impl Output {
    /// Takes a row with the columns of the table that holds it.
    fn push(
        &mut self,
        to: &Destination<'_>,
        leaf: Option<&Arc<LeafNode>>,
        place: usize,
        row: &[Datum],
    ) {
        self.count += 1;
        let as_named = || {
            let Some(leaf) = leaf else { return row.to_vec() };
            let tells_old = to.named.is_some_and(|named| named.tells_old);
            let width = if tells_old { leaf.from.positions.len() } else { 0 };
            let (new, old) = row.split_at(row.len() - width);
            let mut row = leaf.root_row(new.to_vec());
            if tells_old {
                row.extend(leaf.from.row(old));
            }
            row.extend(to.tells_place.then_some(Datum::Oid(leaf.target.table.oid)));
            row
        };

        match &mut self.listed {
            Some(listed) => listed.push((place, as_named())),
            None if leaf.is_some() && self.returned.has_columns() => self.returned.push(as_named()),
            None => self.returned.push(row.iter().cloned()),
        }
    }
}

impl TableWriter {
    fn begin(&mut self, leaf: usize, way: &Inserter<'_>, names_rows: bool, cx: &Cx<'_>) {
        let (target, table) = (way.target, &way.target.table);
        if std::mem::replace(&mut self.leaf, leaf) != leaf {
            self.arbiter = None;
        }
        self.row_id = table.row_id().and_then(|column| table.position(column.id));
        (self.ids, self.drawn) = (0..0, 0);

        let mut has_conditions = false;
        (self.has_triggers_before, self.has_triggers_after) = (false, false);
        for (trigger, condition) in way.triggers(&*cx.state.host) {
            let is_after = trigger.timing == TriggerTiming::After;
            self.has_triggers_before |= !is_after && trigger.is_for_rows;
            self.has_triggers_after |= is_after;
            has_conditions |= is_after && condition.is_some();
        }
        self.is_watched =
            self.has_triggers_after || target.seen_by.is_some() || target.compares_rows();

        // Triggers and functions must not run for the rows behind one that is refused.
        let excludes = names_rows && table.indexes.iter().any(foreign::excludes_at_once);
        let runs_code =
            self.has_triggers_before || self.has_triggers_after || cx.state.plan.row_by_row;
        self.lines = excludes.then(Vec::new);
        self.is_checked_singly = names_rows && has_conditions || excludes && runs_code;
    }

    /// Lets ON CONFLICT decide about the proposed rows; those that it has written stay. `upserted` gets them for AFTER
    /// triggers, each with its place and that of its partition.
    async fn arbitrate(
        &mut self,
        way: &Inserter<'_>,
        upserted: &mut Vec<(usize, usize, TriggerRow)>,
        cx: &mut Cx<'_>,
    ) -> ExecResult<()> {
        let Some(arbiter) = &mut self.arbiter else { return mismatch() };
        Box::pin(arbiter.run(way, &mut self.proposed, cx)).await?;

        let (inserted, updated) = arbiter.take_written();
        tell(way.target, TriggerEvent::Insert, borrowed(&inserted), cx);
        tell(way.target, TriggerEvent::Update, borrowed(&updated), cx);

        if self.has_triggers_after {
            let (mut inserted, mut updated) = (inserted.into_iter(), updated.into_iter());
            for ((place, _), is_update) in self.proposed.iter().zip(arbiter.updates()) {
                let row = if is_update { updated.next() } else { inserted.next() };
                upserted.extend(row.map(|row| (*place, self.leaf, row)));
            }
        }
        Ok(())
    }

    /// Tells constraints between rows and AFTER triggers of the rows since the last time.
    async fn note(
        &mut self,
        way: &Inserter<'_>,
        line: &mut Option<u64>,
        cx: &mut Cx<'_>,
    ) -> ExecResult<()> {
        let target = way.target;
        if let Some(lines) = self.lines.as_mut().filter(|lines| !lines.is_empty()) {
            let rows: Vec<&[Datum]> = self.written.chunks(target.table.columns.len()).collect();
            if let Some((at, error)) =
                Box::pin(foreign::check_exclusions(target, &rows, cx)).await?
            {
                *line = Some(lines[at]);
                return Err(error.into());
            }
            lines.clear();
        }

        self.note_written(way, line.is_some(), cx)?;
        if self.has_triggers_after {
            triggers::note_rows(target, TriggerOp::INSERT, &self.inserted, cx).await?;
            self.inserted.clear();
        }
        Ok(())
    }

    fn note_written(
        &mut self,
        way: &Inserter<'_>,
        names_rows: bool,
        cx: &mut Cx<'_>,
    ) -> ExecResult<()> {
        let width = way.target.table.columns.len();
        let rows = self.written.chunks(width.max(1)).map(|row| &row[..width]);
        foreign::note_unchecked(way.target, rows.clone().map(|row| (None, row)), names_rows, cx)?;
        tell(way.target, TriggerEvent::Insert, rows.clone().map(|row| (None, Some(row))), cx);
        if self.has_triggers_after {
            self.inserted.extend(rows.map(|row| (None, Some(row.to_vec()))));
        }
        self.written.clear();
        Ok(())
    }
}
