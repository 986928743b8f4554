//! Functions about the session and the server, and about other values.

use super::errors::null_not_allowed;
use super::native::{Native, int4_of, plain_array, text as text_result, text_of};
use super::{EvalContext, Function};
use std::hash::Hasher;
use std::net::SocketAddr;
use types::oid::*;
use types::{Datum, SqlError, SqlResult, SqlType, sqlstate};

type Args<'a> = &'a [Datum];
type Context<'a, 'b> = &'a EvalContext<'b>;

fn version(_: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
    text_result(format!(
        "PostgreSQL {} on {}-{}",
        context.settings.version.text(),
        std::env::consts::ARCH,
        std::env::consts::OS
    ))
}

fn current_user(_: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
    text_result(context.env.current_user())
}

fn session_user(_: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
    text_result(context.env.session_user())
}

fn system_user(_: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
    context.env.system_user().map_or(Ok(Datum::Null), text_result)
}

fn current_database(_: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
    text_result(context.env.current_database())
}

fn current_schema(_: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
    match context.env.search_path(false).into_iter().next() {
        Some(schema) => text_result(schema),
        None => Ok(Datum::Null),
    }
}

fn current_schemas(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
    let schemas = context.env.search_path(bool::get(&args[0])?);
    let names = schemas.into_iter().map(|name| Datum::Text(name.into())).collect();
    Ok(plain_array(NAME, names))
}

fn backend_pid(_: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
    Ok(Datum::Int4(context.env.backend_pid()))
}

fn current_setting(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
    let name = text_of(&args[0])?;
    let missing_is_fine = args.get(1).map_or(Ok(false), bool::get)?;
    match context.env.setting(name) {
        Some(value) => text_result(value),
        // `current_setting('a.b', true)` asks for a setting that may be missing.
        None if missing_is_fine => Ok(Datum::Null),
        None => Err(SqlError::new(
            sqlstate::UNDEFINED_OBJECT,
            format!("unrecognized configuration parameter \"{name}\""),
        )),
    }
}

fn set_config(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
    if matches!(args[0], Datum::Null) {
        return Err(null_not_allowed("SET requires parameter name"));
    }
    let value = if matches!(args[1], Datum::Null) { "" } else { text_of(&args[1])? };
    let local = matches!(args[2], Datum::Bool(true));
    text_result(context.env.set_setting(text_of(&args[0])?, value, local)?)
}

/// `pg_typeof(any)`: a regtype.
fn type_of(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
    Ok(Datum::Oid(context.arg_type(0, &args[0]).oid))
}

/// `format_type(oid, typmod)`.
pub fn format_type(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
    let Datum::Oid(type_oid) = args[0] else { return Ok(Datum::Null) };

    // The catalog knows whether the path finds a type without its schema.
    let names = context.settings.names.as_ref();
    if let Some(name) = names.and_then(|names| names.0.object_name(REGTYPE, type_oid)) {
        // `regtype` shows a type that the database does not have as a number.
        return text_result(if name.starts_with(|c: char| c.is_ascii_digit()) {
            "???".to_owned()
        } else if let Datum::Int4(modifier) = args[1] {
            with_modifier(&name, types::SqlType::with_typmod(type_oid, modifier))
        } else {
            name
        });
    }

    let quoting = grammar::keywords::Quoting::of(context.settings);

    // Without a modifier PostgreSQL shows `character`, with -1 it shows `bpchar`.
    if matches!(args[1], Datum::Null) {
        let name = if type_oid == BPCHAR {
            "character".to_owned()
        } else {
            types::format_type(type_oid, -1)
        };
        return text_result(quoting.type_name(name));
    }
    let modifier = int4_of(&args[1])?;
    let name = types::format_type(type_oid, modifier);
    text_result(match type_oid {
        // `bit` without a length would mean `bit(1)`.
        BIT | BIT_ARRAY if modifier < 0 => name.replace("bit", "\"bit\""),
        _ => quoting.type_name(name),
    })
}

/// The name of a type of an extension, or of its arrays, with the modifier in it: `public.vector(3)[]`.
pub fn with_modifier(name: &str, ty: types::SqlType) -> String {
    let own = name.trim_end_matches("[]");
    let modifier = types::typmod::display(types::element_of(ty.oid).unwrap_or(ty.oid), ty.typmod);
    format!("{own}{}{}", modifier.unwrap_or_default().0, &name[own.len()..])
}

/// A number made of all the values of a row and its stamp, for the system column `xmin`. Like the transaction ids that clients expect it is a positive int4 and none of the
/// first three, which have a meaning of their own.
pub static ROW_VERSION: Function =
    Function::new("row_version", &[ANY], XID, |args, _| Ok(row_version(args)))
        .variadic()
        .null_aware();

