//! Whether a parameter can be set, and to this value.

use super::parameter::{Context, parse_bool};
use super::{parameter, support, values};
use types::{SqlError, SqlResult, sqlstate};

/// The canonical value of a parameter that may be set to it.
pub fn check(name: &str, value: &str) -> SqlResult<String> {
    checked(&name.to_ascii_lowercase(), name, value)
}

/// `unrecognized configuration parameter`.
pub(crate) fn unrecognized(name: &str) -> SqlError {
    SqlError::new(
        sqlstate::UNDEFINED_OBJECT,
        format!("unrecognized configuration parameter \"{name}\""),
    )
}

pub(super) fn misnamed(name: &str, detail: &str) -> SqlError {
    let message = format!("invalid configuration parameter name \"{name}\"");
    SqlError::new(sqlstate::INVALID_NAME, message).with_detail(detail)
}

pub(super) fn not_boolean(name: &str) -> SqlError {
    let message = format!("parameter \"{name}\" requires a Boolean value");
    SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message)
}

fn is_plain_name(name: &str) -> bool {
    let is_letter = |c: char| c.is_ascii_alphabetic() || c == '_' || !c.is_ascii();
    name.starts_with(is_letter)
        && name.chars().all(|c| is_letter(c) || c.is_ascii_digit() || c == '$')
}

/// Dumps of old versions switch it off. It is listed nowhere.
pub(super) const WITH_OIDS: &str = "default_with_oids";

pub(super) fn check_without_oids(value: Option<&str>) -> SqlResult<()> {
    match value.map_or(Some(false), parse_bool) {
        Some(false) => Ok(()),
        Some(true) => Err(SqlError::not_supported("tables declared WITH OIDS are not supported")),
        None => Err(not_boolean(WITH_OIDS)),
    }
}

pub(super) fn checked(key: &str, name: &str, value: &str) -> SqlResult<String> {
    changeable(key, name)?;
    match parameter(key) {
        Some(parameter) => {
            let value = values::check(parameter, parameter.canonical(value)?)?;
            support::check(parameter, &value).map(|()| value)
        }
        None if let Some(hint) = catalog::stored_hint::StoredHint::of(key, value) => {
            plan::hints::parse(hint.hints).1.map_or_else(|| Ok(value.to_owned()), Err)
        }
        None => support::check_custom(key, value).map(|()| value.to_owned()),
    }
}

/// Fails for a parameter that only the start of a session can set.
pub(super) fn check_not_fixed(key: &str) -> SqlResult<()> {
    if super::system::is_cluster_wide(key) {
        let message = format!("parameter \"{key}\" cannot be changed now");
        return Err(SqlError::new(sqlstate::CANT_CHANGE_RUNTIME_PARAM, message)
            .with_hint("Use ALTER SYSTEM."));
    }

    if parameter(key).is_none_or(|found| found.context != Context::Backend) {
        return Ok(());
    }
    let message = format!("parameter \"{key}\" cannot be set after connection start");
    Err(SqlError::new(sqlstate::CANT_CHANGE_RUNTIME_PARAM, message)
        .with_hint("Use ALTER DATABASE ... SET, and connect again."))
}

pub(super) fn changeable(key: &str, name: &str) -> SqlResult<()> {
    let Some(parameter) = parameter(key) else {
        // Names with a dot belong to applications.
        return match key.split_once('.') {
            Some(_) if !key.split('.').all(is_plain_name) => {
                let detail = "Custom parameter names must be two or more simple identifiers \
                              separated by dots.";
                Err(misnamed(name, detail))
            }
            Some(("plpgsql", _)) => Err(misnamed(name, "\"plpgsql\" is a reserved prefix.")),
            Some(_) => Ok(()),
            None => Err(unrecognized(name)),
        };
    };
    let refuse = |how: &str| {
        let message = format!("parameter \"{}\" cannot be changed{how}", parameter.name);
        Err(SqlError::new(sqlstate::CANT_CHANGE_RUNTIME_PARAM, message))
    };
    match parameter.context {
        // For SET, `set_parameter` has checked the role.
        Context::User | Context::Superuser | Context::Backend => Ok(()),
        Context::Internal => refuse(""),
        Context::Postmaster => refuse(" without restarting the server"),
        Context::Sighup => refuse(" now"),
    }
}
