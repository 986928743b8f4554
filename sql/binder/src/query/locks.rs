//! FOR UPDATE and FOR SHARE.

use crate::Binder;
use crate::inherit::InheritanceSet;
use crate::scope::{Item, Scope, fold};
use base::api::lock::{LockStrength, LockWait};
use grammar::ast::{self, RowLock as Written};
use plan::expr::ColId;
use plan::logical::{Get, LogicalPlan, RowLock};
use schema::descriptor::Table;
use std::sync::Arc;
use types::{SqlError, SqlResult, sqlstate};

impl Binder<'_> {
    /// FOR UPDATE and FOR SHARE: which tables are locked. Their scans hand out row keys.
    pub(super) fn row_locks(
        &mut self,
        rel: &mut LogicalPlan,
        query: Option<&ast::Query>,
        scope: &Scope<'_>,
    ) -> SqlResult<Vec<LockOf>> {
        let mut out = Vec::new();

        // Several clauses may lock several tables: `FOR UPDATE OF a FOR SHARE OF b`.
        for clause in query.map(|q| q.locks.as_slice()).unwrap_or_default() {
            let written = clause.strength;
            let lock = lock_of(written, clause);

            // Without OF, all tables in FROM are locked.
            if clause.of.is_empty() {
                self.lock_gets(rel, None, (written, lock), &mut out)?;
            }
            for table in &clause.of {
                let item = self.locked_item(table.last(), written, scope)?;
                self.lock_gets(rel, Some(item), (written, lock), &mut out)?;
            }
        }

        Ok(out)
    }

    /// The table reference that FOR UPDATE OF names.
    fn locked_item<'s>(
        &self,
        table: &ast::Ident,
        written: Written,
        scope: &'s Scope<'_>,
    ) -> SqlResult<&'s Item> {
        let name = fold(table);
        let item = scope.items.iter().find(|item| item.name == name);
        let clause = written.name();
        let item = item.ok_or_else(|| {
            let message =
                format!("relation \"{name}\" in {clause} clause not found in FROM clause");
            self.error_at(table.span, sqlstate::UNDEFINED_TABLE, message)
        })?;

        match item.unlockable.filter(|_| !self.reads_definition()) {
            Some(kind) => {
                let message = format!("{clause} cannot be applied to {kind}");
                Err(self.error_at(table.span, sqlstate::FEATURE_NOT_SUPPORTED, message))
            }
            None => Ok(item),
        }
    }

    /// Locks the rows of tables below; `of`: only those of one item of the FROM clause.
    fn lock_gets(
        &mut self,
        rel: &mut LogicalPlan,
        of: Option<&Item>,
        (written, lock): (Written, RowLock),
        out: &mut Vec<LockOf>,
    ) -> SqlResult<()> {
        match rel {
            LogicalPlan::Get(get) if of.is_none_or(|item| item.name == get.alias) => {
                self.lock_table(get, lock, out)?;
            }
            LogicalPlan::Join { left, right, .. } => {
                self.lock_gets(left, of, (written, lock), out)?;
                self.lock_gets(right, of, (written, lock), out)?;
            }
            other
                if let Some(rows) = self.inherited_in(other)
                    && of.is_none_or(|item| item.name == rows.alias) =>
            {
                // Rows that come from several tables have their keys already.
                let (first, table, key) = (rows.first, rows.table.clone(), rows.row_key);
                self.lock_appended(&other.columns(), (first, table, key), lock, out)?;
            }
            LogicalPlan::Filter { input, .. }
            | LogicalPlan::Extend { input, .. }
            | LogicalPlan::Barrier { input } => {
                self.lock_gets(input, of, (written, lock), out)?;
            }
            LogicalPlan::Window { input, calls }
                if calls.iter().any(|call| self.facts.sample_ranks.contains(&call.column)) =>
            {
                self.lock_gets(input, of, (written, lock), out)?;
            }
            other => {
                // Without OF, what a view or a subquery reads is locked too.
                let first = of.and_then(|item| item.columns.first());
                if first.is_none_or(|first| other.columns().contains(&first.id)) {
                    self.lock_inside(other, (written, lock), out)?;
                }
            }
        }

        Ok(())
    }

    /// Locks rows that come from several tables. `first`: the first column of the table reference.
    fn lock_appended(
        &mut self,
        shown: &[ColId],
        (first, table, key): (ColId, Arc<Table>, ColId),
        lock: RowLock,
        out: &mut Vec<LockOf>,
    ) -> SqlResult<()> {
        self.note_locked(&[(first, 0)]);

        // Their columns are the visible ones of the table that is named.
        let places = (0..table.columns.len()).filter(|at| table.columns[*at].is_visible());
        let columns: Vec<(ColId, usize)> = shown.iter().copied().zip(places).collect();
        self.guard_locked(&table, &columns, true)?;
        out.push(self.new_lock(table, key, lock));
        Ok(())
    }

    /// Locks the rows of a table.
    fn lock_table(&mut self, get: &mut Get, lock: RowLock, out: &mut Vec<LockOf>) -> SqlResult<()> {
        if let Some(key) = get.row_key {
            for known in out.iter_mut().filter(|known| known.scan_key == key) {
                known.add(lock);
            }
            return Ok(());
        }
        if get.table.materialized.is_some() {
            let message = format!("cannot lock rows in materialized view \"{}\"", get.table.name);
            return Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message));
        }

        // PostgreSQL asks for the UPDATE privilege and the policies for UPDATE, whatever
        // the strength.
        self.note_locked(&get.columns);
        self.guard_locked(&get.table, &get.columns, false)?;
        let key = self.new_row_key();
        get.row_key = Some(key);
        self.note_row_key(get, key);

        out.push(self.new_lock(get.table.clone(), key, lock));
        Ok(())
    }

    /// A lock on the rows whose keys a scan hands out in this column.
    fn new_lock(&mut self, table: Arc<Table>, key: ColId, lock: RowLock) -> LockOf {
        // Above the select list the key has an id of its own.
        let key_out = self.new_row_key();
        LockOf { table, scan_key: key, key, key_out, lock }
    }

    /// Locks what a view or a subquery reads: its rows have to hand out the keys.
    fn lock_inside(
        &mut self,
        rel: &mut LogicalPlan,
        lock: (Written, RowLock),
        out: &mut Vec<LockOf>,
    ) -> SqlResult<()> {
        // Who locks rows of a view needs the privilege for the view, too.
        let shown: Vec<(ColId, usize)> = rel.columns().into_iter().zip(0..).collect();
        self.note_locked(&shown);

        let with = match rel {
            LogicalPlan::Project { input, exprs } => {
                let before = out.len();

                // The projection hands on only what it lists, so the keys are added to it.
                self.lock_gets(input, None, lock, out)?;
                for locked in &mut out[before..] {
                    let key = self.column_expr(locked.key);
                    locked.key = self.new_row_key();
                    exprs.push((locked.key, key));
                }
                return Ok(());
            }
            LogicalPlan::Sort { input, .. } | LogicalPlan::Limit { input, .. } => {
                return self.lock_gets(input, None, lock, out);
            }
            LogicalPlan::Rows(rows) if let Some(table) = rows.foreign_table() => {
                let message = format!("cannot lock rows in foreign table \"{}\"", table.name);
                return Err(SqlError::not_supported(message));
            }
            LogicalPlan::With { body, .. } => return self.lock_gets(body, None, lock, out),
            LogicalPlan::Aggregate(aggregate) if aggregate.groups.is_empty() => {
                "aggregate functions"
            }
            LogicalPlan::Aggregate(_) => "GROUP BY clause",
            LogicalPlan::Distinct { .. } => "DISTINCT clause",
            LogicalPlan::Window { .. } => "window functions",
            LogicalPlan::ProjectSet { .. } => "set-returning functions in the target list",
            // PostgreSQL locks no rows below a UNION in a view either.
            _ => return Ok(()),
        };
        Err(not_allowed(lock.0, with))
    }

    /// The table reference that a UNION ALL of several tables stands for.
    pub(super) fn inherited_in(&self, rel: &LogicalPlan) -> Option<&InheritanceSet> {
        if !matches!(rel, LogicalPlan::SetOp(_) | LogicalPlan::Project { .. }) {
            return None;
        }
        let columns = rel.columns();
        self.facts.inherited.iter().find(|rows| columns.contains(&rows.row_key))
    }

    pub(super) fn check_locks(
        &self,
        select: &ast::Select,
        clause: &ast::LockClause,
        grouped: bool,
        aggregated: bool,
        windows: &[plan::logical::WindowCall],
    ) -> SqlResult<()> {
        // After any of these a row of the result no longer stands for single rows of the tables.
        let with = if select.distinct.is_some() {
            "DISTINCT clause"
        } else if grouped {
            "GROUP BY clause"
        } else if select.having.is_some() {
            "HAVING clause"
        } else if aggregated {
            "aggregate functions"
        } else if !windows.is_empty() {
            "window functions"
        } else {
            return Ok(());
        };

        Err(not_allowed(clause.strength, with))
    }
}

