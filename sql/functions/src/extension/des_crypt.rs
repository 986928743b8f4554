//! DES-crypt, traditional and extended. The salt changes the cipher's rounds, which the crate `des` does not allow.

use super::digest_crypt::{DIGITS, InterruptCheck};
use types::SqlResult;

const TRADITIONAL_ROUNDS: u64 = 25;

// The tables of FIPS 46-3. Bit 1 is the most significant.
const IP: [u8; 64] = [
    58, 50, 42, 34, 26, 18, 10, 2, 60, 52, 44, 36, 28, 20, 12, 4, 62, 54, 46, 38, 30, 22, 14, 6,
    64, 56, 48, 40, 32, 24, 16, 8, 57, 49, 41, 33, 25, 17, 9, 1, 59, 51, 43, 35, 27, 19, 11, 3, 61,
    53, 45, 37, 29, 21, 13, 5, 63, 55, 47, 39, 31, 23, 15, 7,
];
const P: [u8; 32] = [
    16, 7, 20, 21, 29, 12, 28, 17, 1, 15, 23, 26, 5, 18, 31, 10, 2, 8, 24, 14, 32, 27, 3, 9, 19,
    13, 30, 6, 22, 11, 4, 25,
];
const PC1: [u8; 56] = [
    57, 49, 41, 33, 25, 17, 9, 1, 58, 50, 42, 34, 26, 18, 10, 2, 59, 51, 43, 35, 27, 19, 11, 3, 60,
    52, 44, 36, 63, 55, 47, 39, 31, 23, 15, 7, 62, 54, 46, 38, 30, 22, 14, 6, 61, 53, 45, 37, 29,
    21, 13, 5, 28, 20, 12, 4,
];
const PC2: [u8; 48] = [
    14, 17, 11, 24, 1, 5, 3, 28, 15, 6, 21, 10, 23, 19, 12, 4, 26, 8, 16, 7, 27, 20, 13, 2, 41, 52,
    31, 37, 47, 55, 30, 40, 51, 45, 33, 48, 44, 49, 39, 56, 34, 53, 46, 42, 50, 36, 29, 32,
];
const SHIFTS: [u32; 16] = [1, 1, 2, 2, 2, 2, 2, 2, 1, 2, 2, 2, 2, 2, 2, 1];
/// A number is a row, and a hexadecimal digit a column.
const S: [[u64; 4]; 8] = [
    [0xe4d12fb83a6c5907, 0x0f74e2d1a6cb9538, 0x41e8d62bfc973a50, 0xfc8249175b3ea06d],
    [0xf18e6b34972dc05a, 0x3d47f28ec01a69b5, 0x0e7ba4d158c6932f, 0xd8a13f42b67c05e9],
    [0xa09e63f51dc7b428, 0xd709346a285ecbf1, 0xd6498f30b12c5ae7, 0x1ad069874fe3b52c],
    [0x7de3069a1285bc4f, 0xd8b56f03472c1ae9, 0xa690cb7df13e5284, 0x3f06a1d8945bc72e],
    [0x2c417ab6853fd0e9, 0xeb2c47d150fa3986, 0x421bad78f9c5630e, 0xb8c71e2d6f09a453],
    [0xc1af92680d34e75b, 0xaf427c9561de0b38, 0x9ef528c3704a1db6, 0x432c95fabe17608d],
    [0x4b2ef08d3c975a61, 0xd0b7491ae35c2f86, 0x14bdc37eaf680592, 0x6bd814a7950fe23c],
    [0xd2846fb1a93e50c7, 0x1fd8a374c56b0e92, 0x7b419ce206adf358, 0x21e74a8dfc90356b],
];

/// `None` for an invalid salt. An extended one is `_`, four digits of rounds, and four of salt.
pub(super) fn hash(
    password: &[u8],
    salt: &str,
    check: InterruptCheck<'_>,
) -> SqlResult<Option<String>> {
    let is_extended = salt.starts_with('_');
    let Some(prefix) = salt.get(..if is_extended { 9 } else { 2 }) else { return Ok(None) };
    let bytes = prefix.as_bytes();
    let (rounds, salt) = match is_extended {
        true => (number(&bytes[1..5]), number(&bytes[5..])),
        false => (Some(TRADITIONAL_ROUNDS), number(bytes)),
    };
    let (Some(rounds @ 1..), Some(salt)) = (rounds, salt) else { return Ok(None) };

    // Only the extended kind reads beyond eight bytes.
    let mut parts = password.chunks(8).map(|part| {
        u64::from_be_bytes(std::array::from_fn(|at| part.get(at).map_or(0, |byte| byte << 1)))
    });
    let mut key = parts.next().unwrap_or(0);
    for part in parts.take_while(|_| is_extended) {
        key = encrypt(key, key, 0, 1, check)? ^ part;
    }

    let block = u128::from(encrypt(0, key, salt, rounds, check)?) << 2;
    let digits = (0..11).rev().map(|at| char::from(DIGITS[(block >> (6 * at)) as usize & 63]));
    Ok(Some(prefix.chars().chain(digits).collect()))
}

fn number(digits: &[u8]) -> Option<u64> {
    digits
        .iter()
        .try_rfold(0, |high, low| Some((high << 6) | DIGITS.binary_search(low).ok()? as u64))
}

fn encrypt(
    block: u64,
    key: u64,
    salt: u64,
    times: u64,
    check: InterruptCheck<'_>,
) -> SqlResult<u64> {
    let (keys, swapped_bits) = (round_keys(key), salt.reverse_bits() >> 40);
    let block = permute(block, 64, &IP);
    let (mut left, mut right) = ((block >> 32) as u32, block as u32);
    for _ in 0..times {
        check()?;
        for key in keys {
            (left, right) = (right, left ^ feistel(right, key, swapped_bits));
        }
        std::mem::swap(&mut left, &mut right);
    }

    // The inverse of the initial permutation.
    let block = (u64::from(left) << 32) | u64::from(right);
    Ok(IP.iter().enumerate().map(|(at, to)| ((block >> (63 - at)) & 1) << (64 - to)).sum())
}

fn round_keys(key: u64) -> [u64; 16] {
    const HALF: u64 = (1 << 28) - 1;
    let mut key = permute(key, 64, &PC1);
    SHIFTS.map(|by| {
        let rotate = |half: u64| ((half << by) | (half >> (28 - by))) & HALF;
        key = (rotate(key >> 28) << 28) | rotate(key & HALF);
        permute(key, 56, &PC2)
    })
}

fn feistel(half: u32, key: u64, swapped_bits: u64) -> u32 {
    let expanded =
        (0..8).fold(0, |high: u64, at| (high << 6) | u64::from(half.rotate_left(4 * at + 5) & 63));
    let swap = (expanded ^ (expanded >> 24)) & swapped_bits;
    let input = expanded ^ swap ^ (swap << 24) ^ key;

    let output = S.iter().enumerate().fold(0, |high, (at, rows)| {
        let six = (input >> (42 - 6 * at)) as usize;
        let (row, column) = (((six >> 4) & 2) | (six & 1), (six >> 1) & 15);
        (high << 4) | ((rows[row] >> (60 - 4 * column)) & 15)
    });
    permute(output, 32, &P) as u32
}

fn permute(bits: u64, width: u8, table: &[u8]) -> u64 {
    table.iter().fold(0, |high, from| (high << 1) | ((bits >> (width - from)) & 1))
}
