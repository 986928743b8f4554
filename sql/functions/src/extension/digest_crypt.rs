//! MD5-crypt and SHA-crypt. No crate's implementation can be cancelled, and a salt may ask for a billion rounds.

use md5::Md5;
use sha2::digest::Output;
use sha2::{Digest, Sha256, Sha512};
use types::SqlResult;

/// The base 64 of salts and hashes.
pub(super) const DIGITS: &[u8] =
    b"./0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz";

/// Fails once the statement is cancelled.
pub(super) type InterruptCheck<'a> = &'a dyn Fn() -> SqlResult<()>;

const MD5_ROUNDS: u32 = 1000;

/// The lowest digits of a number, the least significant first.
pub(super) fn digits(number: u64, count: u32) -> String {
    (0..count).map(|at| char::from(DIGITS[(number >> (6 * at)) as usize & 63])).collect()
}

pub(super) fn md5(password: &[u8], salt: &[u8], check: InterruptCheck<'_>) -> SqlResult<String> {
    let mut first = Md5::new().chain_update(password).chain_update("$1$").chain_update(salt);
    first.update(repeated(&alternate::<Md5>(password, salt), password.len()));
    for is_set in bits(password.len()) {
        first.update([if is_set { 0 } else { password[0] }]);
    }

    let hash = stretch::<Md5>(first.finalize(), password, salt, MD5_ROUNDS, check)?;
    Ok(encode(&hash, [0, 6, 12, 1, 7, 13, 2, 8, 14, 3, 9, 15, 4, 10, 5, 11]))
}

pub(super) fn sha256(
    password: &[u8],
    salt: &[u8],
    rounds: u32,
    check: InterruptCheck<'_>,
) -> SqlResult<String> {
    let order = (0..30).map(|at| (at / 3 * 21 + at % 3 * 10) % 30).chain([31, 30]);
    Ok(encode(&sha::<Sha256>(password, salt, rounds, check)?, order))
}

pub(super) fn sha512(
    password: &[u8],
    salt: &[u8],
    rounds: u32,
    check: InterruptCheck<'_>,
) -> SqlResult<String> {
    let order = (0..63).map(|at| (at / 3 * 22 + at % 3 * 21) % 63).chain([63]);
    Ok(encode(&sha::<Sha512>(password, salt, rounds, check)?, order))
}

fn sha<D: Digest>(
    password: &[u8],
    salt: &[u8],
    rounds: u32,
    check: InterruptCheck<'_>,
) -> SqlResult<Output<D>> {
    let alternate = alternate::<D>(password, salt);
    let mut first = D::new().chain_update(password).chain_update(salt);
    first.update(repeated(&alternate, password.len()));
    for is_set in bits(password.len()) {
        first.update(if is_set { &alternate[..] } else { password });
    }
    let first = first.finalize();

    let scramble = |bytes: &[u8], times: usize| -> SqlResult<Vec<u8>> {
        let mut digest = D::new();
        for _ in 0..times {
            check()?;
            digest.update(bytes);
        }
        Ok(repeated(&digest.finalize(), bytes.len()))
    };
    let salt = scramble(salt, 16 + usize::from(first[0]))?;
    stretch::<D>(first, &scramble(password, password.len())?, &salt, rounds, check)
}

fn alternate<D: Digest>(password: &[u8], salt: &[u8]) -> Output<D> {
    D::new().chain_update(password).chain_update(salt).chain_update(password).finalize()
}

fn stretch<D: Digest>(
    mut hash: Output<D>,
    password: &[u8],
    salt: &[u8],
    rounds: u32,
    check: InterruptCheck<'_>,
) -> SqlResult<Output<D>> {
    for round in 0..rounds {
        check()?;
        let (front, back) =
            if round % 2 == 1 { (password, &hash[..]) } else { (&hash[..], password) };

        let mut digest = D::new().chain_update(front);
        if round % 3 != 0 {
            digest.update(salt);
        }
        if round % 7 != 0 {
            digest.update(password);
        }
        hash = digest.chain_update(back).finalize();
    }
    Ok(hash)
}

fn repeated(bytes: &[u8], len: usize) -> Vec<u8> {
    bytes.iter().copied().cycle().take(len).collect()
}

/// From the lowest to the highest that is set.
fn bits(number: usize) -> impl Iterator<Item = bool> {
    (0..usize::BITS - number.leading_zeros()).map(move |at| (number >> at) & 1 == 1)
}

fn encode(hash: &[u8], order: impl IntoIterator<Item = usize>) -> String {
    let bytes: Vec<u8> = order.into_iter().map(|at| hash[at]).collect();
    let number = |group: &[u8]| group.iter().fold(0, |high, low| (high << 8) | u64::from(*low));
    bytes.chunks(3).map(|group| digits(number(group), group.len() as u32 + 1)).collect()
}
