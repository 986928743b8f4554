//! The layers that make up one moment.

use crate::archive::missing;
use crate::manifest::{DataFile, horizon};
use crate::{Archive, Layer};
use base::Timestamp;
use base::oracle_time::snapshot_at;
use bytes::Bytes;
use catalog::UnknownFields;
use catalog::record::record;
use catalog::wire::Wire;
use jobs::{JobError, JobResult};
use ring::digest::{Context, SHA256};
use types::{Datum, Settings, SqlType, sqlstate};

/// Microseconds from 1970 to 2000.
const EPOCH_MICROS: i64 = 946_684_800_000_000;

/// A full layer, and incremental ones that follow it without a gap. They may overlap.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Chain {
    pub layers: Vec<Layer>,
    /// The moment. It lies in the last layer.
    pub at: Timestamp,
    unknown: UnknownFields,
}
record!(Chain { 1: layers, 2: at });

impl Chain {
    /// Fails with the timestamp behind which a layer is missing.
    pub(crate) fn to(layers: &[Layer], at: Timestamp) -> Result<Chain, Timestamp> {
        let full = layers
            .iter()
            .rfind(|layer| layer.is_full() && layer.upto <= at)
            .ok_or(Timestamp::ZERO)?;
        let (mut chain, mut reached) = (vec![full.clone()], full.upto);
        for layer in layers.iter().filter(|layer| !layer.is_full()) {
            if layer.after <= reached && reached < layer.upto.min(at) {
                reached = layer.upto;
                chain.push(layer.clone());
            }
        }
        if reached < at {
            Err(reached)
        } else {
            Ok(Chain { layers: chain, at, ..Chain::default() })
        }
    }

    /// Tells it and its files from another way to the same moment.
    pub(crate) fn digest(&self, files: &[Vec<DataFile>]) -> Bytes {
        let mut context = Context::new(&SHA256);
        context.update(&self.to_bytes());
        files.iter().flatten().for_each(|file| context.update(file.name.as_bytes()));
        Bytes::copy_from_slice(context.finish().as_ref())
    }

    /// The versions of a layer that count lie above this.
    pub(crate) fn floor(&self, place: usize) -> Timestamp {
        place.checked_sub(1).map_or(Timestamp::ZERO, |before| self.layers[before].upto)
    }
}

impl Archive {
    /// The chain for a time in microseconds since 1970, or for the newest moment; and that time.
    pub(crate) async fn chain(&self, time: Option<u64>) -> JobResult<(Chain, u64)> {
        // With a time, also what is left of a backup can be restored.
        let is_newest = time.is_none();
        let layers = if is_newest { self.layers_to_end().await? } else { self.layers().await? };
        let (Some(first), Some(last)) = (layers.first(), layers.last()) else {
            return Err(missing("LATEST"));
        };
        let time = time.unwrap_or(last.time);
        let uncovered = || {
            let spans = covered(&layers);
            let nearest = spans.partition_point(|(from, _)| *from <= time).saturating_sub(1);
            let mut message = format!("the backup does not cover {}", shown(time));
            for (lead, (from, to)) in
                [": the nearest moments are", " and"].iter().zip(&spans[nearest..])
            {
                message += &format!("{lead} from {} to {}", shown(*from), shown(*to));
            }
            JobError::new(sqlstate::INVALID_PARAMETER_VALUE, message)
        };

        let at = match layers.iter().rfind(|layer| layer.time == time) {
            Some(layer) => layer.upto,
            None => {
                // A merged layer may enclose shorter ones.
                let layer = layers
                    .iter()
                    .filter(|layer| layer.time > time && !layer.is_full())
                    .min_by_key(|layer| layer.after)
                    .ok_or_else(uncovered)?;
                let manifest = self.manifest(layer).await?;
                let at = snapshot_at(&manifest.samples, time)
                    .filter(|at| *at >= first.upto)
                    .ok_or_else(uncovered)?;
                if at < layer.after && layers.iter().any(|known| known.name() == manifest.previous)
                {
                    return Err(uncovered());
                }
                at.min(layer.upto)
            }
        };

        // The newest moment is in doubt if any other history reaches into its chain.
        let chain = self.chain_to(&layers, at).await?;
        let beside = &layers[layers.partition_point(|layer| layer.upto < horizon(&chain.layers))..];
        self.check_one_history(if is_newest { beside } else { &chain.layers[..] }).await?;
        Ok((chain, time))
    }

