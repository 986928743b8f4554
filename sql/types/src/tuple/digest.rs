//! Digests of values of variable length. They are a stored format: keys of chunks contain them.

use super::payload::{is_variable, put_payload, tag_of};
use crate::Datum;
use sha2::{Digest as _, Sha256};

const DIGEST_BYTES: usize = 16;

/// That of an encoded value.
pub fn digest(tag: u8, payload: &[u8]) -> [u8; DIGEST_BYTES] {
    let whole = Sha256::new().chain_update([tag]).chain_update(payload).finalize();
    std::array::from_fn(|at| whole[at])
}

/// That of a value whose payload has more than so many bytes.
pub fn digest_if_longer(value: &Datum, bytes: usize) -> Option<[u8; DIGEST_BYTES]> {
    let (tag, mut payload) = (Some(tag_of(value)).filter(|tag| is_variable(*tag))?, Vec::new());
    put_payload(&mut payload, value);
    (payload.len() > bytes).then(|| digest(tag, &payload))
}
