//! Functions in FROM.

use super::relation::too_many_names;
use super::{BoundQuery, Clause, Level, with_columns};
use crate::Binder;
use crate::errors::syntax_error;
use crate::expr::Args;
use crate::expr::call::{CallName, call_name};
use crate::make::{ascending, sorted};
use crate::names::output_name;
use crate::scope::{Item, Scope, ScopeColumn, fold};
use crate::syntax::{alias_columns, first_definition};
use functions::UNNEST_SEVERAL;
use grammar::ast::{self, RowSource};
use plan::HostFunction;
use plan::expr::{ColId, Expr, ExprKind};
use plan::logical::{FunctionScan, FunctionSource, JoinKind, LogicalPlan};
use schema::Oid;
use std::sync::Arc;
use types::{Datum, Field, Record, RowType, SqlError, SqlResult, SqlType, oid, sqlstate};

impl Binder<'_> {
    pub(super) fn function_table(
        &mut self,
        table: &ast::FunctionTable,
        scope: &Scope<'_>,
    ) -> SqlResult<(LogicalPlan, Vec<Item>)> {
        self.record_lateral(table.lateral, scope, |binder| match table.functions.as_slice() {
            [source] if !table.rows_from => {
                let name = name_in_from(source, table)?;
                binder.function_rows(
                    &name,
                    source,
                    table.with_ordinality,
                    table.alias.as_ref(),
                    scope,
                )
            }
            _ => binder.rows_from(table, scope),
        })
    }

    fn function_rows(
        &mut self,
        name: &CallName,
        source: &RowSource,
        ordinality: bool,
        alias: Option<&ast::TableAlias>,
        scope: &Scope<'_>,
    ) -> SqlResult<(LogicalPlan, Vec<Item>)> {
        // Without an alias, the rows go by the function's name.
        let shown = alias.map_or_else(|| name.name.clone(), |a| fold(&a.name));
        let aliases = alias_columns(alias);
        let called = self.called(name, source, &shown, aliases, scope)?;

        // The function may have lost columns since a view was made.
        let count = called.shape.len() + usize::from(ordinality);
        if aliases.len() > count && self.view_depth == 0 && self.bindings.is_none() {
            return Err(too_many_names(&shown, count, aliases.len()));
        }

        // An SQL function gives way to the query of its body, which does not number its rows. A view reads
        // columns of the function's, whatever its body does.
        let is_collated = aliases.iter().any(|alias| alias.collation.is_some());
        let gives_way = !ordinality && self.notes.is_none() && !is_collated;
        if let (FunctionSource::Host(function), true) = (&called.source, gives_way)
            && let Some(query) = self.inlined_rows(function, &called.args)
        {
            return Ok(self.inlined_item(query, called, shown, aliases));
        }
        let is_plain = called.is_plain && !ordinality;
        let rows_of = called.rows_of;
        let past = self.past_table(&called, ordinality)?;

        let ordinal = ordinality.then(|| ("ordinality".to_owned(), SqlType::INT8));
        let shape = called.shape.into_iter().chain(ordinal);
        let (mut columns, visible) = self.function_columns(shape, &shown, aliases);
        self.collate_columns(&columns, aliases, rows_of.filter(|_| !called.is_plain))?;

        // In `SELECT f FROM f()` the name `f` means the value, not a record with one field.
        if is_plain {
            self.facts.plain_functions.extend(&columns);
        }

        // The scan numbers the rows itself.
        let ordinality = if ordinality { columns.pop() } else { None };
        if let Some(row_type) = rows_of {
            self.note_rows_of(row_type, &columns);
        }

        let item = self.function_item(shown.clone(), visible, rows_of, aliases);
        self.record_function(called.written, ordinality.is_some(), alias, &item)?;
        let (source, args) = (called.source, called.args);
        let scan = FunctionScan { source, args, alias: shown, columns, ordinality, past };
        Ok((LogicalPlan::Function(scan), vec![item]))
    }

    /// The table reference for the columns of a call. `rows_of`: the type of its values.
    fn function_item(
        &mut self,
        name: String,
        columns: Vec<ScopeColumn>,
        rows_of: Option<Oid>,
        aliases: &[ast::TableAliasColumnDef],
    ) -> Item {
        let Some((ty, row_type)) = rows_of.zip(rows_of.and_then(types::fields_of)) else {
            return Item::new(name, columns);
        };
        let values: Vec<Expr> = columns.iter().map(ScopeColumn::value).collect();
        let columns = self.bound_columns(ty, columns, aliases);

        // The whole row has the function's type, unless WITH ORDINALITY adds a column.
        if values.len() == row_type.fields.len() && !self.has_legacy_resolution() {
            let row = Expr::new(ExprKind::Row(row_type.clone(), values), SqlType::new(ty));
            self.facts.function_rows.push((columns.iter().map(|column| column.id).collect(), row));
        }
        Item::new(name, columns)
    }

    /// The columns of a call in FROM, and what names see of them.
    fn function_columns(
        &mut self,
        shape: impl Iterator<Item = (String, SqlType)>,
        shown: &str,
        aliases: &[ast::TableAliasColumnDef],
    ) -> (Vec<ColId>, Vec<ScopeColumn>) {
        let count = shape.size_hint().0;
        let (mut columns, mut visible) = (Vec::with_capacity(count), Vec::with_capacity(count));
        for (i, (column, ty)) in shape.enumerate() {
            let name = aliases.get(i).map_or(column, |a| fold(&a.name));
            let id = self.new_column_of(shown, &name, ty);
            columns.push(id);
            visible.push(ScopeColumn::new(name, id, ty));
        }
        (columns, visible)
    }

    /// Gives the columns the collations of their definitions, or of the table whose rows the function returns.
    fn collate_columns(
        &mut self,
        columns: &[ColId],
        aliases: &[ast::TableAliasColumnDef],
        rows_of: Option<Oid>,
    ) -> SqlResult<()> {
        for (at, column) in columns.iter().enumerate() {
            self.meta_mut(*column).collation =
                match aliases.get(at).and_then(|alias| alias.collation.as_ref()) {
                    Some(name) => Some(self.collation_for(name, self.meta(*column).ty)?.oid),
                    None => rows_of.and_then(|row| self.field_collation(row, at)),
                };
        }
        Ok(())
    }

    /// The query of a function's body in place of the function.
    fn inlined_item(
        &mut self,
        query: BoundQuery,
        called: FromFunction,
        shown: String,
        aliases: &[ast::TableAliasColumnDef],
    ) -> (LogicalPlan, Vec<Item>) {
        // The columns keep the ids that the query gives them.
        let column = |(at, ((id, _), (name, ty))): (usize, (&(ColId, _), (String, SqlType)))| {
            let name = aliases.get(at).map_or(name, |alias| fold(&alias.name));
            ScopeColumn::new(name, *id, ty)
        };
        let columns: Vec<ScopeColumn> =
            query.output.iter().zip(called.shape).enumerate().map(column).collect();
        if called.is_plain {
            self.facts.plain_functions.extend(columns.iter().map(|column| column.id));
        }
        let item = self.function_item(shown, columns, called.rows_of, aliases);
        (query.rel, vec![item])
    }
}

