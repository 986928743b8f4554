//! Checks the bytes of a document, and notes where the parts of a long one lie.
//!
//! The stored form has no offsets, so a part is found by reading past those in front of it. That is quick in a short
//! document. But a loop that takes `list -> i` for each of 100,000 elements would read five billion of them. So the one
//! pass that checks a long document also notes where each long container ends, and where every eighth of its children
//! begins. A lookup then reads past eight short values at most.

use super::DEPTH_MAX;
use super::stored::{ARRAY, FALSE, NULL, NUMBER, OBJECT, STRING, TRUE};
use crate::tuple::{read_numeric, take_sized, take_varint};
use primitives::codec::CodecError;
use std::ops::Range;
use std::sync::Arc;

/// A shorter document has no directory. Nor can it be too deep, since each level takes two bytes.
pub(super) const INDEXED_BYTES_MIN: usize = 2 * DEPTH_MAX as usize;

/// A shorter container is not listed.
const LISTED_BYTES_MIN: usize = 256;

/// Children from one mark to the next.
pub(super) const STRIDE: usize = 8;

/// The long containers of a document. All places count from the document's first byte.
#[derive(Default)]
pub(super) struct Directory {
    /// Sorted by their starts.
    containers: Vec<Container>,
    marks: Vec<usize>,
}

struct Container {
    bytes: Range<usize>,
    marks: Range<usize>,
}

impl Directory {
    /// The length of the container that begins at a place, and where its children 8, 16, … begin.
    pub(super) fn find(&self, start: usize) -> Option<(usize, &[usize])> {
        let at = self.containers.binary_search_by_key(&start, |own| own.bytes.start).ok()?;
        let container = &self.containers[at];
        Some((container.bytes.len(), &self.marks[container.marks.clone()]))
    }
}

/// What a pass over a document has found.
pub(super) struct Survey {
    pub(super) directory: Option<Arc<Directory>>,
    pub(super) values: usize,
    /// Bytes of all values that are strings.
    pub(super) string_bytes: usize,
}

/// Fails unless the bytes are one well-formed value.
pub(super) fn survey(bytes: &[u8]) -> Result<Survey, CodecError> {
    let mut pass = Pass { length: bytes.len(), ..Pass::default() };
    if !pass.value(bytes, 0)?.is_empty() {
        return Err(CodecError("row value: its length"));
    }

    // A container is listed when it ends, which is after those within it.
    let Pass { mut directory, values, string_bytes, .. } = pass;
    let directory = (!directory.containers.is_empty()).then(|| {
        directory.containers.sort_unstable_by_key(|own| own.bytes.start);
        Arc::new(directory)
    });
    Ok(Survey { directory, values, string_bytes })
}

#[derive(Default)]
struct Pass {
    /// Of the document.
    length: usize,
    directory: Directory,
    /// Those of the containers that have not ended yet.
    open_marks: Vec<usize>,
    values: usize,
    string_bytes: usize,
}

impl Pass {
    /// Checks the value at the start of `bytes`, and returns what follows it.
    #[inline(always)]
    fn value<'a>(&mut self, bytes: &'a [u8], depth: u32) -> Result<&'a [u8], CodecError> {
        let (tag, mut rest) = bytes.split_first().ok_or(CodecError("row: it ends early"))?;
        self.values += 1;

        match *tag {
            NULL | FALSE | TRUE => {}
            NUMBER => match take_sized(&mut rest)? {
                // Any bytes are the digits of a finite number.
                [0, 0..0x80, ..] => {}
                other => drop(read_numeric(other)?),
            },
            STRING => self.string_bytes += take_text(&mut rest)?,
            ARRAY | OBJECT => return self.container(bytes, depth),
            _ => return Err(CodecError("row jsonb tag")),
        }
        Ok(rest)
    }

    fn container<'a>(&mut self, bytes: &'a [u8], depth: u32) -> Result<&'a [u8], CodecError> {
        let mut rest = &bytes[1..];
        let count = take_varint(&mut rest)?;
        // Damaged bytes must not exhaust the stack.
        if count > 0 && depth >= DEPTH_MAX {
            return Err(CodecError("row jsonb: nested too deep"));
        }

        // A false count does no harm: the children end with the bytes.
        let (is_indexed, first_mark) = (self.length >= INDEXED_BYTES_MIN, self.open_marks.len());
        for child in 0..count {
            if is_indexed && child > 0 && child.is_multiple_of(STRIDE as u64) {
                self.open_marks.push(self.length - rest.len());
            }
            if bytes[0] == OBJECT {
                take_text(&mut rest)?;
            }
            rest = self.value(rest, depth + 1)?;
        }

        if is_indexed && bytes.len() - rest.len() >= LISTED_BYTES_MIN {
            let Directory { containers, marks } = &mut self.directory;
            let before = marks.len();
            marks.extend_from_slice(&self.open_marks[first_mark..]);
            let bytes = self.length - bytes.len()..self.length - rest.len();
            containers.push(Container { bytes, marks: before..marks.len() });
        }
        self.open_marks.truncate(first_mark);
        Ok(rest)
    }
}

/// Checks a key or a string, and returns its length.
#[inline(always)]
fn take_text(rest: &mut &[u8]) -> Result<usize, CodecError> {
    let text = take_sized(rest)?;
    match text.is_ascii() || std::str::from_utf8(text).is_ok() {
        true => Ok(text.len()),
        false => Err(CodecError("row text: not UTF-8")),
    }
}
