//! Trigger functions: what they know, and the row that they return.

use super::compile::TRIGGER_VARIABLES;
use super::frame::converted;
use super::returns::{ResultType, other_type, other_width};
use super::{Interpreter, SessionProgram, current_view};
use crate::resolve::statement_context::StatementContext;
use crate::routine::row_functions::{is_in_new_table, xid};
use crate::state::session_state::SessionState;
use crate::transaction::Transaction;
use catalog::{Function, Trigger, TriggerTiming};
use executor::{ExecError, Firing, TriggerEvent};
use plan::{CatalogView, HostFunction};
use std::sync::{Arc, LazyLock};
use types::{Array, Datum, Record, Settings, SqlError, SqlResult, SqlType, oid, sqlstate};

/// Places of the variables: `found` comes first.
const NEW: usize = 1;
const OLD: usize = 2;

/// The types of each trigger's call.
static TRIGGER_CALL: LazyLock<HostFunction> =
    LazyLock::new(|| HostFunction::new("", "", &[], SqlType::new(oid::TRIGGER)));

/// Runs a trigger.
pub(crate) async fn run_trigger(
    shared: &Arc<SessionState>,
    transaction: &mut Transaction,
    function: &Arc<Function>,
    firing: &Firing<'_>,
) -> SqlResult<Option<Arc<Record>>> {
    let view = current_view(shared, transaction);
    let mut own = SessionProgram::take(
        &mut transaction.functions,
        &view,
        &TRIGGER_CALL,
        function,
        firing.relation,
    )?;

    // The code returns a row of the table, or NULL.
    let (program, wanted) = (own.resolved.program.clone(), ResultType::only(oid::RECORD));
    let mut interpreter = Interpreter::new(shared, transaction, (&program, &mut own), wanted);
    let row = returned_row(&mut interpreter, firing, &view).await;
    drop(interpreter);
    own.give_back(&mut transaction.functions);
    row
}

async fn returned_row(
    interpreter: &mut Interpreter<'_>,
    firing: &Firing<'_>,
    view: &StatementContext,
) -> SqlResult<Option<Arc<Record>>> {
    set_rows(interpreter, firing, view);
    if interpreter.program.may_name_system_columns {
        Box::pin(set_system_columns(interpreter, firing, view)).await?;
    }

    // Behind OLD stand TG_NAME and the others.
    for (at, _) in interpreter.program.may_name_trigger.iter().enumerate().filter(|(_, may)| **may)
    {
        interpreter.frame.values[OLD + 1 + at] = variable(TRIGGER_VARIABLES[at].0, firing);
    }

    if !interpreter.body().await? {
        return Err(interpreter.no_return("trigger procedure"));
    }
    let value = std::mem::replace(&mut interpreter.frame.returned.0, Datum::Null);

    // The result of other triggers means nothing.
    let decides = firing.trigger.is_for_rows && firing.trigger.timing != TriggerTiming::After;
    match value {
        Datum::Record(record) if decides => {
            // A DELETE has no new row, so its old one tells the columns of the table.
            let given = firing.new.as_ref().or(firing.old.as_ref());
            let wanted = given.map_or(&record.row_type, |given| &given.row_type);
            interpreter.doing = "during function exit";
            interpreter.line = 0;
            check(&record, wanted).map_err(|error| interpreter.told(error))?;
            let fitted = fitted(&record, wanted, &interpreter.settings);
            fitted.map(Some).map_err(|error| interpreter.told(error))
        }
        _ => Ok(None),
    }
}

/// The type of the table's rows. Another transaction may have changed its columns since the statement was
/// planned; the rows are plain records then.
fn type_of_rows(view: &StatementContext, firing: &Firing<'_>) -> Option<SqlType> {
    let own = view.row_type(firing.relation)?;
    let is_current = types::fields_of(own) == firing.row_type;
    is_current.then(|| SqlType::new(own))
}

/// The row that is going to be written. Triggers BEFORE it do not see its generated columns: those are computed
/// from what the triggers have made of the row.
fn new_row(firing: &Firing<'_>, view: &StatementContext) -> Option<Arc<Record>> {
    let mut new = firing.new.clone()?;
    if firing.trigger.timing == TriggerTiming::Before
        && let Some(table) = view.catalog.table(firing.relation)
    {
        let columns = table.visible_columns().enumerate();
        for (at, _) in columns.filter(|(_, column)| column.generated.is_some()) {
            if let Some(value) = Arc::make_mut(&mut new).values.get_mut(at) {
                *value = Datum::Null;
            }
        }
    }
    Some(new)
}

/// Gives NEW and OLD their values.
fn set_rows(interpreter: &mut Interpreter<'_>, firing: &Firing<'_>, view: &StatementContext) {
    // All rows of a plan have the same fields, and the type of a wide table takes long to find.
    let fields = firing.row_type.as_ref().map(Arc::as_ptr);
    let known = &mut interpreter.own.type_of_rows;
    known.take_if(|(own, _)| own.as_ref().map(Arc::as_ptr) != fields);
    let ty = known.get_or_insert_with(|| (firing.row_type.clone(), type_of_rows(view, firing))).1;

    let frame = &mut interpreter.frame;
    let row = |row: Option<Arc<Record>>| row.map_or(Datum::Null, Datum::Record);
    frame.values[NEW] = row(new_row(firing, view));
    frame.values[OLD] = row(firing.old.clone());

    // NEW and OLD have the columns of the table even when there is no row.
    for variable in [NEW, OLD] {
        let shape = frame.shape_mut(variable);
        shape.row_type.clone_from(&firing.row_type);
        shape.held = ty;
    }
}

