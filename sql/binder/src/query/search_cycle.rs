//! SEARCH and CYCLE of a recursive WITH query: columns that the rows of both its parts carry along.
//!
//! ```text
//! WITH RECURSIVE t(a, b) AS (base UNION ALL step)
//!   SEARCH DEPTH FIRST BY a SET seq      base: ARRAY[ROW(a)]   step: t.seq || ROW(a)
//!   SEARCH BREADTH FIRST BY a SET seq    base: ROW(0, a)       step: ROW(t.seq's depth + 1, a)
//!   CYCLE a SET again USING path         base: false           step: ROW(a) = ANY (t.path)
//!                                        base: ARRAY[ROW(a)]   step: t.path || ROW(a)
//! ```
//!
//! The step goes on from rows of `t` alone that did not close a cycle.

use super::BoundQuery;
use crate::Binder;
use crate::expr::find_operator::find_operator;
use crate::make::{add_columns, int8};
use crate::scope::{Scope, fold};
use grammar::ast::{self, Cycle, Ident, Search, Span};
use plan::expr::{ColId, Expr, ExprKind};
use plan::logical::{JoinKind, LogicalPlan};
use types::{SqlError, SqlResult, SqlType, oid, sqlstate};

/// A WITH query that is being bound.
pub(super) struct RecursiveQuery<'a> {
    /// Its number in the step.
    pub cte: usize,
    /// Its name.
    pub name: &'a str,
    /// Its columns so far.
    pub columns: &'a [(String, SqlType)],
}

impl RecursiveQuery<'_> {
    /// The place of the column with this name.
    pub(super) fn position(&self, name: &str) -> Option<usize> {
        self.columns.iter().position(|(column, _)| column == name)
    }
}

