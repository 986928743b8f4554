//! The job that makes a backup: one layer, and for a continuous backup another one every few seconds.

use crate::archive::is_damage;
use crate::export::{self, Export, LayerWriter};
use crate::manifest::{DataFile, Manifest};
use crate::scrub::Scrubber;
use crate::tail::Tail;
use crate::{Archive, EXPORT, Env, Layer, Location, history};
use base::layout::{FIRST_USER_OID, PRIMARY_INDEX, index_span, table_span};
use base::oracle_time::wall_at;
use base::range_listing::SpanDetail;
use base::{Key, NodeId, Span, Timestamp, Version};
use catalog::layout::{
    DESCRIPTOR_TABLE, GARBAGE_TABLE, INDEX_NUMBER_TABLE, LARGE_OBJECT_TABLE, ROW_ID_TABLE,
    SEQUENCE_TABLE, STATISTICS_TABLE,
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

/// Time until a continuous backup looks again how far back its place reaches, which pruning changes.
const SURVEY_INTERVAL: Duration = Duration::from_secs(600);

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

impl Backup {
    fn wants_full(&self, claim: &Claim) -> bool {
        self.is_full && claim.job.as_of == 0
    }
}

/// The checkpoint.
#[derive(Clone, Debug, Default, PartialEq)]
struct Progress {
    /// The layer that the parts work on, and the name of the one before.
    layer: Option<Layer>,
    previous: String,
    /// The store has failed, so the next layer checks all that it would depend on.
    needs_check: bool,
    unknown: UnknownFields,
}
record!(Progress { 1: layer, 2: previous, 3: needs_check });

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
                job.checkpoint = Progress { needs_check: true, ..Progress::default() }.to_bytes();
                job.note(&error);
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
    archive.check_header(env.stores.cluster()).await?;
    let mut progress: Progress = claim.job.checkpoint()?;
    if progress.layer.is_none() {
        progress = begin(claim, &archive, backup, progress.needs_check).await?;
    }

    let (mut layer, mut lists) = gather(env, claim, &archive, progress).await?;
    if backup.wants_full(claim) && !layer.is_full() {
        let progress = share(claim, &archive, backup, (None, layer.upto), None).await?;
        let (full, more) = gather(env, claim, &archive, progress).await?;
        layer = full;
        lists.extend(more);
    }
    survey(claim, &archive, &layer).await?;
    let complete = |job: &mut jobs::Job| {
        job.checkpoint.clear();
        (job.as_of, job.total) = (layer.time, job.done);
    };
    claim.share(EXPORT, Vec::new(), complete).await?;

    // The credentials may not allow this. Then `prune` does it.
    for name in &lists {
        if archive.store.delete(name).await.is_err() {
            break;
        }
    }
    if backup.is_continuous { keep_up(env, claim, archive, layer).await } else { Ok(()) }
}

/// Adds layers until the run ends.
async fn keep_up(env: &Env, claim: &Claim, archive: Archive, mut layer: Layer) -> JobResult<()> {
    let clock = claim.client.clock();
    let (mut begun, mut scrubber) = (clock.now(), Scrubber::default());
    let (mut surveyed, mut tail) = (begun, Tail::default());
    loop {
        clock.sleep(INTERVAL.saturating_sub(clock.now().since(begun))).await;
        begun = clock.now();
        archive.check_header(env.stores.cluster()).await?;
        scrubber.step(&archive, &layer).await?;
        layer = follow(env, claim, &archive, &layer, &mut tail).await?;

        if begun.since(surveyed) >= SURVEY_INTERVAL {
            surveyed = begun;
            survey(claim, &archive, &layer).await?;
        }
    }
}

/// Notes in the job how far back from a layer its place can be restored.
async fn survey(claim: &Claim, archive: &Archive, layer: &Layer) -> JobResult<()> {
    let from = archive.restorable_from(layer.time).await?;
    claim.save(|job| job.restorable_from = from).await
}

