//! Indirection: values that go to a part of a column: `SET a[1] = …`, `INSERT INTO t (a[1:2]) …`.

use super::insert::Places;
use super::is_default;
use super::result_relation::ResultRelation;
use super::rule_rows::{for_each_given, given_items, given_rows};
use crate::Binder;
use crate::columns::column_ids;
use crate::errors::{no_json_slices, no_subscripts, unequal_lists};
use crate::expr::call::CallName;
use crate::make::{function_call, int4, int8, text_array};
use crate::query::{BoundQuery, Clause};
use crate::scope::{Scope, fold};
use crate::syntax::width_of;
use functions::{ARRAY_ASSIGN, ARRAY_ASSIGN_SLICE, JSONB_ASSIGN, POINT_ASSIGN};
use grammar::ast::{self, AccessExpr, ColumnTarget, Span, Spanned, Subscript};
use plan::OutputColumn;
use plan::expr::{ColId, Expr, ExprKind};
use plan::logical::LogicalPlan;
use types::{SqlError, SqlResult, SqlType, oid, sqlstate};

impl Binder<'_> {
    /// The type of a part of a value.
    pub(crate) fn part_type(&self, ty: SqlType, steps: &[AccessExpr]) -> SqlType {
        let ty = if steps.is_empty() { ty } else { types::base_type(ty) };
        if let Some((AccessExpr::Field(field), rest)) = steps.split_first() {
            let fields = self.row_type(ty);
            let found =
                fields.and_then(|f| Some(f.fields[self.field_place(ty.oid, &f, &fold(field))?].ty));
            return found.map_or(ty, |found| self.part_type(found, rest));
        }

        let count = count_subscripts(steps);
        let is_slice = has_slice(&steps[..count]);
        match types::element_of(ty.oid) {
            Some(element) if count > 0 && !is_slice => {
                self.part_type(SqlType::with_typmod(element, ty.typmod), &steps[count..])
            }
            _ if ty.oid == oid::POINT && count == 1 && !is_slice => SqlType::FLOAT8,
            _ => ty,
        }
    }

    /// The column's value before, as an assignment to a part of it sees it.
    pub(super) fn value_before(&self, column: &ast::Ident, scope: &Scope<'_>) -> Option<Expr> {
        let name = fold(column);
        let target = scope.items.first()?;
        let found = target.columns.iter().find(|column| column.name == name)?;
        Some(found.value())
    }

    /// A value with another part in it. `before` is the whole value so far.
    pub(crate) fn with_part(
        &mut self,
        before: Expr,
        steps: &[AccessExpr],
        value: Expr,
        column: &ast::Ident,
        scope: &Scope<'_>,
    ) -> SqlResult<Expr> {
        let name = fold(column);
        let ty = before.ty;
        let Some(first) = steps.first() else { return self.assign_to_part(value, ty, &name) };
        if types::domain_of(ty.oid).is_some() {
            return self.with_part_in_domain(before, steps, value, column, scope);
        }
        if let AccessExpr::Field(field) = first {
            return self.with_field(before, field, &steps[1..], value, column, scope);
        }

        let count = count_subscripts(steps);
        let (subscripts, rest) = steps.split_at(count);
        if ty.oid == oid::JSONB {
            return self.with_json_part(before, subscripts, value, scope);
        }

        // `pairs['key'] = value` for an `hstore`.
        if let (oid::HSTORE, [AccessExpr::Subscript(Subscript::Index { index: key })]) =
            (types::code_of(ty.oid), subscripts)
        {
            let key = self.expr(key, scope)?;
            return self.with_key(before, key, value);
        }

        // A point has two parts, `p[0]` and `p[1]`.
        if let (oid::POINT, [AccessExpr::Subscript(Subscript::Index { index })]) =
            (ty.oid, subscripts)
        {
            let number = self.assign_to_part(value, SqlType::FLOAT8, &name)?;
            let args = vec![before, number, self.array_bound(index, scope)?];
            return Ok(function_call(&POINT_ASSIGN, args, ty));
        }
        let Some(element) = types::element_of(ty.oid) else {
            return Err(self.place(no_subscripts(ty), column.span));
        };

        let element = SqlType::with_typmod(element, ty.typmod);
        self.with_element((before, element), (subscripts, rest), value, column, scope)
    }

    /// The same for a value of a domain.
    fn with_part_in_domain(
        &mut self,
        before: Expr,
        steps: &[AccessExpr],
        value: Expr,
        column: &ast::Ident,
        scope: &Scope<'_>,
    ) -> SqlResult<Expr> {
        let ty = before.ty;

        // The whole value has to be one of the domain's again, once all of its parts are there.
        let base = types::base_type(ty);
        let before = match before.kind {
            ExprKind::Cast { arg, .. } if arg.ty.oid == base.oid => *arg,
            _ => self.explicit(before, base)?,
        };
        let whole = self.with_part(before, steps, value, column, scope)?;
        self.assign(whole, ty, &fold(column))
    }

    /// A row with another value in one of its fields.
    fn with_field(
        &mut self,
        before: Expr,
        field: &ast::Ident,
        rest: &[AccessExpr],
        value: Expr,
        column: &ast::Ident,
        scope: &Scope<'_>,
    ) -> SqlResult<Expr> {
        let (name, wanted, ty) = (fold(column), fold(field), before.ty);
        let Some(row_type) = self.context.catalog.fields_of(ty.oid) else {
            let message = format!(
                "cannot assign to field \"{wanted}\" of column \"{name}\" because its type {ty} is \
                 not a composite type"
            );
            return Err(self.error_at(column.span, sqlstate::DATATYPE_MISMATCH, message));
        };

        let Some(at) = self.field_place(ty.oid, &row_type, &wanted) else {
            let message = format!(
                "cannot assign to field \"{wanted}\" of column \"{name}\" because there is no such \
                 column in data type {ty}"
            );
            return Err(self.error_at(column.span, sqlstate::UNDEFINED_COLUMN, message));
        };

        // All other fields keep their values.
        let old = |at: usize| {
            let field = ExprKind::Field(Box::new(before.clone()), at);
            Expr::new(field, row_type.fields[at].ty)
        };
        let mut values: Vec<Expr> = (0..row_type.fields.len()).map(old).collect();
        values[at] = self.with_part(values[at].clone(), rest, value, field, scope)?;
        Ok(Expr::new(ExprKind::Row(row_type.clone(), values), ty))
    }

    /// `pairs['key'] = value` for an `hstore`.
    fn with_key(&mut self, before: Expr, key: Expr, value: Expr) -> SqlResult<Expr> {
        let ty = before.ty;
        let key = self.assign(key, SqlType::TEXT, "hstore")?;
        let value = self.assign(value, SqlType::TEXT, "hstore")?;
        let mut call =
            |name: &str, args: Vec<Expr>| self.call(&CallName::plain(name, Span::empty()), args);
        let pair = call("hstore.hstore", vec![key, value])?;
        // NULL has no pairs.
        let whole = call("hstore.concat", vec![before, pair.clone()])?;
        Ok(Expr::new(ExprKind::Coalesce(vec![whole, pair]), ty))
    }
}

