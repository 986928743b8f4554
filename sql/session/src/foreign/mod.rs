//! Sessions on other servers: those that foreign tables read from, and those of `dblink`.

mod clauses;
pub(crate) mod connection;
pub mod import;
pub(crate) mod login;
pub(crate) mod mapped;
pub mod options;
pub(crate) mod scan;

use crate::state::errors::is_retryable;
use connection::Shared;
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};
use types::{Oid, SqlError, sqlstate};

/// What a session has on other servers.
#[derive(Default)]
pub struct Remotes {
    /// Those of foreign tables, by user mapping.
    mapped: Mutex<BTreeMap<Oid, Arc<mapped::Mapped>>>,
    /// The transaction has read from one of them.
    has_read: AtomicBool,
    /// Those of `dblink_connect`, by name.
    pub(crate) named: Mutex<BTreeMap<Option<String>, Shared>>,
    connections: Arc<AtomicUsize>,
    effects: AtomicU64,
}

impl Remotes {
    /// How often the session has called `dblink`. No rollback undoes that, so what has raised it must not run again.
    pub fn effects(&self) -> u64 {
        self.effects.load(Ordering::Relaxed)
    }

    pub(crate) fn note_effect(&self) {
        self.effects.fetch_add(1, Ordering::Relaxed);
    }

    /// True if a scan may have a remote cursor, which ends with the transaction.
    pub(crate) fn is_in_transaction(&self) -> bool {
        self.mapped.lock().values().any(|own| own.is_in_use())
    }

    pub(crate) fn has_read(&self) -> bool {
        self.has_read.load(Ordering::Relaxed)
    }

    /// The transaction has ended, and so do its remote ones.
    pub(crate) fn end_transaction(&self) {
        if self.has_read.load(Ordering::Relaxed) {
            self.has_read.store(false, Ordering::Relaxed);
            self.mapped.lock().retain(|_, own| own.end_transaction());
        }
    }
}

/// What the client gets for a conflict after which a statement would have run again, had it not called `dblink`.
pub(crate) fn not_repeated(mut error: SqlError) -> SqlError {
    if is_retryable(&error) {
        error.code = sqlstate::T_R_SERIALIZATION_FAILURE;
    }
    error.with_hint(
        "The statement has called dblink, so it was not run again. What it has done on the other server stays.",
    )
}

/// A value as a constant that means the same under any `standard_conforming_strings`.
pub(crate) fn literal(value: &str) -> String {
    let plain = crate::common::quote::literal(value);
    if value.contains('\\') { format!("E{}", plain.replace('\\', "\\\\")) } else { plain }
}

/// A name in quotes: the other server may have other keywords.
fn quoted(name: &str) -> String {
    format!("\"{}\"", name.replace('"', "\"\""))
}
