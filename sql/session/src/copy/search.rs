//! Finds the bytes that have a meaning in COPY data, eight bytes at a time. Most data has none.

/// The lowest and the highest bit of each byte of a word.
const LOW_BITS: u64 = u64::from_le_bytes([0x01; 8]);
const HIGH_BITS: u64 = u64::from_le_bytes([0x80; 8]);

/// The first place at or behind `from` that has one of the bytes `wanted`, or else the length of the data.
#[inline]
pub(super) fn find<const N: usize>(data: &[u8], from: usize, wanted: [u8; N]) -> usize {
    let mut rest = &data[from..];
    while let Some((word, behind)) = rest.split_first_chunk::<8>() {
        // An equal byte becomes zero, and borrows. That can mark only later bytes wrongly.
        let (word, mut marks) = (u64::from_le_bytes(*word), 0u64);
        for byte in &wanted {
            let difference = word ^ (LOW_BITS * u64::from(*byte));
            marks |= difference.wrapping_sub(LOW_BITS) & !difference & HIGH_BITS;
        }
        if marks != 0 {
            return data.len() - rest.len() + marks.trailing_zeros() as usize / 8;
        }
        rest = behind;
    }
    let within = rest.iter().position(|byte| wanted.contains(byte));
    within.map_or(data.len(), |at| data.len() - rest.len() + at)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_first_wanted_byte_is_found_among_any_others() {
        let wanted = [b'\t', 0, 0xff];
        for other in (0..=u8::MAX).filter(|byte| !wanted.contains(byte)) {
            for (at, byte) in (0..20).zip(wanted.into_iter().cycle()) {
                let mut data = [other; 21];
                (data[at], data[20]) = (byte, b'\t');
                assert_eq!(find(&data, 0, wanted), at);
                assert_eq!(find(&data, at + 1, wanted), 20);
                assert_eq!(find(&data[..at], 0, wanted), at);
            }
        }
    }
}
