//! Warnings for settings that are accepted, have no effect here, and would change answers.

use super::units::parse_integer;
use super::values::split_names;
use super::{Guc, parameter, parse_bool};
use crate::transaction::misplaced::warning;
use catalog::{CatalogSnapshot, DbRoleSetting};
use types::locale::FormatLocale;
use types::{SqlError, SqlResult, sqlstate};

const UNKNOWN: &str = "ShardDB has no such parameter.";

/// Fails for a misspelt parameter of our own. Stored settings and functions only get a warning, so they go on working.
pub(crate) fn check_known(name: &str, value: Option<&str>) -> SqlResult<()> {
    match value.and_then(|value| reason(&name.to_ascii_lowercase(), value)) {
        Some(UNKNOWN) => Err(super::change::misnamed(name, "\"sharddb\" is a reserved prefix.")),
        _ => Ok(()),
    }
}

impl Guc {
    /// Those for the settings with which a session begins.
    pub(crate) fn warnings(&self, catalog: &CatalogSnapshot) -> Vec<SqlError> {
        // A session inherits the zone from its database, where it does have an effect.
        let own = self
            .values
            .iter()
            .filter(|(name, _)| !name.eq_ignore_ascii_case(DbRoleSetting::LEADER_ZONE));
        own.filter_map(|(name, value)| warning_if_ignored(catalog, name, value)).collect()
    }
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

/// `None` if the value works, or matters only to PostgreSQL's speed and logs.
pub(crate) fn warning_if_ignored(
    catalog: &CatalogSnapshot,
    name: &str,
    value: &str,
) -> Option<SqlError> {
    if name.eq_ignore_ascii_case("standard_conforming_strings") && parse_bool(value) == Some(false)
    {
        let message = "standard_conforming_strings stays on inside functions and DO blocks";
        return Some(
            warning(sqlstate::WARNING, message)
                .with_hint("Use the escape string syntax there: E'...'."),
        );
    }

    let missing = missing_tablespace(catalog, name, value).map(|_| "There is no such tablespace.");
    let reason = missing.or_else(|| reason(&name.to_ascii_lowercase(), value))?;
    let message = format!("setting parameter \"{name}\" to \"{value}\" has no effect");
    Some(warning(sqlstate::WARNING, &message).with_detail(reason))
}

fn reason(name: &str, value: &str) -> Option<&'static str> {
    const ONLY_DEFAULT: &str = "Only the default value is supported.";
    let (is_ignored, reason) = match name {
        "array_nulls" | "backslash_quote" => (parse_bool(value) == Some(false), ONLY_DEFAULT),
        "exit_on_error"
        | "lo_compat_privileges"
        | "quote_all_identifiers"
        | "transform_null_equals" => (parse_bool(value) == Some(true), ONLY_DEFAULT),
        "timezone_abbreviations" => (!value.eq_ignore_ascii_case("default"), ONLY_DEFAULT),
        "extension_control_path" | "icu_validation_level" | "output_plugin_libraries" => {
            (!parameter(name)?.default.eq_ignore_ascii_case(value), ONLY_DEFAULT)
        }
        "default_table_access_method" => (value != "heap", ONLY_DEFAULT),
        "lc_messages" => {
            let language = value.split(['_', '.', '-']).next()?;
            (!["", "C", "POSIX", "en"].contains(&language), "Messages are always in English.")
        }
        "lc_monetary" | "lc_numeric" | "lc_time" => {
            (FormatLocale::named(value).is_none(), "The locale is unknown, so \"C\" is used.")
        }

        _ if name.starts_with("auto_explain.") || name.starts_with("pg_hint_plan.") => (
            parameter(name).is_none() && parse_bool(value) != Some(false),
            "ShardDB's module lacks it.",
        ),
        _ if name.starts_with("pgaudit.") => {
            (parameter(name).is_none(), "pgaudit has no such parameter.")
        }

        // An empty value resets a parameter of our own.
        _ if value.is_empty() || !name.starts_with("sharddb.") => return None,
        DbRoleSetting::LEADER_ZONE => (true, "Only ALTER DATABASE sets the zone of leaders."),
        "sharddb.read_at" | "sharddb.enum_hash_oids" => return None,
        "sharddb.delegation" => {
            (crate::delegation::Mode::parse(value).is_none(), "Available values: on, off, always.")
        }
        "sharddb.disabled_shortcuts" => {
            (txn::Shortcuts::parse(value).is_none(), "A list of shortcuts, or all, is required.")
        }
        "sharddb.parallel_join_rows" => {
            (value.parse::<u64>().is_err(), "A number of rows is required.")
        }
        "sharddb.follower_reads" | "sharddb.strict_sequences" | "sharddb.tid_aliases" => {
            (parse_bool(value).is_none(), "A Boolean value is required.")
        }
        "sharddb.inline_bytes_max"
        | "sharddb.transaction_bytes_max"
        | "sharddb.transaction_spill_bytes" => (
            parse_integer(value, "B").is_none_or(|bytes| bytes < 0),
            "A size in bytes is required.",
        ),
        _ => (parameter(name).is_none(), UNKNOWN),
    };
    is_ignored.then_some(reason)
}
