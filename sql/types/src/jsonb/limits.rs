//! How large documents may get. What is larger is refused when it is made: no row could hold it, or no row that
//! holds it could be read.

use super::DEPTH_MAX;
use crate::{SqlError, SqlResult, sqlstate};

/// PostgreSQL's limit for the bytes of all elements together.
const BYTES_MAX: usize = 268_435_455;
/// What each value adds to them, roughly.
const VALUE_BYTES: usize = 16;

/// Refuses a document of so many values, whose strings have so many bytes. `kind` is that of the outermost value.
pub(super) fn check_size(values: usize, string_bytes: usize, kind: &str) -> SqlResult<()> {
    if values * VALUE_BYTES + string_bytes <= BYTES_MAX { Ok(()) } else { Err(too_large(kind)) }
}

/// Refuses to go on with a document of so many bytes. It may have more than the limit, since repeated keys are dropped later.
pub(super) fn check_unfinished(bytes: usize, is_object: bool) -> SqlResult<()> {
    if bytes <= 2 * BYTES_MAX {
        return Ok(());
    }
    Err(too_large(if is_object { "object" } else { "array" }))
}

/// Refuses the text of a document at this depth, with so many values in front.
#[inline]
pub(super) fn check_value(depth: u32, values: usize) -> SqlResult<()> {
    if depth > DEPTH_MAX {
        return Err(too_deep());
    }
    check_size(values, 0, "array")
}

pub(super) fn too_deep() -> SqlError {
    SqlError::new(sqlstate::STATEMENT_TOO_COMPLEX, "stack depth limit exceeded")
}

fn too_large(kind: &str) -> SqlError {
    let message =
        format!("total size of jsonb {kind} elements exceeds the maximum of {BYTES_MAX} bytes");
    SqlError::new(sqlstate::PROGRAM_LIMIT_EXCEEDED, message)
}
