//! Functions in SQL: their statements run one after the other, and the last one's rows are the
//! result.

use super::plpgsql::{added, place_in};
use super::statement::{
    Cached, open_statement, parameters, parameters_at, planned_node, run_spilling,
};
use super::{Call, by_columns, is_pseudo};
use crate::common::sink::Field;
use crate::common::values::needs_no_cast;
use crate::depend;
use crate::execute::reading::Reading;
use crate::prepare::planning::plan_in_function;
use crate::prepare::text::parse_body;
use crate::resolve::statement_context::StatementContext;
use crate::routine::functions::host_function;
use crate::state::offload::{self, Trees};
use binder::notes::Meaning;
use binder::{BindContext, TextIndex, Uses, can_coerce, uses_of_statement};
use catalog::{Dependency, Function, Oid};
use executor::host::PausedCall;
use executor::spill::ResultRows;
use grammar::ast::Statement;
use grammar::plpgsql::is_row;
use grammar::{ParsedStatement, function_body, text_of_body};
use plan::{CatalogView, HostFunction};
use std::sync::Arc;
use types::cast::{self, CastContext};
use types::{Datum, Record, RowType, Settings, SqlError, SqlResult, SqlType, oid, sqlstate};

/// Runs a function's statements.
pub(super) async fn run(mut call: Call<'_>) -> SqlResult<ResultRows> {
    // Further calls find the statements with their plans.
    let statements = Cached::of(&mut call).await?;
    let mut rows = ResultRows::default();
    let mut types: Vec<SqlType> = Vec::new();

    // All statements run, and the last one gives the result.
    for at in 0..statements.len() {
        let mark = call.transaction.calls.enter_sql(&call.function.name, at);
        let result = run_spilling(&mut call, &statements, at, true).await;
        call.transaction.calls.leave_sql(mark);
        (types, rows) = result.map_err(|error| in_function(error, &call, at))?;
    }

    check_called(call.function, &types)?;
    match call.function.returns_set {
        true => set_of(&mut call, &types, rows).await,
        false => result_of(&call, &types, rows.first).map(ResultRows::from),
    }
}

/// [`result_of`] for each part of a set.
async fn set_of(
    call: &mut Call<'_>,
    types: &[SqlType],
    mut rows: ResultRows,
) -> SqlResult<ResultRows> {
    let (mut out, shared) = (ResultRows::default(), call.shared);
    if rows.count() == rows.first.len() {
        return Ok(by_columns(call.function, result_of(call, types, rows.first)?).into());
    }
    loop {
        let part = rows.take_part().await?;
        if part.is_empty() {
            return Ok(out);
        }
        let part = by_columns(call.function, result_of(call, types, part)?);
        out.extend(part, || shared.limits()).await?;
        shared.interrupted().map_or(Ok(()), Err)?;
        base::yield_if_due(|| shared.is_time_slice_over()).await;
    }
}

/// The last statement of a set-returning function, and its place in the body.
struct PausedQuery {
    reading: Box<Reading>,
    at: usize,
}

/// The same as [`run`], but a final query with effects pauses after its next rows.
pub(super) async fn run_lazily(
    mut call: Call<'_>,
    paused: &mut Option<PausedCall>,
) -> SqlResult<ResultRows> {
    let mut query = paused.take().and_then(|query| query.downcast::<PausedQuery>().ok());
    let (mut types, mut rows) = (Vec::new(), ResultRows::default());
    if query.is_none() {
        let statements = Cached::of(&mut call).await?;
        for at in 0..statements.len() {
            if at + 1 == statements.len() {
                let opened = open_statement(&mut call, &statements, at).await;
                if let Some(reading) = opened.map_err(|error| in_function(error, &call, at))? {
                    query = Some(Box::new(PausedQuery { reading, at }));
                    break;
                }
            }
            let mark = call.transaction.calls.enter_sql(&call.function.name, at);
            let result = run_spilling(&mut call, &statements, at, true).await;
            call.transaction.calls.leave_sql(mark);
            (types, rows) = result.map_err(|error| in_function(error, &call, at))?;
        }
    }

    if let Some(mut query) = query {
        let mark = call.transaction.calls.enter_sql(&call.function.name, query.at);
        let next = query.reading.next(call.transaction, 1).await;
        call.transaction.calls.leave_sql(mark);
        rows = Vec::from(next.map_err(|error| in_function(error, &call, query.at))?).into();
        types = query
            .reading
            .run
            .planned
            .fields
            .as_deref()
            .unwrap_or_default()
            .iter()
            .map(|field| field.ty)
            .collect();
        if !rows.first.is_empty() {
            *paused = Some(query);
        }
    }
    check_called(call.function, &types)?;
    set_of(&mut call, &types, rows).await
}

