//! Layers, and the lists of their files.

use crate::archive::{damaged, missing};
use crate::lineage::Timeline;
use crate::{Archive, Listed};
use base::oracle_time::ClockSample;
use base::{Span, Timestamp};
use catalog::UnknownFields;
use catalog::record::record;
use catalog::wire::Wire;
use jobs::JobResult;
use types::sqlstate;

pub(crate) const LATEST: &str = "LATEST";

/// Attempts to find a layer that a continuous backup keeps replacing.
const ATTEMPTS: usize = 4;

/// What the name of a manifest tells.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Layer {
    pub upto: Timestamp,
    /// Zero for a full layer.
    pub after: Timestamp,
    /// The time of `upto`, in microseconds since 1970.
    pub time: u64,
    unknown: UnknownFields,
}
record!(Layer { 1: upto, 2: after, 3: time });

/// The files of a layer.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Manifest {
    /// In the order of their intervals, then of their keys.
    pub files: Vec<DataFile>,
    /// The name of the manifest that an incremental layer follows.
    pub previous: String,
    /// Translate the times within the layer.
    pub samples: Vec<ClockSample>,
    /// Those on which its timestamps lie. Since cluster version 9.
    pub timelines: Vec<Timeline>,
    pub unknown: UnknownFields,
}
record!(Manifest { 1: files, 2: previous, 3: samples, 4: timelines });

/// A file of rows.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct DataFile {
    pub name: String,
    /// From its first key to its last.
    pub span: Span,
    /// Its size in the store.
    pub bytes: u64,
    /// In a merged layer, its versions lie above the first timestamp and up to the second. Since
    /// cluster version 8.
    pub interval: Option<(Timestamp, Timestamp)>,
    pub unknown: UnknownFields,
}
record!(DataFile { 1: name, 2: span, 3: bytes, 4: interval });

impl DataFile {
    /// False if it has no version above `after` and up to `upto`.
    pub(crate) fn overlaps(&self, after: Timestamp, upto: Timestamp) -> bool {
        self.interval.is_none_or(|(from, to)| after < to && from < upto)
    }
}

/// The timestamp of the oldest full layer. A merged layer may still name files before it, which are pruned.
pub(crate) fn horizon(layers: &[Layer]) -> Timestamp {
    layers.iter().find(|layer| layer.is_full()).map_or(Timestamp::ZERO, |full| full.upto)
}

impl Layer {
    pub(crate) fn new(after: Timestamp, upto: Timestamp, time: u64) -> Layer {
        Layer { upto, after, time, unknown: UnknownFields::default() }
    }

    /// True if it needs no other layer.
    pub fn is_full(&self) -> bool {
        self.after == Timestamp::ZERO
    }

    /// The lowest timestamp at which it can meet another layer.
    pub(crate) fn first(&self) -> Timestamp {
        if self.is_full() { self.upto } else { self.after }
    }

    /// The name of its manifest.
    pub fn name(&self) -> String {
        format!("layers/{:016x}-{:016x}-{:016x}", self.upto.0, self.after.0, self.time)
    }

    fn named(name: &str) -> Option<Layer> {
        let mut numbers = name
            .strip_prefix("layers/")?
            .split('-')
            .map(|digits| u64::from_str_radix(digits, 16).ok());
        let (upto, after, time) = (numbers.next()??, numbers.next()??, numbers.next()??);
        Some(Layer::new(Timestamp(after), Timestamp(upto), time))
            .filter(|layer| layer.name() == name)
    }
}

fn sorted_layers(listed: &[Listed]) -> Vec<Layer> {
    let mut layers: Vec<Layer> =
        listed.iter().filter_map(|file| Layer::named(&file.name)).collect();
    layers.sort_by_key(|layer| (layer.upto, layer.after));
    layers
}

impl Archive {
    /// All layers, the oldest first.
    pub async fn layers(&self) -> JobResult<Vec<Layer>> {
        Ok(sorted_layers(&self.store.list("layers").await?))
    }

    /// Those that end above a timestamp.
    pub(crate) async fn layers_after(&self, at: Timestamp) -> JobResult<Vec<Layer>> {
        let offset = format!("layers/{:016x}", at.next().0);
        let mut layers = sorted_layers(&self.store.list_after("layers", &offset).await?);
        layers.retain(|layer| layer.upto > at);
        Ok(layers)
    }

    /// All layers of a backup whose end is not cut off.
    pub(crate) async fn layers_to_end(&self) -> JobResult<Vec<Layer>> {
        let latest = self.latest().await?;

        // A worker that was late may have named a layer that is pruned.
        for _ in 0..ATTEMPTS {
            let layers = self.layers().await?;
            if layers.last().is_some_and(|last| last.upto >= latest.upto) {
                return Ok(layers);
            }
        }
        Err(missing(&latest.name()))
    }

    /// The layer that was published last. There may be newer ones.
    pub(crate) async fn latest(&self) -> JobResult<Layer> {
        let name: String = self.read_record(LATEST).await?;
        Layer::named(&name).ok_or_else(|| damaged(LATEST))
    }

    /// That of a layer that has been replaced since it was listed is taken from its successor.
    pub(crate) async fn manifest(&self, layer: &Layer) -> JobResult<Manifest> {
        let mut name = layer.name();
        for _ in 0..ATTEMPTS {
            match self.read_record::<Manifest>(&name).await {
                Ok(mut manifest) => {
                    manifest.files.retain(|file| file.overlaps(layer.after, layer.upto));
                    return Ok(manifest);
                }
                Err(error) if error.code() == sqlstate::UNDEFINED_FILE && !layer.is_full() => {}
                Err(error) => return Err(error),
            }

            let layers = self.layers().await?;
            match layers.iter().rfind(|own| own.after == layer.after && own.upto > layer.upto) {
                Some(successor) => name = successor.name(),
                None => break,
            }
        }
        Err(missing(&layer.name()))
    }

    pub(crate) async fn write_manifest(&self, layer: &Layer, manifest: &Manifest) -> JobResult<()> {
        self.write(&layer.name(), &manifest.to_bytes()).await.map(drop)
    }

    pub(crate) async fn write_latest(&self, layer: &Layer) -> JobResult<()> {
        self.write(LATEST, &layer.name().to_bytes()).await.map(drop)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use catalog::record::assert_kept_bytes;

    #[test]
    fn kept_bytes_are_read() {
        let file = DataFile { interval: Some((Timestamp(7), Timestamp(9))), ..DataFile::default() };
        assert_kept_bytes(&file, &[2, 1, 0, 4, 3, 1, 7, 9, 0]);
    }
}
