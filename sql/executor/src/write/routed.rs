//! Rows on their way to the partitions of the table that a statement names.

use super::row_writer::{Destination, RowWriter};
use crate::errors::{ExecError, ExecResult, shown};
use crate::state::Cx;
use plan::eval::{Env, eval_row};
use plan::physical::{UpdateNode, WriteTarget};
use plan::routes::{LeafNode, RoutesNode, RoutingKey};
use schema::Table;
use types::{Datum, Settings, SqlError, SqlResult, sqlstate};

/// Inserts rows of the partitioned table that have `left` a partition; answers what was written, in the order of the given rows and with
/// their places. Triggers may leave some out. Behind each stands the OID of its partition.
async fn insert(
    left: &WriteTarget,
    routes: &RoutesNode,
    rows: Vec<Vec<Datum>>,
    cx: &mut Cx<'_>,
) -> ExecResult<Vec<(usize, Vec<Datum>)>> {
    let left = Some((left, positions_in_root(left, routes)));
    let to = Destination { named: None, routes: Some(routes), tells_place: true, left };
    Box::pin(RowWriter::write_all(&to, rows, cx)).await
}

/// Rows that an UPDATE has taken out of their partition: the places of what the statement returns for them,
/// and the rows as the named table has them, old and new.
pub(super) type MovedRows = Vec<(usize, Vec<Datum>, Vec<Datum>)>;

/// Puts such rows into other partitions. `out`: what the statement returns, where the new rows are still missing
/// in front; what a trigger has left out becomes empty there.
pub(super) async fn move_rows(
    plan: &UpdateNode,
    routes: &RoutesNode,
    leaving: MovedRows,
    out: &mut [Vec<Datum>],
    cx: &mut Cx<'_>,
) -> ExecResult<()> {
    let mut rows = Vec::with_capacity(leaving.len());
    let mut left = Vec::with_capacity(leaving.len());
    for (place, old, new) in leaving {
        rows.push(new);
        left.push((place, old, std::mem::take(&mut out[place])));
    }

    // To the statement's triggers they are rows that were updated, not inserted.
    let seen = std::mem::take(&mut cx.state.seen);
    let moved = insert(&plan.target, routes, rows, cx).await?;
    cx.state.seen = seen;

    let from = positions_in_root(&plan.target, routes);
    for (at, mut row) in moved {
        let (place, old, behind) = &mut left[at];

        // `insert` has put the partition behind the row.
        let partition = row.pop();
        if plan.target.seen_by.is_some() {
            cx.state.seen.updated.push((Some(std::mem::take(old)), Some(row.clone())));
        }

        // RETURNING expects the columns as the old partition has them.
        let mut returned = from_root(from, &row);
        returned.append(behind);
        returned.extend(partition.filter(|_| plan.tells_place));
        out[*place] = returned;
    }
    Ok(())
}

/// A row of a partition as the partitioned table has it.
pub(super) fn to_root(target: &WriteTarget, routes: &RoutesNode, row: &[Datum]) -> Vec<Datum> {
    own_leaf(target, routes).map_or_else(Vec::new, |leaf| leaf.from.row(row))
}

/// A row of the partitioned table with the columns of a partition, which have these positions in it.
pub(super) fn from_root(positions: &[Option<usize>], row: &[Datum]) -> Vec<Datum> {
    positions.iter().map(|at| at.map_or(Datum::Null, |at| row[at].clone())).collect()
}

fn positions_in_root<'r>(target: &WriteTarget, routes: &'r RoutesNode) -> &'r [Option<usize>] {
    own_leaf(target, routes).map_or(&[], |leaf| &leaf.from.positions)
}

/// A leaf with the columns of the written partition.
fn own_leaf<'r>(target: &WriteTarget, routes: &'r RoutesNode) -> Option<&'r LeafNode> {
    routes.samples.get(routes.tree.node(target.table.oid)?.shape)
}

/// The partition that holds a row, by its number in the tree. `key` is only memory to work in.
pub(super) async fn route(
    routes: &RoutesNode,
    row: &[Datum],
    key: &mut Vec<Datum>,
    cx: &mut Cx<'_>,
) -> ExecResult<usize> {
    let (at, missing) = match cx.evaluate(|env| leaf_of(routes, row, key, env)).await? {
        Ok(leaf) => return Ok(leaf),
        Err(unrouted) => unrouted,
    };

    // The statement has pinned the root alone. DDL may be adding the partition to a table further down.
    let table = vec![routes.tree.nodes[at].table.oid];
    match at > 0 && cx.state.host.pin_partitions(table, &mut *cx.txn).await?.is_some() {
        true => Err(ExecError::Restart),
        false => Err((*missing).into()),
    }
}

/// The inner error has the table that lacks a partition for the row.
fn leaf_of(
    routes: &RoutesNode,
    row: &[Datum],
    key: &mut Vec<Datum>,
    env: &Env<'_>,
) -> SqlResult<Result<usize, (usize, Box<SqlError>)>> {
    let mut at = 0;
    while let Some(fork) = &routes.tree.nodes[at].fork {
        key.clear();
        for part in &routes.keys[fork.key].parts {
            key.push(eval_row(part, row, env)?);
        }

        let Some(child) = fork.bounds.find(key)? else {
            let (table, routing) = (&routes.tree.nodes[at].table, &routes.keys[fork.key]);
            return Ok(Err((at, Box::new(no_partition(table, routing, key, env.settings)))));
        };
        at = fork.first_child + child;
    }
    Ok(Ok(at))
}

fn no_partition(
    table: &Table,
    routing: &RoutingKey,
    key: &[Datum],
    settings: &Settings,
) -> SqlError {
    let RoutingKey { schema, names, .. } = routing;
    let parts = table.partition_key.iter().flat_map(|key| &key.parts);
    let values = key.iter().zip(parts).map(|(value, part)| shown(value, part.ty, settings));
    let message = format!("no partition of relation \"{}\" found for row", table.name);
    let detail = format!(
        "Partition key of the failing row contains ({}) = ({}).",
        names.join(", "),
        values.collect::<Vec<_>>().join(", ")
    );
    let error = SqlError::new(sqlstate::CHECK_VIOLATION, message).with_detail(detail);
    error.with_table(schema.clone(), table.name.clone())
}
