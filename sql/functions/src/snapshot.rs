//! Functions of `pg_snapshot`, and of `txid_snapshot`, its older name.

use super::native::text_of;
use super::set_rows::one_column;
use super::{EvalContext, Function, SetRows};
use types::oid::*;
use types::{Datum, Snapshot, SqlError, SqlResult};

type Args<'a> = &'a [Datum];
type Context<'a, 'b> = &'a EvalContext<'b>;

fn snapshot_of(datum: &Datum) -> SqlResult<Snapshot> {
    let text = text_of(datum)?;
    Snapshot::parse(text).ok_or_else(|| SqlError::invalid_text("pg_snapshot", text))
}

fn id(value: u64) -> Datum {
    Datum::Int8(value as i64)
}

fn lowest(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    Ok(id(snapshot_of(&args[0])?.lowest))
}

fn next(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    Ok(id(snapshot_of(&args[0])?.next))
}

fn running(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<SetRows> {
    let running = snapshot_of(&args[0])?.running;
    one_column(running.into_iter().map(id))
}

fn sees(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let Datum::Int8(transaction) = args[0] else { return Ok(Datum::Null) };
    let snapshot = snapshot_of(&args[1])?;
    if !snapshot.can_judge(transaction as u64) {
        return Err(SqlError::not_supported("an LSN cannot be compared with a snapshot")
            .with_hint("Compare the transaction id that the replication stream has."));
    }
    Ok(Datum::Bool(snapshot.sees(transaction as u64)))
}

pub(super) const FUNCTIONS: &[Function] = &[
    // The session knows its transaction, and those of others.
    Function::session("txid_current", &[], INT8).stable(),
    Function::session("pg_current_xact_id", &[], XID8).stable(),
    Function::session("txid_current_if_assigned", &[], INT8).stable(),
    Function::session("pg_current_xact_id_if_assigned", &[], XID8).stable(),
    Function::session("txid_current_snapshot", &[], TXID_SNAPSHOT).stable(),
    Function::session("pg_current_snapshot", &[], PG_SNAPSHOT).stable(),
    Function::session("txid_status", &[INT8], TEXT),
    Function::session("pg_xact_status", &[XID8], TEXT),
    Function::new("pg_snapshot_xmin", &[PG_SNAPSHOT], XID8, lowest),
    Function::new("pg_snapshot_xmax", &[PG_SNAPSHOT], XID8, next),
    Function::set("pg_snapshot_xip", &[PG_SNAPSHOT], XID8, running),
    Function::new("pg_visible_in_snapshot", &[XID8, PG_SNAPSHOT], BOOL, sees),
    Function::new("txid_snapshot_xmin", &[TXID_SNAPSHOT], INT8, lowest),
    Function::new("txid_snapshot_xmax", &[TXID_SNAPSHOT], INT8, next),
    Function::set("txid_snapshot_xip", &[TXID_SNAPSHOT], INT8, running),
    Function::new("txid_visible_in_snapshot", &[INT8, TXID_SNAPSHOT], BOOL, sees),
];
