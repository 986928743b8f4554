//! The block ciphers of pgcrypto, and its functions `encrypt` and `decrypt`.

use crate::Function;
use crate::native::{bytes_of, text_of};
use aes::cipher::{Block, BlockCipherDecrypt, BlockCipherEncrypt, KeyInit};
use types::oid::*;
use types::{Datum, SqlError, SqlResult, sqlstate};

/// A cipher with its key. The function changes a block in place, backward if its second argument is true.
pub(super) struct Cipher {
    pub(super) block_bytes: usize,
    apply: Box<dyn Fn(&mut [u8], bool)>,
}

/// By the numbers of OpenPGP: the name, and the bytes of a key.
pub(super) const CIPHERS: [(u8, &str, usize); 6] = [
    (2, "3des", 24),
    (3, "cast5", 16),
    (4, "bf", 16),
    (7, "aes128", 16),
    (8, "aes192", 24),
    (9, "aes256", 32),
];

/// The errors of pgcrypto's own code.
pub(super) fn failure(message: impl Into<String>) -> SqlError {
    SqlError::new(sqlstate::EXTERNAL_ROUTINE_INVOCATION_EXCEPTION, message.into())
}

impl Cipher {
    fn of<C: KeyInit + BlockCipherEncrypt + BlockCipherDecrypt + 'static>(
        key: &[u8],
    ) -> Option<Cipher> {
        let cipher = C::new_from_slice(key).ok()?;
        let apply =
            move |bytes: &mut [u8], is_backward: bool| match <&mut Block<C>>::try_from(bytes) {
                Ok(block) if is_backward => cipher.decrypt_block(block),
                Ok(block) => cipher.encrypt_block(block),
                Err(_) => {}
            };
        Some(Cipher { block_bytes: Block::<C>::default().len(), apply: Box::new(apply) })
    }

    /// As in pgcrypto, a short key is filled with zeros and a long one is cut.
    pub(super) fn new(name: &str, key: &[u8]) -> Option<Cipher> {
        let sized = |length: usize| {
            key.iter().copied().chain(std::iter::repeat(0)).take(length).collect::<Vec<u8>>()
        };
        match (
            name.trim_end_matches(|c: char| name.starts_with("aes") && c.is_ascii_digit()),
            key.len(),
        ) {
            ("aes" | "rijndael", ..=16) => Cipher::of::<aes::Aes128>(&sized(16)),
            ("aes" | "rijndael", ..=24) => Cipher::of::<aes::Aes192>(&sized(24)),
            ("aes" | "rijndael", _) => Cipher::of::<aes::Aes256>(&sized(32)),
            // Blowfish repeats its key anyway.
            ("bf" | "blowfish", 1..4) => Cipher::of::<blowfish::Blowfish>(&key.repeat(4)),
            ("bf" | "blowfish", length) => {
                Cipher::of::<blowfish::Blowfish>(&sized(length.clamp(4, 56)))
            }
            ("des", _) => Cipher::of::<des::Des>(&sized(8)),
            ("3des" | "des3", _) => Cipher::of::<des::TdesEde3>(&sized(24)),
            ("cast5", length) => Cipher::of::<cast5::Cast5>(&sized(length.clamp(5, 16))),
            _ => None,
        }
    }

    /// Cipher feedback, in place. An empty vector stands for zeros.
    pub(super) fn feed_back(&self, vector: &[u8], data: &mut [u8], is_backward: bool) {
        let mut state = vector.to_vec();
        state.resize(self.block_bytes, 0);
        for block in data.chunks_mut(self.block_bytes) {
            (self.apply)(&mut state, false);
            for (byte, pad) in block.iter_mut().zip(&mut state) {
                let given = *byte;
                *byte ^= *pad;
                *pad = if is_backward { given } else { *byte };
            }
        }
    }
}

/// The data, the key, the initial vector, and a type such as `aes-cbc/pad:pkcs`.
fn apply(args: &[Datum], is_backward: bool) -> SqlResult<Datum> {
    let (kind, verb) =
        (text_of(&args[3])?.to_ascii_lowercase(), if is_backward { "decrypt" } else { "encrypt" });
    let unknown = || {
        SqlError::new(
            sqlstate::INVALID_PARAMETER_VALUE,
            format!("Cannot use \"{kind}\": No such cipher algorithm"),
        )
    };
    let (name, padding) = kind.split_once("/pad:").unwrap_or((&kind, "pkcs"));
    let (name, mode) = name.split_once('-').unwrap_or((name, "cbc"));
    let is_stream = mode == "cfb" && matches!(name, "aes" | "rijndael" | "bf" | "blowfish");
    let cipher = Cipher::new(name, bytes_of(&args[1])?)
        .filter(|_| {
            (is_stream || matches!(mode, "cbc" | "ecb")) && matches!(padding, "pkcs" | "none")
        })
        .ok_or_else(unknown)?;
    let failed = || {
        failure(format!(
            "{verb} error: {}",
            if is_backward { "Decryption failed" } else { "Encryption failed" }
        ))
    };

    let (size, mut data, mut before) =
        (cipher.block_bytes, bytes_of(&args[0])?.to_vec(), bytes_of(&args[2])?.to_vec());
    if is_stream {
        cipher.feed_back(&before, &mut data, is_backward);
        return Ok(Datum::Bytea(data.into()));
    }

    before.resize(size, 0);
    if padding == "pkcs" && !is_backward {
        let count = size - data.len() % size;
        data.resize(data.len() + count, count as u8);
    }
    if !data.len().is_multiple_of(size) {
        return Err(failed());
    }

    let chain = |block: &mut [u8], before: &[u8]| {
        block
            .iter_mut()
            .zip(before)
            .filter(|_| mode == "cbc")
            .for_each(|(byte, other)| *byte ^= other)
    };
    for block in data.chunks_mut(size) {
        if is_backward {
            let encrypted = block.to_vec();
            (cipher.apply)(block, true);
            chain(block, &std::mem::replace(&mut before, encrypted));
        } else {
            chain(block, &before);
            (cipher.apply)(block, false);
            before.copy_from_slice(block);
        }
    }

    if padding == "pkcs" && is_backward {
        let count = data
            .last()
            .copied()
            .filter(|count| (1..=size).contains(&usize::from(*count)))
            .ok_or_else(failed)?;
        if data.split_off(data.len() - usize::from(count)).iter().any(|byte| *byte != count) {
            return Err(failed());
        }
    }
    Ok(Datum::Bytea(data.into()))
}

pub(super) const FUNCTIONS: &[Function] = &[
    Function::new("pgcrypto.encrypt", &[BYTEA, BYTEA, BYTEA, TEXT], BYTEA, |args, _| {
        apply(args, false)
    }),
    Function::new("pgcrypto.decrypt", &[BYTEA, BYTEA, BYTEA, TEXT], BYTEA, |args, _| {
        apply(args, true)
    }),
];
