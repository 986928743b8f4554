//! Checks a backup and removes its old layers. Neither needs a cluster.

use crate::archive::{damaged, is_damage, missing};
use crate::manifest::{DataFile, horizon};
use crate::reader::{FileReader, in_order};
use crate::rows::RowReader;
use crate::{Archive, Layer, Listed};
use base::Timestamp;
use futures::{StreamExt, TryStreamExt, stream};
use jobs::{JobError, JobResult};
use std::collections::{BTreeMap, BTreeSet};

/// Files that are read or deleted at once.
pub(crate) const AT_ONCE: usize = 4;

/// A file that no manifest names may belong to a backup under way, unless it is so many microseconds old.
const ORPHAN_AGE: u64 = 7 * 24 * 3_600_000_000;

/// What was removed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Pruned {
    pub layers: usize,
    pub files: usize,
    pub bytes: u64,
}

impl Archive {
    /// Fails unless all files of these layers are as they were written.
    pub(crate) async fn check_layers(&self, layers: &[Layer]) -> JobResult<()> {
        let files = self.files(layers, horizon(layers)).await?;
        let files = in_order(&files);
        let mut reader = FileReader::new(self, &files);
        while reader.next().await?.is_some() {}
        Ok(())
    }

    /// The bytes of each layer's files. Those that a merged layer shares with its predecessor count once.
    pub async fn sizes(&self, layers: &[Layer]) -> JobResult<Vec<u64>> {
        let (mut files, mut seen) = (self.files(layers, horizon(layers)).await?, BTreeSet::new());
        for files in &mut files {
            files.retain(|file| file.interval.is_none() || seen.insert(file.name.clone()));
        }
        Ok(files.iter().map(|files| files.iter().map(|file| file.bytes).sum()).collect())
    }

    /// Reads everything, and fails with the name of the first file that is missing, damaged or of another history.
    /// `progress` is told the bytes so far and in all.
    pub async fn verify(&self, progress: impl Fn(u64, u64)) -> JobResult<Vec<Layer>> {
        self.verify_from(0, progress).await
    }

    /// The same for the layers from a time on.
    pub(crate) async fn verify_from(
        &self,
        time: u64,
        progress: impl Fn(u64, u64),
    ) -> JobResult<Vec<Layer>> {
        let layers = self.layers_to_end().await?;
        let first = layers.iter().take_while(|layer| layer.time < time).count();
        self.check_one_history(&layers[first.saturating_sub(1)..]).await?;
        for (at, layer) in layers.iter().enumerate().skip(first) {
            // Its predecessor may have been merged into a layer that ends later.
            if !layer.is_full()
                && !layers[..at].iter().rev().any(|before| before.upto >= layer.after)
                && !layers[at..].iter().any(|later| !later.is_full() && later.after < layer.after)
            {
                return Err(missing(&self.manifest(layer).await?.previous));
            }
        }

        let files = self.files(&layers[first..], horizon(&layers)).await?.into_iter().flatten();
        let files: BTreeMap<String, u64> = files.map(|file| (file.name, file.bytes)).collect();
        let (mut done, total) = (0, files.values().sum());
        let read = |(name, bytes): (String, u64)| async move {
            let mut rows = RowReader::new(self.read(&name).await?);
            while rows.next().map_err(|_| damaged(&name))?.is_some() {}
            JobResult::Ok(bytes)
        };

        let mut checked = stream::iter(files).map(read).buffered(AT_ONCE);
        while let Some(bytes) = checked.try_next().await? {
            done += bytes;
            progress(done, total);
        }
        Ok(layers)
    }

    /// Removes what no moment from `time` on needs. The newest full layer always stays. Times are microseconds since
    /// 1970.
    pub async fn prune(&self, time: u64, now: u64) -> JobResult<Pruned> {
        let layers = self.layers_to_end().await?;
        let base = layers.iter().rfind(|layer| layer.is_full() && layer.time <= time);
        let is_old = |layer: &Layer| base.is_some_and(|base| layer.upto < base.upto);
        let (old, kept): (Vec<Layer>, Vec<Layer>) = layers.iter().cloned().partition(is_old);
        let needed: BTreeSet<String> = self
            .files(&kept, horizon(&kept))
            .await?
            .into_iter()
            .flatten()
            .map(|file| file.name)
            .collect();

        // The old layers may be the only whole ones.
        if !old.is_empty() {
            let oldest = kept.partition_point(|layer| layer.upto == kept[0].upto);
            self.check_layers(&kept[..oldest]).await.map_err(|error| {
                JobError::new(error.code(), format!("nothing was removed: {error}"))
            })?;
        }
        let manifests = self.store.list("layers").await?;
        let names: BTreeSet<String> = old.iter().map(Layer::name).collect();
        let written = manifests.iter().filter(|file| names.contains(&file.name));
        let written = written.map(|file| file.modified).max().unwrap_or(0);

        // The manifests go first, newest first: whatever is still listed after a crash is whole.
        let mut unneeded = BTreeSet::new();
        for layer in old.iter().rev() {
            unneeded.extend(
                self.manifest(layer)
                    .await
                    .unwrap_or_default()
                    .files
                    .into_iter()
                    .map(|file| file.name),
            );
            self.store.delete(&layer.name()).await?;
        }

        let mut files = self.list_data().await?;
        files.retain(|file| !needed.contains(&file.name));
        let unneeded = &unneeded;
        let remove = |file: Listed| async move {
            // A file that is newer than its manifest has been written again, by a backup under way.
            let is_expired = unneeded.contains(&file.name) && file.modified <= written;
            if !is_expired && !self.is_orphan(&file, now).await? {
                return Ok(None);
            }
            self.store.delete(&file.name).await?;
            JobResult::Ok(Some(file.bytes))
        };

        let mut pruned = Pruned { layers: old.len(), ..Pruned::default() };
        let mut removed = stream::iter(files).map(remove).buffered(4 * AT_ONCE);
        while let Some(bytes) = removed.try_next().await? {
            pruned.files += usize::from(bytes.is_some());
            pruned.bytes += bytes.unwrap_or(0);
        }
        Ok(pruned)
    }

    /// True if an abandoned backup has left a file that no manifest names. Only the checksum, which covers the
    /// name, proves that it is ours.
    async fn is_orphan(&self, file: &Listed, now: u64) -> JobResult<bool> {
        if file.modified.saturating_add(ORPHAN_AGE) >= now {
            return Ok(false);
        }
        match self.check(&file.name).await {
            Err(error) if is_damage(&error) => Ok(false),
            checked => checked.map(|_| true),
        }
    }

    /// The files of each layer, without those known to have no version above `after`.
    pub(crate) async fn files(
        &self,
        layers: &[Layer],
        after: Timestamp,
    ) -> JobResult<Vec<Vec<DataFile>>> {
        let read = |layer: Layer| async move {
            let mut files = self.manifest(&layer).await?.files;
            files.retain(|file| file.overlaps(after, layer.upto));
            Ok(files)
        };
        stream::iter(layers.to_vec()).map(read).buffered(4 * AT_ONCE).try_collect().await
    }

    /// Fails unless this node sees all of these files.
    pub(crate) async fn check_listed(&self, files: &[DataFile]) -> JobResult<()> {
        let listed: BTreeSet<String> =
            self.store.list("data").await?.into_iter().map(|file| file.name).collect();
        files
            .iter()
            .find(|file| !listed.contains(&file.name))
            .map_or(Ok(()), |file| Err(missing(&file.name)))
    }
}
