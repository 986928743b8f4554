//! The password hash `$2a$…` of `pgcrypto`: Blowfish with a key schedule that is repeated as often as the
//! password is to be expensive.

use std::sync::LazyLock;

/// Words of the key, then four tables of 256 words.
const KEY_WORDS: usize = 18;
const TABLE_WORDS: usize = 4 * 256;

/// What the hash encrypts.
const TEXT: &[u8; 24] = b"OrpheanBeholderScryDoubt";
/// Bytes of a password that count.
const PASSWORD_MAX: usize = 72;
const DIGITS: &[u8; 64] = b"./ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789";

/// The state of Blowfish: nothing but the digits of pi at first.
#[derive(Clone)]
struct Blowfish {
    key: [u32; KEY_WORDS],
    tables: Vec<u32>,
}

static FIRST: LazyLock<Blowfish> = LazyLock::new(|| {
    let words = fraction_of_pi(KEY_WORDS + TABLE_WORDS);
    let mut key = [0; KEY_WORDS];
    key.copy_from_slice(&words[..KEY_WORDS]);
    Blowfish { key, tables: words[KEY_WORDS..].to_vec() }
});

impl Blowfish {
    fn encrypt(&self, [mut left, mut right]: [u32; 2]) -> [u32; 2] {
        for word in &self.key[..16] {
            left ^= word;
            right ^= self.mixed(left);
            std::mem::swap(&mut left, &mut right);
        }
        [right ^ self.key[17], left ^ self.key[16]]
    }

    fn mixed(&self, word: u32) -> u32 {
        let [a, b, c, d] = word.to_be_bytes().map(usize::from);
        let sum = self.tables[a].wrapping_add(self.tables[256 + b]) ^ self.tables[512 + c];
        sum.wrapping_add(self.tables[768 + d])
    }

    /// Mixes a key and a salt into the state.
    fn expand(&mut self, key: &[u8], salt: &[u32; 4]) {
        // The key is repeated until it is long enough.
        let mut bytes = key.iter().cycle();
        for word in &mut self.key {
            let next = [(); 4].map(|()| bytes.next().copied().unwrap_or_default());
            *word ^= u32::from_be_bytes(next);
        }

        // Each block is encrypted together with the one before it.
        let mut block = [0, 0];
        for at in (0..KEY_WORDS + TABLE_WORDS).step_by(2) {
            block = [block[0] ^ salt[at % 4], block[1] ^ salt[(at + 1) % 4]];
            block = self.encrypt(block);
            match at.checked_sub(KEY_WORDS) {
                Some(at) => self.tables[at..at + 2].copy_from_slice(&block),
                None => self.key[at..at + 2].copy_from_slice(&block),
            }
        }
    }
}

/// The 23 bytes of a password's hash. `go_on` is asked from time to time.
pub(super) fn hash<E>(
    password: &[u8],
    salt: &[u8; 16],
    cost: u32,
    go_on: impl Fn() -> Result<(), E>,
) -> Result<Vec<u8>, E> {
    // The byte that ends the text is a part of the key.
    let mut key: Vec<u8> = password.iter().copied().chain([0]).collect();
    key.truncate(PASSWORD_MAX);

    let mut words = [0; 4];
    for (word, bytes) in words.iter_mut().zip(salt.chunks(4)) {
        *word = big_endian(bytes);
    }

    let mut state = FIRST.clone();
    state.expand(&key, &words);

    // These rounds make each guess at a password expensive.
    for round in 0..1u64 << cost {
        if round % 64 == 63 {
            go_on()?;
        }
        state.expand(&key, &[0; 4]);
        state.expand(salt, &[0; 4]);
    }

    Ok(encrypted_text(&state))
}

/// The number that up to four bytes make, the highest one first.
fn big_endian(bytes: &[u8]) -> u32 {
    bytes.iter().fold(0, |word, byte| word << 8 | u32::from(*byte))
}

fn encrypted_text(state: &Blowfish) -> Vec<u8> {
    let mut out = Vec::with_capacity(TEXT.len());
    for bytes in TEXT.chunks(8) {
        let mut block = [big_endian(&bytes[..4]), big_endian(&bytes[4..])];
        (0..64).for_each(|_| block = state.encrypt(block));
        out.extend(block.into_iter().flat_map(u32::to_be_bytes));
    }
    // The last of the 24 bytes is not a part of the hash.
    out.pop();
    out
}

