//! How large documents may get. What is larger is refused when it is made: no row could hold it, or no row that
//! holds it could be read.

use super::{DEPTH_MAX, Jsonb};
use crate::{SqlError, SqlResult, sqlstate};

/// PostgreSQL's limit for the bytes of all elements together.
const BYTES_MAX: usize = 268_435_455;
/// What each value adds to them, roughly.
const VALUE_BYTES: usize = 16;

/// Refuses a value that is too deep or too large.
pub fn check_limits(value: &Jsonb) -> SqlResult<()> {
    let mut bytes = 0;
    if !fits(value, DEPTH_MAX, &mut bytes) {
        return Err(too_deep());
    }
    if bytes <= BYTES_MAX { Ok(()) } else { Err(too_large(value.type_name())) }
}

/// Adds the bytes of a value. False if it has more than so many levels below it.
fn fits(value: &Jsonb, levels: u32, bytes: &mut usize) -> bool {
    *bytes += VALUE_BYTES;
    match value {
        Jsonb::String(text) => {
            *bytes += text.len();
            true
        }
        Jsonb::Array(values) => {
            values.iter().all(|value| levels > 0 && fits(value, levels - 1, bytes))
        }
        Jsonb::Object(pairs) => {
            pairs.iter().all(|(_, value)| levels > 0 && fits(value, levels - 1, bytes))
        }
        _ => true,
    }
}

/// Refuses the text of a document at this depth, with so many values in front.
pub(super) fn check_value(depth: u32, values: usize) -> SqlResult<()> {
    if depth > DEPTH_MAX {
        return Err(too_deep());
    }
    if values * VALUE_BYTES > BYTES_MAX {
        return Err(too_large("array"));
    }

    // A list that grows is copied.
    Ok(crate::memory::need(values * size_of::<Jsonb>())?)
}

fn too_deep() -> SqlError {
    SqlError::new(sqlstate::STATEMENT_TOO_COMPLEX, "stack depth limit exceeded")
}

fn too_large(kind: &str) -> SqlError {
    let message =
        format!("total size of jsonb {kind} elements exceeds the maximum of {BYTES_MAX} bytes");
    SqlError::new(sqlstate::PROGRAM_LIMIT_EXCEEDED, message)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn nested(levels: u32) -> Jsonb {
        (0..levels).fold(Jsonb::Null, |inner, _| Jsonb::Array(vec![inner]))
    }

    #[test]
    fn levels_are_counted_as_in_a_text() {
        assert!(check_limits(&nested(DEPTH_MAX)).is_ok());
        assert!(check_value(DEPTH_MAX, 1).is_ok());
        assert_eq!(check_limits(&nested(DEPTH_MAX + 1)).unwrap_err().code.0, "54001");
        assert_eq!(check_value(DEPTH_MAX + 1, 1).unwrap_err().code.0, "54001");
    }

    #[test]
    fn shared_texts_count_each_time() {
        let text = Jsonb::String("a".repeat(1 << 20).into());
        assert!(check_limits(&Jsonb::Array(vec![text.clone(); 200])).is_ok());
        assert_eq!(check_limits(&Jsonb::Array(vec![text; 300])).unwrap_err().code.0, "54000");
    }
}
