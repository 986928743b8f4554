//! One row on its way into a table: generated columns, constraints, key, index entries.

use super::table_error;
use super::unstored::reads_the_same;
use crate::errors::{ExecResult, shown};
use crate::state::Cx;
use plan::eval::{self, Env, eval_condition, eval_row};
use plan::logical::PolicyCheck;
use plan::physical::WriteTarget;
use schema::descriptor::{Index, Table};
use schema::large_values::DeferredValue;
use schema::layout::is_stored_alike;
use types::{Datum, Oid, Settings, SqlError, SqlResult, sqlstate};

/// Computes generated columns and checks everything that depends on the row alone. Its expressions may call
/// functions of users, which the session runs.
pub(super) async fn complete(
    target: &WriteTarget,
    row: &mut [Datum],
    cx: &mut Cx<'_>,
) -> ExecResult<()> {
    if cx.state.plan.awaited.is_empty() {
        return Ok(completed(target, row, &cx.state.env())?);
    }
    cx.evaluate_row(|env| completed(target, row, env)).await?;

    // What comes behind does not wait, so it finds these answers.
    cx.evaluate(|env| predicates(target, row, env)).await
}

/// The same for the successor of a row.
pub(super) async fn complete_changed(
    target: &WriteTarget,
    old: &[Datum],
    new: &mut [Datum],
    cx: &mut Cx<'_>,
) -> ExecResult<()> {
    if cx.state.plan.awaited.is_empty() {
        complete_from(target, Some(old), new, &cx.state.env())?;
    } else {
        cx.evaluate_row(|env| complete_from(target, Some(old), new, env)).await?;
    }
    Ok(())
}

/// Gives a row an id if an update takes it away from its [former key](schema::former_key), where another row may be.
pub(super) async fn leave_former_key(
    table: &Table,
    old: &[Datum],
    new: &mut [Datum],
    cx: &mut Cx<'_>,
) -> ExecResult<()> {
    if !table.has_former_key {
        return Ok(());
    }
    let position = |at: usize| table.position(table.key[at].column);
    let is_moved =
        (1..table.key.len()).filter_map(position).any(|at| !is_stored_alike(&old[at], &new[at]));
    if let Some(at) = position(0).filter(|at| is_moved && matches!(new[*at], Datum::Null)) {
        new[at] = Datum::Int8(cx.state.host.row_ids(table, 1).await?);
    }
    Ok(())
}

/// Expressions and conditions of indexes may call functions of users, too. What finds the entries of a row does not wait, so
/// the answers are asked for before.
pub(super) async fn know_entries(
    target: &WriteTarget,
    row: &[Datum],
    cx: &mut Cx<'_>,
) -> ExecResult<()> {
    if cx.state.plan.awaited.is_empty()
        || target.predicates.is_empty() && super::unstored::columns(target).next().is_none()
    {
        return Ok(());
    }
    cx.evaluate(|env| predicates(target, &super::unstored::filled(target, row, env)?, env)).await
}

/// The same for a row that a complete one replaces. Its answers may have displaced those about the new row.
pub(super) async fn know_replaced(
    target: &WriteTarget,
    old: &[Datum],
    new: &[Datum],
    cx: &mut Cx<'_>,
) -> ExecResult<()> {
    know_entries(target, old, cx).await?;
    know_entries(target, new, cx).await
}

fn predicates(target: &WriteTarget, row: &[Datum], env: &Env<'_>) -> SqlResult<()> {
    target.predicates.iter().try_for_each(|(_, e)| eval_row(e, row, env).map(drop))
}

/// Computes the generated columns.
fn generate(target: &WriteTarget, row: &mut [Datum], env: &Env<'_>) -> SqlResult<()> {
    for (position, expr) in &target.generated {
        row[*position] = eval_row(expr, &*row, env)?;
    }
    Ok(())
}

pub(super) fn completed(target: &WriteTarget, row: &mut [Datum], env: &Env<'_>) -> SqlResult<()> {
    complete_from(target, None, row, env)
}