impl Binder<'_> {
    /// Adds the columns that the clauses of a WITH query ask for to its base and its step.
    pub(super) fn carry_along(
        &mut self,
        cte: &ast::Cte,
        growing: &RecursiveQuery<'_>,
        base: &mut BoundQuery,
        step: &mut BoundQuery,
    ) -> SqlResult<()> {
        let ast::Cte { search, cycle, .. } = cte;

        // Both clauses add columns, which need different names.
        if let (Some(search), Some(cycle)) = (&search, &cycle) {
            self.check_added(search, cycle)?;
        }

        let mut carried = Vec::new();
        if let Some(search) = &search {
            carried.push(self.searched(search, growing, base)?);
        }
        if let Some(cycle) = &cycle {
            carried.extend(self.cycle(cycle, growing, base)?);
        }

        if carried.is_empty() {
            return Ok(());
        }

        let last = self.last_round(growing, &carried)?;
        if !last.pass_up(&mut step.rel) {
            return Err(SqlError::not_supported(format!(
                "with a SEARCH or CYCLE clause, the recursive reference to WITH query \"{}\" must \
                 be at the top level of its right-hand SELECT",
                growing.name
            )));
        }

        // The step computes its values from those of the last round.
        let next = self.next_values(&carried, &last, step)?;
        let names: Vec<String> = carried.iter().map(|column| column.name.clone()).collect();
        let first = carried.into_iter().map(|column| column.first).collect();
        self.extend(base, &names, first);
        self.extend(step, &names, next);
        Ok(())
    }

    /// Fails if SEARCH and CYCLE add a column of the same name.
    fn check_added(&self, search: &Search, cycle: &Cycle) -> SqlResult<()> {
        for (name, what) in [(&cycle.mark, "cycle mark"), (&cycle.path, "cycle path")] {
            if fold(name) == fold(&search.column) {
                let message =
                    format!("search sequence column name and {what} column name are the same");
                let span = search.column.span;
                return Err(self.error_at(span, sqlstate::SYNTAX_ERROR, message));
            }
        }
        Ok(())
    }

    /// The values of the columns for the rows of a step.
    fn next_values(
        &mut self,
        carried: &[CarriedColumn],
        last: &LastRound,
        step: &BoundQuery,
    ) -> SqlResult<Vec<Expr>> {
        let mut next = Vec::with_capacity(carried.len());
        for (column, (id, ty)) in carried.iter().zip(&last.columns) {
            let before = Expr::column(*id, *ty);
            // The path stands behind the mark.
            let path = last.columns.last().map(|(path, ty)| Expr::column(*path, *ty));
            next.push(self.next_value(&column.what, before, path, step)?);
        }
        Ok(next)
    }

    /// The value of a column for the rows of a step.
    fn next_value(
        &mut self,
        what: &CarriedKind,
        before: Expr,
        path: Option<Expr>,
        step: &BoundQuery,
    ) -> SqlResult<Expr> {
        match what {
            CarriedKind::Path(by) => {
                let key = path_of(self.key_of(step, by, None));
                self.call_named("array_cat", vec![before, key], Span::empty())
            }
            CarriedKind::Level(by) => {
                // The level is the first field of the last round's record.
                let level = Expr::new(ExprKind::Field(Box::new(before), 0), SqlType::INT8);
                let level = self.operator("+", level, int8(1))?;
                Ok(self.key_of(step, by, Some(level)))
            }
            CarriedKind::Mark { columns, cycle, other } => {
                // A row closes a cycle if its key is on the path that leads to it.
                let key = self.key_of(step, columns, None);
                let op = find_operator("=", oid::RECORD, oid::RECORD)?;
                let array = path.unwrap_or_else(|| path_of(key.clone()));
                let again =
                    ExprKind::AnyAll { op, arg: Box::new(key), array: Box::new(array), all: false };
                let ty = cycle.ty;
                let whens = vec![(Expr::new(again, SqlType::BOOL), cycle.clone())];
                let otherwise = Some(Box::new(other.clone()));
                Ok(Expr::new(ExprKind::Case { whens, otherwise }, ty))
            }
        }
    }

    /// `ROW(columns)` of a query, behind the level of a row if there is one.
    fn key_of(&mut self, query: &BoundQuery, columns: &[usize], level: Option<Expr>) -> Expr {
        let column = |at: &usize| Expr::column(query.output[*at].0, query.output[*at].1.ty);
        let values: Vec<Expr> = level.into_iter().chain(columns.iter().map(column)).collect();
        self.unnamed_record(values)
    }

    pub(crate) fn extend(&mut self, query: &mut BoundQuery, names: &[String], values: Vec<Expr>) {
        let mut exprs = Vec::with_capacity(values.len());
        for (name, value) in names.iter().zip(values) {
            let (id, column) = self.new_output(name, value.ty);
            exprs.push((id, value));
            query.output.push((id, column));
        }
        add_columns(&mut query.rel, exprs);
    }
}

// The columns that SEARCH and CYCLE add to a recursive query: their names, and their values in its
// base.

/// A column that rows carry along.
pub(super) struct CarriedColumn {
    pub(super) name: String,
    /// Its value in the base, over the base's columns.
    pub(super) first: Expr,
    pub(super) what: CarriedKind,
}

/// How a column goes on in the step.
pub(super) enum CarriedKind {
    /// The way to a row, by these columns of it.
    Path(Vec<usize>),
    /// The number of steps to a row and these columns of it.
    Level(Vec<usize>),
    /// One value where a row's columns are on the path already, else the other.
    Mark { columns: Vec<usize>, cycle: Expr, other: Expr },
}

