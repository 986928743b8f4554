//! The job that makes a backup: one layer, and for a continuous backup another one every few seconds.

use crate::chain::Chain;
use crate::export::{Export, Exported, LayerWriter};
use crate::manifest::{DataFile, Manifest};
use crate::{Archive, EXPORT, Env, Layer, Location};
use base::layout::{FIRST_USER_OID, table_span};
use base::meta_api::{MetaRequest, MetaResponse};
use base::oracle_time::wall_at;
use base::{Key, NodeId, Span, Timestamp};
use catalog::layout::{
    DESCRIPTOR_TABLE, INDEX_NUMBER_TABLE, LARGE_OBJECT_TABLE, ROW_ID_TABLE, SEQUENCE_TABLE,
    STATISTICS_TABLE,
};
use catalog::record::{get_field, record};
use catalog::wire::Wire;
use catalog::{UnknownFields, garbage};
use jobs::protection::protect;
use jobs::{Claim, JobError, JobResult};
use std::collections::BTreeMap;
use std::time::Duration;
use types::sqlstate;

/// Time from one layer of a continuous backup to the next.
const INTERVAL: Duration = Duration::from_secs(3);

/// The system tables that a backup has. Names follow from descriptors; locks, jobs and slots belong to their cluster.
const SYSTEM_TABLES: [u32; 6] = [
    DESCRIPTOR_TABLE,
    SEQUENCE_TABLE,
    ROW_ID_TABLE,
    INDEX_NUMBER_TABLE,
    STATISTICS_TABLE,
    LARGE_OBJECT_TABLE,
];

/// The argument of the job.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Backup {
    pub location: Location,
    pub is_continuous: bool,
    /// The first layer rests on nothing that is there.
    pub is_full: bool,
    pub unknown: UnknownFields,
}
record!(Backup { 1: location, 2: is_continuous, 3: is_full });

/// The checkpoint.
#[derive(Clone, Debug, Default, PartialEq)]
struct Progress {
    /// The layer that the parts work on, and the name of the one before.
    layer: Option<Layer>,
    previous: String,
    unknown: UnknownFields,
}
record!(Progress { 1: layer, 2: previous });

pub(crate) async fn run(env: Env, claim: Claim) -> JobResult<()> {
    let backup: Backup = get_field(&claim.job.argument)?;
    let result = make(&env, &claim, &backup).await;
    let again = |error: JobError| JobError::new(sqlstate::CONNECTION_FAILURE, error.to_string());

    match result {
        // History was collected meanwhile: it begins anew, with a full layer if need be.
        Err(error) if error.is_too_old() => {
            claim.share(EXPORT, Vec::new(), |job| job.checkpoint.clear()).await?;
            Err(again(error))
        }
        // A continuous backup that has once worked outlasts the outages of its store.
        Err(error) if backup.is_continuous && !error.is_transient() => {
            let mut has_worked = false;
            let give_up = |job: &mut jobs::Job| {
                job.checkpoint.clear();
                has_worked = job.as_of > 0;
            };
            claim.share(EXPORT, Vec::new(), give_up).await?;
            Err(if has_worked { again(error) } else { error })
        }
        other => other,
    }
}

async fn make(env: &Env, claim: &Claim, backup: &Backup) -> JobResult<()> {
    let archive = Archive::at(&*env.stores, &backup.location).await?;
    let mut progress: Progress = claim.job.checkpoint()?;
    if progress.layer.is_none() {
        progress = begin(claim, &archive, backup).await?;
    }

    let mut files = Vec::new();
    for part in claim.gather(0).await? {
        files.append(&mut part.checkpoint::<Exported>()?.files);
    }
    archive.check_listed(&files).await?;
    let mut layer =
        finish(claim, &archive, progress.layer.unwrap_or_default(), progress.previous, files)
            .await?;
    let complete = |job: &mut jobs::Job| {
        job.checkpoint.clear();
        (job.as_of, job.total) = (layer.time, job.done);
    };
    claim.share(EXPORT, Vec::new(), complete).await?;

    if !backup.is_continuous {
        return Ok(());
    }

    let clock = claim.client.clock();
    let mut begun = clock.now();
    loop {
        clock.sleep(INTERVAL.saturating_sub(clock.now().since(begun))).await;
        begun = clock.now();
        layer = follow(claim, &archive, &layer).await?;
    }
}

