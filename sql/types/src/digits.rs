//! Digits as PostgreSQL reads them from version 16 on: `1_000`, `0x1F`, `0o17`, `0b101`.

/// The radix that a text's prefix names, and what follows the prefix.
pub fn split_radix(text: &str) -> (u32, &str) {
    match text.as_bytes() {
        [b'0', b'x' | b'X', ..] => (16, &text[2..]),
        [b'0', b'o' | b'O', ..] => (8, &text[2..]),
        [b'0', b'b' | b'B', ..] => (2, &text[2..]),
        _ => (10, text),
    }
}

/// The length of the digits at the start of a text. Single underscores may stand between them, and behind a prefix.
pub fn run_length(text: &[u8], radix: u32) -> usize {
    let is_digit = |at: usize| text.get(at).is_some_and(|byte| char::from(*byte).is_digit(radix));
    let mut end = 0;
    while is_digit(end)
        || text.get(end) == Some(&b'_') && (end > 0 || radix != 10) && is_digit(end + 1)
    {
        end += 1;
    }
    end
}

/// True if a text has nothing else.
pub(crate) fn are_digits(text: &str, radix: u32) -> bool {
    run_length(text.as_bytes(), radix) == text.len()
}