// The call of a function in FROM, with its arguments bound.

/// The name of a function in FROM. A construct has the name that its column would have elsewhere.
fn name_in_from(source: &RowSource, table: &ast::FunctionTable) -> SqlResult<CallName> {
    match source.function() {
        Some(call) => call_name(&call.name),
        None => Ok(CallName::plain(&output_name(&source.call), table.start.0)),
    }
}

impl Binder<'_> {
    fn called(
        &mut self,
        name: &CallName,
        source: &RowSource,
        shown: &str,
        aliases: &[ast::TableAliasColumnDef],
        scope: &Scope<'_>,
    ) -> SqlResult<FromFunction> {
        self.check_function_schema(name)?;

        // Arguments may use what stands to the left: LATERAL is implied.
        let inner = Scope::inside(scope);
        self.push_level(Clause::CallInFrom);
        let bound = self.given_args(name, source, &inner);

        // Only in FROM may `unnest` take several arrays.
        let is_unnest = name.name == "unnest" && name.may_be_in_pg_catalog();
        if is_unnest && bound.as_ref().is_ok_and(|args| args.values.len() > 1) {
            self.levels.pop();
            return self.unnest_several(name, bound?.values);
        }
        let is_construct = source.function().is_none();
        self.result_name = None;
        let bound = bound.and_then(|args| self.call_given(name, args, is_construct, aliases));
        let level = self.levels.pop().unwrap_or_default();
        let bound = bound?;

        let written = if self.is_recording() { vec![bound.clone()] } else { Vec::new() };
        let rows_of = Some(types::base_oid(bound.ty.oid));

        // `SELECT a FROM f()` finds the column of a function that RETURNS TABLE (a int).
        let output = self.result_name.take();
        let shown = output.as_deref().unwrap_or(shown);
        let mut called = FromFunction { written, rows_of, ..function_shape(bound, level, shown)? };
        with_fields(&mut called);
        self.column_definitions(&mut called, name, aliases)?;
        Ok(called)
    }

    /// The call with its arguments. `is_construct`: the only argument is the call itself.
    fn call_given(
        &mut self,
        name: &CallName,
        mut args: Args,
        is_construct: bool,
        aliases: &[ast::TableAliasColumnDef],
    ) -> SqlResult<Expr> {
        match told_by_columns(name, &args) {
            _ if is_construct => {
                args.values.pop().ok_or_else(|| SqlError::internal("a construct without a value"))
            }
            Some(other) if first_definition(aliases).is_some() => {
                self.call(&other, args.values[1..2].to_vec())
            }
            _ => self.call(name, args),
        }
    }

    /// The arguments of a call, bound.
    fn given_args(
        &mut self,
        name: &CallName,
        source: &RowSource,
        scope: &Scope<'_>,
    ) -> SqlResult<Args> {
        match source.function() {
            Some(call) => {
                self.check_plain_call(call, name).and_then(|()| self.arguments(call, name, scope))
            }
            None => self.expr(&source.call, scope).map(|value| vec![value].into()),
        }
    }

    /// `unnest(a, b, …)`: the arrays side by side.
    fn unnest_several(&mut self, name: &CallName, args: Vec<Expr>) -> SqlResult<FromFunction> {
        // Each array has a column of its own. Shorter ones end in NULLs.
        let mut shape = Vec::with_capacity(args.len());
        for arg in &args {
            let Some(element) = types::element_of(arg.ty.oid) else {
                let ty = SqlType::new(arg.ty.oid);
                return Err(self.error_at(
                    name.span,
                    sqlstate::UNDEFINED_FUNCTION,
                    format!("function pg_catalog.unnest({ty}) does not exist"),
                ));
            };
            let ty = SqlType::with_typmod(element, arg.ty.typmod);
            shape.push((name.name.clone(), ty));
        }

        let source = FunctionSource::Set(&UNNEST_SEVERAL);
        let written = if self.is_recording() { args.clone() } else { Vec::new() };
        Ok(FromFunction { source, args, shape, is_plain: false, written, rows_of: None })
    }
}