impl Binder<'_> {
    /// The columns that these clauses add, as the step may name them. `*` does not stand for them there.
    pub(super) fn carried_columns(&mut self, cte: &ast::Cte) -> SqlResult<Vec<(String, SqlType)>> {
        let ast::Cte { search, cycle, .. } = cte;
        let mut out = Vec::new();
        if let Some(search) = &search {
            // DEPTH FIRST carries the whole path, BREADTH FIRST only the depth and the last row.
            let ty = if search.depth_first { oid::RECORD_ARRAY } else { oid::RECORD };
            out.push((fold(&search.column), SqlType::new(ty)));
        }
        if let Some(cycle) = &cycle {
            let (found, _) = self.cycle_values(cycle)?;
            out.push((fold(&cycle.mark), found.ty));
            out.push((fold(&cycle.path), SqlType::new(oid::RECORD_ARRAY)));
        }
        Ok(out)
    }

    fn searched(
        &mut self,
        search: &Search,
        growing: &RecursiveQuery<'_>,
        base: &BoundQuery,
    ) -> SqlResult<CarriedColumn> {
        let by = self.listed(&search.by, "search", growing)?;
        let name = self.new_name(&search.column, "search sequence", growing)?;
        let key = self.key_of(base, &by, None);

        // Sorted by this column, the rows come in the order of the search.
        Ok(match search.depth_first {
            true => CarriedColumn { name, first: path_of(key), what: CarriedKind::Path(by) },
            false => {
                let first = self.key_of(base, &by, Some(int8(0)));
                CarriedColumn { name, first, what: CarriedKind::Level(by) }
            }
        })
    }

    fn cycle(
        &mut self,
        cycle: &Cycle,
        growing: &RecursiveQuery<'_>,
        base: &BoundQuery,
    ) -> SqlResult<[CarriedColumn; 2]> {
        let columns = self.listed(&cycle.columns, "cycle", growing)?;
        let mark = self.new_name(&cycle.mark, "cycle mark", growing)?;
        let path = self.new_name(&cycle.path, "cycle path", growing)?;
        if mark == path {
            let message = "cycle mark column name and cycle path column name are the same";
            return Err(self.error_at(cycle.path.span, sqlstate::SYNTAX_ERROR, message));
        }

        let (found, other) = self.cycle_values(cycle)?;

        // The clause is printed with its values only if the text has them.
        if cycle.values.is_some() {
            self.record_cycle_values(&found, &other);
        }

        // The path of a row in the base begins with the row itself.
        let first = path_of(self.key_of(base, &columns, None));
        let what =
            CarriedKind::Mark { columns: columns.clone(), cycle: found, other: other.clone() };
        Ok([
            CarriedColumn { name: mark, first: other, what },
            CarriedColumn { name: path, first, what: CarriedKind::Path(columns) },
        ])
    }

    /// The mark of a row that closes a cycle, and that of the others.
    fn cycle_values(&mut self, cycle: &Cycle) -> SqlResult<(Expr, Expr)> {
        let Some((found, other)) = &cycle.values else {
            return Ok((Expr::bool(true), Expr::bool(false)));
        };
        // The values are constants: no column is in sight.
        let scope = Scope::default();
        let values = vec![self.expr(found, &scope)?, self.expr(other, &scope)?];
        let (mut values, ty) = self.unify(values, "CYCLE")?;
        self.check_equality(ty, cycle.mark.span)?;
        let other = values.pop().unwrap_or_else(|| Expr::bool(false));
        let found = values.pop().unwrap_or_else(|| Expr::bool(true));
        Ok((found, other))
    }

    /// Positions of columns that a clause names.
    fn listed(
        &self,
        names: &[Ident],
        clause: &str,
        growing: &RecursiveQuery<'_>,
    ) -> SqlResult<Vec<usize>> {
        let mut out = Vec::with_capacity(names.len());
        for ident in names {
            let name = fold(ident);
            let error = match growing.position(&name) {
                // `SEARCH DEPTH FIRST BY a, a` is an error.
                Some(at) if !out.contains(&at) => {
                    out.push(at);
                    continue;
                }
                Some(_) => (
                    sqlstate::DUPLICATE_COLUMN,
                    format!("{clause} column \"{name}\" specified more than once"),
                ),
                None => (
                    sqlstate::SYNTAX_ERROR,
                    format!("{clause} column \"{name}\" not in WITH query column list"),
                ),
            };
            return Err(self.error_at(ident.span, error.0, error.1));
        }

        Ok(out)
    }

    /// The name of a new column, which no other may have.
    fn new_name(
        &self,
        ident: &Ident,
        what: &str,
        growing: &RecursiveQuery<'_>,
    ) -> SqlResult<String> {
        let name = fold(ident);
        if growing.position(&name).is_none() {
            return Ok(name);
        }
        let message =
            format!("{what} column name \"{name}\" already used in WITH query column list");
        Err(self.error_at(ident.span, sqlstate::SYNTAX_ERROR, message))
    }
}

