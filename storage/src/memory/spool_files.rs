//! The files of [`crate::spool`] on a simulated disk. A table file holds pairs as a chunk does.

use super::{MemDisk, MemEngine};
use crate::chunks::{push_pair, take_pair};
use crate::spool::{SpoolFiles, TableWriter};
use crate::{Keyspace, StorageError, StorageResult, WriteBatch};

impl SpoolFiles for MemEngine {
    fn names(&self) -> StorageResult<Vec<String>> {
        self.disk.with_files(self.opening, |files| files.keys().cloned().collect())
    }

    fn has_file(&self, name: &str) -> StorageResult<bool> {
        self.disk.with_files(self.opening, |files| files.contains_key(name))
    }

    fn read_file(&self, name: &str) -> StorageResult<Option<Vec<u8>>> {
        self.disk.with_files(self.opening, |files| files.get(name).cloned())
    }

    fn write_file(&self, name: &str, contents: &[u8]) -> StorageResult<()> {
        self.disk.put_file(self.opening, name, contents.to_vec())
    }

    fn remove_file(&self, name: &str) -> StorageResult<()> {
        self.disk.with_files(self.opening, |files| drop(files.remove(name)))
    }

    fn create_table(&self, name: &str) -> StorageResult<Box<dyn TableWriter>> {
        self.write_file(name, &[])?;
        let (disk, opening) = (self.disk.clone(), self.opening);
        Ok(Box::new(MemTableWriter { disk, opening, name: name.to_owned(), pairs: Vec::new() }))
    }

    fn ingest_tables(&self, names: &[String]) -> StorageResult<()> {
        let mut batch = WriteBatch::new();
        for name in names {
            let pairs =
                self.read_file(name)?.ok_or_else(|| StorageError::Io(format!("no file {name}")))?;
            let mut rest = &pairs[..];
            while !rest.is_empty() {
                let (keyspace, key, value) = take_pair(&mut rest)?;
                batch.put(keyspace, key, value);
            }
        }

        self.write(&batch).and_then(|()| self.sync())?;
        names.iter().try_for_each(|name| self.remove_file(name))
    }

    fn flush_store(&self) -> StorageResult<()> {
        self.sync()
    }
}

struct MemTableWriter {
    disk: MemDisk,
    opening: u64,
    name: String,
    pairs: Vec<u8>,
}

impl TableWriter for MemTableWriter {
    fn add(&mut self, key: &[u8], value: &[u8]) -> StorageResult<()> {
        push_pair(&mut self.pairs, Keyspace::Data, key, value);
        Ok(())
    }

    fn close(self: Box<Self>) -> StorageResult<()> {
        self.disk.put_file(self.opening, &self.name, self.pairs)
    }
}
