//! SET and RESET: which parameter a statement sets, and to what.

use crate::common::{names, quote};
use crate::state::guc::on_off;
use grammar::node::deferrable;
use grammar::utility::function::has_names;
use sqlparser::ast::{self, Set, SetSessionAuthorizationParamKind, TransactionMode};
use types::{Datum, SqlError, SqlResult, SqlType, sqlstate};

/// The parameter that a statement sets, its value (`None`: the default), and whether it holds for the
/// transaction only; `None` for statements that do something else.
pub(crate) fn setting_of(
    statement: &ast::Statement,
) -> SqlResult<Option<(String, Option<String>, bool)>> {
    match statement {
        ast::Statement::Set(set) => assignment_of(set),
        ast::Statement::Reset(ast::ResetStatement {
            reset: ast::Reset::ConfigurationParameter(name),
        }) => Ok(Some((names::parts(name).join("."), None, false))),
        _ => Ok(None),
    }
}

pub(crate) fn assignment_of(set: &Set) -> SqlResult<Option<(String, Option<String>, bool)>> {
    Ok(match set {
        Set::SingleAssignment { scope, variable, values, .. } => {
            // Parameters of extensions have two parts, as in `SET myapp.user = 'x'`.
            let name = names::parts(variable).join(".");
            let is_local = matches!(scope, Some(ast::ContextModifier::Local));
            let value = setting_value(&name, values)?;
            Some((name, value, is_local))
        }
        Set::SetTimeZone { local, value } => {
            let value = setting_value("timezone", std::slice::from_ref(value))?;
            Some(("TimeZone".to_owned(), value, *local))
        }
        Set::SetNames { charset_name, .. } => {
            Some(("client_encoding".to_owned(), Some(charset_name.value.clone()), false))
        }
        // `None` as the value stands for DEFAULT.
        Set::SetNamesDefault {} => Some(("client_encoding".to_owned(), None, false)),
        Set::SetRole { context_modifier, role_name } => {
            // SET ROLE NONE returns to the role of the session.
            let name = role_name.as_ref().map_or_else(|| "none".to_owned(), names::fold);
            let is_local = matches!(context_modifier, Some(ast::ContextModifier::Local));
            Some(("role".to_owned(), Some(name), is_local))
        }
        Set::SetSessionAuthorization(set) => {
            let name = match &set.kind {
                SetSessionAuthorizationParamKind::Default => None,
                SetSessionAuthorizationParamKind::User(name) => Some(names::fold(name)),
            };
            let is_local = matches!(set.scope, ast::ContextModifier::Local);
            Some(("session_authorization".to_owned(), name, is_local))
        }
        _ => None,
    })
}

// The values of SET as texts.

/// `SET TIME ZONE INTERVAL '-08:00'` as a zone's description, where the sign says how far UTC is
/// ahead.
fn interval_zone(text: &str) -> SqlResult<String> {
    let value = types::text::parse(SqlType::INTERVAL, text, &types::Settings::default())?;
    let Datum::Interval(span) = value else { return Err(SqlError::internal("no interval")) };

    // A zone is a fixed number of hours, and the length of days and months varies.
    let refused = match (span.months, span.days) {
        (0, 0) => None,
        (0, _) => Some("days"),
        _ => Some("months"),
    };
    if let Some(part) = refused {
        let message = format!("invalid value for parameter \"TimeZone\": \"INTERVAL '{text}'\"");
        return Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message)
            .with_detail(format!("Cannot specify {part} in time zone interval.")));
    }

    // The sign is written in front of the whole zone, below.
    let seconds = (span.micros / 1_000_000).unsigned_abs();
    let mut shown = format!("{:02}", seconds / 3600);
    if seconds % 3600 != 0 {
        shown.push_str(&format!(":{:02}", seconds / 60 % 60));
    }
    if seconds % 60 != 0 {
        shown.push_str(&format!(":{:02}", seconds % 60));
    }

    // POSIX writes zones the other way round: `<+02>-02` is two hours ahead of UTC.
    let (own, opposite) = if span.micros < 0 { ('-', '+') } else { ('+', '-') };
    Ok(format!("<{own}{shown}>{opposite}{shown}"))
}

/// The value of SET: words, numbers and strings, a list of them for list parameters.
fn setting_value(name: &str, values: &[ast::Expr]) -> SqlResult<Option<String>> {
    let is_path = name.eq_ignore_ascii_case("search_path");
    let is_list = has_names(name) || name.eq_ignore_ascii_case("datestyle");

    if values.len() > 1 && !is_list {
        let message = format!("SET {name} takes only one argument");
        return Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message));
    }

    let mut parts = Vec::with_capacity(values.len());
    for value in values {
        let (text, is_quoted) = match value {
            ast::Expr::Value(value) => match value.value.clone().into_string() {
                Some(text) => (text, true),
                None => (value.to_string(), is_path),
            },
            // `SET x = DEFAULT` is the same as `RESET x`.
            ast::Expr::Identifier(ident) if ident.value.eq_ignore_ascii_case("default") => {
                return Ok(None);
            }
            ast::Expr::Identifier(ident) => (names::fold(ident), ident.quote_style.is_some()),
            ast::Expr::Interval(interval) => {
                (interval_zone(&interval.value.to_string().replace('\'', ""))?, false)
            }
            other => (other.to_string(), false),
        };

        // Several names are kept as a list, in which quotes tell where a name ends. A lone name of a
        // schema needs them as well: SET search_path = 'a, b' names one schema in PostgreSQL.
        let is_name = values.len() > 1 || is_path;
        let needs_quotes = is_list && is_quoted && is_name;
        parts.push(if needs_quotes { quote::identifier(&text) } else { text });
    }
    Ok(Some(parts.join(", ")))
}

// SET TRANSACTION, and the parameters that belong to the open transaction.

/// The parameter that gives later transactions one mode of a list, and its value.
pub(crate) fn characteristic(
    mode: &TransactionMode,
    modes: &[TransactionMode],
) -> (&'static str, String) {
    if let Some(is_deferrable) = deferrable(mode, modes) {
        return ("default_transaction_deferrable", on_off(is_deferrable));
    }
    match mode {
        TransactionMode::IsolationLevel(level) => {
            ("default_transaction_isolation", level.to_string().to_ascii_lowercase())
        }
        TransactionMode::AccessMode(mode) => {
            let is_read_only = *mode == ast::TransactionAccessMode::ReadOnly;
            ("default_transaction_read_only", on_off(is_read_only))
        }
    }
}
