//! Which values of which parameters are honoured. None is accepted and ignored, since drivers hide warnings.
//!
//! The table has all of PostgreSQL's parameters, because tools read them. One that a session may set is of one of three kinds:
//!
//! * It works, and is marked so in the table: `SET work_mem = '1GB'`.
//! * It is in [`MACHINERY`], and takes any value: `SET jit = on` could change no answer in PostgreSQL either.
//! * Any other takes only its default: `SET exit_on_error = on` fails with 0A000.

use super::change::{misnamed, not_boolean};
use super::units::parse_integer;
use super::values::split_names;
use super::{Parameter, parse_bool};
use catalog::{CatalogSnapshot, DbRoleSetting};
use types::{SqlError, SqlResult, sqlstate};

/// The parameters that only tune or trace PostgreSQL's own machinery. A star stands for the rest of a name.
/// `docs/configuration.md` has the same list.
#[rustfmt::skip]
const MACHINERY: &[&str] = &[
    // The planner.
    "constraint_exclusion", "cpu_*", "cursor_tuple_fraction", "default_statistics_target", "effective_*", "enable_*",
    "from_collapse_limit", "geqo*", "jit*", "random_page_cost", "recursive_worktable_factor", "seq_page_cost",
    // Parallel workers.
    "force_parallel_mode", "max_parallel_*", "min_parallel_*", "parallel_*",
    // Memory.
    "hash_mem_multiplier", "logical_decoding_work_mem", "maintenance_*", "max_stack_depth", "temp_buffers",
    // Files, WAL and vacuum. Every commit is durable, whatever `synchronous_commit` allows.
    "allow_in_place_tablespaces", "backend_flush_after", "commit_*", "default_toast_compression", "file_copy_method",
    "io_combine_limit", "synchronize_seqscans", "synchronous_commit", "vacuum_*", "wal_*",
    // How early an index search may give up. Here none does.
    "gin_*", "hnsw.*", "ivfflat.*",
    // Diagnostics of its processes, buffers and lexer.
    "auto_explain.log_buffers", "auto_explain.log_wal", "backtrace_functions", "client_connection_check_interval", "debug_*",
    "escape_string_warning", "log_error_verbosity", "log_executor_stats", "log_parser_stats", "log_planner_stats",
    "log_statement_stats", "trace_*", "track_cost_delay_timing", "track_io_timing", "track_wal_io_timing", "update_process_title",
];

fn is_machinery(name: &str) -> bool {
    MACHINERY
        .iter()
        .any(|own| own.strip_suffix('*').map_or(*own == name, |start| name.starts_with(start)))
}

/// The library that refuses UPDATE and DELETE without WHERE.
pub(super) const SAFEUPDATE: &str = "safeupdate";

/// The parameters that list libraries for a session.
pub(super) const PRELOADED: [&str; 2] = ["session_preload_libraries", "local_preload_libraries"];

/// Fails for a valid value, in canonical form, that would have no effect.
pub(super) fn check(parameter: &Parameter, value: &str) -> SqlResult<()> {
    let name = parameter.name;
    let refusal = match name {
        "backslash_quote" => {
            (value == "off").then(|| "A quote may always be escaped with a backslash.".to_owned())
        }
        "stats_fetch_consistency" => {
            (value == "snapshot").then(|| "Each statement reads the statistics anew.".to_owned())
        }
        "lc_messages" => {
            let language = value.split(['_', '.', '-']).next().unwrap_or_default();
            let is_english = ["", "C", "POSIX", "en", "English"].contains(&language);
            (!is_english).then(|| "Messages are always in English.".to_owned())
        }
        _ if PRELOADED.contains(&name) => {
            let libraries = split_names(value).ok_or_else(|| parameter.invalid(value))?;
            let missing = libraries.into_iter().find(|own| !may_be_preloaded(own));
            missing.map(|own| format!("Library \"{own}\" is not available. Leave it out."))
        }

        _ if parameter.has_effect() || is_machinery(name) => None,
        _ => (!value.eq_ignore_ascii_case(parameter.default)).then(|| {
            format!("Only the default, \"{}\", is supported.", parameter.shown(parameter.default))
        }),
    };
    refusal.map_or(Ok(()), |hint| Err(unsupported(name, &parameter.shown(value), hint)))
}