/// Tells where an error has happened.
fn in_function(error: SqlError, call: &Call<'_>, at: usize) -> SqlError {
    super::plpgsql::added(without_place(error), &context_line(&call.function.name, at))
}

pub(super) fn context_line(function: &str, at: usize) -> String {
    format!("SQL function \"{function}\" statement {}", at + 1)
}

/// What the body of a new function names, if that was not written as a string: it cannot be dropped
/// without the function.
pub fn needs_of_body(function: &Function, uses: &[Uses]) -> Vec<Dependency> {
    let mut out = Vec::new();
    for uses in uses {
        for (_, what) in &uses.places {
            match what {
                Meaning::Function(oid, _) => out.push(Dependency::on(depend::FUNCTION, *oid)),
                Meaning::Type(oid, _) => out.push(Dependency::on(depend::TYPE, *oid)),
                Meaning::Relation(oid) => out.push(Dependency::on(depend::RELATION, *oid)),
                _ => {}
            }
        }
        out.extend(uses.operators.iter().map(|oid| Dependency::on(depend::OPERATOR, *oid)));

        for source in &uses.sources {
            let whole = Dependency::on(depend::RELATION, source.oid);
            let used = source.columns.iter().filter(|column| column.is_used);
            let before = out.len();
            out.extend(used.map(|column| Dependency { column: column.id, ..whole }));

            // `SELECT count(*) FROM t` needs the table, but no column of it.
            if out.len() == before {
                out.push(whole);
            }
        }
    }
    // A function may call itself.
    out.retain(|needed| needed.object != function.oid);
    out.sort_unstable();
    out.dedup();
    out
}

/// The statements of such a body.
pub fn read_body(
    view: &StatementContext,
    function: &Function,
) -> SqlResult<Trees<Vec<ParsedStatement>>> {
    let statements = offload::read(&view.shared, &function.body, function_body)?;
    Ok(Trees::new(&view.shared, function.body.len(), statements))
}

/// What the names in these statements stand for, by statement. `catalog`: as its search path shows it.
pub fn uses_of_body(
    view: &StatementContext,
    catalog: &dyn CatalogView,
    function: &Function,
    statements: &[ParsedStatement],
    settings: &Settings,
) -> SqlResult<Vec<Uses>> {
    let declared = as_declared(view, function);
    let args = function.argument_types();
    let (text, shift) = text_of_body(&function.body);
    let index = TextIndex::new(&text);
    let context = BindContext {
        index: Some(&index),
        param_types: &args,
        ..BindContext::new(&text, catalog, settings)
    };
    let in_body = |at: usize| at.checked_add_signed(shift).unwrap_or_default();

    let mut out = Vec::new();
    for parsed in statements {
        view.interrupted().map_or(Ok(()), Err)?;
        let Some(statement) = planned_node(parsed) else {
            let command = parsed.ast.tag();
            let message = format!("{command} is not yet supported in unquoted SQL function body");
            return Err(SqlError::not_supported(message));
        };
        let parameters = parameters(&declared, &args);
        let uses = uses_of_statement(statement, parameters, &function.sources, &context);
        let mut uses = uses.map_err(without_place)?;
        for (place, _) in &mut uses.places {
            *place = in_body(place.start)..in_body(place.end);
        }
        out.push(uses);
    }
    Ok(out)
}

// What a function in SQL returns, made of the rows of its last statement.

