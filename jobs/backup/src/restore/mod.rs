//! The job that restores a backup.
//!
//! 1. It reads the catalog of the moment, and gives what is to be restored OIDs of this cluster ([`selection`]).
//! 2. All nodes check files. Nothing has changed so far.
//! 3. All nodes load the full layer into storage that no descriptor names; then the job applies the later layers.
//! 4. One transaction writes the descriptors ([`commit`]), and rebuilds the tables whose keys depend on OIDs.
//!    The job ends when all nodes know them.
//!
//! **A restore is there as a whole or not at all.** Rows are written on the condition of [`Claim::fence`].
//!
//! The rows of the job are rewritten at each checkpoint, so they list neither layers nor files.

mod commit;
mod contents;
mod load;
mod presets;
mod roles;
mod selection;
mod tablespaces;

pub use commit::{PendingRestore, Rebuilder, commit_and_publish};
pub(crate) use commit::{detach, revert};
pub(crate) use contents::{OF_STANDBY, abandon, drawn_oid, is_copied};
pub use contents::{abandon_needed_schemas, copied_objects};
pub(crate) use load::{run_part, verbatim_parts};
pub use roles::role_notice;
pub use selection::displaced_oids;

use crate::archive::missing;
use crate::chain::Chain;
use crate::manifest::DataFile;
use crate::reader::{ChainFile, FileReader, in_order};
use crate::{Archive, Env, LOAD, Location};
use base::meta_api::MetaRequest;
use bytes::Bytes;
use catalog::UnknownFields;
use catalog::record::{get_field, record};
use catalog::wire::{Wire, wire_enum};
use contents::Contents;
use jobs::{Claim, JobResult};
use load::{Load, Loader};
use selection::Selection;

/// Incremental layers get a checkpoint at least after so many files.
const CHECKPOINT_FILES: u64 = 1_000;

/// The argument of the job.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Restore {
    pub location: Location,
    /// Microseconds since 1970; `None` for the newest moment.
    pub time: Option<u64>,
    /// `None` for all databases and all roles.
    pub database: Option<String>,
    /// The name that this database gets.
    pub new_name: Option<String>,
    /// The roles that keep their login; if empty, all superusers. Since cluster version 8.
    pub callers: Vec<catalog::Oid>,
    pub unknown: UnknownFields,
}
record!(Restore { 1: location, 2: time, 3: database, 4: new_name, 5: callers });

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
enum Stage {
    #[default]
    New,
    Checking,
    Loading,
    Applying,
    /// Since cluster version 7.
    Committed,
}
wire_enum!(Stage { New = 1, Checking = 2, Loading = 3, Applying = 4, Committed = 5 });

/// The checkpoint.
#[derive(Clone, Debug, Default, PartialEq)]
struct Progress {
    stage: Stage,
    chain: Chain,
    selection: Selection,
    /// The files of incremental layers that are applied.
    applied: u64,
    /// That of the whole chain, if `chain` has only the full layer. Since cluster version 7.
    digest: Bytes,
    /// The files of incremental layers that are checked.
    checked: u64,
    unknown: UnknownFields,
}
record!(Progress { 1: stage, 2: chain, 3: selection, 4: applied, 5: digest, 6: checked });

pub(crate) async fn run(env: Env, claim: Claim) -> JobResult<()> {
    let (restore, mut progress): (Restore, Progress) =
        (get_field(&claim.job.argument)?, claim.job.checkpoint()?);
    if progress.stage == Stage::Committed {
        return Ok(env.catalog.publish_all().await?);
    }

    let archive = Archive::at(&*env.stores, &restore.location).await?;
    let mut time = claim.job.as_of;
    if progress.stage == Stage::New {
        (progress.chain, time) = archive.chain(restore.time).await?;
    }
    let (chain, files) = progress.whole_chain(&claim, &archive).await?;
    let contents = Contents::read(&archive, &chain, &files).await?;
    if progress.stage == Stage::New {
        progress.selection = Selection::choose(&env.catalog, &contents, &restore).await?;

        // The rows may hold transaction ids of another cluster, whose oracle may be ahead. Beside other databases the
        // oracle makes no such leap, which would end their history and their slots.
        let client = env.catalog.client();
        let mut past = client.now().await?;
        if restore.database.is_none() {
            past = past.max(progress.chain.at);
        }
        client.meta(MetaRequest::SkipOracle { past }).await?;
    }

    let mut later = in_order(&files);
    later.retain(|(_, file)| progress.selection.needs(&file.span));
    let all = bytes(later.iter().map(|(_, file)| *file));
    later.retain(|(place, _)| *place > 0);
    let full = all - bytes(later.iter().map(|(_, file)| *file));

    // Each file is checked, and then loaded.
    if progress.stage == Stage::New {
        claim.save(|job| (job.as_of, job.total) = (time, all.saturating_mul(2))).await?;
        progress.share(&claim, &restore, Stage::Checking, &files[0]).await?;
    }
    let _placed = tablespaces::place(&env.catalog, &contents, &progress.selection).await?;
    if progress.stage == Stage::Checking {
        progress.check(&claim, &archive, &later).await?;
        claim.gather(all - full).await?;
        progress.share(&claim, &restore, Stage::Loading, &files[0]).await?;
    }
    if progress.stage == Stage::Loading {
        claim.gather(all).await?;
        progress.share(&claim, &restore, Stage::Applying, &[]).await?;
    }

    progress.apply(&claim, &archive, &chain, &later).await?;
    commit::run(env, claim, contents, restore, progress.selection).await
}