    /// The files that the moment of a chain needs, by layer.
    pub(crate) async fn files_of(&self, chain: &Chain) -> JobResult<Vec<Vec<DataFile>>> {
        let mut files = self.files(&chain.layers, horizon(&chain.layers)).await?;
        for (place, files) in files.iter_mut().enumerate() {
            files.retain(|file| file.overlaps(chain.floor(place), chain.at));
        }
        Ok(files)
    }

    /// The start of the span of [`covered`] that has the time of a layer.
    pub(crate) async fn restorable_from(&self, time: u64) -> JobResult<u64> {
        let spans = covered(&self.layers().await?);
        Ok(spans.iter().find(|(_, to)| *to >= time).map_or(time, |(from, _)| time.min(*from)))
    }

    /// Names the manifest that is missing, if one is.
    pub(crate) async fn chain_to(&self, layers: &[Layer], at: Timestamp) -> JobResult<Chain> {
        let reached = match Chain::to(layers, at) {
            Ok(chain) => return Ok(chain),
            Err(reached) => reached,
        };
        let behind_gap =
            layers.iter().find(|layer| layer.after > reached).ok_or_else(|| missing("layers"))?;
        Err(missing(&self.manifest(behind_gap).await?.previous))
    }
}

/// The spans of time that sorted layers can restore, with both ends.
pub fn covered(layers: &[Layer]) -> Vec<(u64, u64)> {
    let mut spans: Vec<(&Layer, &Layer)> = Vec::new();
    for layer in layers {
        let mut first = layer.is_full().then_some(layer);

        // An incremental layer joins all spans that it reaches.
        while let Some((from, _)) =
            spans.pop_if(|(_, to)| !layer.is_full() && to.upto >= layer.after)
        {
            first = Some(from);
        }
        spans.extend(first.map(|first| (first, layer)));
    }
    spans.iter().map(|(from, to)| (from.time, to.time)).collect()
}

/// A time in microseconds since 1970 as SQL shows it, in UTC.
pub fn shown(micros: u64) -> String {
    let time = Datum::Timestamptz((micros as i64).saturating_sub(EPOCH_MICROS));
    types::text::to_string(&time, SqlType::TIMESTAMPTZ, &Settings::default())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn gaps_are_not_covered() {
        let layers = [(0, 10), (10, 20), (0, 30), (20, 30), (35, 40), (0, 50), (50, 60)]
            .map(|(after, upto)| Layer::new(Timestamp(after), Timestamp(upto), upto));
        assert_eq!(covered(&layers), [(10, 30), (50, 60)]);
    }

    #[test]
    fn a_chain_begins_with_the_newest_full_layer_and_has_no_gap() {
        let layers = [(0, 10), (10, 20), (10, 25), (0, 27), (25, 30), (40, 50)]
            .map(|(after, upto)| Layer::new(Timestamp(after), Timestamp(upto), 0));
        let ends = |at| {
            Chain::to(&layers, Timestamp(at))
                .map(|chain| chain.layers.iter().map(|layer| layer.upto.0).collect())
        };
        assert_eq!(ends(9), Err(Timestamp::ZERO));
        assert_eq!(ends(10), Ok(vec![10]));
        assert_eq!(ends(26), Ok(vec![10, 20, 25, 30]));
        assert_eq!(ends(29), Ok(vec![27, 30]));
        assert_eq!(ends(45), Err(Timestamp(30)));
    }
}
