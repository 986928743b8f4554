//! Triggers: functions that run for the rows that a statement writes.

use super::{Deep, Entry, columns, plpgsql};
use crate::resolve::statement_context::{StatementContext, make_view};
use crate::routine::functions::own_settings;
use crate::state::session_state::SessionState;
use crate::transaction::Transaction;
use catalog::large_values::DeferredValue;
use catalog::layout::is_stored_alike;
use catalog::{Column, FunctionVolatility, Header, Oid, Table, TableKind, TriggerTiming};
use executor::{ExecError, Firing, TransitionRows, TransitionTables, TriggerEvent, TxnOwner};
use plan::trigger_fields::named_fields;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use types::{Record, SqlError, SqlResult, SqlType, sqlstate};

/// OIDs of the tables that a trigger names by REFERENCING; no object of the catalog has them.
const OLD_TABLE: Oid = Oid::MAX - 1;
const NEW_TABLE: Oid = Oid::MAX - 2;

/// `suppress_redundant_updates_trigger`, whose code is here.
pub const SUPPRESS_REDUNDANT_UPDATES: Oid = 1291;

/// Rows of a table.
type Rows = Arc<TransitionRows>;

/// The rows that a statement has changed, as tables in the code of its trigger.
pub(crate) struct Transition {
    /// The table that they belong to.
    relation: Oid,
    tables: Vec<(Arc<Table>, Rows)>,
}

impl Transition {
    fn new(firing: &Firing<'_>) -> Option<Arc<Transition>> {
        let TransitionTables { row_type, old, new } = &firing.tables;

        // A trigger without REFERENCING has no such rows.
        let row_type = row_type.as_ref()?;
        let trigger = firing.trigger;
        let named = [
            (OLD_TABLE, trigger.old_table.as_ref(), old),
            (NEW_TABLE, trigger.new_table.as_ref(), new),
        ];

        let fields = columns::of_row(row_type);
        let table = |(oid, name, rows): (Oid, Option<&String>, &Rows)| {
            Some((Arc::new(table_of(oid, name?, &fields)), rows.clone()))
        };

        let tables: Vec<_> = named.into_iter().filter_map(table).collect();
        let relation = firing.relation;
        (!tables.is_empty()).then(|| Arc::new(Transition { relation, tables }))
    }

    /// The table of a name, and the one whose rows it has.
    pub(crate) fn named(&self, name: &str) -> Option<(&Arc<Table>, Oid)> {
        let (table, _) = self.tables.iter().find(|(table, _)| table.name == name)?;
        Some((table, self.relation))
    }

    pub(crate) fn is_table(table: &Table) -> bool {
        [OLD_TABLE, NEW_TABLE].contains(&table.oid)
    }

    /// The rows of a table, by its name: the plan may have been made for another trigger of the same function.
    pub(crate) fn rows(&self, table: &Table) -> Option<&Rows> {
        let (_, rows) = self.tables.iter().find(|(known, _)| known.name == table.name)?;
        Transition::is_table(table).then_some(rows)
    }
}

fn table_of(oid: Oid, name: &str, fields: &[(String, SqlType)]) -> Table {
    let mut table = Table::new(Header::new(oid, 0, name.to_owned()), TableKind::Virtual);
    let columns = (1i16..).zip(fields);
    table.columns = columns.map(|(at, (name, ty))| Column::new(at as u32, at, name, *ty)).collect();
    table
}

/// **No code reads a deferred value.** The plan has left out the large values that the function did not name then.
fn check_deferred_values(firing: &Firing<'_>, function: &catalog::Function) -> SqlResult<()> {
    let fields = firing.old.iter().flat_map(|row| row.fields());
    let mut unread = fields.filter(|(_, value)| DeferredValue::of(value).is_some()).peekable();
    if unread.peek().is_none() {
        return Ok(());
    }

    match named_fields(&function.language, &function.body) {
        Some(named)
            if unread.all(|(field, _)| !named.iter().any(|own| own.may_be(&field.name))) =>
        {
            Ok(())
        }
        _ => Err(crate::state::errors::catalog_changed()),
    }
}

