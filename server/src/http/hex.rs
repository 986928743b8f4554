//! Keys in hex digits, as `cluster ranges` prints them.

use super::Refusal;
use base::Key;

/// Decodes a key. `name` names the parameter in the error.
pub(super) fn key(name: &str, text: &str) -> Result<Key, Refusal> {
    let refusal = |_| Refusal::bad_request(format!("{name} is not a key in hex"));
    const_hex::decode(text).map(Key::from).map_err(refusal)
}
