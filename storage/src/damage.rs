//! The damage that a store has found in its files since it was opened.

use parking_lot::Mutex;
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
}

impl DamageLog {
    pub(crate) fn report(&self, error: &str) {
        let mut logged = self.logged.lock();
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
