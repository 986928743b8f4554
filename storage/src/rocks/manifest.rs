//! RocksDB's manifest, the list of its table files.
//!
//! RocksDB takes damage near its end for a torn write, forgets the last files, and deletes them. So a *mark* beside the
//! store has the manifest's number, its synced length and the checksum of those bytes. **An ingestion is in the mark
//! before anything else relies on it**: no log could bring its files back.

use crate::directory::unusable;
use crate::{StorageError, StorageResult};
use crc32fast::Hasher;
use std::fs::{self, File};
use std::io::{self, Write};
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

const MARK: &str = "MANIFEST_SYNCED";

/// A manifest consists of blocks, which hold records or their fragments.
const BLOCK_BYTES: u64 = 32 << 10;
const HEADER_BYTES: u64 = 7;
const FULL_RECORD: u8 = 1;
const FIRST_FRAGMENT: u8 = 2;
const LAST_FRAGMENT: u8 = 4;

/// Tags of a `VersionEdit`.
const DELETED_FILE: u64 = 6;
const COLUMN_FAMILY: u64 = 200;

/// The opened mark.
pub(super) struct ManifestMark {
    store: PathBuf,
    file: File,
    number: u64,
    len: u64,
    checksum: Hasher,
}

impl ManifestMark {
    pub(super) fn open(directory: &Path, store: &Path) -> io::Result<ManifestMark> {
        let mut options = File::options();
        let file = options.write(true).create(true).truncate(false).open(directory.join(MARK))?;
        let mut mark =
            ManifestMark { store: store.into(), file, number: 0, len: 0, checksum: Hasher::new() };
        mark.advance()?;
        File::open(directory)?.sync_all().map(|()| mark)
    }

    /// Durably records the manifest as it is now.
    pub(super) fn advance(&mut self) -> io::Result<()> {
        let (number, manifest) = loop {
            let (number, path) = current(&self.store)?;
            match File::open(path) {
                // RocksDB has just begun another one.
                Err(_) if current(&self.store)?.0 != number => {}
                opened => break (number, opened?),
            }
        };
        if number != self.number {
            File::open(&self.store)?.sync_all()?;
            (self.number, self.len, self.checksum) = (number, 0, Hasher::new());
        }

        // Another thread may be in the middle of an append.
        let mut new = vec![0; manifest.metadata()?.len().saturating_sub(self.len) as usize];
        manifest.read_exact_at(&mut new, self.len)?;
        manifest.sync_data()?;
        self.checksum.update(&new);
        self.len += new.len() as u64;

        let numbers = [number, self.len, self.checksum.clone().finalize().into()];
        self.file.write_all_at(&encode(numbers), 0)?;
        self.file.sync_data()
    }
}

/// Three numbers (u64 LE), and their inverted CRC-32.
fn encode(numbers: [u64; 3]) -> Vec<u8> {
    let bytes = numbers.map(u64::to_le_bytes).concat();
    [&bytes[..], &(!crc32fast::hash(&bytes)).to_le_bytes()].concat()
}

/// `None` unless the mark is whole.
fn decode(bytes: &[u8]) -> Option<[u64; 3]> {
    let number = |at: usize| Some(u64::from_le_bytes(*bytes.get(at * 8..)?.first_chunk()?));
    Some([number(0)?, number(1)?, number(2)?]).filter(|numbers| encode(*numbers) == bytes)
}

/// The number and the path of the manifest that `CURRENT` names.
fn current(store: &Path) -> io::Result<(u64, PathBuf)> {
    let text = String::from_utf8_lossy(&fs::read(store.join("CURRENT"))?).into_owned();
    let name = text.strip_suffix('\n').unwrap_or_default();
    let number = name.strip_prefix("MANIFEST-").and_then(|digits| digits.parse().ok());
    Ok((number.ok_or(io::ErrorKind::InvalidData)?, store.join(name)))
}

