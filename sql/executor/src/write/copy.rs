//! COPY FROM: an INSERT whose rows the session brings, one by one.

use super::defaults::{value_of, varies};
use super::foreign::{Deferred, check_references, has_index_checks};
use super::inherited_write::InheritedRows;
use super::insert::{begin_statement, end_statement, expect_rows};
use super::inserter::Inserter;
use super::row_writer::{Destination, RowWriter};
use crate::Context;
use crate::errors::ExecResult;
use crate::owner::TxnOwner;
use crate::state::{Cx, State};
use functions::Volatility;
use plan::Plan;
use plan::eval::eval_condition;
use plan::expr::Expr;
use plan::physical::{Awaited, InsertNode, Op, WriteTarget};
use plan::references::ParentKey;
use schema::layout::IndexEntry;
use std::sync::Arc;
use types::{Datum, SqlError, SqlResult};

/// A running COPY FROM.
pub struct CopyWriter {
    plan: Arc<Plan>,
    /// The plan with which it began, if that was replaced. The transition tables belong to its target.
    first_plan: Option<Arc<Plan>>,
    state: State,
    writer: RowWriter,
    /// The positions of the columns that the data has.
    given: Vec<usize>,
    /// Those of them for which the next row has the marker of the option DEFAULT. The plan has to have their defaults.
    pub defaulted: Vec<usize>,
    /// A row with the defaults that are known to be the same for all rows.
    template: Vec<Datum>,
    /// The positions of the other defaults.
    computed: Vec<usize>,
    /// Stable defaults go to the template with the first row, unless code may change settings between rows.
    may_keep_stable: bool,
}

impl CopyWriter {
    /// `plan` inserts one row, whose values at the positions `given` the data has. What it returns is the condition for rows.
    pub fn new(plan: &Arc<Plan>, given: &[usize], context: Context) -> SqlResult<CopyWriter> {
        if let Some(error) = &plan.fails {
            return Err(error.clone());
        }
        let width = parts(plan)?.0.values.len();
        let mut writer = RowWriter::default();
        writer.line = Some(0);
        Ok(CopyWriter {
            plan: plan.clone(),
            first_plan: None,
            state: State::new(plan, Arc::new([]), context),
            writer,
            given: given.to_vec(),
            defaulted: Vec::new(),
            template: vec![Datum::Null; width],
            computed: (0..width).filter(|at| !given.contains(at)).collect(),
            may_keep_stable: false,
        })
    }

    /// True if a trigger, a function or a constraint may read or write the table beside the COPY. Its rows have to be in
    /// the transaction's buffer then.
    pub fn shares_table(&self) -> bool {
        let (Ok((insert, _)), host) = (parts(&self.plan), &*self.state.host) else { return true };
        let reads_rows = |parent: &ParentKey| {
            let table = &insert.target.table;
            let may_be_own = parent.table.oid == table.oid
                || (parent.table.is_partition() || parent.table.is_partitioned())
                    && (table.is_partition() || table.is_partitioned());
            !host.is_replica()
                && (may_be_own || parent.key.has_period || host.is_deferred(parent.key.timing()))
        };
        let is_shared = |target: &Arc<WriteTarget>| {
            Inserter::new(target).triggers(host).next().is_some()
                || has_index_checks(target)
                || target.parents.iter().any(reads_rows)
        };

        let may_read = |awaited: &Awaited| match awaited {
            Awaited::Call(call) => call.code.is_some() && call.volatility != Volatility::Immutable,
            Awaited::Query(_) => true,
        };
        let mut leaves = insert.routes.iter().flat_map(|routes| &routes.samples);
        is_shared(&insert.target)
            || leaves.any(|leaf| is_shared(&leaf.target))
            || self.plan.awaited.iter().any(may_read)
    }

    /// Runs the triggers BEFORE the statement.
    pub async fn begin(&mut self, txn: &mut dyn TxnOwner) -> ExecResult<()> {
        self.may_keep_stable = !self.shares_table();
        txn.begin_command(self.plan.hides_writes);
        let mut cx = Cx { txn, state: &mut self.state };
        begin_statement(parts(&self.plan)?.0, &mut cx).await.map(drop)
    }

    /// Announces the rows that have arrived, so that one request fetches their sequence values.
    pub fn expect_rows(&mut self, count: impl FnOnce() -> usize, txn: &mut dyn TxnOwner) {
        if let Ok((insert, _)) = parts(&self.plan)
            && !self.plan.awaited.is_empty()
        {
            let values = self.computed.iter().map(|at| &insert.values[*at]);
            expect_rows(insert, values, count(), &Cx { txn, state: &mut self.state });
        }
    }

