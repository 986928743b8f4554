//! Makes new inputs out of known ones.

use crate::input::Input;
use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;
use std::ops::Range;

/// The most that repetition adds to an input.
const REPEATED_BYTES_MAX: usize = 256 << 10;

const WORDS: &str = "0 -1 00 255 16384 32768 65536 178956971 2147483647 -2147483648 4294967296 9223372036854775807 \
    -9223372036854775808 99999999999999999999999999999999999999999 1e308 1e-400 1e2147483647 .99999999999 NaN -inf NULL \
    é € 𝄞 İ \u{a0} \\ \\u0000 \\ud800 ' \" $$ ( ) [ ] { } , : ; . - + * / ! & | < > = # /* -- \n \t";

/// Extreme integers: big-endian, as varints, and as `bincode` writes them.
const NUMBERS: [&[u8]; 13] = [
    b"\0",
    b"\x01",
    b"\xff\xff",
    b"\x7f\xff",
    b"\0\0\0\0",
    b"\xff\xff\xff\xff",
    b"\x7f\xff\xff\xff",
    b"\x80\0\0\0\0\0\0\0",
    b"\x7f\xff\xff\xff\xff\xff\xff\xff",
    b"\xff\xff\xff\x1f",
    b"\xff\xff\xff\xff\xff\xff\xff\xff\xff\x01",
    b"\xfc\0\0\x80\0",
    b"\xfd\xff\xff\xff\xff\xff\xff\xff\xff",
];

pub(crate) struct Mutator {
    random: ChaCha8Rng,
    words: Vec<&'static str>,
}

impl Mutator {
    pub(crate) fn new(seed: u64) -> Mutator {
        Mutator { random: ChaCha8Rng::seed_from_u64(seed), words: WORDS.split(' ').collect() }
    }

    pub(crate) fn below(&mut self, end: usize) -> usize {
        self.random.random_range(0..end)
    }

    /// One of the samples after a few changes.
    pub(crate) fn mutate(&mut self, samples: &[Input]) -> Input {
        let sample = &samples[self.below(samples.len())];
        let mut bytes = sample.pieces.concat();
        let is_text = !bytes.contains(&0) && !bytes.contains(&1) && str::from_utf8(&bytes).is_ok();
        if self.below(12) == 0 {
            return self.repeat(&sample.variant, &bytes, is_text);
        }

        for _ in 0..[1, 1, 1, 2, 2, 5][self.below(6)] {
            let other = samples[self.below(samples.len())].pieces.concat();
            self.change(&mut bytes, &other, is_text);
        }
        Input::new(&sample.variant, bytes)
    }

    fn change(&mut self, bytes: &mut Vec<u8>, other: &[u8], is_text: bool) {
        let (span, borrowed) = (self.span(bytes, is_text), self.span(other, is_text));
        let word = self.below(self.words.len());
        let new = match self.below(16) {
            0 => return bytes.truncate(span.start),
            1 => return drop(bytes.splice(span.start.., other[borrowed.start..].iter().copied())),
            2 | 3 => return drop(bytes.drain(span)),
            4..=7 => other[borrowed].to_vec(),
            8 | 9 => vec![bytes.get(span.start).unwrap_or(&0) ^ (1 << self.below(8))],
            _ if is_text => self.words[word].into(),
            10 | 11 => vec![self.below(32) as u8],
            _ => NUMBERS[self.below(NUMBERS.len())].to_vec(),
        };

        // Binary forms mostly need their length kept.
        let end = match self.below(4) {
            0 => span.start,
            1 => span.end,
            _ if is_text => span.end,
            _ => bytes.len().min(span.start + new.len()),
        };
        bytes.splice(span.start..end, new);
    }

    /// Repeats two stretches equally often, which makes long lists and deep nests.
    fn repeat(&mut self, variant: &str, bytes: &[u8], is_text: bool) -> Input {
        let first = self.span(bytes, is_text);
        let rest = &bytes[first.end..];
        let closing = rest.iter().position(|byte| b")]}".contains(byte));
        let second = match (self.below(3), closing) {
            (0, _) => 0..0,
            (1, Some(at)) => at..at + 1,
            _ => self.span(rest, is_text),
        };

        let most = REPEATED_BYTES_MAX / (first.len() + second.len()).max(1);
        let count =
            if self.below(40) == 0 { most >> (4 * self.below(3)) } else { 2 + self.below(40) };
        let pieces = [
            &bytes[..first.start],
            &bytes[first],
            &rest[..second.start],
            &rest[second.clone()],
            &rest[second.end..],
        ];
        Input { variant: variant.to_owned(), pieces: pieces.map(<[u8]>::to_vec).into(), count }
    }

    /// A short stretch. In a text it mostly consists of whole words.
    fn span(&mut self, bytes: &[u8], is_text: bool) -> Range<usize> {
        let (mut start, longest) = (self.below(bytes.len() + 1), [1, 1, 4, 24][self.below(4)]);
        let mut end = bytes.len().min(start + 1 + self.below(longest));
        if is_text && self.below(5) != 0 {
            let is_in_word = |at: usize| {
                at > 0
                    && bytes
                        .get(at - 1..=at)
                        .is_some_and(|pair| pair.iter().all(u8::is_ascii_alphanumeric))
            };
            start = (0..=start).rfind(|at| !is_in_word(*at)).unwrap_or(0);
            end = (end..bytes.len()).find(|at| !is_in_word(*at)).unwrap_or(bytes.len());
        }
        start..end
    }
}