/// What the `old` row stores for its indexes stays while the columns that it was computed from do.
fn complete_from(
    target: &WriteTarget,
    old: Option<&[Datum]>,
    row: &mut [Datum],
    env: &Env<'_>,
) -> SqlResult<()> {
    // The checks below read generated columns too.
    for (position, expr) in &target.generated {
        let column = &target.table.columns[*position];
        let is_kept = column.is_hidden && !column.is_unstored && !target.table.is_unfilled(column);
        row[*position] = match old.filter(|old| is_kept && reads_the_same(expr, old, row)) {
            Some(old) => old[*position].clone(),
            None => eval_row(expr, &*row, env)?,
        };
    }

    for (column, value) in target.table.columns.iter().zip(row.iter()) {
        if matches!(value, Datum::Null) && column.is_always_stored() {
            return Err(not_null(target, &column.name, row, env.settings));
        }
    }

    for (name, check) in &target.checks {
        // A CHECK is violated only if it is false: NULL passes.
        if matches!(eval_row(check, &*row, env)?, Datum::Bool(false)) {
            return Err(check_violation(target, name, row, env.settings));
        }
    }

    if !fits_partition(target, row, env)? {
        return Err(outside(target, row, env.settings));
    }
    Ok(())
}

/// Fails if a view WITH CHECK OPTION would not show a row as it was written to the table `holder`.
pub(super) async fn check_shown(
    target: &WriteTarget,
    mut row: Vec<Datum>,
    holder: Oid,
    cx: &mut Cx<'_>,
) -> ExecResult<()> {
    row.push(Datum::Oid(holder));
    for (view, check) in &target.view_checks {
        if !cx.evaluate(|env| eval_condition(check, row.as_slice(), env)).await? {
            return Err(outside_view(target, view, &row, cx.state.env().settings).into());
        }
    }
    Ok(())
}

fn outside_view(target: &WriteTarget, view: &str, row: &[Datum], settings: &Settings) -> SqlError {
    let message = format!("new row violates check option for view \"{view}\"");
    table_error(target, sqlstate::WITH_CHECK_OPTION_VIOLATION, message)
        .with_detail(failing_row(target, row, settings))
}

/// Fails if a policy does not let a row of this table pass.
pub(super) async fn check_policies(
    target: &WriteTarget,
    checks: &[PolicyCheck],
    row: &[Datum],
    cx: &mut Cx<'_>,
) -> ExecResult<()> {
    if checks.is_empty() {
        return Ok(());
    }
    let row = with_generated(target, row, cx).await?;
    check_policies_of("new", checks, (row, target.table.oid), cx).await
}

/// A row as policies read it: they come before [`complete`], and a partition may generate other values than its table.
pub(super) async fn with_generated(
    holder: &WriteTarget,
    row: &[Datum],
    cx: &mut Cx<'_>,
) -> ExecResult<Vec<Datum>> {
    let mut row = row.to_vec();
    cx.evaluate(|env| generate(holder, &mut row, env)).await?;
    Ok(row)
}

/// [`check_policies`] for a row [`with_generated`] columns, which messages call `new` or `target`.
pub(super) async fn check_policies_of(
    word: &str,
    checks: &[PolicyCheck],
    (mut row, holder): (Vec<Datum>, Oid),
    cx: &mut Cx<'_>,
) -> ExecResult<()> {
    row.push(Datum::Oid(holder));
    for check in checks {
        if !cx.evaluate(|env| eval_condition(&check.condition, row.as_slice(), env)).await? {
            return Err(violation(word, check).into());
        }
    }
    Ok(())
}

fn violation(word: &str, check: &PolicyCheck) -> SqlError {
    let policy = check.policy.as_ref().map(|name| format!(" \"{name}\""));
    let message = format!(
        "{word} row violates row-level security policy{}{} for table \"{}\"",
        policy.unwrap_or_default(),
        if check.using { " (USING expression)" } else { "" },
        check.table
    );
    SqlError::new(sqlstate::INSUFFICIENT_PRIVILEGE, message)
}