/// Chooses the next layer, and gives each node the ranges that it leads.
async fn begin(claim: &Claim, archive: &Archive, backup: &Backup) -> JobResult<Progress> {
    let (client, layers) = (&claim.client, archive.layers().await?);
    let pinned = client.pin_now().await?;
    let may_reuse = !backup.is_full || claim.job.as_of > 0;

    // An incremental layer needs the history since the last one.
    let mut previous =
        layers.last().filter(|last| may_reuse && Chain::to(&layers, last.upto).is_ok());
    protect(client, claim.job.id, previous.map_or(pinned.ts(), |last| last.upto)).await?;
    if previous.is_some() && Some(client.safe_point().await?) > previous.map(|last| last.upto) {
        previous = None;
        protect(client, claim.job.id, pinned.ts()).await?;
    }

    let layer = Layer::new(previous.map_or(Timestamp::ZERO, |last| last.upto), pinned.ts(), 0);
    let mut spans = spans();
    if layer.is_full() {
        garbage::list(client, layer.upto)
            .await?
            .iter()
            .for_each(|garbage| subtract(&mut spans, &garbage.span()));
    }

    let (pieces, total) = pieces(claim, &spans).await?;
    let base =
        layers.iter().rfind(|old| old.is_full()).filter(|_| may_reuse && layer.is_full()).cloned();
    let export = Export {
        location: backup.location.clone(),
        layer: layer.clone(),
        base,
        ..Export::default()
    };
    let parts = pieces
        .into_iter()
        .map(|(node, pieces)| (node, Export { pieces, ..export.clone() }.to_bytes()));

    let total = if layer.is_full() { total } else { 0 };
    let progress = Progress {
        layer: Some(layer),
        previous: previous.map(Layer::name).unwrap_or_default(),
        ..Progress::default()
    };
    claim
        .share(EXPORT, parts.collect(), |job| {
            (job.checkpoint, job.done, job.total) = (progress.to_bytes(), 0, total)
        })
        .await?;
    Ok(progress)
}

/// All that a backup has. Storage that no descriptor names yet is among it: loads are committed before theirs.
fn spans() -> Vec<Span> {
    let users = Span::new(table_span(FIRST_USER_OID).start, Key::max());
    SYSTEM_TABLES.into_iter().map(table_span).chain([users]).collect()
}

fn subtract(spans: &mut Vec<Span>, hole: &Span) {
    let around = |span: &Span| {
        let (before, behind) =
            (Span::new(Key::MIN, hole.start.clone()), Span::new(hole.end.clone(), Key::max()));
        [span.intersect(&before), span.intersect(&behind)]
    };
    *spans = spans.iter().flat_map(around).filter(|span| !span.is_empty()).collect();
}

/// The spans of each range, by the node that is to read them; and about how many bytes they have.
async fn pieces(
    claim: &Claim,
    spans: &[Span],
) -> JobResult<(BTreeMap<NodeId, Vec<Vec<Span>>>, u64)> {
    let nodes = claim.nodes().await?;
    let ranges = match claim.client.meta(MetaRequest::Ranges { from: Key::MIN, limit: 0 }).await? {
        MetaResponse::Ranges(ranges) => ranges,
        _ => Vec::new(),
    };

    // Meta's map is a hint, and may have gaps. Only the starts are used, so every key is in exactly one piece.
    let mut starts = BTreeMap::from([(Key::MIN, None)]);
    starts.extend(ranges.iter().map(|range| (range.descriptor.span.start.clone(), range.leader)));
    let ends = starts.keys().skip(1).cloned().chain([Key::max()]);

    let mut pieces: BTreeMap<NodeId, Vec<Vec<Span>>> = BTreeMap::new();
    for (turn, ((start, leader), end)) in starts.iter().zip(ends).enumerate() {
        let range = Span::new(start.clone(), end);
        let piece = spans.iter().map(|span| span.intersect(&range)).filter(|span| !span.is_empty());
        let node =
            leader.filter(|leader| nodes.contains(leader)).unwrap_or(nodes[turn % nodes.len()]);
        pieces.entry(node).or_default().push(piece.collect());
    }
    Ok((pieces, ranges.iter().map(|range| range.bytes).sum()))
}

/// Adds the changes since a layer.
async fn follow(claim: &Claim, archive: &Archive, previous: &Layer) -> JobResult<Layer> {
    let layer = Layer::new(previous.upto, claim.client.now().await?, 0);
    let mut writer = LayerWriter::new(&claim.client, archive.clone());
    let (files, bytes) = writer.write(&layer, spans(), |_| async { Ok(()) }).await?;

    let layer = finish(claim, archive, layer, previous.name(), files).await?;
    claim
        .save(|job| {
            (job.as_of, job.done, job.total) = (layer.time, job.done + bytes, job.done + bytes)
        })
        .await?;
    Ok(layer)
}

/// Writes the manifest. From then on the history up to the layer's end is not needed.
async fn finish(
    claim: &Claim,
    archive: &Archive,
    mut layer: Layer,
    previous: String,
    mut files: Vec<DataFile>,
) -> JobResult<Layer> {
    let mut samples = claim.client.clock_samples().await?;
    layer.time =
        wall_at(&samples, layer.upto).unwrap_or_else(|| claim.client.clock().wall_micros());

    // Only the last sample before the layer counts for it.
    let before =
        samples.iter().rposition(|sample| Timestamp::from_micros(sample.oracle) <= layer.after);
    samples.drain(..before.unwrap_or(0));
    files.sort_by(|a, b| a.span.start.cmp(&b.span.start));
    archive.publish(&layer, &Manifest { files, previous, samples, ..Manifest::default() }).await?;
    protect(&claim.client, claim.job.id, layer.upto).await?;
    Ok(layer)
}
