//! The job that restores a backup.
//!
//! 1. It reads the catalog of the moment, and gives what is to be restored OIDs of this cluster ([`selection`]).
//! 2. All nodes check files. Nothing has changed so far.
//! 3. All nodes load the full layer into storage that no descriptor names; then the job applies the later layers.
//! 4. One transaction writes the descriptors and ends the job ([`commit`]).
//!
//! **A restore is there as a whole or not at all.** Rows are written on the condition of [`Claim::fence`].

mod commit;
mod contents;
mod load;
mod selection;

pub(crate) use commit::revert;
pub(crate) use load::run_part;

use crate::chain::Chain;
use crate::manifest::DataFile;
use crate::{Archive, Env, LOAD, Location};
use catalog::UnknownFields;
use catalog::record::{get_field, record};
use catalog::wire::{Wire, wire_enum};
use contents::Contents;
use jobs::{Claim, JobResult};
use load::{Load, Loader};
use selection::Selection;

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
    pub unknown: UnknownFields,
}
record!(Restore { 1: location, 2: time, 3: database, 4: new_name });

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
enum Stage {
    #[default]
    New,
    Checking,
    Loading,
    Applying,
}
wire_enum!(Stage { New = 1, Checking = 2, Loading = 3, Applying = 4 });

/// The checkpoint.
#[derive(Clone, Debug, Default, PartialEq)]
struct Progress {
    stage: Stage,
    chain: Chain,
    selection: Selection,
    /// The files of incremental layers that are applied.
    applied: u64,
    unknown: UnknownFields,
}
record!(Progress { 1: stage, 2: chain, 3: selection, 4: applied });

pub(crate) async fn run(env: Env, claim: Claim) -> JobResult<()> {
    let (restore, mut progress): (Restore, Progress) =
        (get_field(&claim.job.argument)?, claim.job.checkpoint()?);
    let archive = Archive::at(&*env.stores, &restore.location).await?;
    let mut time = claim.job.as_of;
    if progress.stage == Stage::New {
        (progress.chain, time) = archive.chain(restore.time).await?;
    }
    let mut files = archive.files(&progress.chain.layers).await?;
    let contents = Contents::read(&archive, &progress.chain, &files).await?;
    if progress.stage == Stage::New {
        progress.selection = Selection::choose(&env.catalog, &contents, &restore).await?;
    }

    // Each file is checked, and then loaded.
    files.iter_mut().for_each(|files| files.retain(|file| progress.selection.needs(&file.span)));
    let (all, full) = (bytes(files.iter().flatten()), bytes(&files[0]));
    if progress.stage == Stage::New {
        claim.save(|job| (job.as_of, job.total) = (time, 2 * all)).await?;
        progress.share(&claim, &restore, Stage::Checking, &files.concat()).await?;
    }
    if progress.stage == Stage::Checking {
        claim.gather(0).await?;
        progress.share(&claim, &restore, Stage::Loading, &files[0]).await?;
    }
    if progress.stage == Stage::Loading {
        claim.gather(all).await?;
        progress.share(&claim, &restore, Stage::Applying, &[]).await?;
    }

    progress.apply(&claim, &archive, &files, all + full).await?;
    commit::run(env, claim, contents, restore, progress.selection).await
}

fn bytes<'a>(files: impl IntoIterator<Item = &'a DataFile>) -> u64 {
    files.into_iter().map(|file| file.bytes).sum()
}

impl Progress {
    /// Begins a stage, in which each node gets a stretch of the files.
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

        let stretches = files.chunks(files.len().div_ceil(nodes.len()).max(1));
        let parts =
            stretches.map(|files| Load { files: files.to_vec(), ..load.clone() }.to_bytes());
        let parts = nodes.into_iter().zip(parts).collect();
        self.stage = stage;
        claim.share(LOAD, parts, |job| job.checkpoint = self.to_bytes()).await
    }

    /// Applies the incremental layers in their order.
    async fn apply(
        &mut self,
        claim: &Claim,
        archive: &Archive,
        files: &[Vec<DataFile>],
        mut done: u64,
    ) -> JobResult<()> {
        let selection = self.selection.clone();
        let mut loader = Loader::new(claim, archive, &selection);
        let later = files.iter().enumerate().skip(1);
        let later: Vec<_> =
            later.flat_map(|(place, files)| files.iter().map(move |file| (place, file))).collect();

        for (count, (place, file)) in (1..).zip(later) {
            done += file.bytes;
            if count > self.applied
                && loader.add(file, self.chain.floor(place), self.chain.at).await?
            {
                loader.flush().await?;
                self.applied = count;
                claim.save(|job| (job.checkpoint, job.done) = (self.to_bytes(), done)).await?;
            }
        }
        loader.flush().await
    }
}
