//! Reads the files of a chain in their order, with read-ahead: a continuous backup has very many small ones.

use crate::Archive;
use crate::manifest::DataFile;
use bytes::Bytes;
use futures::future::try_join_all;
use jobs::JobResult;
use std::collections::VecDeque;

/// How far it reads ahead.
const FILES_MAX: usize = 32;
const BYTES_MAX: u64 = 8 << 20;

/// A file, with the position of its layer in a chain.
pub(crate) type ChainFile<'a> = (usize, &'a DataFile);

/// The files of all layers.
pub(crate) fn in_order(files: &[Vec<DataFile>]) -> Vec<ChainFile<'_>> {
    let layers = files.iter().enumerate();
    layers.flat_map(|(place, files)| files.iter().map(move |file| (place, file))).collect()
}

pub(crate) struct FileReader<'a> {
    archive: &'a Archive,
    rest: &'a [ChainFile<'a>],
    /// Those of the first files of `rest`.
    bodies: VecDeque<Bytes>,
}

impl<'a> FileReader<'a> {
    pub(crate) fn new(archive: &'a Archive, files: &'a [ChainFile<'a>]) -> FileReader<'a> {
        FileReader { archive, rest: files, bodies: VecDeque::new() }
    }

    /// The next file with its checked body, for [`Archive::unseal`].
    pub(crate) async fn next(&mut self) -> JobResult<Option<(ChainFile<'a>, Bytes)>> {
        if self.bodies.is_empty() {
            let (mut reads, mut bytes) = (Vec::new(), 0u64);
            while bytes < BYTES_MAX && reads.len() < self.rest.len().min(FILES_MAX) {
                let (_, file) = self.rest[reads.len()];
                bytes = bytes.saturating_add(file.bytes);
                reads.push(self.archive.check(&file.name));
            }
            self.bodies = try_join_all(reads).await?.into();
        }
        Ok(self.rest.split_off_first().copied().zip(self.bodies.pop_front()))
    }
}
