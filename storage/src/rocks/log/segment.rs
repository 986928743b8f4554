//! One file of the log. Its name is the number of its first batch.

use std::collections::VecDeque;
use std::fs::{self, DirBuilder, File};
use std::io;
use std::os::unix::fs::{DirBuilderExt, FileExt};
use std::path::{Path, PathBuf};
use std::sync::Arc;

const ENDING: &str = ".wal";

/// Small records overwrite zeroes that were written ahead of them. Then a sync need not write the file's size and the
/// places of its blocks, too.
const AHEAD_BYTES: u64 = 256 << 10;
const SMALL_RECORD_BYTES: usize = 32 << 10;

/// The system may write all that one call has put into its cache again when a byte of it changes.
const ZEROES: [u8; 4 << 10] = [0; 4 << 10];

/// The segment that takes new records.
pub(super) struct Segment {
    file: Arc<File>,
    /// Where the records end, and where the zeroes behind them.
    len: u64,
    filled: u64,
}

impl Segment {
    /// An empty segment, which a crash does not take away.
    pub(super) fn create(folder: &Path, first: u64) -> io::Result<Segment> {
        if !folder.try_exists()? {
            DirBuilder::new().mode(0o700).create(folder)?;
            folder.parent().map_or(Ok(()), |parent| File::open(parent)?.sync_all())?;
        }

        let path = path(folder, first);
        let file = File::create(&path)?;
        if let Err(error) = file.sync_all().and_then(|()| File::open(folder)?.sync_all()) {
            // Otherwise the older segment could go on with batches that this name claims.
            fs::remove_file(path)?;
            return Err(error);
        }
        Ok(Segment { file: Arc::new(file), len: 0, filled: 0 })
    }

    pub(super) fn len(&self) -> u64 {
        self.len
    }

    pub(super) fn file(&self) -> Arc<File> {
        self.file.clone()
    }

    pub(super) fn append(&mut self, record: &[u8]) -> io::Result<()> {
        self.file.write_all_at(record, self.len)?;
        self.len += record.len() as u64;

        if self.len > self.filled {
            self.filled = self.len;
            let end = self.len + if record.len() < SMALL_RECORD_BYTES { AHEAD_BYTES } else { 0 };

            // A disk without room for them may still have some for records.
            while self.filled < end && self.file.write_all_at(&ZEROES, self.filled).is_ok() {
                self.filled += ZEROES.len() as u64;
            }
        }
        Ok(())
    }

    /// Takes back, for good, what was appended behind this place.
    pub(super) fn cut(&mut self, len: u64) -> io::Result<()> {
        self.file.set_len(len)?;
        (self.len, self.filled) = (len, len);
        self.file.sync_data()
    }
}

pub(super) fn path(folder: &Path, first: u64) -> PathBuf {
    folder.join(format!("{first:020}{ENDING}"))
}

/// The first numbers of the segments in a folder, ascending.
pub(super) fn list(folder: &Path) -> io::Result<VecDeque<u64>> {
    let mut firsts: Vec<u64> = Vec::new();
    if folder.try_exists()? {
        for entry in fs::read_dir(folder)? {
            let name = entry?.file_name();
            firsts.extend(
                name.to_str().and_then(|name| name.strip_suffix(ENDING)?.parse::<u64>().ok()),
            );
        }
    }
    firsts.sort_unstable();
    Ok(firsts.into())
}