/// `json_populate_record(null::record, document)` learns only from its column definitions what a row is, as
/// `json_to_record(document)` does.
fn told_by_columns(name: &CallName, args: &Args) -> Option<CallName> {
    let other = match name.name.as_str() {
        "json_populate_record" => "json_to_record",
        "json_populate_recordset" => "json_to_recordset",
        "jsonb_populate_record" => "jsonb_to_record",
        "jsonb_populate_recordset" => "jsonb_to_recordset",
        _ => return None,
    };

    // Only `null::record` leaves open what a row is.
    let [row, _, ..] = args.values.as_slice() else { return None };
    let row = match &row.kind {
        ExprKind::Cast { arg, .. } if row.ty.oid == oid::RECORD => arg,
        _ if row.ty.oid == oid::RECORD => row,
        _ => return None,
    };
    let is_empty = matches!(row.kind, ExprKind::Const(Datum::Null));
    is_empty.then(|| CallName { name: other.to_owned(), ..name.clone() })
}

// What a function in FROM gives: its source, and the names and types of its columns.

/// Names and types of columns.
type Shape = Vec<(String, SqlType)>;

/// What a call in FROM gives: its source and arguments, and names and types of its columns.
pub(super) struct FromFunction {
    pub(super) source: FunctionSource,
    pub(super) args: Vec<Expr>,
    pub(super) shape: Shape,
    /// One plain value a row: the name of the table reference stands for it.
    pub(super) is_plain: bool,
    /// The calls themselves, where they are to be printed.
    pub(super) written: Vec<Expr>,
    /// The type of its values, whose fields are the columns if it is a composite one.
    pub(super) rows_of: Option<Oid>,
}