/// False when the bounds of a partition leave this row to another one.
pub(super) async fn is_member(
    target: &WriteTarget,
    row: &[Datum],
    cx: &mut Cx<'_>,
) -> ExecResult<bool> {
    if target.memberships.is_empty() {
        return Ok(true);
    }
    cx.evaluate(|env| fits_partition(target, row, env)).await
}

fn fits_partition(target: &WriteTarget, row: &[Datum], env: &Env<'_>) -> SqlResult<bool> {
    for membership in &target.memberships {
        let found = match &membership.key[..] {
            [part] => membership.partitions.find(&[eval_row(part, row, env)?])?,
            parts => membership.partitions.find(&eval::values(parts, row, env)?)?,
        };

        // A partition may be divided itself, and then the row has to fit at each level.
        if found != Some(membership.place) {
            return Ok(false);
        }
    }
    Ok(true)
}

fn outside(target: &WriteTarget, row: &[Datum], settings: &Settings) -> SqlError {
    let table = &target.table.name;
    let message = format!("new row for relation \"{table}\" violates partition constraint");
    table_error(target, sqlstate::CHECK_VIOLATION, message)
        .with_detail(failing_row(target, row, settings))
}

fn not_null(target: &WriteTarget, column: &str, row: &[Datum], settings: &Settings) -> SqlError {
    let table = &target.table.name;
    let message = format!(
        "null value in column \"{column}\" of relation \"{table}\" violates not-null constraint"
    );
    table_error(target, sqlstate::NOT_NULL_VIOLATION, message)
        .with_detail(failing_row(target, row, settings))
        .with_column(column)
}

fn check_violation(
    target: &WriteTarget,
    name: &str,
    row: &[Datum],
    settings: &Settings,
) -> SqlError {
    // Some constraints of other kinds are checked as conditions too.
    if let Some(own) = target.table.not_nulls().iter().find(|own| own.name == name) {
        return not_null(target, &own.column.name, row, settings);
    }
    if let Some(index) = target.table.indexes.iter().find(|own| own.has_period && own.name == name)
    {
        return super::empty_period(&target.table, index);
    }

    let table = &target.table.name;
    let message = format!("new row for relation \"{table}\" violates check constraint \"{name}\"");
    table_error(target, sqlstate::CHECK_VIOLATION, message)
        .with_detail(failing_row(target, row, settings))
        .with_constraint(name)
}

/// Longest value that details show.
const SHOWN_BYTES: usize = 64;

fn failing_row(target: &WriteTarget, row: &[Datum], settings: &Settings) -> String {
    let columns = target.table.columns.iter().zip(row).filter(|(c, _)| c.is_visible());
    let texts: Vec<String> = columns
        .map(|(column, value)| match DeferredValue::of(value) {
            _ if column.is_virtual => "virtual".to_owned(),
            Some(deferred) => shown(&deferred.digest_value(), column.ty, settings),
            None => shortened(shown(value, column.ty, settings)),
        })
        .collect();
    format!("Failing row contains ({}).", texts.join(", "))
}

pub(super) fn shortened(text: String) -> String {
    // PostgreSQL shortens long values here too.
    match text.len() > SHOWN_BYTES {
        true => format!("{}...", &text[..text.floor_char_boundary(SHOWN_BYTES)]),
        false => text,
    }
}

/// Does a row belong to an index? Partial indexes hold only rows that satisfy their predicate.
pub(super) fn belongs(
    target: &WriteTarget,
    index: &Index,
    row: &[Datum],
    env: &Env<'_>,
) -> SqlResult<bool> {
    match target.predicates.iter().find(|(id, _)| *id == index.id) {
        None => Ok(true),
        Some((_, predicate)) => eval_condition(predicate, row, env),
    }
}
