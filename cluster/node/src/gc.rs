//! Garbage collection: removes versions that no snapshot needs, range by range. Each node does this
//! for the ranges that it leads.

use crate::{Node, Reporter};
use base::Timestamp;
use base::safe_points::{Horizon, SafePoints};
use catalog::{CatalogError, Descriptor};
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;
use txn::Isolation;

/// The limits of garbage collection, as meta tells them with every heartbeat: the timestamps below
/// which no process reads, and the time for which versions are kept.
#[derive(Default)]
pub(crate) struct GcWatermark {
    /// Zero before the first answer of meta.
    safe_points: Mutex<SafePoints>,
    drawn: AtomicU64,
    retention_ms: AtomicU64,
}

impl GcWatermark {
    /// Takes the values of meta's last answer. Answers may arrive in any order, so timestamps only
    /// grow.
    pub(crate) fn update(&self, safe_points: &SafePoints, drawn: Timestamp, retention_ms: u64) {
        self.safe_points.lock().raise(safe_points);
        self.drawn.fetch_max(drawn.0, Ordering::AcqRel);
        self.retention_ms.store(retention_ms, Ordering::Release);
    }

    /// A timestamp at or below every timestamp that is drawn from now on.
    pub(crate) fn drawn(&self) -> Timestamp {
        Timestamp(self.drawn.load(Ordering::Acquire))
    }

    /// The time between two rounds: half of the retention, so a version stays at most that much longer than it must.
    fn interval(&self, (min, max): (Duration, Duration)) -> Duration {
        let retention = Duration::from_millis(self.retention_ms.load(Ordering::Acquire));
        (retention / 2).clamp(min, max)
    }
}

/// Runs garbage collection until the process ends.
pub(crate) async fn run(node: Arc<Node>, reporter: Reporter) {
    loop {
        pause(&node).await;

        let safe_points = node.watermark.safe_points.lock().clone();
        let (horizon, mut outcome) = match horizon(&node, &safe_points).await {
            Ok(horizon) => (horizon, Ok(())),
            Err(error) => (Horizon::from(safe_points.lowest()), Err(error.to_string())),
        };

        for range in node.store.ranges_to_collect(horizon.clone()) {
            let collected = match node.client.begin_collection(range, horizon.safe_point).await {
                Ok(()) => node.store.collect_versions(range, horizon.clone()).await,
                failed => failed,
            };
            outcome = outcome.and(collected.map_err(|error| format!("{range}: {error}")));
        }
        reporter.report(outcome);
    }
}

/// How far each table may be collected. A storage never changes its database, so any catalog will do.
async fn horizon(node: &Node, safe_points: &SafePoints) -> Result<Horizon, CatalogError> {
    // A safe point for each table costs a command. That does not pay for less than a round.
    let lead = safe_points.highest().millis() - safe_points.lowest().millis();
    if Duration::from_millis(lead) < node.intervals.gc.0 {
        return Ok(safe_points.lowest().into());
    }

    if let Some(engine) = &node.engine {
        let catalog = engine.catalog().current();
        let tables = catalog.tables().map(|table| (table.storage_id, table.schema));
        let known = tables.filter_map(|(id, schema)| Some((id, catalog.schema(schema)?.database)));
        return Ok(safe_points.horizon(known.filter(is_users)));
    }

    // A node without SQL keeps no catalog.
    let mut txn = node.client.begin(Isolation::RepeatableRead, true);
    let (mut tables, mut databases) = (Vec::new(), BTreeMap::new());
    for object in catalog::store::load(&mut txn).await? {
        match object {
            Descriptor::Table(table) => tables.push((table.storage_id, table.schema)),
            Descriptor::Schema(schema) => _ = databases.insert(schema.oid, schema.database),
            _ => {}
        }
    }
    let known = tables.into_iter().filter_map(|(id, schema)| Some((id, *databases.get(&schema)?)));
    Ok(safe_points.horizon(known.filter(is_users)))
}

/// The relations of `pg_catalog` are made up, and their ids may be those of system tables.
fn is_users((storage, _): &(u32, u32)) -> bool {
    *storage >= base::layout::FIRST_USER_OID
}

/// Waits for the next round, in steps, as the retention setting may change.
async fn pause(node: &Node) {
    let (begun, limits) = (node.clock.now(), node.intervals.gc);
    while node.clock.now().since(begun) < node.watermark.interval(limits) {
        node.clock.sleep(limits.0).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rounds_follow_the_retention() {
        let watermark = GcWatermark::default();
        let interval = |ms| {
            watermark.update(&SafePoints::default(), Timestamp::ZERO, ms);
            watermark.interval(crate::Intervals::default().gc)
        };
        assert_eq!(interval(0), Duration::from_secs(1));
        assert_eq!(interval(10_000), Duration::from_secs(5));
        assert_eq!(interval(3_600_000), Duration::from_secs(30));
    }
}
