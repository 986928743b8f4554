//! The damage that a store has found in its files. A marker file keeps it over restarts.

use parking_lot::Mutex;
use std::io::Write;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;
use std::sync::atomic::{AtomicU64, Ordering};

/// Most different errors that are logged. A failing disk could produce them without end.
const LOGGED_MAX: usize = 100;

/// A summary of the damage in a store.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Damage {
    /// How many reads and compactions have failed because of it.
    pub errors: u64,
    /// The first of these errors.
    pub first: String,
}

/// Counts the errors that damage causes, and logs each different one once.
#[derive(Default)]
pub(crate) struct DamageLog {
    errors: AtomicU64,
    logged: Mutex<Vec<String>>,
    marker: OnceLock<PathBuf>,
}

impl DamageLog {
    /// Recalls the damage that the marker tells of, and writes the marker when damage is found.
    #[cfg(feature = "rocksdb")]
    pub(crate) fn keep_in(&self, marker: PathBuf) {
        if let Ok(text) = std::fs::read(&marker) {
            let error = String::from_utf8_lossy(&text);
            return self.report(&format!("{} (remembered in {})", error.trim(), marker.display()));
        }

        // A compaction may have been quicker.
        let logged = self.logged.lock();
        let marker = self.marker.get_or_init(|| marker);
        if let Some(first) = logged.first() {
            remember(marker, first);
        }
    }

    pub(crate) fn report(&self, error: &str) {
        let mut logged = self.logged.lock();
        if let Some(marker) = self.marker.get().filter(|_| logged.is_empty()) {
            remember(marker, error);
        }
        if logged.len() < LOGGED_MAX && !logged.iter().any(|known| known == error) {
            tracing::error!("storage is damaged: {error}");
            logged.push(error.to_owned());
        }
        self.errors.fetch_add(1, Ordering::Relaxed);
    }

    /// Cheap enough for every request.
    pub(crate) fn is_empty(&self) -> bool {
        self.errors.load(Ordering::Relaxed) == 0
    }

    pub(crate) fn summary(&self) -> Option<Damage> {
        let logged = self.logged.lock();
        let first = logged.first()?.clone();
        Some(Damage { errors: self.errors.load(Ordering::Relaxed), first })
    }
}

fn remember(marker: &Path, damage: &str) {
    let written = std::fs::File::create(marker).and_then(|mut file| {
        writeln!(file, "{damage}")?;
        file.sync_all()?;
        marker.parent().map_or(Ok(()), |folder| std::fs::File::open(folder)?.sync_all())
    });
    if let Err(error) = written {
        tracing::warn!(%error, "cannot write {}: a restart will forget the damage", marker.display());
    }
}
