//! Finds out which members of large groups are empty. To align one would rewrite all descriptors of its group, and gain nothing yet.

use base::MonoTime;
use std::collections::BTreeMap;
use std::time::Duration;

/// An index by its storage and number.
pub type IndexKey = (u32, u16);

/// Most indexes that a round probes for the first time, and again.
const FIRST_PROBES_MAX: usize = 256;
const REPEATED_PROBES_MAX: usize = 32;

/// The pause after a probe doubles from this, up to a window.
const PAUSE_MIN: Duration = Duration::from_secs(1);

/// The indexes that placement asks about.
#[derive(Debug, Default)]
pub(super) struct Probes(BTreeMap<IndexKey, Probe>);

#[derive(Debug, Default)]
struct Probe {
    has_rows: Option<bool>,
    is_asked: bool,
    is_running: bool,
    due: MonoTime,
    pause: Duration,
}

impl Probes {
    /// `None` until the first probe has answered.
    pub(super) fn has_rows(&mut self, index: IndexKey) -> Option<bool> {
        let probe = self.0.entry(index).or_default();
        probe.is_asked = true;
        probe.has_rows
    }

    /// Forgets the indexes that this round has not asked about.
    pub(super) fn end_round(&mut self) {
        self.0.retain(|_, probe| std::mem::take(&mut probe.is_asked));
    }

    /// Those to probe now.
    pub(super) fn begin(&mut self, now: MonoTime) -> Vec<IndexKey> {
        let mut due: Vec<(&IndexKey, &mut Probe)> = self.0.iter_mut().collect();
        due.retain(|(_, own)| own.has_rows != Some(true) && !own.is_running && own.due <= now);
        due.sort_by_key(|(_, own)| own.due);
        let unknown = due.iter().filter(|(_, own)| own.has_rows.is_none()).count();
        due.truncate(unknown.clamp(REPEATED_PROBES_MAX, FIRST_PROBES_MAX));

        due.iter_mut().for_each(|(_, own)| own.is_running = true);
        due.into_iter().map(|(index, _)| *index).collect()
    }

    /// A probe or a commit has shown a row.
    pub(super) fn note_rows(&mut self, index: IndexKey) {
        self.0.entry(index).and_modify(|probe| probe.has_rows = Some(true));
    }

    pub(super) fn note_empty(&mut self, index: IndexKey, (now, window): (MonoTime, Duration)) {
        let Some(probe) = self.0.get_mut(&index) else { return };
        probe.has_rows = probe.has_rows.or(Some(false));
        probe.pause = (probe.pause * 2).min(window).max(PAUSE_MIN);
        (probe.is_running, probe.due) = (false, now + probe.pause);
    }
}
