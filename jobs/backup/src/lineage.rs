//! Tells two histories of one cluster apart (`docs/design/jobs.md#one-history`).
//!
//! A copy of a cluster's disks has its id and draws the same timestamps again. So each manifest says on which timeline
//! its timestamps lie. Layers of earlier releases have only their clock samples, which differ from each restart on.

use crate::archive::is_damage;
use crate::manifest::Manifest;
use crate::upkeep::AT_ONCE;
use crate::{Archive, Layer};
use base::Timestamp;
use base::oracle_time::ClockSample;
use catalog::UnknownFields;
use catalog::record::record;
use futures::{StreamExt, TryStreamExt, stream};
use jobs::{JobError, JobResult};
use std::time::Duration;
use types::sqlstate;

/// A manifest may lack a sample that is so close to its end.
const SAMPLE_DELAY: Duration = Duration::from_secs(1);

/// The timestamps above `after` and up to `upto`. Since cluster version 9.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Timeline {
    /// Drawn at random by the process that has begun it.
    pub id: u64,
    pub after: Timestamp,
    pub upto: Timestamp,
    pub unknown: UnknownFields,
}
record!(Timeline { 1: id, 2: after, 3: upto });

/// What is known of the history that leads to a timestamp.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Lineage {
    pub upto: Timestamp,
    pub timelines: Vec<Timeline>,
    /// Sorted, and complete from the first one to `upto`.
    pub samples: Vec<ClockSample>,
    pub unknown: UnknownFields,
}
record!(Lineage { 1: upto, 2: timelines, 3: samples });

impl Lineage {
    /// Up to a timestamp within the manifest's layer.
    pub(crate) fn of(manifest: &Manifest, upto: Timestamp) -> Lineage {
        let (timelines, samples) = (manifest.timelines.clone(), manifest.samples.clone());
        Lineage { upto, timelines, samples, ..Lineage::default() }
    }

    /// Only what tells about its end.
    pub(crate) fn end(mut self) -> Lineage {
        let upto = self.upto;
        self.timelines.retain(|own| own.after < upto && upto <= own.upto);
        let before = self.samples.partition_point(|own| Timestamp::from_micros(own.oracle) <= upto);
        self.samples.drain(..before.saturating_sub(1));
        self
    }

    pub(crate) fn timeline_at(&self, at: Timestamp) -> Option<u64> {
        self.timelines.iter().find(|own| own.after < at && at <= own.upto).map(|own| own.id)
    }

    /// True if the two are known to differ where the earlier one ends.
    pub(crate) fn diverges_from(&self, other: &Lineage) -> bool {
        let at = self.upto.min(other.upto);
        match self.timeline_at(at).zip(other.timeline_at(at)) {
            Some((own, theirs)) => own != theirs,
            None => self.lacks_sample_of(other) || other.lacks_sample_of(self),
        }
    }

    fn lacks_sample_of(&self, other: &Lineage) -> bool {
        let Some(first) = self.samples.first() else { return false };
        let latest =
            Timestamp::new(self.upto.millis().saturating_sub(SAMPLE_DELAY.as_millis() as u64), 0);
        other.samples.iter().any(|sample| {
            first.oracle <= sample.oracle
                && Timestamp::from_micros(sample.oracle) < latest
                && !self.samples.contains(sample)
        })
    }
}

impl Archive {
    /// Fails if two of these layers overlap or meet, and belong to different histories. They are sorted by their ends.
    pub(crate) async fn check_one_history(&self, layers: &[Layer]) -> JobResult<()> {
        let read = |layer: Layer| async move {
            match self.manifest(&layer).await {
                Err(error) if is_damage(&error) => Ok(None),
                manifest => JobResult::Ok(Some((Lineage::of(&manifest?, layer.upto), layer))),
            }
        };
        let newest_first: Vec<Layer> = layers.iter().rev().cloned().collect();
        let mut lineages = stream::iter(newest_first).map(read).buffered(4 * AT_ONCE);

        let mut covering: Vec<(Layer, Lineage)> = Vec::new();
        while let Some(read) = lineages.try_next().await? {
            // Whoever needs a damaged manifest reports it.
            let Some((lineage, layer)) = read else { continue };
            covering.retain(|(later, _)| later.first() <= layer.upto);
            if let Some((later, _)) = covering.iter().find(|(_, own)| own.diverges_from(&lineage)) {
                return Err(mixed(&layer, later));
            }
            covering.push((layer, lineage));
        }
        Ok(())
    }
}

