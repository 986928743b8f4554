//! How much history is kept: the retention, protected timestamps, and their limits.
//!
//! No answer rests on a protection. A range refuses what lies below its safe point, whoever has asked to keep it.

use super::MetaService;
use crate::state::decimal;
use base::meta_api::{
    GC_PROTECTION_DEFAULT_MS, GC_PROTECTION_MS, GC_RETENTION_MS, PROTECTED, PROTECTED_IN,
};
use base::safe_points::SafePoints;
use base::zoo::Bug;
use base::{MonoTime, NodeId, Timestamp};

/// The default retention while a disk is nearly full.
const SHORT_RETENTION_MS: u64 = 60_000;

impl MetaService {
    /// The timestamps below which garbage collection may remove old versions.
    pub(super) fn safe_points(&self, now: MonoTime) -> SafePoints {
        let nodes: Vec<NodeId> = self.view.read(|state| state.nodes.keys().copied().collect());

        // Measure from the last draw, not from the present time: a new leader continues from the
        // draws, and new snapshots must never lie below the safe point.
        let drawn = self.oracle.drawn().millis();
        let back = |millis: u64| Timestamp::new(drawn.saturating_sub(millis), 0);
        let mut limit = SafePoints::uniform(back(self.retention_millis(now)));
        if !self.lacks_space(now) && !Bug::ProtectionIgnored.is_planted() {
            let oldest = back(self.millis(GC_PROTECTION_MS).unwrap_or(GC_PROTECTION_DEFAULT_MS));
            self.hold_protected(&mut limit, oldest);
        }

        let timeout = self.config.heartbeat_timeout;
        self.leading.lock().liveness.safe_points(nodes.into_iter(), limit, now, timeout)
    }

    /// How long old versions are kept: the cluster's setting, or the configured default.
    pub(super) fn retention_millis(&self, now: MonoTime) -> u64 {
        let usual = self.config.gc_retention.as_millis() as u64;
        let default = if self.lacks_space(now) { usual.min(SHORT_RETENTION_MS) } else { usual };
        self.millis(GC_RETENTION_MS).unwrap_or(default)
    }

    /// Lowers the limits to the protections that are neither older than `oldest` nor lost already.
    fn hold_protected(&self, limit: &mut SafePoints, oldest: Timestamp) {
        let announced = self.leading.lock().liveness.announced().clone();
        self.view.read(|state| {
            let later = state.settings.range(PROTECTED.to_owned()..);
            let owners = later.map_while(|(name, at)| Some((name.strip_prefix(PROTECTED)?, at)));
            for (owner, at) in owners {
                let scope = state.settings.get(&format!("{PROTECTED_IN}{owner}"));
                let database = scope.and_then(|own| u32::try_from(decimal(own)?).ok());
                let is_kept = |at: &Timestamp| *at >= oldest.max(announced.of(database));
                if let Some(at) = decimal(at).map(Timestamp).filter(is_kept) {
                    limit.hold(database, at);
                }
            }
        })
    }

    fn lacks_space(&self, now: MonoTime) -> bool {
        self.leading.lock().liveness.lacks_space(now, self.config.heartbeat_timeout)
    }

    fn millis(&self, setting: &str) -> Option<u64> {
        decimal(&self.setting(setting)?)
    }
}