/// The same for a name with a dot that the table lacks. Most of these belong to applications, and take any value.
pub(super) fn check_custom(name: &str, value: &str) -> SqlResult<()> {
    let reserved =
        |prefix: &str| Err(misnamed(name, &format!("\"{prefix}\" is a reserved prefix.")));
    let invalid = |hint: &str| {
        let message = format!("invalid value for parameter \"{name}\": \"{value}\"");
        Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message).with_hint(hint))
    };
    let require = |is_valid: bool, hint: &str| if is_valid { Ok(()) } else { invalid(hint) };
    let only = |is_usual: bool, hint: &str| {
        if is_usual { Ok(()) } else { Err(unsupported(name, value, hint)) }
    };

    match name.split_once('.').unwrap_or_default() {
        _ if is_machinery(name) => Ok(()),
        ("auto_explain" | "pg_hint_plan", _) => {
            only(parse_bool(value) == Some(false), "ShardDB's module lacks this parameter.")
        }
        ("pg_stat_statements", "track") => only(
            value.eq_ignore_ascii_case("top"),
            "The statements of clients are always tracked, and no others.",
        ),
        ("pg_stat_statements", "track_utility" | "save")
        | ("pgcrypto", "builtin_crypto_enabled") => {
            only(parse_bool(value) == Some(true), "It is always on.")
        }
        ("pg_stat_statements", "track_planning") => {
            only(parse_bool(value) == Some(false), "It is always off.")
        }
        (prefix @ ("cron" | "pgaudit" | "pg_stat_statements" | "pgcrypto"), _) => reserved(prefix),

        // An empty value resets a parameter of our own.
        ("sharddb", _) if value.is_empty() => Ok(()),
        _ if name == DbRoleSetting::LEADER_ZONE => {
            only(false, "Only ALTER DATABASE sets the zone of leaders.")
        }
        ("sharddb", "read_at" | "enum_hash_oids") => Ok(()),
        ("sharddb", "delegation") => require(
            crate::delegation::Mode::parse(value).is_some(),
            "Available values: on, off, always.",
        ),
        ("sharddb", "disabled_shortcuts") => require(
            txn::Shortcuts::parse(value).is_some(),
            "A list of shortcuts, or all, is required.",
        ),
        ("sharddb", "parallel_join_rows") => {
            require(value.parse::<u64>().is_ok(), "A number of rows is required.")
        }
        ("sharddb", "follower_reads" | "strict_sequences" | "tid_aliases")
        | (SAFEUPDATE, "enabled") => parse_bool(value).map(drop).ok_or_else(|| not_boolean(name)),
        ("sharddb", "inline_bytes_max" | "transaction_bytes_max" | "transaction_spill_bytes") => {
            require(
                parse_integer(value, "B").is_some_and(|bytes| bytes >= 0),
                "A size in bytes is required.",
            )
        }
        ("sharddb", _) => reserved("sharddb"),
        _ => Ok(()),
    }
}

fn unsupported(name: &str, value: &str, hint: impl Into<String>) -> SqlError {
    SqlError::not_supported(format!("setting parameter \"{name}\" to \"{value}\" is not supported"))
        .with_hint(hint)
}

/// The name of a library without its folder and its ending.
pub(super) fn library_name(path: &str) -> &str {
    path.trim_start_matches("$libdir/").trim_start_matches("plugins/").trim_end_matches(".so")
}

/// True for a library whose code every session has without loading it.
pub(crate) fn is_built_in_library(path: &str) -> bool {
    let name = library_name(path);
    matches!(name, "auto_explain" | "plpgsql") || crate::extensions::available_named(name).is_some()
}

fn may_be_preloaded(path: &str) -> bool {
    // `SET … = ''` lists one name, which is empty.
    is_built_in_library(path) || ["", SAFEUPDATE].contains(&library_name(path))
}

/// What still counts of a stored value that is refused: one missing library must not switch off the guard of another.
pub(crate) fn honoured_part(name: &str, value: &str) -> Option<String> {
    let libraries = split_names(value).filter(|_| PRELOADED.contains(&name))?;
    let available = libraries.iter().filter(|own| may_be_preloaded(own));
    Some(available.map(|own| crate::common::quote::identifier(own)).collect::<Vec<_>>().join(", "))
}

/// The first tablespace that a setting names and the catalog lacks.
pub(crate) fn missing_tablespace(
    catalog: &CatalogSnapshot,
    name: &str,
    value: &str,
) -> Option<String> {
    let named = if name.eq_ignore_ascii_case("default_tablespace") {
        vec![value.to_owned()]
    } else if name.eq_ignore_ascii_case("temp_tablespaces") {
        split_names(value)?
    } else {
        return None;
    };
    named.into_iter().find(|own| {
        !["", "\"\""].contains(&own.as_str()) && catalog.tablespace_named(own).is_none()
    })
}

#[cfg(test)]
mod tests {
    use super::MACHINERY;

    #[test]
    fn the_manual_lists_the_machinery() {
        let manual = include_str!("../../../../../docs/configuration.md");
        for name in MACHINERY {
            assert!(manual.contains(&format!("`{name}`")), "{name}");
        }
    }
}
