//! A continuous backup merges each new interval into its newest layer, so that manifests stay few.
//!
//! **A manifest is deleted only after a successor with the same start and all its files is published.** Data files
//! are neither rewritten nor deleted, so a restore that has read the old manifest is not disturbed.

use crate::manifest::Manifest;
use crate::{Archive, Layer};
use std::collections::VecDeque;
use std::time::Duration;

/// A layer with files is closed at this length or count: its manifest is written anew for each interval.
const LENGTH_MAX: Duration = Duration::from_secs(600);
const FILES_MAX: usize = 512;

/// Replaced manifests that stay for now. A listing is not atomic, and must not miss both one and its successor.
const GRACE: usize = 2;

/// The newest layer of one run of the job. A run ends if a layer cannot be published.
#[derive(Default)]
pub(crate) struct Tail {
    open: Option<(Layer, Manifest)>,
    replaced: VecDeque<Layer>,
    cannot_delete: bool,
}

impl Tail {
    /// Extends the next layer backwards over the open one.
    pub(crate) fn merge(&mut self, layer: &mut Layer, manifest: &mut Manifest) {
        manifest.files.iter_mut().for_each(|file| file.interval = Some((layer.after, layer.upto)));
        if let Some((open, mut merged)) = self.open.take().filter(|_| !self.cannot_delete) {
            assert_eq!(open.upto, layer.after, "intervals follow each other");
            manifest.samples.retain(|sample| !merged.samples.contains(sample));
            merged.samples.append(&mut manifest.samples);
            merged.samples.sort_by_key(|sample| sample.oracle);
            merged.files.append(&mut manifest.files);
            (layer.after, *manifest) = (open.after, merged);
            self.replaced.push_back(open);
        }

        let has_room =
            manifest.files.len() < FILES_MAX && layer.upto < layer.after.plus(LENGTH_MAX);
        if has_room || manifest.files.is_empty() {
            self.open = Some((layer.clone(), manifest.clone()));
        }
    }

    /// To be called after the merged layer is published. Merging pauses while the store refuses to delete.
    pub(crate) async fn delete_replaced(&mut self, archive: &Archive) {
        if self.replaced.len() > GRACE {
            self.cannot_delete = archive.store.delete(&self.replaced[0].name()).await.is_err();
            if !self.cannot_delete {
                self.replaced.pop_front();
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::MemoryStore;
    use crate::manifest::DataFile;
    use base::Timestamp;
    use futures::executor::block_on;
    use std::sync::Arc;

    /// An hour of intervals. Returns the manifests that are left.
    fn manifests_after_an_hour(files_each: usize) -> usize {
        let (archive, mut tail) =
            (Archive::in_clear(Arc::new(MemoryStore::default())), Tail::default());
        let (at, mut published) = (|n: u64| Timestamp::new(3_000 * n, 0), Vec::new());
        for n in 1..=1_200 {
            let mut layer = Layer::new(at(n), at(n + 1), n);
            let file = DataFile { name: n.to_string(), ..DataFile::default() };
            let mut manifest = Manifest { files: vec![file; files_each], ..Manifest::default() };
            tail.merge(&mut layer, &mut manifest);
            block_on(archive.write_manifest(&layer, &manifest)).unwrap();
            block_on(tail.delete_replaced(&archive));
            published.push((layer, manifest));
        }

        // A reader may have listed any of them.
        for (layer, manifest) in published {
            assert_eq!(block_on(archive.manifest(&layer)).unwrap(), manifest);
        }
        block_on(archive.layers()).unwrap().len()
    }

    #[test]
    fn manifests_stay_few_and_replaced_ones_stay_readable() {
        assert_eq!([0, 1].map(manifests_after_an_hour), [1 + GRACE, 6 + GRACE]);
    }
}