impl FromFunction {
    fn new(source: FunctionSource, args: Vec<Expr>, shape: Shape, is_plain: bool) -> FromFunction {
        FromFunction { source, args, shape, is_plain, written: Vec::new(), rows_of: None }
    }

    /// Gives the rows a column for each of these fields.
    fn set_columns(&mut self, fields: &[Field]) {
        self.shape = fields.iter().map(|field| (field.name.to_string(), field.ty)).collect();
        self.is_plain = false;
    }
}

/// A function of a composite type has a column for each field: `SELECT * FROM f()` for a function
/// that `RETURNS SETOF some_table`.
fn with_fields(called: &mut FromFunction) {
    let [(_, ty)] = called.shape.as_slice() else { return };
    let row_type = types::fields_of(types::base_oid(ty.oid)).filter(|_| called.is_plain);
    if let Some(row_type) = row_type {
        called.set_columns(&row_type.fields);
    }
}

/// Takes a bound call apart.
fn function_shape(bound: Expr, level: Level, shown: &str) -> SqlResult<FromFunction> {
    let plain = |ty: SqlType| vec![(shown.to_owned(), ty)];
    let is_nested = level.sets.len() > 1;

    // A set-returning function has left its call in the level.
    if let Some((column, source, args)) = level.sets.into_iter().next_back() {
        // The call has to stand alone, unlike in `FROM generate_series(1, 3) + 1`.
        if is_nested || !matches!(bound.kind, ExprKind::Column(c, _) if c == column) {
            return Err(SqlError::not_supported(
                "set-returning functions must appear at top level of FROM",
            ));
        }

        return Ok(set_shape(source, args, bound.ty, shown));
    }

    // Every other function gives one row.
    match bound.kind {
        ExprKind::Host(function, args) if !function.is_denied() => {
            let is_plain = function.columns.is_empty();
            let shape = if is_plain { plain(function.returns) } else { function.columns.clone() };
            let source = FunctionSource::Host(function);
            Ok(FromFunction::new(source, args, shape, is_plain))
        }
        _ => {
            let shape = plain(bound.ty);
            Ok(FromFunction::new(FunctionSource::Scalar, vec![bound], shape, true))
        }
    }
}

/// The same for a call that returns a set. `ty`: the type of its values.
fn set_shape(source: FunctionSource, args: Vec<Expr>, ty: SqlType, shown: &str) -> FromFunction {
    let (shape, is_plain): (Vec<_>, bool) = match &source {
        FunctionSource::Set(function) => {
            let column = |(name, ty): &(&str, u32)| ((*name).to_owned(), SqlType::new(*ty));
            let columns = function.columns.iter().map(column).collect();
            (columns, function.returns != oid::RECORD)
        }
        FunctionSource::Host(function) => (function.columns.clone(), false),
        FunctionSource::Scalar => (Vec::new(), true),
    };

    // The single column of a plain value has the name of the table reference.
    if shape.is_empty() {
        return FromFunction::new(source, args, vec![(shown.to_owned(), ty)], true);
    }
    FromFunction::new(source, args, shape, is_plain)
}

// `AS t(a int, b text)` behind a function in FROM.