/// Fails if the manifest lacks something that was synced. Returns its path.
pub(super) fn check(directory: &Path, store: &Path) -> StorageResult<PathBuf> {
    let pointer = store.join("CURRENT");
    let damaged = |what: String| StorageError::Corrupt(format!("{} {what}", pointer.display()));
    let (number, path) = current(store).map_err(|error| match error.kind() {
        io::ErrorKind::InvalidData => damaged("names no manifest".into()),
        _ => unusable(&pointer, &error),
    })?;
    let bytes = fs::read(&path).map_err(|error| match error.kind() {
        io::ErrorKind::NotFound => damaged(format!("names {}, which is missing", path.display())),
        _ => unusable(&path, &error),
    })?;

    // An older program has left no mark.
    let mark = fs::read(directory.join(MARK)).ok().and_then(|mark| decode(&mark));
    let Some([marked, len, checksum]) = mark else { return Ok(path) };
    if number < marked {
        return Err(damaged(format!("names a manifest before MANIFEST-{marked:06}")));
    }

    let synced = bytes.get(..len as usize).map(|synced| u64::from(crc32fast::hash(synced)));
    if number > marked || synced == Some(checksum) {
        return Ok(path);
    }
    let how = if synced.is_some() { "has wrong contents" } else { "is cut" };
    Err(StorageError::Corrupt(format!("{} {how}: {len} bytes of it were synced", path.display())))
}

/// Takes a table file out of a store that was closed in order. RocksDB has no call for that.
pub(super) fn remove_file(store: &Path, column: u32, level: u64, number: u64) -> io::Result<()> {
    let mut edit = Vec::new();
    for field in [DELETED_FILE, level, number, COLUMN_FAMILY, column.into()] {
        base::varint::put_varint(&mut edit, field);
    }

    // A crash may tear the record. RocksDB then ignores it, and the next opening writes it again.
    let mut manifest = File::options().append(true).open(current(store)?.1)?;
    manifest.write_all(&framed(&edit, manifest.metadata()?.len()))?;
    manifest.sync_data()
}

/// The bytes that append a short record to a file of this length.
fn framed(record: &[u8], len: u64) -> Vec<u8> {
    let left = BLOCK_BYTES - len % BLOCK_BYTES;
    match left.checked_sub(HEADER_BYTES).map(|room| record.split_at_checked(room as usize)) {
        None => [vec![0; left as usize], fragment(FULL_RECORD, record)].concat(),
        Some(Some((first, last))) if !last.is_empty() => {
            [fragment(FIRST_FRAGMENT, first), fragment(LAST_FRAGMENT, last)].concat()
        }
        Some(_) => fragment(FULL_RECORD, record),
    }
}

/// Masked CRC-32C of kind and contents, length, kind, contents.
fn fragment(kind: u8, contents: &[u8]) -> Vec<u8> {
    let step = |crc: u32, _| (crc >> 1) ^ ((crc & 1) * 0x82f6_3b78);
    let bytes = [&[kind], contents].concat();
    let crc = !bytes.iter().fold(!0, |crc, byte| (0..8).fold(crc ^ u32::from(*byte), step));
    let masked = crc.rotate_right(15).wrapping_add(0xa282_ead8);
    [&masked.to_le_bytes()[..], &(contents.len() as u16).to_le_bytes(), &bytes].concat()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// These bytes stay readable for ever.
    #[test]
    fn a_mark_has_its_kept_bytes() {
        let kept = b"\x05\0\0\0\0\0\0\0\0\x01\0\0\0\0\0\0\x07\0\0\0\0\0\0\0\x56\x1c\x23\x07";
        assert_eq!(encode([5, 256, 7]), kept);
        assert_eq!(
            (decode(kept), decode(&kept[..27]), decode(&[0; 28])),
            (Some([5, 256, 7]), None, None)
        );
    }

    #[test]
    fn no_fragment_crosses_a_block() {
        let kinds = |left: u64| {
            let bytes = framed(b"edit", 2 * BLOCK_BYTES - left);
            (bytes.len(), bytes[6], bytes.get(left as usize + 6).copied())
        };
        assert_eq!(kinds(11), (11, FULL_RECORD, None));
        assert_eq!(kinds(10), (18, FIRST_FRAGMENT, Some(LAST_FRAGMENT)));
        assert_eq!(kinds(7), (18, FIRST_FRAGMENT, Some(LAST_FRAGMENT)));
        assert_eq!((kinds(6).0, kinds(6).2), (17, Some(FULL_RECORD)));
    }
}
