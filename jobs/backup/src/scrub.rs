//! A continuous backup slowly rereads the files that it depends on, so that it does not build on lost ones for ever.

use crate::archive::{is_damage, missing};
use crate::lineage::{Lineage, mixed};
use crate::manifest::{DataFile, horizon};
use crate::{Archive, Layer};
use base::Timestamp;
use jobs::JobResult;

/// Bytes that a step reads on average, and the least that a file counts for.
const STEP_BYTES: u64 = 256 << 10;
const FILE_BYTES_MIN: u64 = 32 << 10;

/// One pass after the other over the newest chain.
#[derive(Default)]
pub(crate) struct Scrubber {
    /// What is left of this pass, the next one last.
    layers: Vec<Layer>,
    /// Where the chain begins.
    horizon: Timestamp,
    /// The layer that is being read, and its remaining files.
    layer: Layer,
    files: Vec<DataFile>,
    /// That of this layer, which the next one of the pass has to continue.
    lineage: Option<Lineage>,
    /// Bytes that earlier steps have read beyond their share.
    debt: u64,
}

impl Scrubber {
    /// Reads the manifest of `last`, which the next layer follows, and a few older files.
    pub(crate) async fn step(&mut self, archive: &Archive, last: &Layer) -> JobResult<()> {
        if self.layers.is_empty() && self.files.is_empty() {
            self.begin_pass(archive, last).await?;
        }
        let (outcome, layer) = match archive.check(&last.name()).await {
            Ok(_) => (self.read_some(archive).await, self.layer.clone()),
            Err(error) => (Err(error), last.clone()),
        };

        // A layer that a newer full one has replaced may have been pruned.
        if outcome.as_ref().is_err_and(is_damage) {
            let before = self.horizon;
            self.begin_pass(archive, last).await?;
            let is_needed =
                |own: &Layer| *own == layer || (!own.is_full() && own.after == layer.after);
            if self.horizon > before || !self.layers.iter().any(is_needed) {
                return Ok(());
            }
        }
        outcome
    }

    async fn begin_pass(&mut self, archive: &Archive, last: &Layer) -> JobResult<()> {
        let layers = archive.layers().await?;
        let newest = layers.last().filter(|newest| newest.upto >= last.upto);
        let upto = newest.ok_or_else(|| missing(&last.name()))?.upto;
        self.layers = archive.chain_to(&layers, upto).await?.layers;
        self.horizon = horizon(&self.layers);
        self.layers.reverse();
        self.files.clear();
        self.lineage = None;
        Ok(())
    }

    async fn read_some(&mut self, archive: &Archive) -> JobResult<()> {
        self.debt = self.debt.saturating_sub(STEP_BYTES);
        while self.debt < STEP_BYTES {
            if let Some(file) = self.files.pop() {
                self.debt += FILE_BYTES_MIN.max(archive.check(&file.name).await?.len() as u64);
            } else if let Some(layer) = self.layers.pop() {
                let before = std::mem::replace(&mut self.layer, layer);
                self.debt += FILE_BYTES_MIN;
                let manifest = archive.manifest(&self.layer).await?;

                let lineage = Lineage::of(&manifest, self.layer.upto);
                if self.lineage.take().is_some_and(|own| own.diverges_from(&lineage)) {
                    return Err(mixed(&before, &self.layer));
                }
                (self.files, self.lineage) = (manifest.files, Some(lineage));
                self.files.retain(|file| file.overlaps(self.horizon, Timestamp::MAX));
            } else {
                break;
            }
        }
        Ok(())
    }
}
