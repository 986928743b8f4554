//! INSERT.

use super::assign::assigned_twice;
use super::indirection::taken;
use super::result_relation::{CommandType, ResultRelation};
use super::returning::RowImage;
use super::rule_rows::{for_each_given, given_items, given_rows};
use super::statement::DmlStatement;
use super::{generated_only, has_parts, identity_only, is_default};
use crate::Binder;
use crate::columns::with_places;
use crate::errors::unequal_lists;
use crate::expr::call::{CallName, call_name};
use crate::make::with_ctes;
use crate::query::{BoundQuery, Clause, all_fields_of};
use crate::scope::{Item, Scope, fold};
use crate::syntax::width_of;
use functions::Body;
use grammar::ast::{self, ColumnTarget, SelectItem, SetExpr, Span, Spanned};
use plan::expr::{ColId, Expr};
use plan::logical::{Cte, Insert, LogicalPlan, Target};
use plan::walk::deep;
use schema::{Identity, Table};
use std::ops::ControlFlow;
use types::{SqlResult, SqlType, sqlstate};

impl Binder<'_> {
    pub fn insert(&mut self, insert: &ast::Insert, scope: &Scope<'_>) -> SqlResult<BoundQuery> {
        match self.by_rules(DmlStatement::Insert(insert), scope)? {
            Some(bound) => Ok(bound),
            None => self.insert_itself(insert, scope),
        }
    }

    /// The same without the rules of the target.
    pub(super) fn insert_itself(
        &mut self,
        insert: &ast::Insert,
        scope: &Scope<'_>,
    ) -> SqlResult<BoundQuery> {
        // The rows that a rule runs the statement for are for its source alone.
        let given = self.given.take();
        let written = self.written(&insert.table, CommandType::Insert)?;
        let table = written.table.clone();
        let alias = match &insert.table_alias {
            Some(alias) => fold(alias),
            None => written.name.clone(),
        };

        // A view may have a default for a column that is not the table's.
        written.check_defaults()?;
        self.given = given;
        let (ctes, input, values) = self.insert_input(insert, &written, scope)?;

        // Rows for which a conditional INSTEAD rule acts are left to that rule.
        let (input, values) = self.without_excepted(&written, input, values)?;

        let returns = insert.returning.is_some();
        let has_arbiter =
            insert.on_conflict.as_ref().is_some_and(|on| on.conflict_target.is_some());
        let (target, item) = self.insert_target(&written, &alias, has_arbiter)?;
        let conflict = self.conflict(insert, &written, &alias, &target)?;

        // The rows of a partitioned table are stored in its partitions.
        let routes = match table.is_partitioned() {
            true => Some(self.routes(&table, (&item, &target.new), conflict.as_ref())?),
            false => None,
        };

        // RETURNING may ask what has become of a row.
        let updates = conflict.as_ref().is_some_and(|conflict| conflict.update.is_some());
        let first = item.first_id().filter(|_| returns);
        let (replaced, placed) = self.told_columns(first, updates, routes.is_some());

        let rows = Insert { target, input, values, conflict, routes, replaced, placed };
        let old = rows.old_columns();
        let rel = LogicalPlan::Insert(Box::new(rows));

        // RETURNING sees the row as the named view shows it.
        let (rel, item) = self.through(&written, rel, item, false)?;
        let mut bound =
            self.returning(rel, insert.returning.as_ref(), vec![item], |b, items| {
                let old = match (old.split_first(), replaced) {
                    (Some((_, old)), Some(xmax)) => {
                        b.replaced_row(&written, alias, old, xmax, placed)?
                    }
                    _ => RowImage::absent(&items[0]),
                };
                Ok([old, RowImage::present(&items[0])])
            })?;
        if returns && !has_arbiter {
            self.guard_returned(&written, &mut bound.rel, &[])?;
        }
        bound.rel = with_ctes(bound.rel, ctes);
        Ok(bound)
    }

    /// The row that DO UPDATE has replaced, of its columns by position. It lay in the same partition as the new one.
    fn replaced_row(
        &mut self,
        written: &ResultRelation,
        name: String,
        old: &[ColId],
        xmax: ColId,
        placed: Option<ColId>,
    ) -> SqlResult<RowImage> {
        let item = Item { name, ..Item::of_table(&written.table, &with_places(old)) };
        self.facts.placed.extend(item.first_id().zip(placed));
        let (item, computed) = self.shown(written, item)?;

        let xmax = self.column_expr(xmax);
        let zero = Expr::constant(types::Datum::Oid(0), xmax.ty);
        Ok(RowImage { item, is_absent: self.operator("=", xmax, zero)?, computed })
    }

    /// What a write to the target has to do for new rows. `reads`: the statement needs SELECT.
    fn insert_target(
        &mut self,
        written: &ResultRelation,
        alias: &str,
        reads: bool,
    ) -> SqlResult<(Target, Item)> {
        let table = &written.table;
        // A write in the WITH clause has had a target of its own.
        self.target = written.access;
        let (mut target, item) = self.write_target(table, alias)?;

        // WITH CHECK OPTION: the new row has to be visible in the view.
        self.add_view_checks(written, &mut target, &item, table.is_partitioned())?;

        // Through a view, policies count for the role that the view acts as.
        target.policy_checks =
            self.as_target(written, |binder| binder.insert_policies(table, &target.new, reads))?;
        Ok((target, item))
    }

    /// The columns that RETURNING reads as `xmax` and `tableoid`, if it does. `first`: the first
    /// one of the row.
    fn told_columns(
        &mut self,
        first: Option<ColId>,
        updates: bool,
        is_routed: bool,
    ) -> (Option<ColId>, Option<ColId>) {
        // `RETURNING xmax` tells whether ON CONFLICT has updated a row.
        let replaced = first.filter(|_| updates).map(|first| {
            let column = self.new_column("xmax", SqlType::new(types::oid::XID));
            self.facts.replaced.push((first, column));
            let stamp = crate::stamps::Stamp::written(self.column_expr(column), 1);
            self.facts.stamps.push((vec![first], stamp));
            column
        });

        // `RETURNING tableoid` names the partition that a row went to.
        let placed = first.filter(|_| is_routed).map(|first| self.placed_column(first));
        (replaced, placed)
    }

    /// Positions of the columns that values are given for.
    pub(super) fn insert_columns(
        &self,
        columns: &[ColumnTarget],
        written: &ResultRelation,
    ) -> SqlResult<Vec<usize>> {
        // `INSERT INTO t VALUES (…)`: the values go to the columns in their order.
        if columns.is_empty() {
            return Ok(written.positions());
        }

        let mut out = Vec::with_capacity(columns.len());
        for ColumnTarget { column: ident, indirection: steps } in columns {
            let position = self.assigned_column(written, ident)?;

            // Parts may name a column again: `INSERT INTO t (a[1], a[2])`.
            if out.contains(&position) && steps.is_empty() {
                // A view may show a column of its table under two names.
                if times_named(columns, ident) < 2 {
                    return Err(assigned_twice(&written.table.columns[position]));
                }
                return Err(self.error_at(
                    ident.span,
                    sqlstate::DUPLICATE_COLUMN,
                    format!("column \"{}\" specified more than once", fold(ident)),
                ));
            }
            out.push(position);
        }
        Ok(out)
    }
}