impl Binder<'_> {
    /// `AS t(a int, b text)` behind functions whose records may look any way: the function learns
    /// the row type from a record of NULLs, its last argument.
    fn column_definitions(
        &mut self,
        called: &mut FromFunction,
        name: &CallName,
        aliases: &[ast::TableAliasColumnDef],
    ) -> SqlResult<()> {
        let any_shape = has_any_shape(&called.source);
        let is_defined = first_definition(aliases).is_some();

        // A record with known fields may have a definition as well, if it says the same.
        let is_known = !any_shape && is_defined && called.is_plain;
        if let ([(_, ty)], true) = (called.shape.as_slice(), is_known)
            && ty.oid == oid::RECORD
        {
            return self.define_known(*ty, called, aliases);
        }

        // `unnest` of several arrays returns records, but their fields follow from the arrays.
        let is_unnest =
            matches!(&called.source, FunctionSource::Set(f) if std::ptr::eq(*f, &UNNEST_SEVERAL));
        if !any_shape || is_unnest {
            return self.refuse_definition(aliases);
        }

        // Without a definition nothing tells what the records hold.
        let fields = self.defined_fields(aliases)?;
        if fields.is_empty() || fields.len() < aliases.len() {
            return Err(self.error_at(
                name.span,
                sqlstate::SYNTAX_ERROR,
                "a column definition list is required for functions returning \"record\"",
            ));
        }

        called.set_columns(&fields);

        tell_columns(called, fields);
        Ok(())
    }

    /// `AS t(a int, b text)` behind a function whose records have known fields.
    fn define_known(
        &mut self,
        ty: SqlType,
        called: &mut FromFunction,
        aliases: &[ast::TableAliasColumnDef],
    ) -> SqlResult<()> {
        let fields = self.defined_fields(aliases)?;
        if let Some(row_type) = self.row_type(ty) {
            check_defined(&row_type, &fields)?;
        }
        called.set_columns(&fields);
        Ok(())
    }

    /// Fails if there are definitions of columns.
    fn refuse_definition(&self, aliases: &[ast::TableAliasColumnDef]) -> SqlResult<()> {
        let Some(alias) = first_definition(aliases) else { return Ok(()) };
        let message = "a column definition list is only allowed for functions returning \"record\"";
        Err(self.error_at(alias.name.span, sqlstate::SYNTAX_ERROR, message))
    }
}

/// Whether the records of a function may look any way.
fn has_any_shape(source: &FunctionSource) -> bool {
    match source {
        FunctionSource::Set(f) => f.returns == oid::RECORD && f.columns.is_empty(),
        FunctionSource::Host(f) => f.returns.oid == oid::RECORD && f.columns.is_empty(),
        FunctionSource::Scalar => false,
    }
}

/// Tells a function the columns of its records.
fn tell_columns(called: &mut FromFunction, fields: Vec<Field>) {
    // A function of the session is told its columns. A built-in one gets a record of NULLs.
    if let FunctionSource::Host(function) = &mut called.source {
        let columns = called.shape.clone();
        *function = Arc::new(HostFunction { columns, ..HostFunction::clone(function) });
        return;
    }
    let values = vec![Datum::Null; fields.len()];
    let record = Record { row_type: Arc::new(RowType { fields }), values };
    called.args.push(Expr::constant(Datum::Record(Arc::new(record)), SqlType::RECORD));
}

impl Binder<'_> {
    /// The columns of `AS t(a int, b text)`.
    fn defined_fields(&mut self, aliases: &[ast::TableAliasColumnDef]) -> SqlResult<Vec<Field>> {
        let mut fields = Vec::with_capacity(aliases.len());
        for alias in aliases {
            if let Some(ty) = &alias.data_type {
                fields.push(Field { name: fold(&alias.name).into(), ty: self.data_type(ty)? });
            }
        }
        Ok(fields)
    }
}

/// A record of known fields has to be defined as what it is.
fn check_defined(row_type: &RowType, fields: &[Field]) -> SqlResult<()> {
    let (have, want) = (row_type.fields.len(), fields.len());
    let other = || {
        let mut pairs = row_type.fields.iter().zip(fields).enumerate();
        pairs.find(|(_, (have, want))| have.ty.oid != want.ty.oid)
    };

    // The number of fields is compared before their types.
    let detail = if have != want {
        let plural = if have == 1 { "" } else { "s" };
        format!("Returned row contains {have} attribute{plural}, but query expects {want}.")
    } else if let Some((at, (have, want))) = other() {
        let (have, want) = (SqlType::new(have.ty.oid), SqlType::new(want.ty.oid));
        format!("Returned type {have} at ordinal position {}, but query expects {want}.", at + 1)
    } else {
        return Ok(());
    };
    let message = "function return row and query-specified return row do not match";
    Err(SqlError::new(sqlstate::DATATYPE_MISMATCH, message).with_detail(detail))
}

