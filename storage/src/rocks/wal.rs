//! Finds holes in RocksDB's write-ahead log, which directories up to format 5 have.
//!
//! RocksDB's recovery skips zeroed bytes and the cut end of any log file without a word, and goes
//! on behind them. But every batch begins with its first sequence number and the count of its
//! changes, so a hole shows as a gap in these numbers:
//!
//! ```text
//!   file     blocks of 32 KiB; less than a header at the end of a block is padding
//!   record   checksum (4), length (2), type (1), then a whole batch or a fragment of one
//!   batch    sequence number (8), count (4), the changes
//! ```
//!
//! Checksums are left to RocksDB, which stops at a wrong one.

use std::fs::{self, File};
use std::io::{self, Read};
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

const BLOCK_BYTES: usize = 32 << 10;
const HEADER_BYTES: usize = 7;
const BATCH_HEADER_BYTES: usize = 12;

const FULL: u8 = 1;
const FIRST: u8 = 2;
const MIDDLE: u8 = 3;
const LAST: u8 = 4;

/// An empty record with a wrong checksum.
const BAD_RECORD: [u8; HEADER_BYTES] = [0, 0, 0, 0, 0, 0, FULL];

/// The batches from the start of the log that follow each other without a gap.
#[derive(Default)]
pub(super) struct Prefix {
    /// The sequence number of their last change. `None` if there is no such batch.
    pub(super) last: Option<u64>,
    /// Where they end, if RocksDB might replay something behind that.
    pub(super) hole: Option<Position>,
}

/// A place in a log file where a record begins, or should begin.
pub(super) struct Position {
    file: PathBuf,
    offset: u64,
}

/// False if all log files of a store are empty, as they are once it has been migrated.
pub(super) fn has_batches(store: &Path) -> bool {
    let is_used =
        |(_, file): &(u64, PathBuf)| fs::metadata(file).is_ok_and(|found| found.len() > 0);
    files(store, 0).is_ok_and(|files| files.iter().any(is_used))
}

/// Reads the log files of a store, beginning with the one that has this number.
pub(super) fn scan(store: &Path, first_file: u64) -> io::Result<Prefix> {
    let mut prefix = Prefix::default();
    let mut previous_end: Option<Position> = None;

    for (_, file) in files(store, first_file)? {
        let mut reader = Reader::open(&file)?;
        let mut is_first = true;
        let (offset, is_garbled) = loop {
            let offset = reader.offset();
            let (sequence, count) = match reader.next_batch()? {
                // RocksDB writes an empty one after a recovery, with a number that may be skipped.
                Next::Batch { count: 0, .. } => continue,
                Next::Batch { sequence, count } => (sequence, count),
                Next::End => break (offset, false),
                Next::Garbled => break (offset, true),
            };

            if std::mem::take(&mut is_first) {
                if !continues(&prefix, previous_end.as_ref(), sequence) {
                    prefix.hole = prefix.hole.or(previous_end);
                    return Ok(prefix);
                }
                // What was unreadable before is the rest of a write that failed, on a full disk.
                prefix.hole = None;
            } else if prefix.last != sequence.checked_sub(1) {
                break (offset, true);
            }
            prefix.last = Some(sequence.saturating_add(count - 1));
        };

        if is_garbled && prefix.hole.is_none() {
            prefix.hole = Some(Position { file: file.clone(), offset });
        }
        previous_end = Some(Position { file, offset });
    }
    Ok(prefix)
}

/// True if nothing is missing before a file whose first batch has this sequence number.
fn continues(prefix: &Prefix, previous_end: Option<&Position>, sequence: u64) -> bool {
    match prefix.last {
        Some(last) => sequence <= last.saturating_add(1),
        // RocksDB begins a new file only when the present one is not empty.
        None => prefix.hole.is_none() && previous_end.is_none_or(|end| end.offset > 0),
    }
}

/// True if the file with this number is gone, or the one that stands for it.
///
/// After a flush the manifest names the oldest file that is needed. After a recovery it names a
/// number without a file, and the first log file comes before the new `OPTIONS` file.
pub(super) fn lacks_first_file(store: &Path, first: u64) -> io::Result<bool> {
    let options = numbered(store, |name| name.strip_prefix("OPTIONS-"))?;
    let (Some((oldest, _)), Some((options, _))) =
        (files(store, first)?.into_iter().next(), options.last())
    else {
        return Ok(false);
    };
    Ok(oldest != first && oldest > *options)
}

