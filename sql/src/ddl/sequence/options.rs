//! The options of a sequence.

use super::bounds::{bounds, check_type, invalid, set_bounds};
use crate::ddl::messages::syntax_error_near;
use catalog::{Header, Oid, Sequence, UnknownFields};
use sqlparser::ast::{Expr, SequenceOptions, UnaryOperator};
use types::{SqlResult, SqlType};

/// A sequence with the defaults of its type.
pub(in crate::ddl) fn new_sequence(oid: Oid, schema: Oid, name: &str, ty: SqlType) -> Sequence {
    let (_, max) = bounds(ty);
    Sequence {
        header: Header::new(oid, schema, name),
        ty: SqlType::new(ty.oid),
        start: 1,
        increment: 1,
        min: 1,
        max,
        cache: 1,
        cycle: false,
        storage_id: oid,
        owned_by: None,
        generation: 0,
        first: None,
        unknown: UnknownFields::default(),
    }
}

/// Applies options and checks that they fit together. `is_new`: unset ones take their defaults.
pub(in crate::ddl) fn apply_options(
    sequence: &mut Sequence,
    options: &[SequenceOptions],
    is_new: bool,
) -> SqlResult<()> {
    check_type(sequence)?;
    let (mut min, mut max, mut start) = (None, None, None);
    for option in options {
        match option {
            SequenceOptions::IncrementBy(expr, _) => sequence.increment = integer(expr)?,
            SequenceOptions::MinValue(value) => {
                min = Some(value.as_ref().map(integer).transpose()?)
            }
            SequenceOptions::MaxValue(value) => {
                max = Some(value.as_ref().map(integer).transpose()?)
            }
            SequenceOptions::StartWith(expr, _) => start = Some(integer(expr)?),
            SequenceOptions::Cache(expr) => sequence.cache = integer(expr)?,
            // The parser gives `true` for NO CYCLE.
            SequenceOptions::Cycle(no) => sequence.cycle = !*no,
            // The callers read these, since they need the catalog.
            SequenceOptions::DataType(_) | SequenceOptions::OwnedBy(_) => {}
        }
    }

    if sequence.increment == 0 {
        return Err(invalid("INCREMENT must not be zero".to_owned()));
    }

    let ascending = sequence.increment > 0;
    set_bounds(sequence, (min, max), is_new)?;

    // Without START an ascending sequence begins at MINVALUE, a descending one at MAXVALUE.
    match start {
        Some(start) => sequence.start = start,
        None if is_new => sequence.start = if ascending { sequence.min } else { sequence.max },
        None => {}
    }

    check_values(sequence)
}

/// START and CACHE have to fit the rest.
fn check_values(sequence: &Sequence) -> SqlResult<()> {
    // An older start may lie outside of the new bounds.
    if sequence.start < sequence.min {
        return Err(invalid(format!(
            "START value ({}) cannot be less than MINVALUE ({})",
            sequence.start, sequence.min
        )));
    }
    if sequence.start > sequence.max {
        return Err(invalid(format!(
            "START value ({}) cannot be greater than MAXVALUE ({})",
            sequence.start, sequence.max
        )));
    }

    if sequence.cache <= 0 {
        return Err(invalid(format!("CACHE ({}) must be greater than zero", sequence.cache)));
    }
    Ok(())
}

fn integer(expr: &Expr) -> SqlResult<i64> {
    // The parser reads `-1` as a minus sign before a number.
    let (negative, expr) = match expr {
        Expr::UnaryOp { op: UnaryOperator::Minus, expr } => (true, &**expr),
        Expr::UnaryOp { op: UnaryOperator::Plus, expr } => (false, &**expr),
        other => (false, other),
    };
    let text = if negative { format!("-{expr}") } else { expr.to_string() };
    text.parse().map_err(|_| syntax_error_near(&text))
}