/// How many of the first steps are subscripts.
fn count_subscripts(steps: &[AccessExpr]) -> usize {
    // Subscripts in a row belong together: one for each dimension.
    steps.iter().take_while(|step| !matches!(step, AccessExpr::Field(_))).count()
}

fn has_slice(subscripts: &[AccessExpr]) -> bool {
    subscripts.iter().any(|step| matches!(step, AccessExpr::Subscript(Subscript::Slice { .. })))
}

// Elements and slices of arrays: `SET a[1] = …`, `SET a[1:2] = …`.

impl Binder<'_> {
    /// An array with another element, or with other elements. `rest`: the steps inside of the
    /// element.
    fn with_element(
        &mut self,
        (before, element): (Expr, SqlType),
        (subscripts, rest): (&[AccessExpr], &[AccessExpr]),
        value: Expr,
        column: &ast::Ident,
        scope: &Scope<'_>,
    ) -> SqlResult<Expr> {
        let is_slice = has_slice(subscripts);
        let value = match rest {
            [] => value,
            _ if is_slice => {
                let message = "fields of several array elements cannot be assigned to at once";
                return Err(SqlError::not_supported(message));
            }
            _ => {
                // The element keeps its other fields.
                let mut bounds = Vec::with_capacity(subscripts.len());
                for step in subscripts {
                    if let AccessExpr::Subscript(Subscript::Index { index }) = step {
                        bounds.push(self.array_bound(index, scope)?);
                    }
                }
                let old = ExprKind::Subscript(Box::new(before.clone()), bounds);
                self.with_part(Expr::new(old, element), rest, value, column, scope)?
            }
        };

        // A slice takes an array, and a single place takes an element.
        let ty = if is_slice { before.ty } else { element };
        let value = self.assign_to_part(value, ty, &fold(column))?;
        self.with_elements(before, subscripts, value, is_slice, scope)
    }

    /// An array with other elements in the place that the subscripts name.
    fn with_elements(
        &mut self,
        before: Expr,
        subscripts: &[AccessExpr],
        value: Expr,
        is_slice: bool,
        scope: &Scope<'_>,
    ) -> SqlResult<Expr> {
        let ty = before.ty;
        let mut args = vec![before, value];
        for step in subscripts {
            match step {
                // As in PostgreSQL, `[n]` beside a slice means `[1:n]`.
                AccessExpr::Subscript(Subscript::Index { index }) if is_slice => {
                    args.push(int4(1));
                    args.push(self.array_bound(index, scope)?);
                }
                AccessExpr::Subscript(Subscript::Index { index }) => {
                    args.push(self.array_bound(index, scope)?)
                }
                AccessExpr::Subscript(Subscript::Slice { lower_bound, upper_bound }) => {
                    for bound in [lower_bound, upper_bound] {
                        args.push(match bound {
                            Some(bound) => self.array_bound(bound, scope)?,
                            // `a[:3]`: false stands for the bound that is left out.
                            None => Expr::bool(false),
                        });
                    }
                }
                AccessExpr::Field(_) | AccessExpr::Star(_) => {}
            }
        }

        let function = if is_slice { &ARRAY_ASSIGN_SLICE } else { &ARRAY_ASSIGN };
        Ok(function_call(function, args, ty))
    }
}