/// Chooses the next layer, and starts its parts.
async fn begin(
    claim: &Claim,
    archive: &Archive,
    backup: &Backup,
    needs_check: bool,
) -> JobResult<Progress> {
    // Each attempt would read all files again while the store is full or refuses writes.
    if needs_check {
        archive.check_writable().await?;
    }

    let (client, layers) = (&claim.client, archive.layers().await?);
    history::check(client, archive, &layers).await?;
    let (pinned, wants_full) = (client.pin_now().await?, backup.wants_full(claim));

    // Even a full layer is preceded by an incremental one, which has the moments up to it.
    let mut previous = layers.last();
    if let Some(last) = previous {
        protect(client, claim.job.id, last.upto).await?;
        let reads_files = !wants_full && (needs_check || claim.job.as_of == 0);
        if let Some(reason) = obstacle(claim, archive, &layers, last, reads_files).await? {
            let (job, since) = (claim.job.id, crate::shown(last.time));
            tracing::warn!(
                job,
                since,
                reason,
                "a backup has a gap and continues with a full layer"
            );
            previous = None;
        }
    }
    if previous.is_none() {
        protect(client, claim.job.id, pinned.ts()).await?;
    }

    let base =
        layers.iter().rfind(|old| old.is_full()).filter(|_| !wants_full && previous.is_none());
    share(claim, archive, backup, (previous, pinned.ts()), base.cloned()).await
}

/// Why no incremental layer can follow the last one.
async fn obstacle(
    claim: &Claim,
    archive: &Archive,
    layers: &[Layer],
    last: &Layer,
    reads_files: bool,
) -> JobResult<Option<String>> {
    if claim.client.safe_points().await?.highest() > last.upto {
        return Ok(Some("the history since its last layer has been collected".to_owned()));
    }

    let checked = async {
        let chain = archive.chain_to(layers, last.upto).await?;
        if reads_files {
            archive.check_one_history(&chain.layers).await?;
            archive.check_layers(&chain.layers).await?;
        }
        Ok(())
    };
    match checked.await {
        Err(error) if is_damage(&error) => Ok(Some(error.to_string())),
        other => other.map(|()| None),
    }
}

/// Waits for the parts, and publishes their layer. Also returns the names of the lists that they have left.
async fn gather(
    env: &Env,
    claim: &Claim,
    archive: &Archive,
    progress: Progress,
) -> JobResult<(Layer, Vec<String>)> {
    let (files, lists) = export::collect(archive, claim.gather(0).await?).await?;
    archive.check_listed(&files).await?;
    let layer = progress.layer.unwrap_or_default();
    let (layer, manifest) = describe(claim, layer, progress.previous, files).await?;
    publish(env, claim, archive, None, (&layer, manifest)).await?;
    Ok((layer, lists))
}

/// Gives each node the ranges that it leads. The layer is full unless it follows another one.
async fn share(
    claim: &Claim,
    archive: &Archive,
    backup: &Backup,
    (previous, upto): (Option<&Layer>, Timestamp),
    base: Option<Layer>,
) -> JobResult<Progress> {
    let client = &claim.client;
    let layer = Layer::new(previous.map_or(Timestamp::ZERO, |last| last.upto), upto, 0);
    let mut spans = spans(client.active_version());
    if layer.is_full() {
        garbage::list(client, layer.upto)
            .await?
            .iter()
            .for_each(|garbage| subtract(&mut spans, &garbage.span()));
    }

    let (pieces, total) = pieces(claim, &spans).await?;
    let export = Export {
        location: backup.location.clone(),
        layer: layer.clone(),
        base,
        ..Export::default()
    };
    let mut parts = Vec::new();
    for (node, pieces) in pieces {
        let mut part = Export { pieces, ..export.clone() };
        part.spill(archive).await?;
        parts.push((node, part.to_bytes()));
    }

    let total = if layer.is_full() { total } else { 0 };
    let progress = Progress {
        layer: Some(layer),
        previous: previous.map(Layer::name).unwrap_or_default(),
        ..Progress::default()
    };
    claim
        .share(EXPORT, parts, |job| {
            (job.checkpoint, job.done, job.total) = (progress.to_bytes(), 0, total)
        })
        .await?;
    Ok(progress)
}

