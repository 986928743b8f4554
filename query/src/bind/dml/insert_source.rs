//! Where the rows of an INSERT come from: VALUES, a query, or the defaults alone.

use super::part_values::taken;
use super::rule_rows::given_rows;
use super::written::Written;
use super::{has_parts, target};
use crate::bind::Binder;
use crate::bind::query::{BoundQuery, all_fields_of};
use crate::bind::scope::Scope;
use crate::plan::expr::Expr;
use crate::plan::rel::{Cte, Rel};
use crate::plan::walk::deep;
use grammar::node::Step;
use sqlparser::ast::{self, SetExpr, Spanned};
use sqlparser::tokenizer::Span;
use types::{SqlResult, SqlType, sqlstate};

/// The positions of the columns that values go to, and the targets as they are written: `a`, `a[1]`, `a.b`.
pub(super) type Places<'t> = (&'t [usize], &'t [(&'t ast::Ident, Vec<Step<'t>>)]);

impl Binder<'_> {
    /// The rows to insert and, over them, the value of every column of the table. In front stand the WITH
    /// queries that the rows are made of.
    pub(super) fn insert_input(
        &mut self,
        insert: &ast::Insert,
        written: &Written,
        scope: &Scope<'_>,
    ) -> SqlResult<(Vec<Cte>, Rel, Vec<Expr>)> {
        let columns = self.insert_columns(&insert.columns, written)?;

        // The rows of a rule belong to the source, not to its WITH.
        let (given, mark) = (self.given.take(), self.ctes.len());
        let mut ctes = Vec::new();
        if let Some(with) = insert.source.as_ref().and_then(|source| source.with.as_ref()) {
            // The query inside INSERT is one level below the statement.
            self.depth += 1;
            ctes = self.with(with, scope)?;
            self.depth -= 1;
        }

        self.given = given;
        let (input, values) = self.insert_source(insert, written, &columns, scope)?;
        Ok((self.leave_with(ctes, mark), input, values))
    }

    fn insert_source(
        &mut self,
        insert: &ast::Insert,
        written: &Written,
        columns: &[usize],
        scope: &Scope<'_>,
    ) -> SqlResult<(Rel, Vec<Expr>)> {
        // `INSERT INTO t DEFAULT VALUES`.
        let Some(source) = &insert.source else {
            let given = given_rows(self.given.take());
            return Ok((given, self.row_values(insert.overriding, written, &[], Vec::new())?));
        };

        // VALUES with ORDER BY or LIMIT is a query like any other, and so is one whose width the fields of
        // a record decide.
        let plain = source.order_by.is_none()
            && source.limit_clause.is_none()
            && source.fetch.is_none()
            && !has_all_fields(source);
        let targets = insert.columns.iter().map(target).collect::<Result<Vec<_>, _>>()?;

        // A row with a function that returns a set, or with `name.*`, becomes a SELECT.
        let as_select = self.single_row_query(source)?;
        let source = as_select.as_ref().unwrap_or(source);
        let inner = Scope { items: Vec::new(), ..*scope };
        let places = (columns, targets.as_slice());
        let rows = match source.body.as_ref() {
            SetExpr::Values(values) if plain && !has_parts(&targets) => {
                return self.insert_values(insert, values, written, columns, scope);
            }
            SetExpr::Values(values) if plain => match values.rows.as_slice() {
                [_] => return self.insert_part_row(insert, values, written, places, scope),
                _ => self.part_rows(insert, values, written, places, &inner)?,
            },
            // Everything else is a query, whose columns are the values.
            _ => {
                // WITH is bound already.
                self.depth += 1;
                let rows = self.undecided(|b| deep(|| b.query_body(source, &inner)))?;
                self.depth -= 1;
                rows
            }
        };

        // Without a column list the first columns get the values, so each of them has to be
        // writable.
        if insert.columns.is_empty() {
            written.check_first(rows.output.len())?;
        }
        self.check_width(rows.output.len(), columns.len(), &insert.columns, || source.body.span())?;
        self.insert_rows(insert, rows, written, places, &inner)
    }

    /// The rows of a query: each of its outputs goes to a column or to a part of one.
    fn insert_rows(
        &mut self,
        insert: &ast::Insert,
        rows: BoundQuery,
        written: &Written,
        (columns, targets): Places<'_>,
        scope: &Scope<'_>,
    ) -> SqlResult<(Rel, Vec<Expr>)> {
        let table = &written.table;

        // In `INSERT INTO t SELECT '1'` the literal takes the type of its column.
        let wanted = |(at, &column): (usize, &usize)| {
            let steps = targets.get(at).map_or(&[][..], |(_, steps)| steps);
            SqlType::new(self.part_type(table.columns[column].ty, steps).oid)
        };
        let types: Vec<SqlType> = columns.iter().enumerate().map(wanted).collect();
        let bound = self.decide_output(rows, &types)?;

        let mut given: Vec<(usize, Expr)> = Vec::with_capacity(bound.output.len());
        for (at, ((id, output), &position)) in bound.output.iter().zip(columns).enumerate() {
            self.check_generated(insert.overriding, table, position)?;
            let column = &table.columns[position];
            let expr = Expr::column(*id, output.ty);

            // Parts add to what earlier targets have given to the same column.
            if let Some((ident, steps)) = targets.get(at).filter(|(_, steps)| !steps.is_empty()) {
                let before = taken(&mut given, position, column.ty);
                given.push((position, self.with_part(before, steps, expr, ident, scope)?));
                continue;
            }
            given.push((position, self.assign(expr, column.ty, &column.name)?));
        }
        let positions: Vec<usize> = given.iter().map(|(p, _)| *p).collect();
        self.note_written(written, &positions, true);
        let exprs = given.into_iter().map(|(_, e)| e).collect();
        Ok((bound.rel, self.row_values(insert.overriding, written, &positions, exprs)?))
    }

    /// Literals of undecided type in a query's output take the types of the columns they go to.
    pub(in crate::bind) fn decide_output(
        &mut self,
        mut bound: BoundQuery,
        types: &[SqlType],
    ) -> SqlResult<BoundQuery> {
        for ((id, column), ty) in bound.output.iter_mut().zip(types) {
            if column.ty.oid == types::oid::UNKNOWN {
                // In `INSERT INTO t SELECT '2024-12-01'`, the column decides that this is a date.
                self.decide_in_place(&mut bound.rel, *id, *ty)?;
                column.ty = self.meta(*id).ty;
            }
        }
        Ok(bound)
    }

    pub(super) fn check_width(
        &self,
        have: usize,
        want: usize,
        named: &[ast::ObjectName],
        at: impl Fn() -> Span,
    ) -> SqlResult<()> {
        // Without a column list there may be fewer values: the other columns get their defaults.
        let message = if have > want {
            "INSERT has more expressions than target columns"
        } else if have < want && !named.is_empty() {
            "INSERT has more target columns than expressions"
        } else {
            return Ok(());
        };

        // PostgreSQL points at the first column that lacks a value.
        let span = match named.get(have).map(target) {
            Some(Ok((ident, _))) if have < want => ident.span,
            _ => at(),
        };
        Err(self.error_at(span, sqlstate::SYNTAX_ERROR, message))
    }
}

/// Whether `(record).*` stands in VALUES.
fn has_all_fields(source: &ast::Query) -> bool {
    let SetExpr::Values(values) = source.body.as_ref() else { return false };
    values.rows.iter().flat_map(|row| &row.content).any(|value| all_fields_of(value).is_some())
}