fn bytes<'a>(files: impl IntoIterator<Item = &'a DataFile>) -> u64 {
    files.into_iter().fold(0, |sum, file| sum.saturating_add(file.bytes))
}

impl Progress {
    /// Returns the chain and its files, of which the checkpoint keeps only the full layer and a digest.
    async fn whole_chain(
        &mut self,
        claim: &Claim,
        archive: &Archive,
    ) -> JobResult<(Chain, Vec<Vec<DataFile>>)> {
        if self.digest.is_empty() {
            let chain = self.chain.clone();
            let files = archive.files_of(&chain).await?;
            self.digest = chain.digest(&files);
            self.chain.layers.truncate(1);
            return Ok((chain, files));
        }

        let (mut layers, full) = (archive.layers().await?, &self.chain.layers[0]);
        layers.retain(|layer| !layer.is_full() || layer == full);
        if !layers.contains(full) {
            return Err(missing(&full.name()));
        }
        let chain = archive.chain_to(&layers, self.chain.at).await?;
        let files = archive.files_of(&chain).await?;

        // A backup may have added or merged layers. To apply all changes again gives the same rows.
        let digest = chain.digest(&files);
        if digest != self.digest {
            archive.check_one_history(&chain.layers).await?;
            (self.digest, self.applied, self.checked) = (digest, 0, 0);
            claim.save(|job| job.checkpoint = self.to_bytes()).await?;
        }
        Ok((chain, files))
    }

    /// Begins a stage, in which each node gets a stretch of the needed files of the full layer.
    async fn share(
        &mut self,
        claim: &Claim,
        restore: &Restore,
        stage: Stage,
        files: &[DataFile],
    ) -> JobResult<()> {
        let nodes = claim.nodes().await?;
        let selection = (stage == Stage::Loading).then(|| self.selection.clone());
        let load = Load { location: restore.location.clone(), selection, ..Load::default() };

        let needed: Vec<usize> =
            (0..files.len()).filter(|at| self.selection.needs(&files[*at].span)).collect();
        let mut parts = Vec::new();
        for (node, stretch) in
            nodes.iter().zip(needed.chunks(needed.len().div_ceil(nodes.len()).max(1)))
        {
            let mut part = load.clone();
            let runs = stretch.chunk_by(|a, b| a + 1 == *b);
            part.positions = runs.map(|run| (run[0] as u64, (run[0] + run.len()) as u64)).collect();
            part.layer = self.chain.layers.first().cloned();
            parts.push((*node, part.to_bytes()));
        }

        self.stage = stage;
        claim.share(LOAD, parts, |job| job.checkpoint = self.to_bytes()).await
    }

    /// Checks the files of the incremental layers.
    async fn check(
        &mut self,
        claim: &Claim,
        archive: &Archive,
        files: &[ChainFile<'_>],
    ) -> JobResult<()> {
        let (mut reader, mut bytes) =
            (FileReader::new(archive, &files[self.checked as usize..]), 0);
        while let Some((_, body)) = reader.next().await? {
            (self.checked, bytes) = (self.checked + 1, bytes + body.len() as u64);
            if self.checked.is_multiple_of(CHECKPOINT_FILES) {
                self.save(claim, std::mem::take(&mut bytes)).await?;
            }
        }
        Ok(())
    }

    /// Applies them in their order.
    async fn apply(
        &mut self,
        claim: &Claim,
        archive: &Archive,
        chain: &Chain,
        files: &[ChainFile<'_>],
    ) -> JobResult<()> {
        let selection = self.selection.clone();
        let mut loader = Loader::new(claim, &selection);
        let (mut reader, mut bytes) =
            (FileReader::new(archive, &files[self.applied as usize..]), 0);

        while let Some(((place, file), body)) = reader.next().await? {
            (self.applied, bytes) = (self.applied + 1, bytes + body.len() as u64);
            let plain = archive.unseal(&file.name, body)?;
            if loader.add(plain, chain.floor(place), chain.at).await?
                || self.applied.is_multiple_of(CHECKPOINT_FILES)
            {
                loader.flush().await?;
                self.save(claim, std::mem::take(&mut bytes)).await?;
            }
        }
        loader.flush().await
    }

    async fn save(&self, claim: &Claim, bytes: u64) -> JobResult<()> {
        claim
            .save(|job| {
                (job.checkpoint, job.done) = (self.to_bytes(), job.done.saturating_add(bytes))
            })
            .await
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use catalog::record::assert_kept_bytes;

    #[test]
    fn kept_bytes_are_read() {
        let restore = Restore { callers: vec![10], ..Restore::default() };
        assert_kept_bytes(&restore, &[1, 1, 0, 5, 2, 1, 10, 0]);
    }
}
