//! Kept bytes: messages as releases have written them, with what they mean.
//!
//! Each form has a file in `testdata/forms`, with a line for each message: its bytes in hex, and its
//! value. Bytes are never changed or removed. They must decode to that value and encode to themselves at their version.
//!
//! The messages are found by decoding random bytes. So a variant or field without kept bytes fails the
//! test, and `UPDATE=1` adds some. It also rewrites the values, for fields that were added or renamed:
//! read that difference, since two fields that have changed places show only there.

use std::collections::BTreeSet;
use std::fmt::Write;
use std::path::Path;

/// Attempts to find a message with something new in it.
const ATTEMPTS: usize = 40_000;
/// The longest message that is looked for.
const BYTES_MAX: usize = 160;

/// Decodes a message, and returns its value as text with its own encoding. The error is true if bytes are
/// left over.
pub type Reader = fn(&[u8]) -> Result<(String, Vec<u8>), bool>;

/// Checks the kept bytes of types that are messages of `base::codec`: `kept_bytes! { "file": Type, … }`.
#[macro_export]
macro_rules! kept_bytes {
    ($($name:literal: $form:ty),* $(,)?) => {$(
        let versions = base::Version::FIRST.0 + 1..=base::Version::LATEST.0;
        let heads: Vec<u8> = std::iter::once(base::codec::MESSAGE_VERSION).chain(versions).collect();
        $crate::check_kept_bytes($name, &heads, |bytes| {
            match base::codec::from_message::<$form>(bytes) {
                Ok(value) => {
                    let version = base::codec::message_version(bytes).expect("it was decoded");
                    Ok((format!("{value:?}"), base::codec::to_message_at(version, &value)))
                }
                Err(error) => Err(error == base::codec::CodecError("message length")),
            }
        });
    )*};
}

/// Checks the kept bytes of a form, whose messages begin with one of `heads`.
pub fn check_kept_bytes(name: &str, heads: &[u8], read: Reader) {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../testdata/forms").join(name);
    let kept = std::fs::read_to_string(&path).unwrap_or_default();

    let mut corpus = Corpus::default();
    for line in kept.lines() {
        let bytes = unhex(line.split(' ').next().unwrap_or_default());
        let (value, again) = read(&bytes).unwrap_or_else(|_| panic!("{name}: unreadable: {line}"));
        assert!(again == bytes, "{name}: written in another way now: {line}");
        corpus.learn(&value);
        corpus.keep(bytes, &value);
    }
    corpus.explore(heads, read);

    if crate::is_update() {
        return std::fs::write(&path, corpus.text).expect("a writable file");
    }
    let mut pairs = corpus.text.lines().zip(kept.lines().chain(std::iter::repeat("nothing")));
    if let Some((now, kept)) = pairs.find(|(now, kept)| now != kept) {
        panic!("{name}:\n kept {kept}\n  now {now}\nUPDATE=1 accepts it");
    }
    assert!(!kept.is_empty(), "{name}: no message was found");
}

#[derive(Default)]
struct Corpus {
    messages: Vec<Vec<u8>>,
    text: String,
    /// The names of types, variants and fields that the messages have.
    names: BTreeSet<String>,
}

impl Corpus {
    fn keep(&mut self, bytes: Vec<u8>, value: &str) {
        let hex: String = bytes.iter().map(|byte| format!("{byte:02x}")).collect();
        writeln!(self.text, "{hex} {value}").expect("memory takes text");
        self.messages.push(bytes);
    }

    /// True if the value has a name that none before has had. A field counts with the start of its value,
    /// so that both `None` and `Some`, and an empty list and a full one, are kept.
    fn learn(&mut self, value: &str) -> bool {
        let before = self.names.len();
        let mut field = "";
        for word in value.split([' ', '(', ')', ',']).filter(|word| !word.is_empty()) {
            let name = word.trim_matches(['[', ']', '{', '}']);
            let is_name = name.starts_with(|c: char| c.is_ascii_uppercase())
                && name.chars().all(|c| c.is_ascii_alphanumeric());
            if is_name || word.starts_with('[') || word == "true" {
                let name = if is_name || word == "true" {
                    name
                } else {
                    ["[", "[]"][usize::from(word == "[]")]
                };
                self.names.insert(format!("{field}{name}"));
            }

            // The keys of a map are no fields.
            let is_key = name.starts_with(|c: char| c.is_ascii_digit());
            field = if word.ends_with(':') && !is_key { word } else { "" };
        }
        self.names.len() > before || self.messages.is_empty()
    }

    /// Adds messages with new names: each keeps the start of a known one, and goes on at random.
    fn explore(&mut self, heads: &[u8], read: Reader) {
        // It starts anew each time, so that it takes the same way whatever is kept.
        let (mut random, mut found) = (Random(1), Corpus::default());
        for _ in 0..ATTEMPTS {
            let known = found.messages.get(random.below(found.messages.len() + 1));
            let mut bytes = match known.filter(|_| random.below(8) > 0) {
                Some(known) => known[..1 + random.below(known.len())].to_vec(),
                None => vec![heads[random.below(heads.len())]],
            };
            bytes.resize_with(BYTES_MAX, || {
                let limit = [2, 2, 2, 4, 8, 48][random.below(6)];
                random.below(limit) as u8
            });

            let Some((value, bytes)) = first_message(&bytes, read) else { continue };
            if found.learn(&value) {
                if self.learn(&value) {
                    self.keep(bytes.clone(), &value);
                }
                found.keep(bytes, &value);
            }
        }
    }
}

/// The message with which the bytes begin.
fn first_message(bytes: &[u8], read: Reader) -> Option<(String, Vec<u8>)> {
    let (mut short, mut long) = (0, bytes.len() + 1);
    let mut length = bytes.len();
    while length > short {
        match read(&bytes[..length]) {
            Ok(message) => return Some(message),
            Err(true) => long = length,
            Err(false) => short = length,
        }
        length = short.midpoint(long);
    }
    None
}

fn unhex(text: &str) -> Vec<u8> {
    let byte = |at: usize| u8::from_str_radix(&text[at..at + 2], 16).expect("hex");
    (0..text.len()).step_by(2).map(byte).collect()
}

/// A linear congruential generator: no update of a crate may change what is found.
struct Random(u64);

impl Random {
    fn below(&mut self, limit: usize) -> usize {
        self.0 = self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
        (self.0 >> 33) as usize % limit
    }
}
