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
use super::carried::{Carried, What, path_of};
use super::last_round::LastRound;
use crate::bind::Binder;
use crate::bind::expr::find_operator::find_operator;
use crate::bind::make_expr::int8;
use crate::bind::make_rel::add_columns;
use crate::bind::scope::fold;
use crate::plan::expr::{Expr, ExprKind};
use grammar::node::{Cycle, Search};
use sqlparser::ast;
use sqlparser::tokenizer::Span;
use types::{SqlError, SqlResult, SqlType, oid, sqlstate};

/// A WITH query that is being bound.
pub(super) struct Growing<'a> {
    /// Its number in the step.
    pub cte: usize,
    /// Its name.
    pub name: &'a str,
    /// Its columns so far.
    pub columns: &'a [(String, SqlType)],
}

impl Growing<'_> {
    /// The place of the column with this name.
    pub(super) fn position(&self, name: &str) -> Option<usize> {
        self.columns.iter().position(|(column, _)| column == name)
    }
}

impl Binder<'_> {
    /// Adds the columns that the clauses of a WITH query ask for to its base and its step.
    pub(super) fn carry_along(
        &mut self,
        query: &ast::Query,
        growing: &Growing<'_>,
        base: &mut BoundQuery,
        step: &mut BoundQuery,
    ) -> SqlResult<()> {
        let (search, cycle) = grammar::node::search_and_cycle(query);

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
        carried: &[Carried],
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
        what: &What,
        before: Expr,
        path: Option<Expr>,
        step: &BoundQuery,
    ) -> SqlResult<Expr> {
        match what {
            What::Path(by) => {
                let key = path_of(self.key_of(step, by, None));
                self.call_named("array_cat", vec![before, key], Span::empty())
            }
            What::Level(by) => {
                // The level is the first field of the last round's record.
                let level = Expr::new(ExprKind::Field(Box::new(before), 0), SqlType::INT8);
                let level = self.operator("+", level, int8(1))?;
                Ok(self.key_of(step, by, Some(level)))
            }
            What::Mark { columns, cycle, other } => {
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
    pub(super) fn key_of(
        &mut self,
        query: &BoundQuery,
        columns: &[usize],
        level: Option<Expr>,
    ) -> Expr {
        let column = |at: &usize| Expr::column(query.output[*at].0, query.output[*at].1.ty);
        let values: Vec<Expr> = level.into_iter().chain(columns.iter().map(column)).collect();
        self.unnamed_record(values)
    }

    pub(super) fn extend(&mut self, query: &mut BoundQuery, names: &[String], values: Vec<Expr>) {
        let mut exprs = Vec::with_capacity(values.len());
        for (name, value) in names.iter().zip(values) {
            let (id, column) = self.new_output(name, value.ty);
            exprs.push((id, value));
            query.output.push((id, column));
        }
        add_columns(&mut query.rel, exprs);
    }
}
