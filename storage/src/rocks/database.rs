//! An open RocksDB, with the damage that was found in it.

use super::errors::read_error;
use super::guideposts::Guideposts;
use super::iter::IterPool;
use super::listener::Listener;
use crate::StorageError;
use crate::damage::DamageLog;
use parking_lot::RwLock;
use rocksdb::DB;
use std::ops::Deref;
use std::sync::Arc;

/// Shared by the engine, its snapshots and its iterators. The last of them closes the store.
pub(crate) struct Database {
    db: Arc<DB>,
    listener: Arc<Listener>,
    pub(super) guideposts: RwLock<Guideposts>,
}

impl Database {
    pub(super) fn new(db: DB, listener: Arc<Listener>) -> Database {
        let db = Arc::new(db);
        listener.set_db(Some(db.clone()));
        Database { db, listener, guideposts: RwLock::default() }
    }

    pub(super) fn damage_log(&self) -> &DamageLog {
        &self.listener.damage_log
    }

    pub(super) fn listener(&self) -> &Listener {
        &self.listener
    }

    pub(super) fn iterators(&self) -> &IterPool {
        &self.listener.iterators
    }

    /// The error of a read. Damage is reported here, so that no caller can forget it.
    pub(super) fn read_error(&self, error: impl Into<String>) -> StorageError {
        let error = read_error(error);
        if let StorageError::Corrupt(text) = &error {
            self.damage_log().report(text);
        }
        error
    }
}

impl Deref for Database {
    type Target = DB;

    fn deref(&self) -> &DB {
        &self.db
    }
}

impl Drop for Database {
    fn drop(&mut self) {
        self.iterators().clear();

        // RocksDB holds the listener, whose reference would keep it open.
        self.listener.set_db(None);
    }
}