    /// Writes the row of a line, and takes its values. [`CopyWriter::take_entries`] has what the transaction has not got.
    pub async fn write(
        &mut self,
        (values, line): (&mut Vec<Datum>, u64),
        txn: &mut dyn TxnOwner,
    ) -> ExecResult<()> {
        self.writer.line = Some(line);
        let (insert, condition) = parts(&self.plan)?;
        let (mut cx, row) = (Cx { txn, state: &mut self.state }, &mut self.writer.row);
        row.clone_from(&self.template);
        for (value, at) in values.drain(..).zip(&self.given) {
            row[*at] = value;
        }

        for at in self.defaulted.iter().chain(&self.computed) {
            row[*at] = value_of::<[Datum]>(&self.plan, &insert.values[*at], &[], &mut cx).await?;
        }
        if std::mem::take(&mut self.may_keep_stable) {
            for at in self.computed.extract_if(.., |at| !varies(&insert.values[*at])) {
                self.template[at] = row[at].clone();
            }
        }

        if let Some(condition) = condition
            && !cx.evaluate(|env| eval_condition(condition, &row[..], env)).await?
        {
            return Ok(());
        }
        self.writer.write(&Destination::of(insert), &mut cx).await
    }

    /// The line of the last row, or of the earlier one that has violated an EXCLUDE constraint.
    pub fn line(&self) -> u64 {
        self.writer.line.unwrap_or(0)
    }

    /// True if EXCLUDE constraints will check some rows with the next [`CopyWriter::flush`].
    pub fn has_unchecked_rows(&self) -> bool {
        self.writer.has_unchecked_lines()
    }

    /// True if the last row has failed before it reached its partition.
    pub fn is_unrouted(&self) -> bool {
        self.writer.is_unrouted
    }

    /// After a flush: goes on with a plan of the same statement for other partitions.
    pub fn replan(&mut self, plan: &Arc<Plan>, context: Context) -> SqlResult<()> {
        plan.fails.clone().map_or(Ok(()), Err)?;
        if parts(plan)?.0.values.len() != self.template.len() {
            return Err(SqlError::internal("a pinned table has got other columns"));
        }
        self.writer.close_partitions();
        self.state.switch_plan(plan, context);
        self.first_plan.get_or_insert(std::mem::replace(&mut self.plan, plan.clone()));
        Ok(())
    }

    /// Writes the unrouted row. It has its defaults already.
    pub async fn write_again(&mut self, txn: &mut dyn TxnOwner) -> ExecResult<()> {
        if self.plan.hides_writes {
            txn.hide_later_writes();
        }
        let mut cx = Cx { txn, state: &mut self.state };
        self.writer.write(&Destination::of(parts(&self.plan)?.0), &mut cx).await
    }

    /// The latest rows, as entries of their primary index, and their other entries. The caller has to write them.
    pub fn take_entries(&mut self) -> impl Iterator<Item = IndexEntry> {
        self.writer.changes.take_inserted()
    }

    /// True when [`CopyWriter::flush`] should be called.
    pub fn is_full(&self) -> bool {
        self.writer.is_full()
    }

    /// Counts and logs the rows so far, and notes them for foreign keys and triggers.
    pub async fn flush(&mut self, txn: &mut dyn TxnOwner) -> ExecResult<()> {
        let mut cx = Cx { txn, state: &mut self.state };
        self.writer.flush(&Destination::of(parts(&self.plan)?.0), &mut cx).await?;
        cx.state.pause().await
    }

    /// Checks foreign keys and runs AFTER triggers. Answers the number of rows, and what waits for the commit.
    pub async fn finish(&mut self, txn: &mut dyn TxnOwner) -> ExecResult<(u64, Deferred)> {
        if let Some(first) = self.first_plan.take() {
            Box::pin(self.flush(txn)).await?;
            self.replan(&first, self.state.context())?;
        }

        let (insert, _) = parts(&self.plan)?;
        let mut cx = Cx { txn, state: &mut self.state };
        end_statement(&mut self.writer, insert, InheritedRows::default(), &mut cx).await?;
        check_references(&mut cx).await?;
        Ok((self.writer.output.count, self.state.references.take_deferred()))
    }
}

/// The INSERT, and the condition over its rows.
fn parts(plan: &Plan) -> SqlResult<(&InsertNode, Option<&Expr>)> {
    let (node, condition) = match &plan.root.op {
        Op::Project { input, exprs } => (&**input, exprs.first()),
        _ => (&plan.root, None),
    };
    match &node.op {
        Op::Insert(insert) if condition.is_some() != plan.output.is_empty() => {
            Ok((insert, condition))
        }
        _ => Err(SqlError::not_supported("cannot use subquery in COPY FROM WHERE condition")),
    }
}