/// It counts as damage, which a new full layer gets over.
pub(crate) fn mixed(earlier: &Layer, later: &Layer) -> JobError {
    let message = format!(
        "backup files \"{}\" and \"{}\" belong to different histories: a copy of the cluster's disks has written here, by {}",
        earlier.name(),
        later.name(),
        crate::shown(earlier.time),
    );
    JobError::new(sqlstate::DATA_CORRUPTED, message)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::MemoryStore;
    use catalog::record::assert_kept_bytes;
    use catalog::wire::Wire;
    use futures::executor::block_on;
    use std::sync::Arc;

    fn at(seconds: u64) -> Timestamp {
        if seconds == 0 { Timestamp::ZERO } else { Timestamp::new(1_000 * seconds, 0) }
    }

    /// The bounds of a layer, its timelines as (id, after, upto), and its samples as (wall, oracle). All are seconds.
    type Described<'a> = ((u64, u64), &'a [(u64, u64, u64)], &'a [(u64, u64)]);

    fn is_mixed(described: &[Described<'_>]) -> bool {
        let archive = Archive::in_clear(Arc::new(MemoryStore::default()));
        for ((after, upto), timelines, samples) in described {
            let timeline = |&(id, after, upto): &(u64, u64, u64)| Timeline {
                id,
                after: at(after),
                upto: at(upto),
                ..Timeline::default()
            };
            let sample = |&(wall, oracle): &(u64, u64)| ClockSample {
                wall: wall * 1_000_000,
                oracle: oracle * 1_000_000,
            };
            let manifest = Manifest {
                timelines: timelines.iter().map(timeline).collect(),
                samples: samples.iter().map(sample).collect(),
                ..Manifest::default()
            };
            let name = Layer::new(at(*after), at(*upto), *upto).name();
            block_on(archive.write(&name, &manifest.to_bytes())).unwrap();
        }

        let checked = block_on(archive.check_one_history(&block_on(archive.layers()).unwrap()));
        checked.inspect_err(|error| assert!(error.to_string().contains("histories"))).is_err()
    }

    #[test]
    fn timelines_tell_histories_apart() {
        let full: Described<'_> = ((0, 10), &[(1, 0, 10)], &[]);
        let restarted: Described<'_> = ((10, 30), &[(1, 0, 10), (2, 10, 30)], &[]);
        assert!(!is_mixed(&[full, restarted, ((0, 20), &[(2, 10, 40)], &[])]));
        assert!(is_mixed(&[full, restarted, ((10, 20), &[(1, 0, 20)], &[])]));
        assert!(is_mixed(&[full, restarted, ((0, 20), &[(3, 10, 20)], &[])]));
        assert!(is_mixed(&[full, restarted, ((30, 40), &[(3, 10, 40)], &[])]));
    }

    #[test]
    fn samples_tell_the_histories_of_earlier_releases_apart() {
        let full: Described<'_> = ((0, 10), &[], &[(1, 1)]);
        let restarted: Described<'_> = ((10, 30), &[], &[(1, 1), (50, 12)]);
        assert!(!is_mixed(&[full, restarted, ((30, 40), &[(1, 0, 40)], &[(50, 12), (90, 30)])]));
        assert!(!is_mixed(&[full, restarted, ((0, 20), &[], &[(50, 12)])]));

        // A copy takes the place of the original, or runs beside one that has not restarted.
        assert!(is_mixed(&[full, restarted, ((30, 40), &[], &[(80, 12)])]));
        assert!(is_mixed(&[full, restarted, ((10, 20), &[], &[(1, 1)])]));
    }

    #[test]
    fn kept_bytes_are_read() {
        let timeline =
            Timeline { id: 5, after: Timestamp(6), upto: Timestamp(7), ..Timeline::default() };
        let manifest = Manifest { timelines: vec![timeline], ..Manifest::default() };
        assert_kept_bytes(&manifest, &[4, 11, 1, 1, 1, 5, 2, 1, 6, 3, 1, 7, 0, 0]);
        assert_kept_bytes(
            &Lineage::of(&manifest, Timestamp(7)),
            &[1, 1, 7, 2, 11, 1, 1, 1, 5, 2, 1, 6, 3, 1, 7, 0, 0],
        );
    }
}