/// `ARRAY[key]`
fn path_of(key: Expr) -> Expr {
    Expr::new(ExprKind::Array(vec![key], false), SqlType::new(oid::RECORD_ARRAY))
}

// What the step of a recursive query reads of the last round for SEARCH and CYCLE.

impl Binder<'_> {
    /// What the step needs of the last round for these columns.
    fn last_round(
        &mut self,
        growing: &RecursiveQuery<'_>,
        carried: &[CarriedColumn],
    ) -> SqlResult<LastRound> {
        // The step sees the values of the last round's rows, behind the columns that these have.
        let mut columns = Vec::with_capacity(carried.len());
        for column in carried {
            let ty = column.first.ty;
            columns.push((self.new_column(&column.name, ty), ty));
        }

        // A row that has closed a cycle leads no further.
        let mut goes_on = None;
        for (column, (id, ty)) in carried.iter().zip(&columns) {
            if let CarriedKind::Mark { cycle, .. } = &column.what {
                goes_on = Some(self.operator("<>", Expr::column(*id, *ty), cycle.clone())?);
            }
        }

        Ok(LastRound { cte: growing.cte, at: growing.columns.len(), columns, goes_on })
    }
}

/// What a step needs of the last round's rows beside their own columns.
pub(super) struct LastRound {
    /// The number of the WITH query.
    pub(super) cte: usize,
    /// Where the columns begin in its rows.
    pub(super) at: usize,
    pub(super) columns: Vec<(ColId, SqlType)>,
    /// Rows without it lead no further.
    pub(super) goes_on: Option<Expr>,
}

impl LastRound {
    /// Brings the columns from the reference to the WITH query up to the top of the step. Answers
    /// whether there is a reference from which they get there.
    fn pass_up(&self, rel: &mut LogicalPlan) -> bool {
        match rel {
            LogicalPlan::CteRef { cte, columns, .. } if *cte == self.cte => {
                columns.extend(self.columns.iter().zip(self.at..).map(|((id, _), at)| (*id, at)));

                // A row that has closed a cycle leads to no further rows.
                if let Some(predicate) = self.goes_on.clone() {
                    let input = Box::new(std::mem::replace(rel, LogicalPlan::Unit));
                    *rel = LogicalPlan::Filter { input, predicate };
                }
                true
            }
            // A projection hands on only the columns that it lists.
            LogicalPlan::Project { input, exprs } => {
                let found = self.pass_up(input);
                if found {
                    exprs.extend(self.columns.iter().map(|(id, ty)| (*id, Expr::column(*id, *ty))));
                }
                found
            }
            LogicalPlan::Filter { input, .. }
            | LogicalPlan::Extend { input, .. }
            | LogicalPlan::Window { input, .. }
            | LogicalPlan::ProjectSet { input, .. }
            | LogicalPlan::Sort { input, .. }
            | LogicalPlan::Limit { input, .. }
            | LogicalPlan::Lock { input, .. } => self.pass_up(input),
            // Semi-joins and anti-joins return columns of their left side only.
            LogicalPlan::Join { kind: JoinKind::Semi | JoinKind::Anti, left, .. } => {
                self.pass_up(left)
            }
            LogicalPlan::Join { left, right, .. } => self.pass_up(left) || self.pass_up(right),
            LogicalPlan::With { body, .. } => self.pass_up(body),
            _ => false,
        }
    }
}
