//! The values that a sequence can have: those of its type, and MINVALUE and MAXVALUE.

use crate::ddl::messages::needs_integer_type;
use crate::ddl::type_kinds::is_integer_type;
use catalog::Sequence;
use types::{SqlError, SqlResult, SqlType, oid, sqlstate};

pub(super) fn bounds(ty: SqlType) -> (i64, i64) {
    match ty.oid {
        oid::INT2 => (i64::from(i16::MIN), i64::from(i16::MAX)),
        oid::INT4 => (i64::from(i32::MIN), i64::from(i32::MAX)),
        _ => (i64::MIN, i64::MAX),
    }
}

/// Another type; bounds that were those of the old one become those of the new one.
pub(super) fn change_type(sequence: &mut Sequence, ty: SqlType) -> SqlResult<()> {
    let (old_min, old_max) = bounds(sequence.ty);
    sequence.ty = SqlType::new(ty.oid);
    check_type(sequence)?;

    let (min, max) = bounds(ty);
    if sequence.max == old_max {
        sequence.max = max;
    }
    if sequence.min == old_min {
        sequence.min = min;
    }
    Ok(())
}

pub(super) fn check_type(sequence: &Sequence) -> SqlResult<()> {
    if is_integer_type(sequence.ty.oid) {
        return Ok(());
    }
    let is_identity = sequence.owned_by.is_some_and(|owner| owner.is_identity);
    Err(needs_integer_type(if is_identity { "identity column" } else { "sequence" }))
}

/// Sets MINVALUE and MAXVALUE: `None` without the option, `Some(None)` for its NO.
pub(super) fn set_bounds(
    sequence: &mut Sequence,
    (min, max): (Option<Option<i64>>, Option<Option<i64>>),
    is_new: bool,
) -> SqlResult<()> {
    let (type_min, type_max) = bounds(sequence.ty);
    let ascending = sequence.increment > 0;

    // An option that is not written leaves the bound alone. NO MINVALUE and NO MAXVALUE bring the
    // default back.
    if min.is_some() || is_new {
        let default = if ascending { 1 } else { type_min };
        sequence.min = min.flatten().unwrap_or(default);
    }
    if max.is_some() || is_new {
        let default = if ascending { type_max } else { -1 };
        sequence.max = max.flatten().unwrap_or(default);
    }

    check_bound("MAXVALUE", sequence.max, sequence.ty, (type_min, type_max))?;
    check_bound("MINVALUE", sequence.min, sequence.ty, (type_min, type_max))?;
    if sequence.min >= sequence.max {
        return Err(invalid(format!(
            "MINVALUE ({}) must be less than MAXVALUE ({})",
            sequence.min, sequence.max
        )));
    }
    Ok(())
}

/// The value from which a sequence goes on lies within its bounds.
pub(super) fn check_restart(value: i64, sequence: &Sequence) -> SqlResult<()> {
    let (word, edge, bound) = if value < sequence.min {
        ("less", "MINVALUE", sequence.min)
    } else if value > sequence.max {
        ("greater", "MAXVALUE", sequence.max)
    } else {
        return Ok(());
    };
    Err(invalid(format!("RESTART value ({value}) cannot be {word} than {edge} ({bound})")))
}

fn check_bound(what: &str, value: i64, ty: SqlType, (min, max): (i64, i64)) -> SqlResult<()> {
    if value < min || value > max {
        return Err(invalid(format!(
            "{what} ({value}) is out of range for sequence data type {ty}"
        )));
    }
    Ok(())
}

pub(super) fn invalid(message: String) -> SqlError {
    SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message)
}