/// Six bits a letter, the highest ones first.
pub(super) fn encode(bytes: &[u8]) -> String {
    let mut out = String::with_capacity(bytes.len() * 4 / 3 + 1);
    for chunk in bytes.chunks(3) {
        let bits = big_endian(chunk) << (8 * (3 - chunk.len()));

        // A chunk of one byte needs two letters, one of two bytes needs three.
        let letters = (0..=chunk.len()).map(|at| bits >> (18 - 6 * at) & 63);
        out.extend(letters.map(|letter| char::from(DIGITS[letter as usize])));
    }
    out
}

/// Reads 16 bytes back.
pub(super) fn decode(text: &[u8]) -> Option<[u8; 16]> {
    let mut bits = 0u32;
    let mut out = Vec::with_capacity(17);
    for (at, letter) in text.iter().take(22).enumerate() {
        let digit = DIGITS.iter().position(|digit| digit == letter)?;
        bits = bits << 6 | digit as u32;
        // The letters 2, 3 and 4 of each four complete a byte.
        if at % 4 > 0 {
            out.push((bits >> (6 - 2 * (at % 4))) as u8);
        }
    }
    out.truncate(16);
    out.try_into().ok()
}

/// The first words behind the point, by Machin's formula: 16 atan(1/5) − 4 atan(1/239).
fn fraction_of_pi(count: usize) -> Vec<u32> {
    // The whole number, the words, and some that take the errors of rounding.
    let length = count + 4;
    let mut pi = arctangent(16, 5, length);
    subtract(&mut pi, &arctangent(4, 239, length));
    pi[1..=count].to_vec()
}

/// `factor * atan(1 / x)`.
fn arctangent(factor: u32, x: u32, length: usize) -> Vec<u32> {
    // A number is a row of words: the first is its whole part, the others are its fraction.
    let mut power = vec![0; length];
    power[0] = factor;
    divide(&mut power, x);
    let mut sum = power.clone();

    // The signs of the series alternate.
    for odd in (3u32..).step_by(2) {
        divide(&mut power, x * x);
        if power.iter().all(|word| *word == 0) {
            break;
        }
        let mut term = power.clone();
        divide(&mut term, odd);
        match odd % 4 {
            3 => subtract(&mut sum, &term),
            _ => add(&mut sum, &term),
        }
    }
    sum
}

fn divide(value: &mut [u32], by: u32) {
    let mut rest = 0u64;
    for word in value {
        let part = rest << 32 | u64::from(*word);
        *word = (part / u64::from(by)) as u32;
        rest = part % u64::from(by);
    }
}

fn add(value: &mut [u32], other: &[u32]) {
    let mut carry = 0u64;
    for (word, other) in value.iter_mut().zip(other).rev() {
        let sum = u64::from(*word) + u64::from(*other) + carry;
        *word = sum as u32;
        carry = sum >> 32;
    }
}

fn subtract(value: &mut [u32], other: &[u32]) {
    let mut borrowed = false;
    for (word, other) in value.iter_mut().zip(other).rev() {
        let (less, first) = word.overflowing_sub(*other);
        let (less, second) = less.overflowing_sub(u32::from(borrowed));
        *word = less;

        // Each of the two steps may need to borrow from the next word.
        borrowed = first || second;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pi_begins_as_it_should() {
        assert_eq!(fraction_of_pi(4), [0x243f_6a88, 0x85a3_08d3, 0x1319_8a2e, 0x0370_7344]);
        // The last word of the last table.
        assert_eq!(FIRST.tables.last(), Some(&0x3ac3_72e6));
    }

    /// Recorded from PostgreSQL: `crypt('secret', '$2a$05$abcdefghijklmnopqrstuu')`.
    #[test]
    fn a_password_has_the_known_hash() {
        let salt = decode(b"abcdefghijklmnopqrstuu").expect("a salt");
        assert_eq!(encode(&salt), "abcdefghijklmnopqrstuu");
        let hash = hash::<()>(b"secret", &salt, 5, || Ok(())).expect("nothing interrupts");
        assert_eq!(encode(&hash), "OQiyCxlgf/oeuTqixKmWdcYUh4Hjl0a");
    }
}