// Parts of `jsonb` documents: `SET document['key'][0] = …`.

impl Binder<'_> {
    /// `document['key'][0] = value`; NULL is an empty document.
    fn with_json_part(
        &mut self,
        before: Expr,
        subscripts: &[AccessExpr],
        value: Expr,
        scope: &Scope<'_>,
    ) -> SqlResult<Expr> {
        let path = self.json_subscripts(subscripts, scope)?;

        // No value is JSON's null there; the rest of the document stays.
        let value = self.assign_to_part(value, SqlType::JSONB, "jsonb")?;
        let null = self.explicit(crate::unknown_text("null"), SqlType::JSONB)?;
        let value = Expr::new(ExprKind::Coalesce(vec![value, null]), SqlType::JSONB);

        // NULL is an empty document, of the kind that the first subscript asks for.
        let is_list = path.first().is_some_and(|(_, is_number)| *is_number);
        let empty = crate::unknown_text(if is_list { "[]" } else { "{}" });
        let empty = self.explicit(empty, SqlType::JSONB)?;
        let before = Expr::new(ExprKind::Coalesce(vec![before, empty]), SqlType::JSONB);

        // Each step has a bit, which is set for a place in a list.
        let bit =
            |(at, (_, is_number)): (usize, &(Expr, bool))| i64::from(*is_number) << at.min(62);
        let positions = path.iter().enumerate().map(bit).fold(0, |all, bit| all | bit);
        let steps = path.into_iter().map(|(step, _)| step).collect();
        let args = vec![before, text_array(steps), int8(positions), value];
        Ok(function_call(&JSONB_ASSIGN, args, SqlType::JSONB))
    }

    /// The steps to a part of a document, each with whether it is a number.
    fn json_subscripts(
        &mut self,
        subscripts: &[AccessExpr],
        scope: &Scope<'_>,
    ) -> SqlResult<Vec<(Expr, bool)>> {
        let mut path = Vec::with_capacity(subscripts.len());
        for step in subscripts {
            let AccessExpr::Subscript(Subscript::Index { index }) = step else {
                return Err(no_json_slices());
            };
            let step = self.expr(index, scope).map_err(|e| self.place(e, index.span()))?;
            let is_number = matches!(step.ty.oid, oid::INT2 | oid::INT4 | oid::INT8);
            path.push((self.explicit(step, SqlType::TEXT)?, is_number));
        }
        Ok(path)
    }
}

// A single row of VALUES for parts of columns: `INSERT INTO t (a[1], c.x) VALUES (1, 2)`.

impl Binder<'_> {
    /// A single row of VALUES for parts of columns: literals take the types of the parts.
    pub(super) fn insert_part_row(
        &mut self,
        insert: &ast::Insert,
        values: &ast::Values,
        written: &ResultRelation,
        places: Places<'_>,
        scope: &Scope<'_>,
    ) -> SqlResult<(LogicalPlan, Vec<Expr>)> {
        let row = values.rows.first().map_or(&[][..], |row| row.content.as_slice());
        self.check_width(row.len(), places.0.len(), &insert.columns, || values.span())?;

        let rows_given = self.given.take();
        let inner = Scope { items: given_items(rows_given.as_ref()), ..*scope };

        let given = self.in_level(Clause::Values, |binder| {
            binder.part_values(insert.overriding, row, written, places, &inner)
        })?;

        let (positions, exprs): (Vec<usize>, Vec<Expr>) = given.into_iter().unzip();
        self.note_written(written, &positions, true);
        let values = self.row_values(insert.overriding, written, &positions, exprs)?;
        Ok((given_rows(rows_given), values))
    }

    /// The values of a row that go to columns and parts of them, by position.
    pub(super) fn part_values(
        &mut self,
        overriding: Option<ast::InsertOverriding>,
        row: &[ast::Expr],
        written: &ResultRelation,
        (columns, targets): Places<'_>,
        scope: &Scope<'_>,
    ) -> SqlResult<Vec<(usize, Expr)>> {
        let table = &written.table;
        let mut given = Vec::with_capacity(row.len());
        for (value, (&position, target)) in row.iter().zip(columns.iter().zip(targets)) {
            let ColumnTarget { column: ident, indirection: steps } = target;
            if steps.is_empty() {
                let value = self.insert_value(overriding, value, written, position, scope)?;
                given.push((position, value));
                continue;
            }
            self.check_generated(overriding, table, position)?;
            check_part_value(value, steps)?;
            let value = self.expr(value, scope)?;

            // In `(a[1], a[2]) VALUES (5, 6)` both parts go into one array.
            let before = taken(&mut given, position, table.columns[position].ty);
            given.push((position, self.with_part(before, steps, value, ident, scope)?));
        }

        Ok(given)
    }
}

