//! The files of loads that a leader has proposed. It writes them beforehand, several at once, so that its applier only
//! has to ingest them.

use crate::command::load::LoadedVersions;
use crate::replica::Replica;
use base::Timestamp;
use futures::channel::oneshot;
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::sync::Arc;
use storage::SortedFiles;

/// By the timestamp of their versions.
pub(super) type PreparedFiles = Mutex<BTreeMap<Timestamp, SortedFiles>>;

/// Removes the files, unless the applier has taken them.
pub(crate) struct FilesGuard(Arc<Replica>, Timestamp);

impl Replica {
    pub(crate) async fn prepare_files(
        self: &Arc<Self>,
        versions: &LoadedVersions,
    ) -> Option<FilesGuard> {
        let (own, engine) = (versions.is_file.then(|| versions.clone())?, self.env.engine.clone());
        let (done, written) = oneshot::channel();
        self.env.clock.compute(Box::new(move || drop(done.send(own.write_files(&engine)))));

        let files = written.await.ok()??;
        self.prepared_files.lock().insert(versions.ts, files);
        Some(FilesGuard(self.clone(), versions.ts))
    }

    pub(super) fn take_files(&self, ts: Timestamp) -> Option<SortedFiles> {
        self.prepared_files.lock().remove(&ts)
    }
}

impl Drop for FilesGuard {
    fn drop(&mut self) {
        self.0.take_files(self.1);
    }
}
