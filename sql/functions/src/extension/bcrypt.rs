//! The password hash `$2a$…` of `pgcrypto`: Blowfish with a key schedule that is repeated as often as the
//! password is to be expensive.

use base64::Engine;
use base64::alphabet::BCRYPT;
use base64::engine::general_purpose::{GeneralPurpose, NO_PAD};
use blowfish::Blowfish;

/// What the hash encrypts.
const TEXT: &[u8; 24] = b"OrpheanBeholderScryDoubt";
/// Bytes of a password that count.
const PASSWORD_MAX: usize = 72;

/// The last letter of a salt has four bits that say nothing, and they need not be zero.
const BASE64: GeneralPurpose =
    GeneralPurpose::new(&BCRYPT, NO_PAD.with_decode_allow_trailing_bits(true));

/// The 23 bytes of a password's hash. `go_on` is asked from time to time.
pub(super) fn hash<E>(
    password: &[u8],
    salt: &[u8; 16],
    cost: u32,
    go_on: impl Fn() -> Result<(), E>,
) -> Result<Vec<u8>, E> {
    // The byte that ends the text is a part of the key.
    let key: Vec<u8> = password.iter().copied().chain([0]).take(PASSWORD_MAX).collect();

    let mut state = Blowfish::bc_init_state();
    state.salted_expand_key(salt, &key);

    // These rounds make each guess at a password expensive.
    for round in 0..1u64 << cost {
        if round % 64 == 63 {
            go_on()?;
        }
        state.bc_expand_key(&key);
        state.bc_expand_key(salt);
    }

    Ok(encrypted_text(&state))
}

fn encrypted_text(state: &Blowfish) -> Vec<u8> {
    let mut out = Vec::with_capacity(TEXT.len());
    for bytes in TEXT.as_chunks::<8>().0 {
        let bits = u64::from_be_bytes(*bytes);
        let block =
            (0..64).fold([(bits >> 32) as u32, bits as u32], |block, _| state.bc_encrypt(block));
        out.extend(block.into_iter().flat_map(u32::to_be_bytes));
    }
    // The last of the 24 bytes is not a part of the hash.
    out.pop();
    out
}

/// A salt or a hash as text.
pub(super) fn encode(bytes: &[u8]) -> String {
    BASE64.encode(bytes)
}

/// Reads the 22 letters of a salt.
pub(super) fn decode(text: &[u8]) -> Option<[u8; 16]> {
    BASE64.decode(text).ok()?.try_into().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Recorded from PostgreSQL: `crypt('secret', '$2a$05$abcdefghijklmnopqrstuu')`.
    #[test]
    fn a_password_has_the_known_hash() {
        let salt = decode(b"abcdefghijklmnopqrstuu").expect("a salt");
        assert_eq!(encode(&salt), "abcdefghijklmnopqrstuu");
        let hash = hash::<()>(b"secret", &salt, 5, || Ok(())).expect("nothing interrupts");
        assert_eq!(encode(&hash), "OQiyCxlgf/oeuTqixKmWdcYUh4Hjl0a");
    }
}