/// What a column was given before, taken out; NULL if nothing.
pub(super) fn taken(given: &mut Vec<(usize, Expr)>, position: usize, ty: SqlType) -> Expr {
    let earlier = given.iter().position(|(known, _)| *known == position);
    earlier.map_or_else(|| Expr::null(ty), |at| given.remove(at).1)
}

// VALUES with several rows for parts of columns: `INSERT INTO t (c.x, c.y) VALUES (1, 'a'), (2, 'b')`.

impl Binder<'_> {
    /// The rows, each value of the type of the part that it goes to.
    pub(super) fn part_rows(
        &mut self,
        insert: &ast::Insert,
        values: &ast::Values,
        written: &ResultRelation,
        (columns, targets): Places<'_>,
        scope: &Scope<'_>,
    ) -> SqlResult<BoundQuery> {
        // The action of a rule may use its rows in the values: `VALUES (new.a), (old.a)`.
        let rows_given = self.given.take();
        let inner = Scope { items: given_items(rows_given.as_ref()), ..*scope };
        let places = || columns.iter().zip(targets);
        let wanted: Vec<SqlType> = places()
            .map(|(column, target)| {
                self.part_type(written.table.columns[*column].ty, &target.indirection)
            })
            .collect();

        let mut rows = Vec::with_capacity(values.rows.len());
        for row in &values.rows {
            let first = width_of(values);
            if row.content.len() != first {
                return Err(unequal_lists());
            }
            let place = || row.content.first().map_or(Span::empty(), Spanned::span);
            self.check_width(first, columns.len(), &insert.columns, place)?;

            let bound = self.part_row(insert, &row.content, written, (columns, targets), &inner)?;
            rows.push(bound);
        }

        // The caller builds the values of whole columns from these parts.
        let output = self.part_columns(&wanted, written, columns);
        let columns = column_ids(&output);
        let rel = LogicalPlan::Values { columns, rows };

        // A rule inserts all of them once for each row that it is run for.
        Ok(BoundQuery { rel: for_each_given(rows_given, rel), output })
    }

    /// Columns for values of these types.
    fn part_columns(
        &mut self,
        wanted: &[SqlType],
        written: &ResultRelation,
        columns: &[usize],
    ) -> Vec<(ColId, OutputColumn)> {
        let mut output = Vec::with_capacity(wanted.len());
        for (ty, column) in wanted.iter().zip(columns) {
            output.push(self.new_output(&written.table.columns[*column].name, *ty));
        }
        output
    }

    /// The values of one row.
    fn part_row(
        &mut self,
        insert: &ast::Insert,
        row: &[ast::Expr],
        written: &ResultRelation,
        (columns, targets): Places<'_>,
        scope: &Scope<'_>,
    ) -> SqlResult<Vec<Expr>> {
        self.push_level(Clause::Values);
        let mut bound = Vec::with_capacity(row.len());
        for (value, (column, target)) in row.iter().zip(columns.iter().zip(targets)) {
            let ColumnTarget { column: ident, indirection: steps } = target;
            // A whole column takes its value as in any INSERT, DEFAULT included.
            if steps.is_empty() {
                let overriding = insert.overriding;
                bound.push(self.insert_value(overriding, value, written, *column, scope)?);
                continue;
            }

            // A value for `a[1]` has the type of an element, one for `c.x` that of the field.
            check_part_value(value, steps)?;
            let wanted = self.part_type(written.table.columns[*column].ty, steps);
            let value = self.expr(value, scope)?;
            bound.push(self.assign(value, wanted, &ident.value)?);
        }
        self.levels.pop();
        Ok(bound)
    }
}

/// A part has no default of its own.
fn check_part_value(value: &ast::Expr, steps: &[AccessExpr]) -> SqlResult<()> {
    if !is_default(value) {
        return Ok(());
    }
    let part = match steps.last() {
        Some(AccessExpr::Field(_)) => "a subfield",
        _ => "an array element",
    };
    Err(SqlError::not_supported(format!("cannot set {part} to DEFAULT")))
}