/// How often a column list has this name.
fn times_named(columns: &[ColumnTarget], name: &ast::Ident) -> usize {
    columns.iter().filter(|other| fold(&other.column) == fold(name)).count()
}

// Where the rows of an INSERT come from: VALUES, a query, or the defaults alone.

/// The positions of the columns that values go to, and the targets as they are written: `a`, `a[1]`, `a.b`.
pub(super) type Places<'t> = (&'t [usize], &'t [ColumnTarget]);

impl Binder<'_> {
    /// The rows to insert and, over them, the value of every column of the table. In front stand the WITH
    /// queries that the rows are made of.
    pub(super) fn insert_input(
        &mut self,
        insert: &ast::Insert,
        written: &ResultRelation,
        scope: &Scope<'_>,
    ) -> SqlResult<(Vec<Cte>, LogicalPlan, Vec<Expr>)> {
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
        written: &ResultRelation,
        columns: &[usize],
        scope: &Scope<'_>,
    ) -> SqlResult<(LogicalPlan, Vec<Expr>)> {
        // `INSERT INTO t DEFAULT VALUES`.
        let Some(source) = &insert.source else {
            let given = given_rows(self.given.take());
            return Ok((given, self.row_values(insert.overriding, written, &[], Vec::new())?));
        };

        // VALUES with ORDER BY or LIMIT is a query like any other, and so is one whose width the fields of
        // a record decide.
        let plain = source.order_by.is_empty()
            && source.limit.is_none()
            && source.offset.is_none()
            && !has_all_fields(source);

        // A row with a function that returns a set, or with `name.*`, becomes a SELECT.
        let as_select = self.single_row_query(source);
        let source = as_select.as_ref().unwrap_or(source);
        let inner = Scope { items: Vec::new(), ..*scope };
        let places = (columns, insert.columns.as_slice());
        let rows = match source.body.as_ref() {
            SetExpr::Values(values) if plain && !has_parts(&insert.columns) => {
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
        written: &ResultRelation,
        (columns, targets): Places<'_>,
        scope: &Scope<'_>,
    ) -> SqlResult<(LogicalPlan, Vec<Expr>)> {
        let table = &written.table;

        // In `INSERT INTO t SELECT '1'` the literal takes the type of its column.
        let wanted = |(at, &column): (usize, &usize)| {
            let steps = targets.get(at).map_or(&[][..], |target| &target.indirection);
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
            if let Some(ColumnTarget { column: ident, indirection: steps }) = targets.get(at)
                && !steps.is_empty()
            {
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
    pub(crate) fn decide_output(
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
        named: &[ColumnTarget],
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
        let span = match named.get(have) {
            Some(target) if have < want => target.column.span,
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

// INSERT … VALUES: each value gets its column's type on the spot.

impl Binder<'_> {
    /// VALUES: each value gets its column's type on the spot.
    fn insert_values(
        &mut self,
        insert: &ast::Insert,
        values: &ast::Values,
        written: &ResultRelation,
        columns: &[usize],
        scope: &Scope<'_>,
    ) -> SqlResult<(LogicalPlan, Vec<Expr>)> {
        // The action of a rule may use its rows here: `INSERT INTO log VALUES (new.a)`.
        let rows_given = self.given.take();
        let inner = Scope { items: given_items(rows_given.as_ref()), ..*scope };
        let values = self.spelled_out(values, &inner);
        let width = width_of(&values);
        if insert.columns.is_empty() {
            written.check_first(width)?;
        }

        // The error points to the first value that has no column.
        let spare = |i: usize| values.rows[0].content.get(i).map_or(Span::empty(), |e| e.span());
        self.check_width(width, columns.len(), &insert.columns, || spare(columns.len()))?;

        let mut rows = self.typed_rows(insert, &values, written, columns, &inner)?;
        let given = &columns[..width];

        // The INSERT privilege is needed only for columns that get a value.
        self.note_written(written, given, true);
        if rows.len() == 1 {
            // One row: its expressions are the values, nothing has to flow.
            let row = rows.swap_remove(0);
            let input = given_rows(rows_given);
            return Ok((input, self.row_values(insert.overriding, written, given, row)?));
        }

        // Several rows flow through the plan: their values are columns of the input.
        let (ids, exprs) = self.fresh_columns(&written.table, given);

        // A rule inserts all of them for each row that it is run for.
        let input = for_each_given(rows_given, LogicalPlan::Values { columns: ids, rows });
        Ok((input, self.row_values(insert.overriding, written, given, exprs)?))
    }

    /// The rows of VALUES, each value of its column's type.
    fn typed_rows(
        &mut self,
        insert: &ast::Insert,
        values: &ast::Values,
        written: &ResultRelation,
        columns: &[usize],
        scope: &Scope<'_>,
    ) -> SqlResult<Vec<Vec<Expr>>> {
        let width = width_of(values);
        let mut rows = Vec::with_capacity(values.rows.len());
        for row in &values.rows {
            if row.content.len() != width {
                return Err(unequal_lists());
            }

            self.push_level(Clause::Values);
            let bound = row
                .content
                .iter()
                .zip(columns)
                .map(|(value, &position)| {
                    self.insert_value(insert.overriding, value, written, position, scope)
                })
                .collect::<Result<Vec<_>, _>>();
            self.levels.pop();
            rows.push(bound?);
        }
        Ok(rows)
    }

    /// Columns for values that go to these places of a table, and expressions that read them.
    fn fresh_columns(&mut self, table: &Table, places: &[usize]) -> (Vec<ColId>, Vec<Expr>) {
        let mut ids = Vec::with_capacity(places.len());
        let mut exprs = Vec::with_capacity(places.len());
        for &position in places {
            let column = &table.columns[position];
            let id = self.new_column(&column.name, column.ty);
            ids.push(id);
            exprs.push(Expr::column(id, column.ty));
        }
        (ids, exprs)
    }
}

// `INSERT … VALUES` of a single row, which PostgreSQL takes for a SELECT without FROM: a function in it may
// return a set, and `name.*` or `(record).*` may stand for the fields of a row.

impl Binder<'_> {
    /// The SELECT in the place of such a VALUES, if only a SELECT can stand for it.
    fn single_row_query(&self, source: &ast::Query) -> Option<ast::Query> {
        let SetExpr::Values(values) = source.body.as_ref() else { return None };
        let [row] = values.rows.as_slice() else { return None };
        let needs_select = |value: &ast::Expr| {
            matches!(value, ast::Expr::QualifiedWildcard(..))
                || all_fields_of(value).is_some()
                || self.calls_set(value)
        };
        if !row.content.iter().any(needs_select) {
            return None;
        }

        let select = ast::Select {
            projection: row.content.iter().map(item).collect(),
            ..Default::default()
        };
        Some(ast::Query { with: source.with.clone(), ..select.into() })
    }

    /// Whether a function in an expression returns a set.
    fn calls_set(&self, value: &ast::Expr) -> bool {
        let found = ast::visit_expressions(value, |expr| match expr {
            ast::Expr::Function(call)
                if call_name(&call.name).is_ok_and(|name| self.returns_set(&name)) =>
            {
                ControlFlow::Break(())
            }
            _ => ControlFlow::Continue(()),
        });
        found.is_break()
    }

    fn returns_set(&self, name: &CallName) -> bool {
        let mut built_in = functions::lookup(&name.name).iter();
        self.host_functions_meant(name).iter().any(|function| function.returns_set)
            || built_in.any(|function| matches!(function.body, Body::Set(_)))
    }
}

fn item(value: &ast::Expr) -> SelectItem {
    match value {
        ast::Expr::QualifiedWildcard(name, token) => {
            SelectItem::QualifiedWildcard(name.clone(), *token)
        }
        value => SelectItem::UnnamedExpr(value.clone()),
    }
}

// The values of a new row: those that are given, and defaults.

impl Binder<'_> {
    pub(super) fn insert_value(
        &mut self,
        overriding: Option<ast::InsertOverriding>,
        value: &ast::Expr,
        written: &ResultRelation,
        position: usize,
        scope: &Scope<'_>,
    ) -> SqlResult<Expr> {
        let table = &written.table;
        let column = &*self.written_column(table, position);

        // DEFAULT may go to generated columns too, other values may not.
        if is_default(value) {
            // An overridden value must not draw a number of its own.
            let is_overridden = matches!(overriding, Some(ast::InsertOverriding::User));
            if is_overridden && column.identity.is_some() {
                return Ok(Expr::null(column.ty));
            }
            return self.inserted_default(written, position);
        }
        self.check_generated(overriding, table, position)?;
        let bound = self.expr(value, scope)?;
        self.assign(bound, column.ty, &column.name).map_err(|e| self.place(e, value.span()))
    }

    pub(super) fn check_generated(
        &self,
        overriding: Option<ast::InsertOverriding>,
        table: &Table,
        position: usize,
    ) -> SqlResult<()> {
        let column = &*self.written_column(table, position);
        if column.generated.is_some() {
            return Err(generated_only(column, "inserted"));
        }

        // Both forms of OVERRIDING allow a value; with USER it is ignored later.
        if column.identity == Some(Identity::Always) && overriding.is_none() {
            return Err(identity_only(column, "inserted")
                .with_hint("Use OVERRIDING SYSTEM VALUE to override."));
        }
        Ok(())
    }

    /// The value of every column of the table: what is given, else its default.
    pub(super) fn row_values(
        &mut self,
        overriding: Option<ast::InsertOverriding>,
        written: &ResultRelation,
        positions: &[usize],
        given: Vec<Expr>,
    ) -> SqlResult<Vec<Expr>> {
        // OVERRIDING USER VALUE: identity columns take the next number instead of the given value.
        let user = matches!(overriding, Some(ast::InsertOverriding::User));
        let mut given: Vec<Option<Expr>> = given.into_iter().map(Some).collect();
        let mut out = Vec::with_capacity(written.table.columns.len());
        for position in 0..written.table.columns.len() {
            let column = &*self.written_column(&written.table, position);
            let at = positions.iter().position(|&p| p == position);
            let value = at.and_then(|i| given[i].take());
            out.push(match value {
                Some(value) if !(user && column.identity.is_some()) => value,
                None if written.shown_default(position).is_some() => {
                    self.inserted_default(written, position)?
                }
                // The executor computes generated columns from the whole row.
                _ if column.is_dropped || column.is_hidden || column.generated.is_some() => {
                    Expr::null(column.ty)
                }
                _ => self.default_value(column)?,
            });
        }

        Ok(out)
    }

    /// The default of a column of the target: a view's, else the table's own.
    fn inserted_default(&mut self, written: &ResultRelation, position: usize) -> SqlResult<Expr> {
        let column = &*self.written_column(&written.table, position);
        let Some(default) = written.shown_default(position) else {
            return self.default_value(column);
        };
        // It is a value like any other.
        self.check_generated(None, &written.table, position)?;
        self.stored_default(&default, column)
    }
}