/// What the function returns, made of the rows of its last statement.
fn result_of(
    call: &Call<'_>,
    types: &[SqlType],
    mut rows: Vec<Vec<Datum>>,
) -> SqlResult<Vec<Vec<Datum>>> {
    // Without a result the rows of the last statement mean nothing.
    if call.function.returns.oid == oid::VOID || types.is_empty() {
        let count = if call.function.returns_set { 0 } else { 1 };
        return Ok(vec![vec![Datum::Null]; count]);
    }

    let returns = call.function.returns;

    // A domain over a composite type takes one value, whose cast checks the domain's conditions.
    let is_domain = types::domain_of(returns.oid).is_some();
    if is_domain && types.len() > 1 {
        return Err(other_result(&types::sql_name(returns.oid), NOT_ONE_COLUMN));
    }
    let fields = types::fields_of(types::base_oid(returns.oid)).filter(|_| !is_domain);
    let is_row = |types: &[SqlType]| matches!(types, [only] if only.oid == returns.oid);

    // `SELECT 1, 'a'` gives the fields of a row one by one, `SELECT t FROM t` the whole row.
    let wanted: Vec<SqlType> = match (call.function.columns.as_slice(), fields) {
        ([], Some(row)) if !is_row(types) => row.fields.iter().map(|field| field.ty).collect(),
        ([], _) => vec![returns],
        (columns, _) => columns.iter().map(|(_, ty)| *ty).collect(),
    };

    // Without SETOF the first row is the result. Without one the caller takes NULL.
    if !call.function.returns_set {
        rows.truncate(1);
        if rows.is_empty() {
            return Ok(rows);
        }
    }

    // A single column may hold the whole row.
    // That is not so for the only output of a procedure, which may be a row itself.
    let is_procedure = call.function.code.as_ref().is_some_and(|code| code.is_procedure);
    let is_whole = is_whole_row(types, returns.oid) && !(is_procedure && wanted.len() == 1);
    if call.function.columns.is_empty() && returns.oid == oid::RECORD && !is_whole {
        return Ok(as_records(types, rows));
    }
    if is_whole && !call.function.columns.is_empty() {
        return rows.into_iter().map(|row| spread(row, &call.function.columns)).collect();
    }
    if types.len() != wanted.len() || types == wanted {
        return Ok(rows);
    }

    cast_rows(rows, types, &wanted, &call.shared.settings())
}

/// Each row as one value. Nothing but the query says what the record is made of.
fn as_records(types: &[SqlType], rows: Vec<Vec<Datum>>) -> Vec<Vec<Datum>> {
    let names = (1..=types.len()).map(|at| format!("column{at}"));
    let fields = names.zip(types).map(|(name, ty)| types::Field { name: name.into(), ty: *ty });
    let row_type = Arc::new(RowType { fields: fields.collect() });
    let record = |values| Record { row_type: row_type.clone(), values };
    let records = rows.into_iter().map(|row| vec![Datum::Record(Arc::new(record(row)))]);
    records.collect()
}

fn cast_rows(
    rows: Vec<Vec<Datum>>,
    types: &[SqlType],
    wanted: &[SqlType],
    settings: &Settings,
) -> SqlResult<Vec<Vec<Datum>>> {
    let convert = |(value, (from, to)): (Datum, (&SqlType, &SqlType))| -> SqlResult<Datum> {
        match needs_no_cast(*from, *to) || to.oid == oid::RECORD {
            true => Ok(value),
            false => cast::cast(value, *from, *to, false, settings),
        }
    };

    let rows = rows.into_iter().map(|row| {
        row.into_iter().zip(types.iter().zip(wanted)).map(convert).collect::<SqlResult<Vec<_>>>()
    });
    rows.collect()
}

/// Whether the only column of the last statement holds the whole row that the function returns.
fn is_whole_row(types: &[SqlType], returns: Oid) -> bool {
    let is_record = |ty: SqlType| ty.oid == oid::RECORD || returns == oid::RECORD && is_row(ty);
    matches!(types, [only] if only.oid == returns || is_record(*only))
}