/// The log files from this number on, oldest first.
fn files(store: &Path, first: u64) -> io::Result<Vec<(u64, PathBuf)>> {
    let mut files = numbered(store, |name| name.strip_suffix(".log"))?;
    files.retain(|(number, _)| *number >= first);
    Ok(files)
}

/// The files in whose names `digits` finds a number, in its order.
fn numbered(store: &Path, digits: fn(&str) -> Option<&str>) -> io::Result<Vec<(u64, PathBuf)>> {
    let mut files = Vec::new();
    for entry in fs::read_dir(store)? {
        let entry = entry?;
        if let Some(number) = entry.file_name().to_str().and_then(|name| digits(name)?.parse().ok())
        {
            files.push((number, entry.path()));
        }
    }
    files.sort();
    Ok(files)
}

/// A record with a wrong checksum at a hole. RocksDB's recovery stops at it.
pub(super) struct Seal {
    file: File,
    offset: u64,
    old_len: u64,
    old_bytes: Vec<u8>,
}

impl Seal {
    pub(super) fn write(at: &Position) -> io::Result<Seal> {
        let file = File::options().read(true).write(true).open(&at.file)?;
        let old_len = file.metadata()?.len();
        let mut old_bytes = vec![0; HEADER_BYTES.min(old_len.saturating_sub(at.offset) as usize)];
        file.read_exact_at(&mut old_bytes, at.offset)?;

        file.write_all_at(&BAD_RECORD, at.offset)?;
        file.sync_all()?;
        Ok(Seal { file, offset: at.offset, old_len, old_bytes })
    }

    /// Leaves the file as it was found.
    pub(super) fn remove(self) -> io::Result<()> {
        self.file.write_all_at(&self.old_bytes, self.offset)?;
        self.file.set_len(self.old_len)
    }
}

/// What comes next in a file.
enum Next {
    Batch {
        sequence: u64,
        count: u64,
    },
    /// The file ends, possibly in the middle of a batch.
    End,
    /// Bytes that RocksDB has not written.
    Garbled,
}

/// Reads the batch headers of one file.
struct Reader {
    file: File,
    block: Vec<u8>,
    block_offset: u64,
    /// Where the next record begins in the block.
    at: usize,
}

impl Reader {
    fn open(path: &Path) -> io::Result<Reader> {
        let block = Vec::with_capacity(BLOCK_BYTES);
        let mut reader = Reader { file: File::open(path)?, block, block_offset: 0, at: 0 };
        reader.read_block()?;
        Ok(reader)
    }

    /// Where the next record begins in the file.
    fn offset(&self) -> u64 {
        self.block_offset + self.at as u64
    }

    fn next_batch(&mut self) -> io::Result<Next> {
        let mut head = [0; BATCH_HEADER_BYTES];
        let (mut head_len, mut is_begun) = (0, false);
        loop {
            let Some(&[_, _, _, _, low, high, kind]) = self.block[self.at..].first_chunk() else {
                return Ok(Next::End);
            };
            let start = self.at + HEADER_BYTES;
            let end = start + usize::from(u16::from_le_bytes([low, high]));
            let expected = if is_begun { [MIDDLE, LAST] } else { [FULL, FIRST] };
            if !expected.contains(&kind) || end > BLOCK_BYTES {
                return Ok(Next::Garbled);
            }
            let Some(fragment) = self.block.get(start..end) else { return Ok(Next::End) };

            // Even the header of a batch may be spread over two blocks.
            let taken = fragment.len().min(BATCH_HEADER_BYTES - head_len);
            head[head_len..head_len + taken].copy_from_slice(&fragment[..taken]);
            head_len += taken;
            is_begun = true;
            self.advance(end)?;

            if kind == FULL || kind == LAST {
                return Ok(if head_len == head.len() { batch(head) } else { Next::Garbled });
            }
        }
    }

    /// Goes to the record behind one that ends here.
    fn advance(&mut self, end: usize) -> io::Result<()> {
        self.at = end;
        if BLOCK_BYTES - end >= HEADER_BYTES {
            return Ok(());
        }
        self.block_offset += BLOCK_BYTES as u64;
        self.read_block()
    }

    fn read_block(&mut self) -> io::Result<()> {
        self.block.clear();
        self.at = 0;
        (&self.file).take(BLOCK_BYTES as u64).read_to_end(&mut self.block).map(drop)
    }
}

fn batch(head: [u8; BATCH_HEADER_BYTES]) -> Next {
    let [sequence @ .., c0, c1, c2, c3] = head;
    let count = u32::from_le_bytes([c0, c1, c2, c3]).into();
    Next::Batch { sequence: u64::from_le_bytes(sequence), count }
}
