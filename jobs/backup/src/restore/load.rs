//! Checks files, and writes their rows.

use super::selection::Selection;
use crate::archive::damaged;
use crate::manifest::DataFile;
use crate::rows::RowReader;
use crate::upkeep::AT_ONCE;
use crate::{Archive, Env, Layer, Location};
use base::api::{Write, WriteCondition, WriteOp};
use base::{Timestamp, yield_if_due};
use bytes::Bytes;
use catalog::UnknownFields;
use catalog::record::{get_field, record};
use catalog::wire::Wire;
use futures::future::try_join_all;
use jobs::{Claim, JobResult};

/// About so many bytes of incremental layers are written together. Of each key only the last version is.
const BATCH_BYTES: usize = 16 << 20;

/// What a key costs in memory besides its bytes.
const WRITE_OVERHEAD: usize = 100;

/// What one node does. Its checkpoint is the number of files that are done.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Load {
    pub location: Location,
    /// `None` if the files are only checked.
    pub selection: Option<Selection>,
    /// Only in jobs that began before cluster version 7.
    pub files: Vec<DataFile>,
    /// Since then the files are ranges of positions in the manifest of a layer.
    pub layer: Option<Layer>,
    pub positions: Vec<(u64, u64)>,
    pub unknown: UnknownFields,
}
record!(Load { 1: location, 2: selection, 3: files, 4: layer, 5: positions });

impl Load {
    async fn files(&self, archive: &Archive) -> JobResult<Vec<DataFile>> {
        let Some(layer) = &self.layer else { return Ok(self.files.clone()) };
        let all = archive.manifest(layer).await?.files;
        let ranges = self.positions.iter().map(|(from, to)| all.get(*from as usize..*to as usize));
        Ok(ranges.collect::<Option<Vec<_>>>().ok_or_else(|| damaged(&layer.name()))?.concat())
    }
}

/// The parts that load the rows of a full layer with so many files, under their own keys.
pub(crate) fn verbatim_parts(
    nodes: &[base::NodeId],
    location: &Location,
    layer: &Layer,
    files: u64,
) -> Vec<(base::NodeId, Bytes)> {
    let bound = |share: u64| files * share / nodes.len() as u64;
    let part = |share| Load {
        location: location.clone(),
        selection: Some(Selection::verbatim()),
        layer: Some(layer.clone()),
        positions: vec![(bound(share), bound(share + 1))],
        ..Load::default()
    };
    nodes.iter().zip(0..).map(|(node, share)| (*node, part(share).to_bytes())).collect()
}

pub(crate) async fn run_part(env: Env, claim: Claim) -> JobResult<()> {
    let (load, mut count): (Load, u64) = (get_field(&claim.job.argument)?, claim.job.checkpoint()?);
    let archive = Archive::at(&*env.stores, &load.location).await?;
    let one = async |file: &DataFile| match &load.selection {
        None => archive.check(&file.name).await.map(drop),
        Some(selection) => {
            let mut loader = Loader::new(&claim, selection);
            loader.add(archive.read(&file.name).await?, Timestamp::ZERO, Timestamp::MAX).await?;
            loader.flush().await
        }
    };

    let files = load.files(&archive).await?;
    for files in files[count as usize..].chunks(AT_ONCE) {
        let mut all = Vec::new();
        for file in files {
            all.push(one(file));
        }
        try_join_all(all).await?;
        count += files.len() as u64;
        let bytes = super::bytes(files);
        claim.save(|job| (job.checkpoint, job.done) = (count.to_bytes(), job.done + bytes)).await?;
    }
    Ok(())
}

/// Gathers the rows of files, and writes them.
pub(super) struct Loader<'a> {
    claim: &'a Claim,
    selection: &'a Selection,
    writes: Vec<Write>,
    bytes: usize,
}

impl<'a> Loader<'a> {
    pub(super) fn new(claim: &'a Claim, selection: &'a Selection) -> Loader<'a> {
        Loader { claim, selection, writes: Vec::new(), bytes: 0 }
    }

    /// Takes the newest versions at `at` that lie above `floor`. True when it is time to write.
    pub(super) async fn add(
        &mut self,
        plain: Bytes,
        floor: Timestamp,
        at: Timestamp,
    ) -> JobResult<bool> {
        self.bytes += plain.len();
        let mut rows = RowReader::new(plain);

        while let Some((key, life, value)) = rows.next()? {
            if life.counts(floor, at)
                && let Some((key, value)) = self.selection.translate(key, value)?
            {
                let op = value.map_or(WriteOp::Delete, |value| WriteOp::Put(value.into()));
                self.writes.push(Write { key, op, condition: WriteCondition::Absent });
                self.bytes += WRITE_OVERHEAD;
            }
        }
        yield_if_due(|| self.claim.client.clock().is_time_slice_over()).await;
        Ok(self.bytes >= BATCH_BYTES)
    }

    /// A run that has lost its job writes only keys that the next run has not written yet, and that one will.
    pub(super) async fn flush(&mut self) -> JobResult<()> {
        // The ranges refuse a fence below the safe point.
        let (client, mut writes) = (&self.claim.client, std::mem::take(&mut self.writes));
        let _pinned = client.pin_now().await?;
        let condition = WriteCondition::UnchangedSince(self.claim.fence().await?);
        writes.iter_mut().for_each(|write| write.condition = condition);
        self.bytes = 0;
        Ok(self.claim.client.load(writes).answer().await?)
    }
}
