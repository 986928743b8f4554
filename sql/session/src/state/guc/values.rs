//! Values of parameters that their type alone does not check.

use super::parameter::Parameter;
use super::{encoding, extra};
use crate::common::quote::quoted_name;
use types::SqlError;
use types::sqlstate;
use types::{DateOrder, DateStyle, IntervalStyle, SqlResult, TimeZone};

/// Checks of values that their type alone does not make.
pub(super) fn check(parameter: &Parameter, value: String) -> SqlResult<String> {
    match parameter.name {
        // SHOW answers with the usual spelling of the zone, whatever SET was given.
        "TimeZone" | "cron.timezone" => match TimeZone::parse(&value) {
            Some(zone) => Ok(zone.name()),
            None => Err(parameter.invalid(&value)),
        },
        "DateStyle" => match parse_date_style(&value, (DateStyle::Iso, DateOrder::Mdy)) {
            Some((style, order)) => Ok(date_style_name(style, order)),
            None => Err(parameter.invalid(&value)),
        },
        "client_encoding" => {
            encoding::check(&value).unwrap_or_else(|| Err(parameter.invalid(&value)))
        }
        "lc_monetary" | "lc_numeric" | "lc_time"
            if types::locale::FormatLocale::named(&value).is_none() =>
        {
            Err(parameter.invalid(&value))
        }
        "default_table_access_method" if value != "heap" => Err(parameter
            .invalid(&value)
            .with_detail(format!("Table access method \"{value}\" does not exist."))),
        "search_path" => match split_names(&value) {
            Some(_) => Ok(value),
            None => Err(parameter.invalid(&value).with_detail("List syntax is invalid.")),
        },
        "createrole_self_grant" => {
            let names = split_names(&value)
                .ok_or_else(|| parameter.invalid(&value).with_detail("List syntax is invalid."))?;
            match names.iter().find(|name| !["inherit", "set"].contains(&name.as_str())) {
                Some(name) => Err(parameter
                    .invalid(&value)
                    .with_detail(format!("Unrecognized key word: \"{name}\"."))),
                None => Ok(value),
            }
        }
        "pgaudit.log" if super::audit::parse_classes(&value).is_none() => {
            Err(parameter.invalid(&value))
        }
        "default_text_search_config" => {
            text_search(&value).ok_or_else(|| parameter.invalid(&value))
        }
        "plpgsql.extra_errors" | "plpgsql.extra_warnings" => match extra::misnamed(&value) {
            None => Ok(value),
            Some(detail) => Err(parameter.invalid(&value).with_detail(detail)),
        },
        _ => Ok(value),
    }
}

/// Whether the value of a parameter is a list of names, with quotes where a name needs them.
pub fn has_names(parameter: &str) -> bool {
    const LISTS_OF_NAMES: [&str; 6] = [
        "local_preload_libraries",
        "search_path",
        "session_preload_libraries",
        "shared_preload_libraries",
        "temp_tablespaces",
        "unix_socket_directories",
    ];
    LISTS_OF_NAMES.iter().any(|known| parameter.eq_ignore_ascii_case(known))
}

/// The canonical value of a Boolean parameter.
pub(crate) fn on_off(on: bool) -> String {
    if on { "on" } else { "off" }.to_owned()
}

/// The full name of a configuration of full-text search.
fn text_search(name: &str) -> Option<String> {
    let name = binder::folded_name(name);
    let plain = name.strip_prefix("pg_catalog.").unwrap_or(&name);
    // One of a user is looked for when it is used.
    if plain.contains('.') {
        return Some(name);
    }
    let mut known = functions::postgres::recorded("pg_ts_config")?;
    let column = known.column("cfgname")?;
    let is_there = known.any(|row| row[column].as_deref() == Some(plain));
    is_there.then(|| format!("pg_catalog.{plain}"))
}

pub(super) fn interval_style(text: &str) -> IntervalStyle {
    match text {
        "sql_standard" => IntervalStyle::SqlStandard,
        "postgres_verbose" => IntervalStyle::PostgresVerbose,
        "iso_8601" => IntervalStyle::Iso8601,
        _ => IntervalStyle::Postgres,
    }
}

pub(super) fn parse_date_style(
    text: &str,
    (mut style, mut order): (DateStyle, DateOrder),
) -> Option<(DateStyle, DateOrder)> {
    // One parameter has two parts: `SQL, DMY` sets the form, and the order of day and month.
    for word in text.split([',', ' ']).map(str::trim).filter(|word| !word.is_empty()) {
        match word.to_ascii_lowercase().as_str() {
            "iso" => style = DateStyle::Iso,
            "sql" => style = DateStyle::Sql,
            "german" => (style, order) = (DateStyle::German, DateOrder::Dmy),
            word if word.starts_with("postgres") => style = DateStyle::Postgres,
            "ymd" => order = DateOrder::Ymd,
            "dmy" | "euro" | "european" => order = DateOrder::Dmy,
            "mdy" | "us" | "noneuro" | "noneuropean" => order = DateOrder::Mdy,
            "default" => (style, order) = (DateStyle::Iso, DateOrder::Mdy),
            _ => return None,
        }
    }
    Some((style, order))
}

fn date_style_name(style: DateStyle, order: DateOrder) -> String {
    let style = match style {
        DateStyle::Iso => "ISO",
        DateStyle::Sql => "SQL",
        DateStyle::Postgres => "Postgres",
        DateStyle::German => "German",
    };
    let order = match order {
        DateOrder::Ymd => "YMD",
        DateOrder::Dmy => "DMY",
        DateOrder::Mdy => "MDY",
    };
    format!("{style}, {order}")
}

/// Splits a list of identifiers as `search_path` holds it; unquoted ones are folded to lower case.
pub fn split_names(text: &str) -> Option<Vec<String>> {
    let mut names = Vec::new();
    let mut rest = text.trim();

    while !rest.is_empty() {
        let (name, after) = match rest.strip_prefix('"') {
            Some(quoted) => {
                let (name, after) = quoted_name(quoted)?;
                (name, after.trim_start())
            }
            None => {
                let end = rest.find(',').unwrap_or(rest.len());
                (rest[..end].trim().to_ascii_lowercase(), &rest[end..])
            }
        };

        // Between two commas in a row there is no name.
        if !name.is_empty() {
            names.push(types::string::truncate_name(&name).to_owned());
        }
        rest = match after.strip_prefix(',') {
            Some(after) => after.trim_start(),
            None if after.is_empty() => after,
            // Behind a closing quote only a comma may follow.
            None => return None,
        };
    }

    Some(names)
}

/// The value of an option of a command. Without one it is on.
pub fn boolean_option(name: &str, value: Option<&str>) -> SqlResult<bool> {
    let wrong =
        || SqlError::new(sqlstate::SYNTAX_ERROR, format!("{name} requires a Boolean value"));
    value.map_or(Some(true), super::parse_bool).ok_or_else(wrong)
}