/// For [`ROW_VERSION`] a longer value equals its digest as a UUID. So one that is stored out of line need not be fetched.
pub const UNDIGESTED_BYTES_MAX: usize = 4 << 10;

/// The value of [`ROW_VERSION`].
pub fn row_version(args: &[Datum]) -> Datum {
    const FIRST: u64 = 3;
    let mut encoded = Vec::new();

    // A row without a stamp keeps the number that it had before there were any.
    let values = if let [values @ .., Datum::Null] = args { values } else { args };
    for value in values {
        let start = encoded.len();
        types::tuple::put_value(&mut encoded, value);
        if encoded.len() - start > UNDIGESTED_BYTES_MAX
            && let Some(digest) = types::tuple::digest_if_longer(value, UNDIGESTED_BYTES_MAX)
        {
            encoded.truncate(start);
            types::tuple::put_value(&mut encoded, &Datum::Uuid(digest));
        }
    }
    let mut state = Fnv::new();
    state.write(&encoded);
    let number = state.finish() % (i32::MAX as u64 - FIRST) + FIRST;
    Datum::Oid(number as u32)
}

/// The bytes of `ctid`, from the key of a row and its stamp. Shards lack the settings for it, so it is only stable.
pub static ROW_PLACE: Function =
    Function::new("row_place", &[BYTEA, INT4], BYTEA, |args, context| {
        let Datum::Bytea(key) = &args[0] else { return Ok(Datum::Null) };
        Ok(Datum::Bytea(types::tid::of_row(key, &args[1], context.settings)))
    })
    .null_aware()
    .stable();

/// The stamp that the transaction gives to the rows that it updates, if both arguments are the same; else NULL.
pub static UPDATE_STAMP: Function =
    Function::new("update_stamp", &[OID, OID], INT4, stamp_if_same).stable();

fn stamp_if_same(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
    let is_same = matches!(args, [Datum::Oid(a), Datum::Oid(b)] if a == b);
    Ok(if is_same { update_stamp(context.settings) } else { Datum::Null })
}

/// The microsecond at which the transaction began, as far as 32 bits tell it.
pub fn update_stamp(settings: &types::Settings) -> Datum {
    Datum::Int4(settings.transaction_timestamp as i32)
}

/// An argument with words in front of it, such as `days => 3`, in a call that is printed and never runs.
pub static LABELLED: Function = Function::new("labelled argument", &[TEXT, ANY], ANY, labelled);

fn labelled(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    Ok(args[1].clone())
}

fn client_address(_: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
    address(context, |[client, _]| client)
}

fn server_address(_: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
    address(context, |[_, server]| server)
}

fn client_port(_: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
    let port = |[client, _]: [SocketAddr; 2]| Datum::Int4(client.port().into());
    Ok(context.env.connection().map_or(Datum::Null, port))
}

fn server_port(_: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
    let port = |[_, server]: [SocketAddr; 2]| Datum::Int4(server.port().into());
    Ok(context.env.connection().map_or(Datum::Null, port))
}

/// The address of one end of the client's connection; NULL without a client.
fn address(
    context: Context<'_, '_>,
    end: impl FnOnce([SocketAddr; 2]) -> SocketAddr,
) -> SqlResult<Datum> {
    let Some(ends) = context.env.connection() else { return Ok(Datum::Null) };
    let address = end(ends).ip().to_canonical().to_string();
    types::text::parse(SqlType::new(INET), &address, context.settings)
}

/// The text of the client's statement: audit triggers keep it.
fn current_query(_: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
    context.env.current_query().map_or(Ok(Datum::Null), text_result)
}

/// `num_nulls(...)` and `num_nonnulls(...)`.
fn count_nulls(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    Ok(Datum::Int4(args.iter().filter(|arg| matches!(arg, Datum::Null)).count() as i32))
}

fn count_present(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    Ok(Datum::Int4(args.iter().filter(|arg| !matches!(arg, Datum::Null)).count() as i32))
}

fn encoding_name(_: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    text_result("UTF8")
}

fn client_encoding(_: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
    text_result(context.env.setting("client_encoding").unwrap_or_else(|| "UTF8".to_owned()))
}

fn is_in_recovery(_: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
    Ok(Datum::Bool(context.env.setting("in_hot_standby").is_some_and(|value| value == "on")))
}

/// FNV-1a: the same on every node and in every release.
struct Fnv(u64);

impl Fnv {
    fn new() -> Fnv {
        Fnv(0xcbf2_9ce4_8422_2325)
    }
}

impl Hasher for Fnv {
    fn finish(&self) -> u64 {
        self.0
    }

