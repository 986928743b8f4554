//! Triggers.
//!
//! Those that run before a row is written decide what is written, or that it is not. Those that run
//! afterwards stand in the queue of the statement, among what foreign keys have to say (`foreign`), so
//! that they see all that it has done.

use super::foreign::{Event, References, precedes_keys};
use super::row::is_member;
use super::system_columns;
use super::transition_rows::TransitionRows;
use crate::errors::ExecResult;
use crate::host::{Firing, TriggerEvent};
use crate::state::Cx;
use base::Key;
use plan::eval::eval_condition;
use plan::expr::Expr;
use plan::physical::{TargetTriggers, WriteTarget};
use schema::{Trigger, TriggerTiming};
use std::sync::{Arc, LazyLock};
use types::{Datum, RowType, SqlError, sqlstate};

/// All rows that a statement has changed, for triggers that ask for them: before and after.
#[derive(Clone)]
pub struct TransitionTables {
    pub row_type: Option<Arc<RowType>>,
    pub old: Arc<TransitionRows>,
    pub new: Arc<TransitionRows>,
}

/// Shared, so that a trigger without them allocates none.
static NO_TABLES: LazyLock<TransitionTables> =
    LazyLock::new(|| TransitionTables { row_type: None, old: Arc::default(), new: Arc::default() });

impl Default for TransitionTables {
    fn default() -> TransitionTables {
        NO_TABLES.clone()
    }
}

/// A row that was written: as it was, and as it is.
pub(super) type TriggerRow = (Option<Vec<Datum>>, Option<Vec<Datum>>);

/// What a statement does to a table: the event, and the positions of assigned columns.
#[derive(Clone, Copy)]
pub(super) struct TriggerOp<'a> {
    pub event: TriggerEvent,
    pub assigned: &'a [usize],
}

impl TriggerOp<'_> {
    pub(super) const INSERT: TriggerOp<'static> =
        TriggerOp { event: TriggerEvent::Insert, assigned: &[] };
    pub(super) const UPDATE: TriggerOp<'static> =
        TriggerOp { event: TriggerEvent::Update, assigned: &[] };
    pub(super) const DELETE: TriggerOp<'static> =
        TriggerOp { event: TriggerEvent::Delete, assigned: &[] };

    /// An update of the columns at these positions.
    pub(super) fn update(assigned: &[usize]) -> TriggerOp<'_> {
        TriggerOp { event: TriggerEvent::Update, assigned }
    }
}

/// The triggers that run at a time, by their places.
fn triggers_at<'a>(
    triggers: &'a TargetTriggers,
    target: &'a WriteTarget,
    timing: TriggerTiming,
    is_for_rows: bool,
    trigger_op: TriggerOp<'a>,
) -> impl Iterator<Item = (usize, &'a Trigger, Option<&'a Expr>)> {
    // `UPDATE OF a, b` asks for assignments to these columns, whether or not they change the
    // values.
    let is_assigned = move |trigger: &Trigger| {
        let column = |at: &usize| target.table.columns.get(*at).map(|column| column.id);
        trigger.columns.is_empty()
            || trigger_op.event != TriggerEvent::Update
            || trigger_op.assigned.iter().filter_map(column).any(|id| trigger.columns.contains(&id))
    };

    let runs = move |trigger: &Trigger| {
        (trigger.timing, trigger.is_for_rows) == (timing, is_for_rows)
            && trigger_op.event.is_of(trigger)
            && is_assigned(trigger)
    };
    let list = triggers.list.iter().enumerate().filter(move |(_, (trigger, _))| runs(trigger));
    list.map(|(at, (trigger, condition))| (at, trigger, condition.as_ref()))
}

/// Whether the condition of a trigger holds for a row.
async fn holds(
    trigger: &Trigger,
    condition: Option<&Expr>,
    old: Option<&[Datum]>,
    new: Option<&[Datum]>,
    width: usize,
    cx: &mut Cx<'_>,
) -> ExecResult<bool> {
    let Some(condition) = condition else { return Ok(true) };
    cx.state.host.admit_condition(trigger, condition)?;

    // WHEN reads OLD in front of NEW. A row that does not exist is NULL.
    let mut both = Vec::with_capacity(2 * width);
    for row in [old, new] {
        match row {
            Some(row) => both.extend_from_slice(row),
            None => both.resize(both.len() + width, Datum::Null),
        }
    }
    cx.evaluate(|env| eval_condition(condition, &both[..], env)).await
}