// `ROWS FROM (f(…), g(…))`: functions side by side, as many rows as the longest one gives.

impl Binder<'_> {
    fn rows_from(
        &mut self,
        table: &ast::FunctionTable,
        scope: &Scope<'_>,
    ) -> SqlResult<(LogicalPlan, Vec<Item>)> {
        let (ordinality, alias) = (table.with_ordinality, table.alias.as_ref());
        let (mark, _) = self.recorded_marks();
        let mut joined: Option<(LogicalPlan, Expr)> = None;
        let mut columns = Vec::new();
        let mut shown = String::new();
        for source in &table.functions {
            let name = name_in_from(source, table)?;
            if shown.is_empty() {
                shown.clone_from(&name.name);
            }

            let (rel, number, own) = self.numbered_rows(source, &name, scope)?;
            columns.extend(own);

            // Rows are joined by their numbers, so that the shorter functions end in NULLs.
            joined = Some(match joined {
                None => (rel, number),
                Some(before) => self.joined_by_number(before, (rel, number))?,
            });
        }

        let Some((rel, number)) = joined else {
            return Err(syntax_error("ROWS FROM needs a function"));
        };

        let (rel, id) = self.sorted_by_number(rel, number);

        if ordinality {
            columns.push(ScopeColumn::new("ordinality".to_owned(), id, SqlType::INT8));
        }

        // The alias names the columns of all functions, one after the other.
        self.apply_aliases(&mut columns, &mut alias_columns(alias).iter());

        let name = alias.map_or(shown, |alias| fold(&alias.name));
        let item = Item::new(name, columns);
        self.record_functions(mark, ordinality, alias, &item);
        Ok((rel, vec![item]))
    }

    /// The rows in the order of their numbers, and the column that has these.
    fn sorted_by_number(&mut self, rel: LogicalPlan, number: Expr) -> (LogicalPlan, ColId) {
        // A full join gives its rows in no order.
        let id = self.new_column("ordinality", SqlType::INT8);
        let rel = with_columns(rel, vec![(id, number)]);
        (sorted(rel, vec![ascending(id, SqlType::INT8)]), id)
    }

    /// The rows of a function with their numbers, and its columns.
    fn numbered_rows(
        &mut self,
        source: &RowSource,
        name: &CallName,
        scope: &Scope<'_>,
    ) -> SqlResult<(LogicalPlan, Expr, Vec<ScopeColumn>)> {
        let defined = ast::TableAlias {
            name: ast::Ident::with_quote('"', &name.name),
            columns: source.columns.clone(),
        };
        let (rel, mut items) = self.function_rows(name, source, true, Some(&defined), scope)?;

        // Rows of the same number belong together.
        let number = items.first_mut().and_then(|item| item.columns.pop());
        let Some(number) = number else {
            return Err(SqlError::internal("rows of a function have no numbers"));
        };
        let number = Expr::column(number.id, SqlType::INT8);
        let columns = items.into_iter().flat_map(|item| item.columns).collect();
        Ok((rel, number, columns))
    }

    /// The rows of several functions side by side, with their common numbers.
    fn joined_by_number(
        &mut self,
        (left, before): (LogicalPlan, Expr),
        (rel, number): (LogicalPlan, Expr),
    ) -> SqlResult<(LogicalPlan, Expr)> {
        let on = self.operator("=", before.clone(), number.clone())?;
        let (left, right) = (Box::new(left), Box::new(rel));
        let either = ExprKind::Coalesce(vec![before, number]);
        let join = LogicalPlan::Join { kind: JoinKind::Full, left, right, on, lateral: false };
        Ok((join, Expr::new(either, SqlType::INT8)))
    }
}
