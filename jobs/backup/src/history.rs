//! The cluster's own timelines, which keep a copy of its disks out of its backups (`docs/design/jobs.md#one-history`).
//!
//! **The end of a layer is committed to a timeline before its manifest is written, and no process extends a timeline
//! that is older than itself.** So whatever a copy publishes lies on a timeline, or a part of one, that the original lacks.

use crate::archive::is_damage;
use crate::lineage::{Lineage, Timeline};
use crate::manifest::Manifest;
use crate::{Archive, Layer};
use base::Timestamp;
use catalog::wire::Wire;
use jobs::rows::{self, Note};
use jobs::{JobError, JobResult};
use txn::TxnClient;
use types::sqlstate;

/// Most timelines that are kept. The clock samples still tell about a place that has had no layer for longer.
const TIMELINES_MAX: usize = 128;

/// Layers that are looked at. The newest would do, unless it is damaged.
const NEWEST: usize = 4;

/// Adds a layer whose files are written, unless the place has one of another history. `process` is the id of the timeline
/// that this process would begin. `previous` is the caller's last layer.
pub(crate) async fn publish(
    client: &TxnClient,
    archive: &Archive,
    process: u64,
    previous: Option<&Layer>,
    (layer, mut manifest): (&Layer, Manifest),
) -> JobResult<()> {
    let mut known = previous.map_or(Timestamp::ZERO, |own| own.upto);
    if previous.is_none() || archive.latest().await.ok().as_ref() != previous {
        let newer = archive.layers_after(known).await?;
        check(client, archive, &newer).await?;
        known = newer.last().map_or(known, |last| last.upto);
    }

    manifest.timelines = record(client, process, layer.upto).await?;
    manifest.timelines.retain(|own| own.after < layer.upto && layer.first() <= own.upto);
    archive.write_manifest(layer, &manifest).await?;

    // Of two that write at once, at least one sees the other, and withdraws.
    let mut others = archive.layers_after(known).await?;
    others.retain(|other| other != layer);
    if let Err(error) = check(client, archive, &others).await {
        if error.code() == sqlstate::DUPLICATE_FILE {
            // If the credentials do not allow this, readers refuse the fork.
            let _ = archive.store.delete(&layer.name()).await;
        }
        return Err(error);
    }
    archive.write_latest(layer).await
}

/// Fails if the newest of these sorted layers are not from this cluster's history.
pub(crate) async fn check(
    client: &TxnClient,
    archive: &Archive,
    layers: &[Layer],
) -> JobResult<()> {
    if layers.is_empty() {
        return Ok(());
    }

    // This is read after the listing, so it has every layer of the cluster's other jobs.
    let own = Lineage {
        timelines: rows::read_note(client, Note::Timelines).await?.unwrap_or_default(),
        upto: client.now().await?,
        samples: client.clock_samples().await?,
        ..Lineage::default()
    };
    for layer in layers.iter().rev().take(NEWEST) {
        match archive.manifest(layer).await {
            Ok(manifest) if is_foreign(&own, &Lineage::of(&manifest, layer.upto)) => {
                return Err(foreign(layer));
            }
            Err(error) if !is_damage(&error) => return Err(error),
            _ => {}
        }
    }
    Ok(())
}

fn is_foreign(own: &Lineage, layer: &Lineage) -> bool {
    let recorded = own.timelines.last().map_or(Timestamp::ZERO, |last| last.upto);
    let limit = if layer.timelines.is_empty() { own.upto } else { recorded };
    layer.upto > limit || layer.diverges_from(own)
}

fn foreign(layer: &Layer) -> JobError {
    let message = format!(
        "backup file \"{}\" is not from this cluster's history: its disks were set back, or a copy of them has written here; back up to a new destination",
        layer.name()
    );
    JobError::new(sqlstate::DUPLICATE_FILE, message)
}

/// Commits that the cluster's history reaches a timestamp, up to which all has been read. Returns the timelines.
async fn record(client: &TxnClient, process: u64, upto: Timestamp) -> JobResult<Vec<Timeline>> {
    let (mut txn, key) = (rows::begin(client), Note::Timelines.key());
    let mut timelines = rows::lock_key(&mut txn, key.clone()).await?.unwrap_or_default();
    extend(&mut timelines, process, upto);
    txn.put(key, timelines.to_bytes());
    txn.commit().await?;
    Ok(timelines)
}

fn extend(timelines: &mut Vec<Timeline>, process: u64, upto: Timestamp) {
    let has_begun = timelines.iter().any(|own| own.id == process);
    match timelines.last_mut() {
        Some(last) if has_begun || upto <= last.upto => last.upto = last.upto.max(upto),
        last => {
            let after = last.map_or(Timestamp::ZERO, |last| last.upto);
            timelines.push(Timeline { id: process, after, upto, ..Timeline::default() });
            timelines.drain(..timelines.len().saturating_sub(TIMELINES_MAX));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// After these processes have recorded these timestamps.
    fn lineage(records: &[(u64, u64)]) -> Lineage {
        let mut own = Lineage::default();
        for (process, upto) in records {
            own.upto = Timestamp(*upto);
            extend(&mut own.timelines, *process, own.upto);
        }
        own
    }

    #[test]
    fn processes_that_take_turns_share_a_timeline() {
        let timelines = lineage(&[(1, 10), (2, 20), (1, 30), (3, 25), (2, 40)]).timelines;
        let bounds: Vec<_> =
            timelines.iter().map(|own| (own.id, own.after.0, own.upto.0)).collect();
        assert_eq!(bounds, [(1, 0, 10), (2, 10, 40)]);
    }

    #[test]
    fn a_copy_knows_only_the_layers_from_before_it_was_taken() {
        let original = [(1, 10), (1, 20), (1, 30)];
        let mut copy = Lineage { upto: Timestamp(99), ..lineage(&original[..2]) };
        let foreign =
            |copy: &Lineage| [1, 2, 3].map(|n| is_foreign(copy, &lineage(&original[..n])));
        assert_eq!(foreign(&copy), [false, false, true]);

        // It has backed up to another place meanwhile.
        extend(&mut copy.timelines, 2, Timestamp(50));
        assert_eq!(foreign(&copy), [false, false, true]);

        // It is from before the first timeline.
        assert_eq!(foreign(&Lineage { upto: Timestamp(99), ..Lineage::default() }), [true; 3]);
    }

    #[test]
    fn a_place_may_be_older_than_all_timelines_that_are_kept() {
        let records: Vec<(u64, u64)> = (1..300).map(|n| (n, n)).collect();
        let own = lineage(&records);
        assert_eq!(own.timelines.len(), TIMELINES_MAX);
        assert!(!is_foreign(&own, &lineage(&records[..5])));
    }
}