/// The values of a row that came as one value.
fn spread(row: Vec<Datum>, columns: &[(String, SqlType)]) -> SqlResult<Vec<Datum>> {
    let [Datum::Record(record)] = row.as_slice() else { return Ok(row) };
    let refuse = |detail: String| {
        let message = "function return row and query-specified return row do not match";
        Err(SqlError::new(sqlstate::DATATYPE_MISMATCH, message).with_detail(detail))
    };

    // `SELECT * FROM f() AS t(a integer)` says what the query expects.
    let fields = &record.row_type.fields;
    if fields.len() != columns.len() {
        let (found, wanted) = (fields.len(), columns.len());
        let unit = if found == 1 { "attribute" } else { "attributes" };
        return refuse(format!(
            "Returned row contains {found} {unit}, but query expects {wanted}."
        ));
    }

    let mut pairs = fields.iter().zip(columns).zip(1..);
    let is_other = |((field, (_, ty)), _): &((&types::Field, &(String, SqlType)), i32)| {
        field.ty.oid != ty.oid && field.ty.oid != oid::UNKNOWN
    };
    if let Some(((field, (_, ty)), place)) = pairs.find(is_other) {
        let (found, wanted) = (types::sql_name(field.ty.oid), types::sql_name(ty.oid));
        return refuse(format!(
            "Returned type {found} at ordinal position {place}, but query expects {wanted}."
        ));
    }
    Ok(record.values.clone())
}

// The code of a new function in SQL is checked before it is kept.

/// Checks the body of a new function. `sql`: the statement that makes it, in which errors have their places.
pub(super) async fn check(
    view: &Arc<StatementContext>,
    function: &Function,
    sql: &str,
) -> SqlResult<()> {
    if matches!(function.returns, oid::TRIGGER | oid::EVENT_TRIGGER) {
        let returns = types::sql_name(function.returns);
        let message = format!("SQL functions cannot return type {returns}");
        return Err(SqlError::new(sqlstate::INVALID_FUNCTION_DEFINITION, message));
    }

    let statements = parse_body(&view.shared, &function.body).await;
    let statements = statements.map(|read| Trees::new(&view.shared, function.body.len(), read));
    statements.and_then(|statements| check_code(view, function, &statements)).map_err(
        |mut error| {
            // The place in the code is one in the statement that holds it. Other errors name the function.
            error.position = error.position.and_then(|at| place_in(sql, &function.body, at));
            match error.position.is_some() || error.context.is_some() {
                true => error,
                false => error.with_context(format!("SQL function \"{}\"", function.name)),
            }
        },
    )
}

/// The statements can be planned, and the last one gives what the function says it returns.
fn check_code(
    view: &Arc<StatementContext>,
    function: &Function,
    statements: &[ParsedStatement],
) -> SqlResult<()> {
    // Dumps turn this off: they make functions before the tables that their bodies name.
    let is_on = !view.shared.is_off("check_function_bodies");
    let declared = as_declared(view, function);

    let is_polymorphic = |ty: &Oid| is_pseudo(*ty) && !matches!(*ty, oid::RECORD | oid::VOID);

    // The types of polymorphic parameters are known in a call only.
    let mut types = declared.args.iter().chain([&function.returns]);
    if !is_on || types.any(is_polymorphic) {
        return Ok(());
    }

    let last = check_statements(view, function, &declared, statements)?;
    check_result(view, function, &declared, last.as_deref())
}

/// A function as its own body sees it: only the inputs have names there.
fn as_declared(view: &StatementContext, function: &Function) -> HostFunction {
    let names = function.inputs().map(|parameter| parameter.name.clone()).collect();
    HostFunction { names, ..host_function(view, function) }
}

/// Plans the statements of a body; answers the columns of the last one.
fn check_statements(
    view: &Arc<StatementContext>,
    function: &Function,
    declared: &HostFunction,
    statements: &[ParsedStatement],
) -> SqlResult<Option<Arc<[Field]>>> {
    let args = function.argument_types();
    let index = TextIndex::new(&function.body);
    let mut last = None;

    for (at, parsed) in statements.iter().enumerate() {
        view.interrupted().map_or(Ok(()), Err)?;
        let Some(statement) = planned_node(parsed) else {
            // Only the last statement decides the result.
            last = None;
            continue;
        };

        let parameters = parameters_at(declared, &args, at + 1 == statements.len());
        let settings = view.shared.settings();
        let text = ((function.body.as_str(), Some(&index)), function.sources.as_slice());
        let planned = plan_in_function(view, statement, text, &args, parameters, &settings)?;
        if matches!(statement, Statement::Call(_)) && planned.fields.is_some() {
            let message =
                "calling procedures with output arguments is not supported in SQL functions";
            return Err(SqlError::not_supported(message));
        }
        last = planned.fields.clone();
    }
    Ok(last)
}

