//! A batch as the log has it. This is a stored format.
//!
//! ```text
//!   record   CRC-32 of the rest (u32), length of the items (u32), number (u64), items; all little-endian
//!   item     tag: kind and keyspace; then a part for each key and value
//!   part     varint 2n, and n bytes; or varint 2n + 1, and varint gap: n bytes of the source, so far behind its last part
//! ```
//!
//! The source is an entry of a Raft log ([`WriteBatch::note_source`]). So the rows of a large command are logged once.

use crate::{BatchOp, Keyspace, WriteBatch};
use base::varint::{put_varint, take_varint};

const HEADER_BYTES: usize = 16;

const PUT: u8 = 0x10;
const DELETE: u8 = 0x20;
const DELETE_RANGE: u8 = 0x30;
/// Its one part is the key of the source for the items behind it.
const SOURCE: u8 = 0x40;
const KIND: u8 = 0xf0;

/// How far behind its last part the source is searched for the next one.
const GAP_MAX: usize = 64;

/// Replaces `out` by the record of a batch. `entry` reads [`Keyspace::Raft`] as it is before that batch.
pub(super) fn encode<E: AsRef<[u8]>>(
    number: u64,
    batch: &WriteBatch,
    entry: impl Fn(&[u8]) -> Option<E>,
    out: &mut Vec<u8>,
) {
    out.clear();
    out.resize(HEADER_BYTES, 0);

    let mut sources = batch.sources().iter().peekable();
    let (mut source, mut used) = (None, 0);
    for (place, (keyspace, op)) in batch.iter().enumerate() {
        while let Some((_, key)) = sources.next_if(|(from, _)| *from <= place) {
            (source, used) = (entry(key), 0);
            if source.is_some() {
                out.push(SOURCE);
                put_part(out, key, &[], &mut 0);
            }
        }

        let (kind, key, second) = match op {
            BatchOp::Put(key, value) => (PUT, key, Some(value)),
            BatchOp::Delete(key) => (DELETE, key, None),
            BatchOp::DeleteRange(lower, upper) => (DELETE_RANGE, lower, Some(upper)),
        };
        out.push(kind | keyspace as u8);
        for part in std::iter::once(key).chain(second) {
            put_part(out, part, source.as_ref().map_or(&[], E::as_ref), &mut used);
        }
    }

    let len = u32::try_from(out.len() - HEADER_BYTES).expect("batches are far smaller");
    out[4..8].copy_from_slice(&len.to_le_bytes());
    out[8..HEADER_BYTES].copy_from_slice(&number.to_le_bytes());
    let checksum = crc32fast::hash(&out[4..]);
    out[..4].copy_from_slice(&checksum.to_le_bytes());
}

fn put_part(out: &mut Vec<u8>, part: &[u8], source: &[u8], used: &mut usize) {
    let mut places = source[*used..].windows(part.len().max(1)).take(GAP_MAX);
    match places.position(|bytes| bytes.first() == part.first() && bytes == part) {
        Some(gap) => {
            put_varint(out, 2 * part.len() as u64 + 1);
            put_varint(out, gap as u64);
            *used += gap + part.len();
        }
        None => {
            put_varint(out, 2 * part.len() as u64);
            out.extend_from_slice(part);
        }
    }
}

/// Takes the record with this number from the front, and answers its items. `None` where there is no whole one.
pub(super) fn take<'a>(rest: &mut &'a [u8], number: u64) -> Option<&'a [u8]> {
    let (checksum, checked) = rest.split_first_chunk::<4>()?;
    let len = u32::from_le_bytes(*checked.first_chunk()?) as usize;
    let (checked, behind) = checked.split_at_checked(HEADER_BYTES - 4 + len)?;
    let (head, items) = checked.split_at(HEADER_BYTES - 4);

    let is_whole =
        head[4..] == number.to_le_bytes() && *checksum == crc32fast::hash(checked).to_le_bytes();
    is_whole.then(|| {
        *rest = behind;
        items
    })
}

/// The batch of some items. `None` if they are malformed, or if a source is missing.
pub(super) fn decode<E: AsRef<[u8]>>(
    mut items: &[u8],
    entry: impl Fn(&[u8]) -> Option<E>,
) -> Option<WriteBatch> {
    let mut batch = WriteBatch::new();
    let (mut source, mut used) = (None, 0);
    while let Some(tag) = items.split_off_first() {
        if *tag == SOURCE {
            (source, used) = (Some(entry(take_part(&mut items, &[], &mut 0)?)?), 0);
            continue;
        }

        let keyspace = Keyspace::try_from(tag & !KIND).ok()?;
        let (mut rest, bytes) = (items, source.as_ref().map_or(&[][..], E::as_ref));
        let mut part = || take_part(&mut rest, bytes, &mut used);
        match tag & KIND {
            PUT => batch.put(keyspace, part()?, part()?),
            DELETE => batch.delete(keyspace, part()?),
            DELETE_RANGE => batch.delete_range(keyspace, part()?, part()?),
            _ => return None,
        }
        items = &items[items.len() - rest.len()..];
    }
    Some(batch)
}

fn take_part<'a>(rest: &mut &'a [u8], source: &'a [u8], used: &mut usize) -> Option<&'a [u8]> {
    let head = take_length(rest)?;
    if head.is_multiple_of(2) {
        return rest.split_off(..head / 2);
    }
    let start = used.checked_add(take_length(rest)?)?;
    *used = start.checked_add(head / 2)?;
    source.get(start..*used)
}

fn take_length(rest: &mut &[u8]) -> Option<usize> {
    take_varint(rest).ok()?.try_into().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// These bytes stay readable for ever.
    #[test]
    fn a_record_has_its_kept_bytes() {
        let entry = |key: &[u8]| (key == b"entry").then_some(&b"..row.value"[..]);
        let mut batch = WriteBatch::new();
        batch.delete_range(Keyspace::Raft, b"a", b"");
        let mut plain = batch.clone();
        batch.note_source(b"entry".to_vec());
        for batch in [&mut batch, &mut plain] {
            batch.put(Keyspace::Data, b"row", b"value");
            batch.delete(Keyspace::Locks, b"row");
        }

        let mut record = Vec::new();
        encode(7, &batch, entry, &mut record);
        let kept =
            b"\x15\0\0\0\x07\0\0\0\0\0\0\0\x33\x02a\0\x40\x0aentry\x11\x07\x02\x0b\x01\x22\x06row";
        assert_eq!(record[4..], kept[..]);
        assert_eq!(record[..4], crc32fast::hash(kept).to_le_bytes());

        assert_eq!(take(&mut &record[..], 8), None);
        let items = take(&mut &record[..], 7).expect("a whole record");
        assert_eq!(decode(items, entry), Some(plain));
        assert_eq!(decode(items, |_| None::<&[u8]>), None);
    }
}
