//! The damage that a store has found in its files. A marker file keeps it over restarts, until it is repaired.

use parking_lot::Mutex;
use std::io::Write;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

/// Most different errors that are kept. A failing disk could produce them without end.
const KEPT_MAX: usize = 100;

/// An error about a blob file has this text.
pub(crate) const BLOB: &str = ".blob";

/// A summary of the damage in a store.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Damage {
    /// How many reads and compactions have failed because of it.
    pub errors: u64,
    /// The first of these errors.
    pub first: String,
}

/// The name of the table file that an error is about.
pub fn table_file_in(error: &str) -> Option<&str> {
    let end = error.rfind(".sst")?;
    let start = error[..end].trim_end_matches(|digit: char| digit.is_ascii_digit()).len();
    (start < end).then(|| &error[start..end + ".sst".len()])
}

/// Counts the errors that damage causes, and logs each different one once.
#[derive(Default)]
pub(crate) struct DamageLog {
    errors: AtomicU64,
    is_any: AtomicBool,
    unrepaired: Mutex<Vec<String>>,
    marker: OnceLock<PathBuf>,
}

impl DamageLog {
    /// Recalls the damage that the marker tells of, and writes the marker when damage is found.
    /// `is_gone` is true for a table file that the store no longer has.
    #[cfg(feature = "rocksdb")]
    pub(crate) fn keep_in(&self, marker: PathBuf, is_gone: impl Fn(&str) -> bool) {
        if let Ok(text) = std::fs::read(&marker) {
            let (text, note) =
                (String::from_utf8_lossy(&text), format!(" (remembered in {})", marker.display()));
            let text =
                Some(text.trim()).filter(|text| !text.is_empty()).unwrap_or("unknown damage");
            for error in text.lines() {
                match table_file_in(error).is_some_and(&is_gone) {
                    // The restart that ends a repair must not hide it from monitoring.
                    true => self.count(),
                    false => self.report(&format!("{}{note}", error.trim_end_matches(&note))),
                }
            }
        }

        // A compaction may have been quicker.
        let unrepaired = self.unrepaired.lock();
        remember(self.marker.get_or_init(|| marker), &unrepaired);
    }

    pub(crate) fn report(&self, error: &str) {
        let mut unrepaired = self.unrepaired.lock();
        if unrepaired.len() < KEPT_MAX && !unrepaired.iter().any(|known| known == error) {
            tracing::error!("storage is damaged: {error}");
            unrepaired.push(error.to_owned());
            self.publish(&unrepaired);
        }
        self.count();
    }

    /// For damage that is kept elsewhere.
    pub(crate) fn count(&self) {
        self.errors.fetch_add(1, Ordering::Relaxed);
    }

    /// Forgets the errors of the table files for which `is_gone` is true.
    #[cfg(feature = "rocksdb")]
    pub(crate) fn forget(&self, is_gone: impl Fn(&str) -> bool) {
        self.retain(|error| !table_file_in(error).is_some_and(&is_gone));
    }

    pub(crate) fn has_blobs(&self) -> bool {
        self.unrepaired.lock().iter().any(|error| error.contains(BLOB))
    }

    pub(crate) fn retain(&self, stays: impl Fn(&str) -> bool) {
        let mut unrepaired = self.unrepaired.lock();
        let before = unrepaired.len();
        unrepaired.retain(|error| stays(error));
        if unrepaired.len() < before {
            self.publish(&unrepaired);
        }
    }

    #[cfg(feature = "rocksdb")]
    pub(crate) fn names(&self, file: &str) -> bool {
        self.unrepaired.lock().iter().any(|error| table_file_in(error) == Some(file))
    }

    fn publish(&self, unrepaired: &[String]) {
        self.marker.get().into_iter().for_each(|marker| remember(marker, unrepaired));
        self.is_any.store(!unrepaired.is_empty(), Ordering::Relaxed);
    }

    /// Cheap enough for every request.
    pub(crate) fn is_empty(&self) -> bool {
        !self.is_any.load(Ordering::Relaxed)
    }

    pub(crate) fn errors(&self) -> u64 {
        self.errors.load(Ordering::Relaxed)
    }

    pub(crate) fn first(&self) -> Option<String> {
        self.unrepaired.lock().first().cloned()
    }
}

fn remember(marker: &Path, errors: &[String]) {
    if errors.is_empty() {
        // Mostly there is none. One that stays names only files that are gone.
        return drop(std::fs::remove_file(marker));
    }

    // An empty marker would be damage that no repair ends.
    let draft = marker.with_extension("new");
    let written = std::fs::File::create(&draft).and_then(|mut file| {
        writeln!(file, "{}", errors.join("\n"))?;
        file.sync_all()?;
        std::fs::rename(&draft, marker)?;
        marker.parent().map_or(Ok(()), |folder| std::fs::File::open(folder)?.sync_all())
    });
    if let Err(error) = written {
        tracing::warn!(%error, "cannot write {}: a restart will forget the damage", marker.display());
    }
}