/// The last statement has to give what the function says it returns.
fn check_result(
    view: &StatementContext,
    function: &Function,
    declared: &HostFunction,
    last: Option<&[Field]>,
) -> SqlResult<()> {
    // A function without a result may end with any statement.
    if function.returns == oid::VOID {
        return Ok(());
    }

    let mismatch = |detail: &str| {
        let returns = view.type_name(function.returns);
        other_result(&returns.unwrap_or_else(|| types::sql_name(function.returns)), detail)
    };
    let Some(fields) = last else {
        return Err(mismatch(
            "Function's final statement must be SELECT or INSERT/UPDATE/DELETE RETURNING.",
        ));
    };

    // A row comes as one value, or value by value.
    let is_row = function.returns == oid::RECORD
        || types::type_by_oid(function.returns).is_some_and(|info| info.category == 'C');
    if is_row && types::domain_of(function.returns).is_none() {
        let whole =
            |field: &Field| can_coerce(field.ty.oid, function.returns, CastContext::Assignment);
        return match fields {
            [field] if whole(field) && field.ty.oid != oid::UNKNOWN => Ok(()),
            _ => {
                let types: Vec<SqlType> = fields.iter().map(|field| field.ty).collect();
                check_row(&declared.columns, &types, mismatch)
            }
        };
    }
    let [field] = fields else {
        return Err(mismatch(NOT_ONE_COLUMN));
    };

    // The function converts its result as an assignment does.
    match can_coerce(field.ty.oid, function.returns, CastContext::Assignment) {
        true => Ok(()),
        false => {
            Err(mismatch(&format!("Actual return type is {}.", types::sql_name(field.ty.oid))))
        }
    }
}

const NOT_ONE_COLUMN: &str = "Final statement must return exactly one column.";

fn other_result(returns: &str, detail: &str) -> SqlError {
    let message = format!("return type mismatch in function declared to return {returns}");
    SqlError::new(sqlstate::INVALID_FUNCTION_DEFINITION, message).with_detail(detail)
}

/// Checks a call once more: the query that calls a function gives a plain RECORD its columns, and the tables of the
/// function may have changed. `types`: those of the last statement's columns.
fn check_called(function: &HostFunction, types: &[SqlType]) -> SqlResult<()> {
    // A row that comes as one value is looked at when it is there. The columns of a table may be those of before a
    // change that this transaction has made.
    let is_whole = matches!(types, [only] if is_row(*only));
    let is_told = function.returns.oid == oid::RECORD && function.schema != "pg_catalog";
    if is_whole || !is_told || types.is_empty() {
        return Ok(());
    }

    let context = format!("SQL function \"{}\" during startup", function.name);
    let mismatch = |detail: &str| added(other_result("record", detail), &context);
    check_row(&function.columns, types, mismatch)
}

/// The types of the last statement's columns against the columns of the function.
fn check_row(
    wanted: &[(String, SqlType)],
    found: &[SqlType],
    mismatch: impl Fn(&str) -> SqlError,
) -> SqlResult<()> {
    // The columns of a plain RECORD are known in a call only.
    if wanted.is_empty() {
        return Ok(());
    }
    if found.len() < wanted.len() {
        return Err(mismatch("Final statement returns too few columns."));
    }
    if found.len() > wanted.len() {
        return Err(mismatch("Final statement returns too many columns."));
    }

    for (at, (found, (_, ty))) in found.iter().zip(wanted).enumerate() {
        // The function converts its result as an assignment does.
        if !can_coerce(found.oid, ty.oid, CastContext::Assignment) {
            let (found, ty) = (types::sql_name(found.oid), types::sql_name(ty.oid));
            let detail =
                format!("Final statement returns {found} instead of {ty} at column {}.", at + 1);
            return Err(mismatch(&detail));
        }
    }
    Ok(())
}

fn without_place(mut error: SqlError) -> SqlError {
    error.position = None;
    error
}