/// Gives OLD and NEW their system columns. A row that is not stored, or not yet, has no place and no transaction.
async fn set_system_columns(
    interpreter: &mut Interpreter<'_>,
    firing: &Firing<'_>,
    view: &StatementContext,
) -> SqlResult<()> {
    let none = || Box::new([const { Datum::Null }; 4]);
    let (mut old, mut new) = (none(), none());
    let table = Datum::Oid(firing.relation);
    if firing.new.is_some() {
        new[0] = table.clone();
    }

    // The transaction has locked the old row, and written the new one.
    if let Some(system) = &firing.system {
        let own = xid(view, interpreter.transaction).await.map_err(|error| match error {
            ExecError::Sql(error) => error,
            other => SqlError::internal(other.to_string()),
        })?;
        if firing.old.is_some() {
            let is_own = matches!(system.old_xmin, Datum::Null)
                || is_in_new_table(view, &system.old_ctid, interpreter.transaction);
            let xmin = if is_own { &own } else { &system.old_xmin };
            *old = [table.clone(), system.old_ctid.clone(), xmin.clone(), own.clone()];
        }
        if !matches!(system.new_ctid, Datum::Null) {
            *new = [table, system.new_ctid.clone(), own, Datum::Oid(0)];
        }
    }
    interpreter.frame.shape_mut(OLD).system = Some(old);
    interpreter.frame.shape_mut(NEW).system = Some(new);
    Ok(())
}

/// Runs the function of an event trigger.
pub(crate) async fn run_event(
    shared: &Arc<SessionState>,
    transaction: &mut Transaction,
    function: &Arc<Function>,
    event: &str,
    tag: &str,
) -> SqlResult<()> {
    let view = current_view(shared, transaction);
    let called = HostFunction::new("", &function.name, &[], SqlType::new(oid::EVENT_TRIGGER));
    let mut own = SessionProgram::take(&mut transaction.functions, &view, &called, function, 0)?;
    let (program, wanted) = (own.resolved.program.clone(), ResultType::only(oid::VOID));
    let mut interpreter = Interpreter::new(shared, transaction, (&program, &mut own), wanted);

    // Behind FOUND stand TG_EVENT and TG_TAG.
    interpreter.frame.set_text(1, event);
    interpreter.frame.set_text(2, tag);
    interpreter.body().await.map(|_| ())
}

/// The value of one of [`TRIGGER_VARIABLES`].
fn variable(name: &str, firing: &Firing<'_>) -> Datum {
    let trigger = firing.trigger;
    let text = match name {
        "tg_relid" => return Datum::Oid(firing.relation),
        "tg_nargs" => return Datum::Int4(trigger.arguments.len() as i32),
        "tg_argv" => return arguments_of(trigger),
        "tg_name" => &trigger.name,
        "tg_when" => match trigger.timing {
            TriggerTiming::Before => "BEFORE",
            TriggerTiming::After => "AFTER",
            TriggerTiming::InsteadOf => "INSTEAD OF",
        },
        "tg_level" if trigger.is_for_rows => "ROW",
        "tg_level" => "STATEMENT",
        "tg_op" => match firing.event {
            TriggerEvent::Insert => "INSERT",
            TriggerEvent::Update => "UPDATE",
            TriggerEvent::Delete => "DELETE",
            TriggerEvent::Truncate => "TRUNCATE",
        },
        "tg_table_schema" => firing.schema,
        // `tg_relname` is the old name of `tg_table_name`.
        _ => firing.name,
    };
    Datum::Text(text.into())
}

/// The value of TG_ARGV.
fn arguments_of(trigger: &Trigger) -> Datum {
    let values = trigger.arguments.iter().map(|argument| Datum::Text(argument.as_str().into()));
    let mut arguments = Array::one_dimensional(oid::TEXT, values.collect());

    // They are counted from 0.
    arguments.dimensions.iter_mut().for_each(|dimension| dimension.lower_bound = 0);
    Datum::Array(arguments.into())
}

/// A row that a trigger returns has the columns of its table.
fn check(record: &Record, wanted: &Arc<types::RowType>) -> SqlResult<()> {
    let found = &record.row_type;

    // Only the types count: the fields may have other names.
    let is_same = Arc::ptr_eq(found, wanted)
        || found.fields.len() == wanted.fields.len()
            && found.fields.iter().zip(&wanted.fields).all(|(a, b)| a.ty.oid == b.ty.oid);
    if is_same {
        return Ok(());
    }

    let message = "returned row structure does not match the structure of the triggering table";
    let error = SqlError::new(sqlstate::DATATYPE_MISMATCH, message);
    if found.fields.len() != wanted.fields.len() {
        return Err(error.with_detail(other_width(found.fields.len(), wanted.fields.len())));
    }

    let pairs = found.fields.iter().zip(&wanted.fields).enumerate();
    let different = pairs.into_iter().find(|(_, (a, b))| a.ty.oid != b.ty.oid);
    Err(match different {
        Some((at, (found, wanted))) => error.with_detail(other_type(found.ty, wanted.ty, at + 1)),
        None => error,
    })
}

/// A row of the right types with the lengths and precisions of the table's columns.
fn fitted(
    record: &Arc<Record>,
    wanted: &Arc<types::RowType>,
    settings: &Settings,
) -> SqlResult<Arc<Record>> {
    if Arc::ptr_eq(&record.row_type, wanted) {
        return Ok(record.clone());
    }

    let fields = record.fields().zip(&wanted.fields);
    let values = fields.map(|((from, value), to)| match from.ty == to.ty {
        true => Ok(value.clone()),
        false => converted(value.clone(), from.ty, to.ty, settings),
    });
    Ok(Arc::new(Record { row_type: wanted.clone(), values: values.collect::<SqlResult<_>>()? }))
}