/// Runs a trigger. Answers the row that it returns.
pub async fn fire(
    view: &StatementContext,
    firing: &Firing<'_>,
    txn: &mut dyn TxnOwner,
) -> Result<Option<Arc<Record>>, ExecError> {
    let shared = &view.shared;
    // The row goes on as if the trigger had returned it. For an AFTER trigger, the role at the time of the write has decided.
    if firing.trigger.timing != catalog::TriggerTiming::After
        && !firing.trigger.firing.fires(view.is_replica())
    {
        return Ok(firing.new.clone().or_else(|| firing.old.clone()));
    }

    // This function has no code in PL/pgSQL.
    if firing.trigger.function == SUPPRESS_REDUNDANT_UPDATES {
        return suppress_redundant_update(firing).map_err(ExecError::from);
    }

    let known = view.catalog.function(firing.trigger.function).cloned();
    let Some(function) = known.or_else(|| plpgsql::built_in::trigger(firing.trigger.function))
    else {
        return Err(SqlError::internal("the function of a trigger is gone").into());
    };

    check_deferred_values(firing, &function)?;
    let settings = own_settings(&function);

    // Only a volatile function sees what the statement has written so far.
    let is_fresh = function.volatility == FunctionVolatility::Volatile;

    let owner = match function.is_security_definer {
        true => Some(function.owner),
        false => view.trigger_author(firing.trigger)?,
    };
    let entry = Entry {
        name: &function.name,
        catalog: &view.catalog,
        settings,
        owner,
        is_procedure: false,
        is_fresh,
    };

    let mut transaction = entry.enter(shared, txn)?;
    transaction.transition = Transition::new(firing);

    // `pg_trigger_depth()` shows this.
    let depth = shared.trigger_depth.fetch_add(1, Ordering::Relaxed);

    // ALTER TABLE and DROP TABLE fail for this table while its trigger runs.
    transaction.firing.push(firing.relation);

    let run = plpgsql::run_trigger(shared, &mut transaction, &function, firing);
    let result = Deep::new(Box::pin(run)).await;

    // This is done after an error, too: a handler may let the statement go on.
    transaction.firing.pop();
    shared.trigger_depth.store(depth, Ordering::Relaxed);
    Ok(result?)
}

/// Runs the function of an event trigger. `event` and `tag`: when, and for which command.
pub(crate) async fn fire_event(
    shared: &Arc<SessionState>,
    tx: &mut Transaction,
    function: Oid,
    event: &str,
    tag: &str,
) -> SqlResult<()> {
    // The transaction may have made or replaced the function itself.
    let catalog = make_view(shared, Some(tx)).catalog;
    let Some(function) = catalog.function(function).cloned() else {
        return Err(SqlError::internal("the function of an event trigger is gone"));
    };

    // The function runs with the parameters of its own SET clauses.
    let settings = own_settings(&function);

    let entry = Entry {
        name: &function.name,
        catalog: &catalog,
        settings,
        owner: function.is_security_definer.then_some(function.owner),
        is_procedure: false,
        is_fresh: true,
    };

    let mut transaction = entry.enter_in_command(shared, tx)?;
    let run = plpgsql::run_event(shared, &mut transaction, &function, event, tag);
    Deep::new(Box::pin(run)).await
}

/// Leaves a row alone that an update would not change.
fn suppress_redundant_update(firing: &Firing<'_>) -> SqlResult<Option<Arc<Record>>> {
    let trigger = firing.trigger;
    let problem = match (&firing.old, &firing.new) {
        _ if firing.event != TriggerEvent::Update => "must be called on update",
        _ if trigger.timing != TriggerTiming::Before => "must be called before update",
        (Some(old), Some(new)) => {
            // Without a row, the update of this row is left out.
            let is_same =
                old.values.iter().zip(&new.values).all(|(old, new)| is_stored_alike(old, new));
            return Ok((!is_same).then(|| new.clone()));
        }
        _ => "must be called for each row",
    };

    let message = format!("suppress_redundant_updates_trigger: {problem}");
    Err(SqlError::new(sqlstate::E_R_I_E_TRIGGER_PROTOCOL_VIOLATED, message))
}
