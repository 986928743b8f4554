//! The hash of bytes and numbers.

/// Bob Jenkins' hash of 2006, as PostgreSQL has it.
struct State {
    a: u32,
    b: u32,
    c: u32,
}

impl State {
    fn new(length: usize, seed: u64) -> State {
        let start = 0x9e37_79b9_u32.wrapping_add(length as u32).wrapping_add(3_923_095);
        let mut state = State { a: start, b: start, c: start };

        // Without a seed the hash is that of PostgreSQL's plain function.
        if seed != 0 {
            state.a = state.a.wrapping_add((seed >> 32) as u32);
            state.b = state.b.wrapping_add(seed as u32);
            state.mix();
        }
        state
    }

    fn mix(&mut self) {
        let State { mut a, mut b, mut c } = *self;
        for shifts in [[4, 6, 8], [16, 19, 4]] {
            a = a.wrapping_sub(c) ^ c.rotate_left(shifts[0]);
            c = c.wrapping_add(b);
            b = b.wrapping_sub(a) ^ a.rotate_left(shifts[1]);
            a = a.wrapping_add(c);
            c = c.wrapping_sub(b) ^ b.rotate_left(shifts[2]);
            b = b.wrapping_add(a);
        }
        *self = State { a, b, c };
    }

    /// 64 bits; PostgreSQL's plain hash is the lower half.
    fn finish(self) -> u64 {
        let State { mut a, mut b, mut c } = self;
        c = (c ^ b).wrapping_sub(b.rotate_left(14));
        a = (a ^ c).wrapping_sub(c.rotate_left(11));
        b = (b ^ a).wrapping_sub(a.rotate_left(25));
        c = (c ^ b).wrapping_sub(b.rotate_left(16));
        a = (a ^ c).wrapping_sub(c.rotate_left(4));
        b = (b ^ a).wrapping_sub(a.rotate_left(14));
        c = (c ^ b).wrapping_sub(b.rotate_left(24));
        u64::from(b) << 32 | u64::from(c)
    }
}

/// The four bytes from a place on; those behind the end are zero.
fn word(bytes: &[u8], at: usize) -> u32 {
    let byte = |at: usize| u32::from(bytes.get(at).copied().unwrap_or(0));
    byte(at) | byte(at + 1) << 8 | byte(at + 2) << 16 | byte(at + 3) << 24
}

pub(super) fn hash_bytes(bytes: &[u8], seed: u64) -> u64 {
    let mut state = State::new(bytes.len(), seed);
    let (chunks, rest) = bytes.as_chunks::<12>();

    // Twelve bytes fill the three words of the state once.
    for chunk in chunks {
        state.a = state.a.wrapping_add(word(chunk, 0));
        state.b = state.b.wrapping_add(word(chunk, 4));
        state.c = state.c.wrapping_add(word(chunk, 8));
        state.mix();
    }

    // The lowest byte of the last word belongs to the length.
    state.a = state.a.wrapping_add(word(rest, 0));
    state.b = state.b.wrapping_add(word(rest, 4));
    state.c = state.c.wrapping_add(word(rest, 8) << 8);
    state.finish()
}

pub(super) fn hash_word(value: u32, seed: u64) -> u64 {
    let mut state = State::new(4, seed);
    state.a = state.a.wrapping_add(value);
    state.finish()
}

/// Equal integers of all widths have one hash.
pub(super) fn hash_integer(value: i64, seed: u64) -> u64 {
    let high = (value >> 32) as u32;
    hash_word(value as u32 ^ if value >= 0 { high } else { !high }, seed)
}

pub(super) fn hash_float(value: f64, seed: u64) -> u64 {
    if value == 0.0 {
        return seed;
    }
    let value = if value.is_nan() { f64::NAN } else { value };
    hash_bytes(&value.to_ne_bytes(), seed)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Numbers of PostgreSQL 15.
    #[test]
    fn hashes_are_postgresqls() {
        let text = b"hello world, this is long";
        assert_eq!(hash_bytes(text, 0) as i32, -1_137_652_777);
        assert_eq!(hash_bytes(text, 7) as i64, -5_594_443_004_963_368_812);
        assert_eq!(hash_integer(42, 0) as i32, 1_509_752_520);
        assert_eq!(hash_integer(42, 7) as i64, 3_069_212_791_777_980_624);
        assert_eq!(hash_integer(-5, 0) as i32, 1_412_886_042);
        assert_eq!(hash_float(1.5, 0) as i32, 630_860_146);
    }
}