fn lock_of(written: Written, clause: &ast::LockClause) -> RowLock {
    let strength = match written {
        Written::KeyShare => LockStrength::KeyShared,
        Written::Share => LockStrength::Shared,
        Written::NoKeyUpdate => LockStrength::NoKeyExclusive,
        Written::Update => LockStrength::Exclusive,
    };
    let wait = match clause.nonblock {
        None => LockWait::Block,
        Some(ast::NonBlock::Nowait) => LockWait::Error,
        Some(ast::NonBlock::SkipLocked) => LockWait::Skip,
    };
    RowLock { strength, wait, is_lock_only: true }
}

/// The error for rows that stand for several rows of a table.
pub(super) fn not_allowed(written: Written, with: &str) -> SqlError {
    SqlError::not_supported(format!("{} is not allowed with {with}", written.name()))
}

/// How long a way to wait for locks may take: the order in which PostgreSQL prefers them.
fn patience(wait: LockWait) -> u8 {
    match wait {
        LockWait::Error => 0,
        LockWait::Skip => 1,
        LockWait::Block => 2,
    }
}

/// A table whose rows the query locks.
pub(super) struct LockOf {
    pub(super) table: Arc<Table>,
    /// The key as the table's scan gives it.
    scan_key: ColId,
    /// The same key below the select list.
    pub(super) key: ColId,
    pub(super) key_out: ColId,
    pub(super) lock: RowLock,
}

impl LockOf {
    /// Adds what another clause asks for the same table.
    fn add(&mut self, lock: RowLock) {
        // Of several clauses for one table the strongest lock counts, and the way to wait
        // that waits least.
        self.lock.strength = self.lock.strength.max(lock.strength);
        if patience(lock.wait) < patience(self.lock.wait) {
            self.lock.wait = lock.wait;
        }
    }
}