/// All that a backup has. Storage that no descriptor names yet is among it: loads are committed before theirs.
pub(crate) fn spans(active: Version) -> Vec<Span> {
    let users = Span::new(table_span(FIRST_USER_OID).start, Key::max());
    let mut spans: Vec<Span> = SYSTEM_TABLES.into_iter().map(table_span).chain([users]).collect();

    // Ranges clear large garbage without versions, so a standby goes by the notes. A restore skips them.
    spans.push(index_span(GARBAGE_TABLE, PRIMARY_INDEX));
    if active >= Version::PREPARED_IN_BACKUPS {
        spans.extend(crate::prepared::spans());
    }
    spans.sort_by(|a, b| a.start.cmp(&b.start));
    spans
}

pub(crate) fn subtract(spans: &mut Vec<Span>, hole: &Span) {
    let around = |span: &Span| {
        let (before, behind) =
            (Span::new(Key::MIN, hole.start.clone()), Span::new(hole.end.clone(), Key::max()));
        [span.intersect(&before), span.intersect(&behind)]
    };
    *spans = spans.iter().flat_map(around).filter(|span| !span.is_empty()).collect();
}

/// The spans, cut at the bounds of ranges, by the node that is to read them; and about how many bytes they have.
async fn pieces(
    claim: &Claim,
    spans: &[Span],
) -> JobResult<(BTreeMap<NodeId, Vec<Vec<Span>>>, u64)> {
    let nodes = claim.nodes().await?;
    let ranges = claim.client.router().list(SpanDetail::All).await?;

    // Meta's map is a hint, and may have gaps. Only the starts are used, so every key is in exactly one piece.
    let mut starts = BTreeMap::from([(Key::MIN, None)]);
    for range in &ranges {
        starts.extend(range.descriptor.spans.iter().map(|span| (span.start.clone(), range.leader)));
    }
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
async fn follow(
    env: &Env,
    claim: &Claim,
    archive: &Archive,
    previous: &Layer,
    tail: &mut Tail,
) -> JobResult<Layer> {
    let layer = Layer::new(previous.upto, claim.client.now().await?, 0);
    let mut writer = LayerWriter::new(&claim.client, archive.clone());
    let spans = spans(claim.client.active_version());
    let (files, bytes) = writer.write(&layer, spans, |_| async { Ok(()) }).await?;

    let (mut layer, mut manifest) = describe(claim, layer, previous.name(), files).await?;
    tail.merge(&mut layer, &mut manifest);
    publish(env, claim, archive, Some(previous), (&layer, manifest)).await?;
    tail.delete_replaced(archive).await;

    claim
        .save(|job| {
            (job.as_of, job.done, job.total) = (layer.time, job.done + bytes, job.done + bytes)
        })
        .await?;
    Ok(layer)
}

/// Gives a layer its time and its manifest.
async fn describe(
    claim: &Claim,
    mut layer: Layer,
    previous: String,
    mut files: Vec<DataFile>,
) -> JobResult<(Layer, Manifest)> {
    let mut samples = claim.client.clock_samples().await?;
    layer.time =
        wall_at(&samples, layer.upto).unwrap_or_else(|| claim.client.clock().wall_micros());

    // Only the last sample before the layer counts for it.
    let before =
        samples.iter().rposition(|sample| Timestamp::from_micros(sample.oracle) <= layer.after);
    samples.drain(..before.unwrap_or(0));
    files.sort_by(|a, b| a.span.start.cmp(&b.span.start));
    Ok((layer, Manifest { files, previous, samples, ..Manifest::default() }))
}

/// Writes the manifest. From then on the history up to the layer's end is not needed.
async fn publish(
    env: &Env,
    claim: &Claim,
    archive: &Archive,
    previous: Option<&Layer>,
    (layer, manifest): (&Layer, Manifest),
) -> JobResult<()> {
    history::publish(&claim.client, archive, env.process, previous, (layer, manifest)).await?;

    // A write into a folder that has vanished creates it anew.
    archive.check_header(env.stores.cluster()).await?;
    Ok(protect(&claim.client, claim.job.id, layer.upto).await?)
}
