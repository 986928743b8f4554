//! A part of a plan that runs for each row around it, but depends on none of them, runs once: its rows are
//! kept.
//!
//! ```text
//! SELECT (SELECT count(*) FROM a JOIN b USING (id) WHERE a.x < t.x) FROM t      reads b once
//! ```
//!
//! It does not hold for volatile expressions, for what locks rows, and for WITH queries that begin anew.

use super::nearest::{has_open_search, is_search};
use super::probe::POINT_ROWS;
use super::scan::best_access;
use super::subquery::read_ctes;
use super::{NeededColumns, PhysicalPlanner, with_read};
use crate::optimize::{estimate, may_go_first, table_rows};
use plan::expr::Expr;
use plan::hints::Methods;
use plan::logical::{Get, LogicalPlan};
use plan::physical::{Op, PhysicalPlan};
use plan::volatility::is_pure;
use std::sync::Arc;
use types::SqlResult;

/// Of a larger table, joins and conditions let shards send only the rows that are needed this time.
const TABLE_ROWS_MAX: f64 = 10_000.0;

/// More rows than this are expected to cost more memory than they save time.
const ROWS_MAX: f64 = 100_000.0;

impl PhysicalPlanner<'_> {
    /// Lowers what runs anew for each of so many rows.
    pub(super) fn for_each<T>(&mut self, rows: f64, lower: impl FnOnce(&mut Self) -> T) -> T {
        let outer = self.runs;
        self.runs = Some(outer.unwrap_or(1.0) * rows.max(1.0));
        let lowered = lower(self);
        self.runs = outer;
        lowered
    }

    /// Lowers what runs once, wherever it stands.
    pub(super) fn for_all<T>(&mut self, lower: impl FnOnce(&mut Self) -> T) -> T {
        let outer = self.runs.take();
        let lowered = lower(self);
        self.runs = outer;
        lowered
    }

    /// Whether a part of the plan would give the same rows again and again, and these are no more than can
    /// be kept.
    pub(super) fn is_worth_keeping(&self, rel: &LogicalPlan) -> bool {
        let most = match rel {
            // These cost nothing to read again.
            LogicalPlan::Unit | LogicalPlan::Values { .. } | LogicalPlan::CteRef { .. } => {
                return false;
            }
            // As in PostgreSQL, a function in FROM is called again only if its arguments depend on the row.
            LogicalPlan::Function(_) if self.runs.is_some() && !is_pure(rel) => {
                return rel.free_columns().is_empty() && self.reads_steady(rel);
            }
            LogicalPlan::Get(_) => TABLE_ROWS_MAX,
            LogicalPlan::Filter { input, .. } if matches!(**input, LogicalPlan::Get(_)) => {
                TABLE_ROWS_MAX
            }
            _ => ROWS_MAX,
        };
        self.runs.is_some()
            && self.allows(Methods::MATERIALIZE)
            && self.is_steady(rel)
            && estimate(rel) <= most
    }

    /// Whether a part of the plan gives the same rows whenever it runs.
    fn is_steady(&self, rel: &LogicalPlan) -> bool {
        let mut locks = false;
        rel.visit(&mut |rel| locks |= matches!(rel, LogicalPlan::Get(get) if get.lock.is_some()));
        !locks
            && !has_open_search(rel)
            && rel.free_columns().is_empty()
            && is_pure(rel)
            && self.reads_steady(rel)
    }

    /// Whether the WITH queries around a part of the plan, as far as it reads them, begin once.
    pub(super) fn reads_steady(&self, rel: &LogicalPlan) -> bool {
        read_ctes(rel).iter().all(|cte| self.steady_ctes.contains(cte))
    }

    /// Lowers a part of the plan whose rows are kept.
    pub(super) fn materialize(
        &mut self,
        rel: LogicalPlan,
        needed: &NeededColumns,
    ) -> SqlResult<PhysicalPlan> {
        let input = self.for_all(|lower| lower.rel_inner(rel, needed))?;

        // Conditions that are never true, for example, have left nothing to read.
        if matches!(input.op, Op::Empty | Op::Unit | Op::Values { .. } | Op::CteScan { .. }) {
            return Ok(input);
        }
        let (types, columns, rows) = (input.types.clone(), input.columns.clone(), input.rows);
        let node = self.node(Op::Materialize { input: Arc::new(input) }, columns, rows);
        Ok(PhysicalPlan { types, ..node })
    }

    /// For a small table that is read again and again, under conditions that depend on the rows around it:
    /// the rows to keep, and the conditions that are left to check on them each time.
    pub(super) fn split_tied(
        &self,
        get: &Get,
        parts: &[Expr],
        needed: &NeededColumns,
    ) -> Option<(LogicalPlan, Vec<Expr>)> {
        let runs = self.runs?;
        let is_tied = |part: &Expr| is_tied(part, get);
        if get.rows().is_none() || !parts.iter().any(is_tied) {
            return None;
        }

        // With few runs, it costs less to look up some rows each time than to read the whole table.
        let most = match self.tied_access(get, parts, needed) {
            Some(TiedAccess::Search) => SEARCHED_ROWS_MAX.min(runs * POINT_ROWS),
            Some(TiedAccess::Key) => TABLE_ROWS_MAX.min(runs * POINT_ROWS),
            None => TABLE_ROWS_MAX,
        };
        if table_rows(get.rows()) > most || !get.allows(Methods::SEQ_SCAN) {
            return None;
        }

        // What could fail may rely on the others to leave out the rows for which it does.
        let (own, rest): (Vec<Expr>, Vec<Expr>) =
            parts.iter().cloned().partition(|part| !is_tied(part) && may_go_first(part, get));
        let rel = LogicalPlan::Get(Get { goal: None, ..get.clone() }).filter(Expr::and(own));
        self.is_worth_keeping(&rel).then_some((rel, rest))
    }

    /// How an index leads from the rows around a table to those that are wanted.
    fn tied_access(&self, get: &Get, parts: &[Expr], needed: &NeededColumns) -> Option<TiedAccess> {
        let mut get = get.clone();
        self.keep_usable(&mut get, parts);
        let (access, search) = best_access(&get, parts, &with_read(needed, parts));
        let mut searched =
            search.iter().flat_map(|search| &search.tests).flat_map(|(_, used)| used);

        let leads = |at: &usize| is_tied(&parts[*at], &get);
        if searched.any(leads) || parts.iter().any(|part| is_search(part) && is_tied(part, &get)) {
            return Some(TiedAccess::Search);
        }
        access.found.used.iter().any(leads).then_some(TiedAccess::Key)
    }
}

enum TiedAccess {
    Key,
    Search,
}

/// The conditions of a search cost much for each kept row, and each run checks all of those.
const SEARCHED_ROWS_MAX: f64 = 100.0;

/// Whether a condition on a table depends on more than its row.
fn is_tied(part: &Expr, get: &Get) -> bool {
    part.waits() || part.columns().iter().any(|column| !get.has_column(*column))
}
