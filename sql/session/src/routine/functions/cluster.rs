//! Cluster commands as SQL functions: split, move, transfer.

use super::{id_arg, void};
use crate::resolve::statement_context::StatementContext;
use crate::state::errors;
use base::api::RangeOp;
use base::api::admin::TransferLeaderRequest;
use base::{Key, NodeId, RangeId, layout};
use catalog::Table;
use catalog::layout::key_bounds;
use txn::MoveError;
use types::{Datum, Oid, SqlError, SqlResult, SqlType, sqlstate};

/// `sharddb.split_table(table, value…)`: splits in front of one primary key, of which the first
/// columns are given. Returns the new range, NULL when a range starts there already.
pub(super) async fn split_table(
    view: &StatementContext,
    table: Oid,
    at: &[Datum],
) -> SqlResult<Datum> {
    let table =
        view.catalog.table(table).cloned().ok_or_else(|| {
            SqlError::new(sqlstate::WRONG_OBJECT_TYPE, "only tables can be split")
        })?;
    let values = key_values(view, &table, at)?;

    // Each hash bucket is split, and the last new range is returned.
    let mut new = Datum::Null;
    for key in key_bounds(&table, layout::PRIMARY_INDEX, &values)? {
        if let range @ Datum::Int8(_) = split(view, &key).await? {
            new = range;
        }
    }
    Ok(new)
}

/// Converts arguments to the types of the first columns of a primary key.
pub(super) fn key_values(
    view: &StatementContext,
    table: &Table,
    at: &[Datum],
) -> SqlResult<Vec<Datum>> {
    if at.is_empty() || at.len() > table.key.len() {
        return Err(wrong_key_length(table, at.len()));
    }

    let settings = view.shared.settings();
    let mut values = Vec::with_capacity(at.len());
    for (value, part) in at.iter().zip(&table.key) {
        let column = table.column(part.column);
        let column = column.ok_or_else(|| SqlError::internal("a key without its column"))?;

        // The values may be of any type whose text the column can read.
        let text = types::text::to_string(value, type_of(value), &settings);
        values.push(types::text::parse(column.ty, &text, &settings)?);
    }

    Ok(values)
}

fn wrong_key_length(table: &Table, given: usize) -> SqlError {
    let (name, columns) = (&table.name, table.key.len());
    let message =
        format!("table \"{name}\" has {columns} primary key columns, {given} values are given");
    SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message)
}

/// `sharddb.split_at_key(bytes)`: splits in front of an encoded key.
pub(super) async fn split_at_key(view: &StatementContext, args: &[Datum]) -> SqlResult<Datum> {
    match args.first() {
        Some(Datum::Bytea(key)) => split(view, &Key(key.clone())).await,
        _ => Err(SqlError::internal("a key is missing")),
    }
}

/// `sharddb.move_range(range, [from,] to)`: replaces the replica on one node by one on another.
pub(super) async fn move_range(view: &StatementContext, args: &[Datum]) -> SqlResult<Datum> {
    let range = RangeId(id_arg(args, 0)?);
    let to = NodeId(id_arg(args, args.len() - 1)?);
    let from = if args.len() == 3 { Some(NodeId(id_arg(args, 1)?)) } else { None };
    match view.shared.engine.client().move_range(range, to, from).await {
        Ok(_) => Ok(void()),
        Err(MoveError::Refused(reason)) => {
            Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, reason))
        }
        Err(MoveError::Kv(error)) => Err(errors::from_kv(error, &view.catalog)),
    }
}

/// `sharddb.transfer_leader(range, node)`.
pub(super) async fn transfer_leader(view: &StatementContext, args: &[Datum]) -> SqlResult<Datum> {
    let (range, target) = (RangeId(id_arg(args, 0)?), NodeId(id_arg(args, 1)?));
    admin(view, range, RangeOp::TransferLeader(TransferLeaderRequest { target })).await
}

async fn admin(view: &StatementContext, range: RangeId, op: RangeOp) -> SqlResult<Datum> {
    let done = view.shared.engine.client().admin(range, op).await;
    done.map_err(|error| errors::from_kv(error, &view.catalog))?;
    Ok(void())
}

async fn split(view: &StatementContext, key: &Key) -> SqlResult<Datum> {
    let split = view.shared.engine.client().split(key).await;
    let split = split.map_err(|error| errors::from_kv(error, &view.catalog))?;
    Ok(split.map_or(Datum::Null, |split| Datum::Int8(split.right.range.0 as i64)))
}

fn type_of(value: &Datum) -> SqlType {
    SqlType::new(types::compare::natural_oid(value))
}

/// `pg_control_system`: the formats of the reported version, the cluster's identifier, and the start of this node.
pub(super) fn control_system(view: &StatementContext) -> SqlResult<Vec<Datum>> {
    let engine = &view.shared.engine;
    let (control, catalog) =
        if view.version.is_18() { (1800, 202_506_291) } else { (1300, 202_209_061) };
    let started = engine.system_views.call(view, "pg_postmaster_start_time", &[]).transpose()?;
    Ok(vec![
        Datum::Int4(control),
        Datum::Int4(catalog),
        Datum::Int8(engine.system_identifier()?),
        started.unwrap_or(Datum::Null),
    ])
}

/// `pg_control_checkpoint`. The timeline is that of IDENTIFY_SYSTEM. There are no checkpoints, so all else is NULL.
pub(super) fn control_checkpoint(function: &plan::catalog_view::HostFunction) -> Vec<Datum> {
    let value =
        |name: &str| if name.ends_with("timeline_id") { Datum::Int4(1) } else { Datum::Null };
    function.columns.iter().map(|(name, _)| value(name)).collect()
}
