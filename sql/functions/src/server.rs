//! Functions about parts of a PostgreSQL server that a cluster does not have: partitions,
//! triggers, collations with versions. They answer what PostgreSQL answers where there are none.

use super::native::{plain_array, text as text_result, text_of};
use super::set_rows::{no_rows, one_column};
use super::{EvalContext, Function, SetRows};
use types::oid::*;
use types::{Datum, SqlError, SqlResult, sqlstate};

type Args<'a> = &'a [Datum];
type Context<'a, 'b> = &'a EvalContext<'b>;

fn nothing(_: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    Ok(Datum::Null)
}

fn no(_: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    Ok(Datum::Bool(false))
}

/// `age(xid)`. Only the session knows which values of the type stand for a time.
fn age(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
    context.env.catalog_function("age", args).unwrap_or(Ok(Datum::Int4(0)))
}

fn no_numbers(_: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    Ok(plain_array(INT4, Vec::new()))
}

/// `pg_options_to_table(text[])`: `{a=1,b}` as rows of names and values.
fn options(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<SetRows> {
    let Datum::Array(array) = &args[0] else { return no_rows() };
    Ok(Box::new(array.values.clone().into_iter().map(name_and_value)))
}

fn name_and_value(option: Datum) -> SqlResult<Vec<Datum>> {
    // Only the first `=` separates: a value may have others.
    Ok(match text_of(&option)?.split_once('=') {
        Some((name, value)) => vec![Datum::Text(name.into()), Datum::Text(value.into())],
        None => vec![option, Datum::Null],
    })
}

fn all_settings(_: Args<'_>, context: Context<'_, '_>) -> SqlResult<SetRows> {
    Ok(Box::new(context.env.view_rows("pg_settings").into_iter().map(Ok)))
}

/// The view adds which version is installed.
fn extensions(_: Args<'_>, context: Context<'_, '_>) -> SqlResult<SetRows> {
    let rows = context.env.view_rows("pg_available_extensions").into_iter();
    Ok(Box::new(rows.map(without_installed).map(Ok)))
}

fn extension_versions(_: Args<'_>, context: Context<'_, '_>) -> SqlResult<SetRows> {
    let rows = context.env.view_rows("pg_available_extension_versions").into_iter();
    Ok(Box::new(rows.map(without_installed).map(Ok)))
}

/// A row of a view of extensions without the column that tells what is installed.
fn without_installed(mut row: Vec<Datum>) -> Vec<Datum> {
    row.remove(2);
    row
}

/// What an access method of indexes can do: names as PostgreSQL asks for them.
fn method_property(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let Datum::Oid(method) = args[0] else { return Ok(Datum::Null) };

    // These are the answers for PostgreSQL's own access methods.
    let able: &[&str] = match method {
        BTREE => &["can_order", "can_unique", "can_multi_col", "can_exclude", "can_include"],
        GIST => &["can_multi_col", "can_exclude", "can_include"],
        SPGIST => &["can_exclude", "can_include"],
        GIN | BRIN => &["can_multi_col"],
        HASH => &["can_exclude"],
        _ => return Ok(Datum::Null),
    };
    const ALL: [&str; 5] =
        ["can_order", "can_unique", "can_multi_col", "can_exclude", "can_include"];

    let name = text_of(&args[1])?.to_ascii_lowercase();

    // A name that PostgreSQL does not know gives NULL, not false.
    Ok(if ALL.contains(&&*name) { Datum::Bool(able.contains(&&*name)) } else { Datum::Null })
}

/// OIDs of access methods in `pg_am`.
const BTREE: u32 = 403;
const HASH: u32 = 405;
const GIST: u32 = 783;
const GIN: u32 = 2742;
const BRIN: u32 = 3580;
const SPGIST: u32 = 4000;

fn none(_: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    Ok(Datum::Int4(0))
}

fn no_share(_: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    Ok(Datum::Float8(0.0))
}

fn listening_channels(_: Args<'_>, context: Context<'_, '_>) -> SqlResult<SetRows> {
    let channels = context.env.listening_channels().into_iter();
    one_column(channels.map(|channel| Datum::Text(channel.into())))
}

/// `value COLLATE "C"` until the binder has applied collations: the value itself. The second argument is the OID of
/// the collation. Shards do not know it, so it is none of the functions that they run.
pub static COLLATED: Function =
    Function::new("collate", &[ANY, OID], ANY, itself).null_aware().stable();

fn itself(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    Ok(args[0].clone())
}

/// `COLLATION FOR (value)` where the binder has not answered it.
fn collation(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
    let ty = context.arg_type(0, &args[0]);
    let is_text = types::type_by_oid(ty.oid).is_some_and(|info| info.collation != 0);

    // A constant without a type counts as text.
    if is_text || ty.oid == UNKNOWN {
        return text_result("\"default\"");
    }
    let message = format!("collations are not supported by type {}", types::sql_name(ty.oid));
    Err(SqlError::new(sqlstate::DATATYPE_MISMATCH, message))
}

/// `oidvectortypes(oidvector)`: `integer, text`.
fn vector_types(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
    let Datum::Array(array) = &args[0] else { return Ok(Datum::Null) };
    let name = |oid: &Datum| -> SqlResult<String> {
        let name = crate::system::format_type(&[oid.clone(), Datum::Null], context)?;
        Ok(crate::native::text_of(&name)?.to_owned())
    };
    text_result(array.values.iter().map(name).collect::<SqlResult<Vec<_>>>()?.join(", "))
}

pub(super) const FUNCTIONS: &[Function] = &[
    Function::new("pg_jit_available", &[], BOOL, no).volatile(),
    Function::new("pg_notification_queue_usage", &[], FLOAT8, no_share).volatile(),
    Function::session("pg_last_wal_receive_lsn", &[], PG_LSN),
    Function::session("pg_last_wal_replay_lsn", &[], PG_LSN),
    Function::session("pg_last_xact_replay_timestamp", &[], TIMESTAMPTZ),
    Function::session("pg_promote", &[BOOL, INT4], BOOL),
    Function::session("pg_wal_replay_pause", &[], VOID),
    Function::session("pg_wal_replay_resume", &[], VOID),
    Function::session("pg_is_wal_replay_paused", &[], BOOL),
    Function::session("pg_get_wal_replay_pause_state", &[], TEXT),
    Function::new("pg_collation_actual_version", &[OID], TEXT, nothing).volatile(),
    Function::new("pg_database_collation_actual_version", &[OID], TEXT, nothing).volatile(),
    Function::session("pg_relation_size", &[REGCLASS], INT8),
    Function::session("pg_relation_size", &[REGCLASS, TEXT], INT8),
    Function::session("pg_table_size", &[REGCLASS], INT8),
    Function::session("pg_total_relation_size", &[REGCLASS], INT8),
    Function::session("pg_indexes_size", &[REGCLASS], INT8),
    Function::session("pg_database_size", &[NAME], INT8),
    Function::session("pg_database_size", &[OID], INT8),
    Function::session("pg_tablespace_size", &[NAME], INT8),
    Function::session("pg_tablespace_size", &[OID], INT8),
    Function::session("pg_reload_conf", &[], BOOL),
    Function::session("pg_control_system", &[], RECORD).columns(&[
        ("pg_control_version", INT4),
        ("catalog_version_no", INT4),
        ("system_identifier", INT8),
        ("pg_control_last_modified", TIMESTAMPTZ),
    ]),
    Function::session("pg_stat_clear_snapshot", &[], VOID),
    Function::session("pg_stat_force_next_flush", &[], VOID),
    Function::session("pg_stat_reset", &[], VOID),
    Function::session("pg_stat_reset_single_table_counters", &[OID], VOID),
    Function::session("pg_stat_reset_subscription_stats", &[OID], VOID).null_aware(),
    Function::session("pg_current_wal_lsn", &[], PG_LSN),
    Function::session("pg_current_wal_insert_lsn", &[], PG_LSN),
    Function::session("pg_current_wal_flush_lsn", &[], PG_LSN),
    Function::new("age", &[XID], INT4, age).stable(),
    // There are no multixacts.
    Function::new("mxid_age", &[XID], INT4, none).stable(),
    Function::new("pg_safe_snapshot_blocking_pids", &[INT4], INT4_ARRAY, no_numbers).volatile(),
    Function::new("pg_indexam_has_property", &[OID, TEXT], BOOL, method_property).stable(),
    Function::new("row_security_active", &[OID], BOOL, no).stable(),
    Function::new("row_security_active", &[TEXT], BOOL, no).stable(),
    Function::new("oidvectortypes", &[OIDVECTOR], TEXT, vector_types).stable(),
    Function::session("pg_export_snapshot", &[], TEXT),
    Function::session("pg_notify", &[TEXT, TEXT], VOID).null_aware(),
    Function::new("pg_collation_for", &[ANY], TEXT, collation).null_aware().stable(),
    Function::new("pg_column_toast_chunk_id", &[ANY], OID, nothing).stable(),
    Function::new("pg_numa_available", &[], BOOL, no).stable(),
    Function::new("pg_column_compression", &[ANY], TEXT, nothing).stable(),
    Function::set("pg_listening_channels", &[], TEXT, listening_channels).stable(),
    Function::set("pg_show_all_settings", &[], RECORD, all_settings).stable().columns(&[
        ("name", TEXT),
        ("setting", TEXT),
        ("unit", TEXT),
        ("category", TEXT),
        ("short_desc", TEXT),
        ("extra_desc", TEXT),
        ("context", TEXT),
        ("vartype", TEXT),
        ("source", TEXT),
        ("min_val", TEXT),
        ("max_val", TEXT),
        ("enumvals", TEXT_ARRAY),
        ("boot_val", TEXT),
        ("reset_val", TEXT),
        ("sourcefile", TEXT),
        ("sourceline", INT4),
        ("pending_restart", BOOL),
    ]),
    Function::set("pg_available_extensions", &[], RECORD, extensions).stable().columns(&[
        ("name", NAME),
        ("default_version", TEXT),
        ("comment", TEXT),
    ]),
    Function::set("pg_available_extension_versions", &[], RECORD, extension_versions)
        .stable()
        .columns(&[
            ("name", NAME),
            ("version", TEXT),
            ("superuser", BOOL),
            ("trusted", BOOL),
            ("relocatable", BOOL),
            ("schema", NAME),
            ("requires", NAME_ARRAY),
            ("comment", TEXT),
        ]),
    Function::set("pg_options_to_table", &[TEXT_ARRAY], RECORD, options)
        .stable()
        .columns(&[("option_name", TEXT), ("option_value", TEXT)]),
];