    fn write(&mut self, bytes: &[u8]) {
        for byte in bytes {
            self.0 = (self.0 ^ u64::from(*byte)).wrapping_mul(0x0100_0000_01b3);
        }
    }
}

/// Declares functions of advisory locks, by one number and by two.
macro_rules! advisory {
    ($( $name:literal -> $returns:ident; )*) => {
        pub(super) const ADVISORY: &[Function] = &[
            Function::session("pg_advisory_unlock_all", &[], VOID),
            $(
                Function::session($name, &[INT8], $returns),
                Function::session($name, &[INT4, INT4], $returns),
            )*
        ];
    };
}

advisory! {
    "pg_advisory_lock" -> VOID;
    "pg_advisory_lock_shared" -> VOID;
    "pg_advisory_xact_lock" -> VOID;
    "pg_advisory_xact_lock_shared" -> VOID;
    "pg_try_advisory_lock" -> BOOL;
    "pg_try_advisory_lock_shared" -> BOOL;
    "pg_try_advisory_xact_lock" -> BOOL;
    "pg_try_advisory_xact_lock_shared" -> BOOL;
    "pg_advisory_unlock" -> BOOL;
    "pg_advisory_unlock_shared" -> BOOL;
}

pub(super) const FUNCTIONS: &[Function] = &[
    Function::new("version", &[], TEXT, version).stable(),
    Function::new("current_user", &[], NAME, current_user).stable(),
    Function::new("current_role", &[], NAME, current_user).stable(),
    Function::new("user", &[], NAME, current_user).stable(),
    Function::new("session_user", &[], NAME, session_user).stable(),
    Function::new("system_user", &[], TEXT, system_user).stable(),
    Function::new("current_database", &[], NAME, current_database).stable(),
    Function::new("current_catalog", &[], NAME, current_database).stable(),
    Function::new("current_schema", &[], NAME, current_schema).stable(),
    Function::new("current_schemas", &[BOOL], NAME_ARRAY, current_schemas).stable(),
    Function::new("pg_backend_pid", &[], INT4, backend_pid).stable(),
    Function::new("current_setting", &[TEXT], TEXT, current_setting).stable(),
    Function::new("current_setting", &[TEXT, BOOL], TEXT, current_setting).stable(),
    Function::new("set_config", &[TEXT, TEXT, BOOL], TEXT, set_config).null_aware().volatile(),
    Function::new("pg_typeof", &[ANY], REGTYPE, type_of).null_aware().stable(),
    Function::new("format_type", &[OID, INT4], TEXT, format_type).null_aware().stable(),
    Function::new("inet_client_addr", &[], INET, client_address).stable(),
    Function::new("inet_client_port", &[], INT4, client_port).stable(),
    Function::new("inet_server_addr", &[], INET, server_address).stable(),
    Function::new("inet_server_port", &[], INT4, server_port).stable(),
    Function::new("current_query", &[], TEXT, current_query).volatile(),
    Function::new("num_nulls", &[ANY], INT4, count_nulls).variadic().null_aware(),
    Function::new("num_nonnulls", &[ANY], INT4, count_present).variadic().null_aware(),
    Function::new("getdatabaseencoding", &[], NAME, encoding_name).stable(),
    Function::new("pg_client_encoding", &[], NAME, client_encoding).stable(),
    Function::new("pg_is_in_recovery", &[], BOOL, is_in_recovery).stable(),
    Function::session("nextval", &[REGCLASS], INT8),
    Function::session("currval", &[REGCLASS], INT8),
    Function::session("setval", &[REGCLASS, INT8], INT8),
    Function::session("setval", &[REGCLASS, INT8, BOOL], INT8),
    Function::session("lastval", &[], INT8),
    Function::session("pg_restore_relation_stats", &[ANY], BOOL).variadic().null_aware(),
    Function::session("pg_restore_attribute_stats", &[ANY], BOOL).variadic().null_aware(),
    Function::session("pg_clear_relation_stats", &[TEXT, TEXT], VOID).null_aware(),
    Function::session("pg_clear_attribute_stats", &[TEXT, TEXT, TEXT, BOOL], VOID).null_aware(),
    Function::session("brin_summarize_new_values", &[REGCLASS], INT4),
    Function::session("brin_summarize_range", &[REGCLASS, INT8], INT4),
    Function::session("brin_desummarize_range", &[REGCLASS, INT8], VOID),
    Function::session("gin_clean_pending_list", &[REGCLASS], INT8),
    Function::session("pg_sequence_last_value", &[REGCLASS], INT8),
    Function::session("pg_get_sequence_data", &[REGCLASS], RECORD)
        .columns(&[("last_value", INT8), ("is_called", BOOL)]),
];
