//! SET and RESET: which parameter a statement sets, and to what.

use crate::common::{names, quote};
use crate::state::guc::{has_names, on_off};
use crate::state::session_state::SessionState;
use grammar::ast::{SetValue, TransactionMode};
use types::{Datum, SqlError, SqlResult, SqlType, sqlstate};

// The values of SET as texts.

/// `SET TIME ZONE INTERVAL '-08:00'` as a zone's description, where the sign says how far UTC is
/// ahead.
fn interval_zone(ty: SqlType, text: &str) -> SqlResult<String> {
    let value = types::text::parse(ty, text, &types::Settings::default())?;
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

/// The value of the statement SET, which takes a list only for a list parameter.
pub(crate) fn setting_value(
    shared: &SessionState,
    name: &str,
    values: &[SetValue],
) -> SqlResult<Option<String>> {
    const OTHER_LISTS: [&str; 5] = [
        "createrole_self_grant",
        "datestyle",
        "plpgsql.extra_errors",
        "plpgsql.extra_warnings",
        "restrict_nonsystem_relation_kind",
    ];

    let is_list = has_names(name) || OTHER_LISTS.iter().any(|own| own.eq_ignore_ascii_case(name));
    if values.len() > 1 && !is_list {
        let message = format!("SET {name} takes only one argument");
        return Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message));
    }
    joined_values(shared, name, values)
}

/// Words, numbers and strings as the text that the parameter gets. `None` is DEFAULT.
pub fn joined_values(
    shared: &SessionState,
    name: &str,
    values: &[SetValue],
) -> SqlResult<Option<String>> {
    // Quotes tell where a name ends: `SET search_path = 'a, b'` names one schema.
    let item = |text: String| if has_names(name) { quote::identifier(&text) } else { text };

    let mut parts = Vec::with_capacity(values.len());
    for value in values {
        parts.push(match value {
            SetValue::Text(text) => item(text.clone()),
            SetValue::Word(ident) => item(names::fold(ident)),
            SetValue::Number(digits) => digits.clone(),
            SetValue::Interval(text, fields) => {
                interval_zone(binder::interval_type(*fields, None), text)?
            }
            SetValue::Current => shared.guc.lock().show(name)?,
        });
    }
    Ok((!parts.is_empty()).then(|| parts.join(", ")))
}

// SET TRANSACTION, and the parameters that belong to the open transaction.

/// The parameter that gives later transactions a mode, and its value.
pub(crate) fn characteristic(mode: TransactionMode) -> (&'static str, String) {
    match mode {
        TransactionMode::Isolation(level) => {
            ("default_transaction_isolation", level.name().to_owned())
        }
        TransactionMode::ReadOnly(on) => ("default_transaction_read_only", on_off(on)),
        TransactionMode::Deferrable(on) => ("default_transaction_deferrable", on_off(on)),
    }
}
