//! How much memory a call with large arguments may take, judged before it is made.
//!
//! Functions whose result may be far larger than their arguments, such as `repeat`, ask for more themselves.

use types::memory::{Reservation, estimated_size, reserve};
use types::{Datum, SqlResult};

/// Reserves the memory for a call of the function or operator with this name.
pub fn reserve_call(name: &str, args: &[Datum]) -> SqlResult<Reservation> {
    let bytes = args.iter().map(estimated_size).fold(0, usize::saturating_add);
    Ok(reserve(bytes.saturating_mul(factor(name)))?)
}

/// How many times the size of its arguments a function takes.
fn factor(name: &str) -> usize {
    match name {
        // These only read.
        "length" | "char_length" | "character_length" | "md5" | "sha256" | "starts_with" => 0,
        "=" | "<>" | "<" | "<=" | ">" | ">=" => 0,
        // A result, and its copy in a value.
        _ => 3,
    }
}