/// Runs the triggers BEFORE a statement.
pub(super) async fn before_statement(
    target: &WriteTarget,
    trigger_op: TriggerOp<'_>,
    cx: &mut Cx<'_>,
) -> ExecResult<()> {
    let Some(triggers) = &target.triggers else { return Ok(()) };
    if !cx.state.references.begins(target.table.oid, trigger_op.event) {
        return Ok(());
    }

    for (_, trigger, condition) in
        triggers_at(triggers, target, TriggerTiming::Before, false, trigger_op)
    {
        if holds(trigger, condition, None, None, target.table.columns.len(), cx).await? {
            let firing = Firing::new(target, trigger, trigger_op.event);
            let host = cx.state.host.clone();
            host.fire(&firing, cx.txn).await?;
        }
    }
    Ok(())
}

/// Runs the triggers BEFORE a row is written. Answers the row that is to be written, an empty one where
/// a row goes; `None` if nothing is to happen.
pub(super) async fn before_row(
    target: &WriteTarget,
    trigger_op: TriggerOp<'_>,
    old: Option<&[Datum]>,
    mut new: Option<Vec<Datum>>,
    cx: &mut Cx<'_>,
) -> ExecResult<Option<Vec<Datum>>> {
    let Some(triggers) = &target.triggers else { return Ok(Some(new.unwrap_or_default())) };
    let width = target.table.columns.len();

    if let Some(old) = old {
        system_columns::note_replaced(target, old, cx).await?;
    }

    // The triggers of a view run in place of the change.
    let timing = if triggers.is_instead { TriggerTiming::InsteadOf } else { TriggerTiming::Before };
    for (_, trigger, condition) in triggers_at(triggers, target, timing, true, trigger_op) {
        if !holds(trigger, condition, old, new.as_deref(), width, cx).await? {
            continue;
        }

        let firing = Firing {
            old: old.map(|row| triggers.record(row)),
            new: new.as_deref().map(|row| triggers.record(row)),
            system: system_columns::before(target, old, cx).await?,
            ..Firing::new(target, trigger, trigger_op.event)
        };
        let host = cx.state.host.clone();

        // A function that returns NULL prevents the change, and no further trigger runs.
        let Some(written) = host.fire(&firing, cx.txn).await? else { return Ok(None) };
        if let Some(new) = &mut new {
            for (at, value) in triggers.positions.iter().zip(&written.values) {
                new[*at] = value.clone();
            }

            // A trigger of the partitioned table may not send the row elsewhere.
            let is_own = target.table.triggers.iter().any(|own| own.oid == trigger.oid);
            if trigger_op.event == TriggerEvent::Insert
                && !is_own
                && !is_member(target, new, cx).await?
            {
                return Err(moved_on(&firing).into());
            }
        }
    }

    Ok(Some(new.unwrap_or_default()))
}

fn moved_on(firing: &Firing<'_>) -> SqlError {
    let message = "moving row to another partition during a BEFORE FOR EACH ROW trigger is not \
                   supported";
    SqlError::not_supported(message).with_detail(format!(
        "Before executing trigger \"{}\", the row was to be in partition \"{}.{}\".",
        firing.trigger.name, firing.schema, firing.name
    ))
}

/// A row that a function of the statement has changed meanwhile cannot be written by the statement too:
/// one of both changes would be lost.
pub(super) fn check_untouched(key: &Key, trigger_op: TriggerOp<'_>, cx: &Cx<'_>) -> ExecResult<()> {
    if !cx.txn.is_changed_by_function(key) {
        return Ok(());
    }
    Err(already_modified(trigger_op.event).into())
}

pub(super) fn already_modified(event: TriggerEvent) -> SqlError {
    let done = if event == TriggerEvent::Delete { "deleted" } else { "updated" };
    let message = format!(
        "tuple to be {done} was already modified by an operation triggered by the current command"
    );
    let hint = "Consider using an AFTER trigger instead of a BEFORE trigger to propagate changes to \
                other rows.";
    SqlError::new(sqlstate::TRIGGERED_DATA_CHANGE_VIOLATION, message).with_hint(hint)
}

