//! `md5` and the `sha` family.

use crate::native::{Native, bytes_of, text as text_result, text_of};
use crate::{EvalContext, Function};
use bytes::Bytes;
use sha2::{Digest, Sha224, Sha256, Sha384, Sha512};
use types::oid::*;
use types::{Datum, SqlResult, bytea};

fn hex(bytes: &[u8]) -> String {
    let mut out = String::new();
    bytea::encode_hex(bytes, &mut out);
    out
}

fn md5_text(args: &[Datum], _: &EvalContext<'_>) -> SqlResult<Datum> {
    text_result(hex(&md5(text_of(&args[0])?.as_bytes())))
}

fn md5_bytea(args: &[Datum], _: &EvalContext<'_>) -> SqlResult<Datum> {
    text_result(hex(&md5(bytes_of(&args[0])?)))
}

fn sha224_bytea(args: &[Datum], _: &EvalContext<'_>) -> SqlResult<Datum> {
    Ok(Bytes::copy_from_slice(&Sha224::digest(bytes_of(&args[0])?)).put())
}

fn sha256_bytea(args: &[Datum], _: &EvalContext<'_>) -> SqlResult<Datum> {
    Ok(Bytes::copy_from_slice(&Sha256::digest(bytes_of(&args[0])?)).put())
}

fn sha384_bytea(args: &[Datum], _: &EvalContext<'_>) -> SqlResult<Datum> {
    Ok(Bytes::copy_from_slice(&Sha384::digest(bytes_of(&args[0])?)).put())
}

fn sha512_bytea(args: &[Datum], _: &EvalContext<'_>) -> SqlResult<Datum> {
    Ok(Bytes::copy_from_slice(&Sha512::digest(bytes_of(&args[0])?)).put())
}

/// The message, a one bit, zeros and the length in bits, in blocks of 64 bytes.
fn padded(message: &[u8], length: [u8; 8]) -> Vec<u8> {
    let mut out = message.to_vec();
    out.push(0x80);

    // The length takes the last eight bytes of a block.
    while out.len() % 64 != 56 {
        out.push(0);
    }
    out.extend_from_slice(&length);
    out
}

/// RFC 1321.
pub fn md5(message: &[u8]) -> [u8; 16] {
    let mut state: [u32; 4] = [0x6745_2301, 0xefcd_ab89, 0x98ba_dcfe, 0x1032_5476];
    let bits = (message.len() as u64).wrapping_mul(8);

    for block in padded(message, bits.to_le_bytes()).chunks_exact(64) {
        md5_block(&mut state, block);
    }

    let mut out = [0; 16];

    // The lowest byte comes first, unlike in the SHA family.
    for (bytes, word) in out.chunks_exact_mut(4).zip(state) {
        bytes.copy_from_slice(&word.to_le_bytes());
    }
    out
}

fn md5_block(state: &mut [u32; 4], block: &[u8]) {
    const SHIFTS: [[u32; 4]; 4] =
        [[7, 12, 17, 22], [5, 9, 14, 20], [4, 11, 16, 23], [6, 10, 15, 21]];

    let word = |at: usize| {
        u32::from_le_bytes([block[4 * at], block[4 * at + 1], block[4 * at + 2], block[4 * at + 3]])
    };

    let [mut a, mut b, mut c, mut d] = *state;
    for step in 0..64usize {
        // Each of the four rounds mixes the state in another way and takes the words in another order.
        let (mix, at) = match step / 16 {
            0 => ((b & c) | (!b & d), step),
            1 => ((d & b) | (!d & c), (5 * step + 1) % 16),
            2 => (b ^ c ^ d, (3 * step + 5) % 16),
            _ => (c ^ (b | !d), 7 * step % 16),
        };
        // floor(2^32 * |sin(step + 1)|)
        let constant = (((step + 1) as f64).sin().abs() * 4_294_967_296.0) as u32;
        let sum = a.wrapping_add(mix).wrapping_add(constant).wrapping_add(word(at));
        let next = b.wrapping_add(sum.rotate_left(SHIFTS[step / 16][step % 4]));
        (a, d, c, b) = (d, c, b, next);
    }

    add_to_state(state, [a, b, c, d]);
}

fn add_to_state<const N: usize>(state: &mut [u32; N], made: [u32; N]) {
    // What the block has made is added to the state before it.
    for (part, add) in state.iter_mut().zip(made) {
        *part = part.wrapping_add(add);
    }
}

/// FIPS 180-1.
pub(crate) fn sha1(message: &[u8]) -> [u8; 20] {
    let mut state: [u32; 5] = [0x6745_2301, 0xefcd_ab89, 0x98ba_dcfe, 0x1032_5476, 0xc3d2_e1f0];
    let bits = (message.len() as u64).wrapping_mul(8);
    for block in padded(message, bits.to_be_bytes()).chunks_exact(64) {
        sha1_block(&mut state, block);
    }

    let mut out = [0; 20];
    for (bytes, word) in out.chunks_exact_mut(4).zip(state) {
        bytes.copy_from_slice(&word.to_be_bytes());
    }
    out
}

fn sha1_block(state: &mut [u32; 5], block: &[u8]) {
    const CONSTANTS: [u32; 4] = [0x5a82_7999, 0x6ed9_eba1, 0x8f1b_bcdc, 0xca62_c1d6];

    let mut words = [0u32; 80];

    // The highest byte of a number comes first, unlike in MD5.
    for (word, bytes) in words.iter_mut().zip(block.chunks_exact(4)) {
        *word = u32::from_be_bytes([bytes[0], bytes[1], bytes[2], bytes[3]]);
    }

    // The other words are mixed from the sixteen words of the block.
    for at in 16..80 {
        let mixed = words[at - 3] ^ words[at - 8] ^ words[at - 14] ^ words[at - 16];
        words[at] = mixed.rotate_left(1);
    }

    let [mut a, mut b, mut c, mut d, mut e] = *state;
    for (step, word) in words.iter().enumerate() {
        // The third round mixes in its own way, the second and the last one are alike.
        let mix = match step / 20 {
            0 => (b & c) | (!b & d),
            2 => (b & c) | (b & d) | (c & d),
            _ => b ^ c ^ d,
        };
        let sum = a.rotate_left(5).wrapping_add(mix).wrapping_add(e);
        let next = sum.wrapping_add(CONSTANTS[step / 20]).wrapping_add(*word);
        (a, b, c, d, e) = (next, a, b.rotate_left(30), c, d);
    }

    add_to_state(state, [a, b, c, d, e]);
}

pub(super) const FUNCTIONS: &[Function] = &[
    Function::new("md5", &[TEXT], TEXT, md5_text),
    Function::new("md5", &[BYTEA], TEXT, md5_bytea),
    Function::new("sha224", &[BYTEA], BYTEA, sha224_bytea),
    Function::new("sha256", &[BYTEA], BYTEA, sha256_bytea),
    Function::new("sha384", &[BYTEA], BYTEA, sha384_bytea),
    Function::new("sha512", &[BYTEA], BYTEA, sha512_bytea),
];
