//! Watches the place, and chooses the next step.

use super::step::{Replica, Step};
use super::{Progress, Source, difference};
use crate::archive::{is_damage, missing};
use crate::lineage::Lineage;
use crate::manifest::Manifest;
use crate::reader::{FileReader, in_order};
use crate::rows::RowReader;
use crate::{Archive, LOAD, Layer};
use base::layout::{FIRST_USER_OID, table_span};
use base::oracle_time::wall_at;
use base::{Key, Timestamp};
use catalog::Catalog;
use jobs::{Claim, JobError, JobResult};
use std::sync::Arc;
use std::time::Duration;
use types::sqlstate;

/// Pause between two looks at `LATEST`.
const POLL: Duration = Duration::from_millis(250);

/// After so many looks in vain the layers are listed: a primary may have died before it wrote `LATEST`.
const POLLS_A_LISTING: u32 = 20;

/// A step ends with the interval that brings its files to this size.
const STEP_BYTES: u64 = 4 << 20;

/// Ends only with an error.
pub(super) async fn run(
    catalog: &Arc<Catalog>,
    claim: &Claim,
    source: &Source,
    archive: Archive,
    progress: Progress,
) -> JobResult<()> {
    let base = progress.base.clone().filter(|_| progress.position == Timestamp::ZERO);
    let is_first_load = base.is_some() || claim.job.total > 0;
    let mut replica = Replica::open(catalog, claim, progress).await?;
    if let Some(base) = base {
        let end = table_span(FIRST_USER_OID).start;
        difference::apply(Step::begin(&mut replica), &archive, &base, end).await?;
    }

    // The job shows a progress until all nodes know the first catalog.
    if is_first_load {
        claim.share(LOAD, Vec::new(), |job| job.total = 0).await?;
    }

    let (mut polls, mut has_error) = (0_u32, claim.job.error.is_some());
    loop {
        let (position, latest) = (replica.position(), archive.latest().await?);
        let layers = if continues(&latest, position) {
            vec![latest]
        } else if latest.upto > position || polls.is_multiple_of(POLLS_A_LISTING) {
            archive.layers_to_end().await?
        } else {
            Vec::new()
        };

        if layers.last().is_some_and(|last| last.upto > position) {
            source.check(&archive).await?;
            advance(&mut replica, &archive, &layers).await?;
            polls = 1;
            continue;
        }

        if std::mem::take(&mut has_error) {
            claim.save(|job| job.error = None).await?;
        }
        polls = polls.wrapping_add(1);
        claim.client.clock().sleep(POLL).await;
    }
}

/// True if a layer has the changes right after a position.
fn continues(layer: &Layer, position: Timestamp) -> bool {
    !layer.is_full() && layer.after <= position && position < layer.upto
}

/// Takes one step: by the next changes, or to a full layer if those are pruned, damaged or of another history.
async fn advance(replica: &mut Replica, archive: &Archive, layers: &[Layer]) -> JobResult<()> {
    let position = replica.position();
    let gap = match layers.iter().rfind(|layer| continues(layer, position)) {
        Some(layer) => match replay(replica, archive, layer).await {
            Err(error) if is_damage(&error) => error,
            other => return other,
        },
        None => missing(&format!("layers/*-{:016x}-*", position.0)),
    };

    let full = archive.layers().await?.into_iter().rfind(Layer::is_full);
    let Some(full) = full.filter(|full| full.upto > position) else { return Err(gap) };
    archive.check_layers(std::slice::from_ref(&full)).await?;
    tracing::warn!(%gap, "a standby has a gap and compares its rows with a full layer");
    difference::apply(Step::begin(replica), archive, &full, Key::max()).await
}

async fn replay(replica: &mut Replica, archive: &Archive, layer: &Layer) -> JobResult<()> {
    let (position, mut manifest) = (replica.position(), archive.manifest(layer).await?);
    if replica.diverges_from(&Lineage::of(&manifest, layer.upto)) {
        let message = format!(
            "backup file \"{}\" belongs to another history than the standby: a copy of the primary's disks has written here",
            layer.name()
        );
        return Err(JobError::new(sqlstate::DATA_CORRUPTED, message));
    }

    manifest.files.retain(|file| file.overlaps(position, layer.upto));
    let (upto, time) = early_end(&manifest, layer).unwrap_or((layer.upto, layer.time));
    manifest.files.retain(|file| file.overlaps(position, upto));

    let files = in_order(std::slice::from_ref(&manifest.files));
    let (mut step, mut reader) = (Step::begin(replica), FileReader::new(archive, &files));
    while let Some(((_, file), body)) = reader.next().await? {
        let mut rows = RowReader::new(archive.unseal(&file.name, body)?);
        while let Some((key, life, value)) = rows.next()? {
            if life.counts(position, upto) {
                step.write(key, value).await?;
            }
        }
        step.bytes += file.bytes;
    }
    step.commit(Lineage::of(&manifest, upto), time).await
}

/// The timestamp and time at which a step through a large merged layer ends.
fn early_end(manifest: &Manifest, layer: &Layer) -> Option<(Timestamp, u64)> {
    let mut bytes = 0_u64;
    let last = manifest.files.iter().find(|file| {
        bytes = bytes.saturating_add(file.bytes);
        bytes >= STEP_BYTES
    })?;
    let (_, upto) = last.interval.filter(|(_, upto)| *upto < layer.upto)?;
    Some((upto, wall_at(&manifest.samples, upto)?))
}
