//! Casts from text and to text.

use super::convert::is_text;
use crate::{Datum, Settings, SqlError, SqlResult, SqlType, compare, oid, sqlstate, string, text};

/// From a string type: to another one, or by the target's input function.
pub(super) fn from_text(
    value: Datum,
    from: SqlType,
    to: SqlType,
    explicit: bool,
    settings: &Settings,
) -> SqlResult<Datum> {
    let Datum::Text(body) = &value else { return Ok(value) };
    if is_text(to.oid) && is_text(from.oid) {
        return Ok(match (from.oid, to.oid) {
            // Padding has no meaning outside `char(n)`.
            (oid::BPCHAR, oid::TEXT | oid::VARCHAR | oid::CITEXT | oid::UNICODE_CITEXT) => {
                Datum::Text(compare::trim_pad(body).into())
            }
            (oid::BPCHAR, oid::NAME) => {
                Datum::Text(string::truncate_name(compare::trim_pad(body)).into())
            }
            (_, oid::NAME) => Datum::Text(string::truncate_name(body).into()),
            _ => value,
        });
    }

    match (from.oid, to.oid) {
        // The value already is its text.
        (oid::JSON | oid::PG_NODE_TREE, other) if is_text(other) => Ok(value),
        (oid::BPCHAR, oid::CHAR) => Ok(Datum::Char(string::parse_char(compare::trim_pad(body)))),
        (oid::BPCHAR, _) => {
            let bare = SqlType { typmod: if explicit { -1 } else { to.typmod }, ..to };
            text::parse(bare, body, settings)
        }
        // The caller applies the modifier.
        _ => text::parse(SqlType::new(to.oid), body, settings),
    }
}

/// For casts that have no code of their own.
pub(super) fn other_form(
    value: &Datum,
    from: SqlType,
    to: SqlType,
    settings: &Settings,
) -> SqlResult<Datum> {
    if is_text(to.oid) {
        return to_text(value, from, to, settings);
    }
    through_text(value, from, to, settings)
}

fn to_text(value: &Datum, from: SqlType, to: SqlType, settings: &Settings) -> SqlResult<Datum> {
    let body = shown(value, from, settings)?;
    Ok(match to.oid {
        oid::NAME => Datum::Text(string::truncate_name(&body).into()),
        _ => Datum::Text(body.into()),
    })
}

/// The text form, if a value may be so long.
fn shown(value: &Datum, ty: SqlType, settings: &Settings) -> SqlResult<String> {
    let _reserved = crate::memory::reserve_output([value])?;
    let body = text::to_string(value, ty, settings);
    if body.len() > text::BYTES_MAX {
        return Err(SqlError::new(sqlstate::PROGRAM_LIMIT_EXCEEDED, "out of memory"));
    }
    Ok(body)
}

/// The last resort, which PostgreSQL calls an I/O conversion.
fn through_text(
    value: &Datum,
    from: SqlType,
    to: SqlType,
    settings: &Settings,
) -> SqlResult<Datum> {
    let body = shown(value, from, settings)?;
    text::parse(SqlType::new(to.oid), &body, settings)
}