/// Notes which triggers run AFTER these rows were written, and after the whole statement. Each kind of
/// change has its own rows.
pub(super) async fn note_after(
    target: &Arc<WriteTarget>,
    changes: &[(TriggerOp<'_>, &[TriggerRow])],
    cx: &mut Cx<'_>,
) -> ExecResult<()> {
    let Some(triggers) = &target.triggers else { return Ok(()) };

    let is_whole = triggers.list.iter().any(|(trigger, _)| !trigger.is_for_rows);
    if !is_whole && !wants_tables(triggers) {
        for (trigger_op, written) in changes {
            note_rows(target, *trigger_op, written, cx).await?;
        }
        return Ok(());
    }

    // A MERGE may insert, update and delete. Each of these has its own transition tables.
    let references = &mut cx.state.references;
    let tables = changes.iter().map(|(trigger_op, written)| {
        gather(target, trigger_op.event, written, references);
        let tables = references.take_gathered(target, trigger_op.event);
        match is_whole {
            true => references.joined((target.table.oid, trigger_op.event), tables),
            false => tables,
        }
    });
    let tables: Vec<_> = tables.collect();

    for ((trigger_op, written), tables) in changes.iter().zip(&tables) {
        note_each(target, *trigger_op, written, tables, cx).await?;
    }

    // PostgreSQL runs the triggers for the statement after those for its rows.
    for ((trigger_op, _), tables) in changes.iter().zip(&tables) {
        note_statement(target, triggers, *trigger_op, tables, cx).await?;
    }
    Ok(())
}

/// Notes which triggers run AFTER some of a statement's rows. Its last rows go to [`note_after`].
pub(super) async fn note_rows(
    target: &Arc<WriteTarget>,
    trigger_op: TriggerOp<'_>,
    written: &[TriggerRow],
    cx: &mut Cx<'_>,
) -> ExecResult<()> {
    gather(target, trigger_op.event, written, &mut cx.state.references);
    note_each(target, trigger_op, written, &NO_TABLES, cx).await
}

async fn note_each(
    target: &Arc<WriteTarget>,
    trigger_op: TriggerOp<'_>,
    written: &[TriggerRow],
    tables: &TransitionTables,
    cx: &mut Cx<'_>,
) -> ExecResult<()> {
    let Some(triggers) = &target.triggers else { return Ok(()) };
    let (width, is_replica) = (target.table.columns.len(), cx.state.host.is_replica());
    for (old, new) in written {
        let system = system_columns::after(target, (old.as_deref(), new.as_deref()), cx)?;
        let mut unreleased = old.as_deref();
        for (at, trigger, condition) in
            triggers_at(triggers, target, TriggerTiming::After, true, trigger_op)
        {
            if let Some(old) = unreleased.take_if(|_| !precedes_keys(trigger)) {
                cx.state.references.release_row(target, trigger_op.event, old);
            }
            if !trigger.firing.fires(is_replica)
                || !holds(trigger, condition, old.as_deref(), new.as_deref(), width, cx).await?
            {
                continue;
            }

            // A constraint trigger may wait for the end of the transaction.
            let is_deferred = cx.state.host.is_deferred(trigger.constraint_timing());
            let event = Event::Fired {
                role: queued_role(is_deferred, cx),
                target: target.clone(),
                number: at,
                event: trigger_op.event,
                old: old.as_deref().map(|row| triggers.record(row)),
                new: new.as_deref().map(|row| triggers.record(row)),
                system: system.clone(),
                tables: tables.clone(),
            };
            cx.state.references.note(event, is_deferred);
        }
        if let Some(old) = unreleased {
            cx.state.references.release_row(target, trigger_op.event, old);
        }
    }
    Ok(())
}

/// The role can have changed by the time that a deferred trigger runs, or one that a foreign key's action has queued.
fn queued_role(is_deferred: bool, cx: &Cx<'_>) -> Option<types::Oid> {
    (is_deferred || cx.state.references.is_action).then(|| cx.state.host.trigger_role()).flatten()
}

/// True if a trigger sees all rows of the statement at once.
fn wants_tables(triggers: &TargetTriggers) -> bool {
    triggers.list.iter().any(|(own, _)| own.old_table.is_some() || own.new_table.is_some())
}

/// Notes which triggers run AFTER the whole statement.
async fn note_statement(
    target: &Arc<WriteTarget>,
    triggers: &TargetTriggers,
    trigger_op: TriggerOp<'_>,
    tables: &TransitionTables,
    cx: &mut Cx<'_>,
) -> ExecResult<()> {
    let width = target.table.columns.len();

    for (number, trigger, condition) in
        triggers_at(triggers, target, TriggerTiming::After, false, trigger_op)
    {
        if trigger.firing.fires(cx.state.host.is_replica())
            && holds(trigger, condition, None, None, width, cx).await?
        {
            let (target, tables) = (target.clone(), tables.clone());
            let (event, old, new, system) = (trigger_op.event, None, None, None);
            let role = queued_role(false, cx);
            cx.state.references.now(Event::Fired {
                role,
                target,
                number,
                event,
                old,
                new,
                system,
                tables,
            });
        }
    }
    Ok(())
}

/// Adds rows to the transition tables, if a trigger wants them.
pub(super) fn gather(
    target: &Arc<WriteTarget>,
    event: TriggerEvent,
    written: &[TriggerRow],
    references: &mut References,
) {
    let Some(triggers) = target.triggers.as_ref().filter(|triggers| wants_tables(triggers)) else {
        return;
    };
    let tables = references.gathered(target, event);
    tables.row_type = Some(triggers.row_type.clone());
    for (old, new) in written {
        for (row, table) in [(old, &mut tables.old), (new, &mut tables.new)] {
            row.iter().for_each(|row| Arc::make_mut(table).push(triggers.shown(row)));
        }
    }
}
