//! A cluster that has split its tables apart, and has to regroup them under faults.
//!
//! **At rest, a tenant's rows and index entries lie in one range**, unless a split by hand is in the way.

use crate::clients::Clients;
use crate::model::Fate;
use crate::placement::{ROUND, layout};
use crate::workload::statements::tenants::{self, TENANTS};
use base::codec::from_message;
use base::colocation::Member;
use base::placement::{EVENTS, Event};
use base::{Key, NodeId, RangeId, SpanSet};
use catalog::colocation::table_keys;

/// The node without the role shard.
pub(crate) const GATEWAY: NodeId = NodeId(4);

/// Lets the tables split by size as if they were unrelated, and then asks for their colocation.
pub(crate) async fn begin(clients: Clients) {
    let world = clients.world().clone();
    let settings = format!(
        "SELECT sharddb.set_setting('range.max_bytes', '16000'), sharddb.set_setting('placement.window_ms', '1000'),
            sharddb.set_setting('range.max_colocated_bytes', '{}'), sharddb.set_setting('range.max_load', '{}')",
        world.pick(&[100_000, 1 << 30]),
        world.pick(&[10, 10_000]),
    );
    tenants::run_until_done(&clients, &settings).await;
    world.sleep(ROUND * 20).await;
    tenants::run_until_done(&clients, tenants::COLOCATE).await;
}

/// Counts the merges of regrouping, and looks where the tenants lie.
pub(crate) async fn check_at_rest(clients: Clients) {
    let (Some(layout), Some(life)) = (layout(&clients), clients.cluster.life(NodeId(1))) else {
        return;
    };
    let (Some(meta), Some(engine)) = (&life.node.meta, life.sql()) else { return };
    let events =
        (1..).map_while(|id| from_message::<Event>(&meta.setting(&format!("{EVENTS}{id}"))?).ok());
    for event in events.filter(|event| event.action.starts_with("merge")) {
        let fate = if event.error.is_none() { Fate::Done } else { Fate::Failed };
        if let Some(kind) = ["colocated by key", "commits with"]
            .into_iter()
            .find(|kind| event.reason.starts_with(kind))
        {
            clients.model.count(kind, fate);
        }
    }

    let ranges: Vec<_> =
        layout.ranges.iter().filter(|range| range.range != RangeId::META).collect();
    if ranges.iter().skip(1).any(|range| !range.may_merge) {
        return;
    }
    let catalog = engine.catalog().current();
    let mut members = Vec::new();
    for table in table_keys(&catalog)
        .into_iter()
        .filter(|table| table.database == catalog::POSTGRES_DATABASE)
    {
        let tenant = catalog
            .table(table.oid)
            .and_then(|own| own.column_named("tenant"))
            .map(|column| column.id);
        for (index, key) in table
            .indexes
            .into_iter()
            .filter(|(_, key)| key.is_some_and(|key| Some(key.column) == tenant))
        {
            members.push(Member { storage: table.storage, index, key, gap_end: Key::MIN });
        }
    }

    for tenant in 1..=TENANTS {
        let keys: SpanSet = members
            .iter()
            .map(|member| member.between(&value(tenant), &value(tenant + 1)))
            .collect();
        if keys.is_empty() || !ranges.iter().any(|range| range.spans.is_superset(&keys)) {
            clients.violation(format!("tenant {tenant} lies in several ranges: {keys}"));
        }
    }
    clients.model.count("aligned", Fate::Done);
}

fn value(tenant: i64) -> Key {
    let mut value = vec![base::codec::PRESENT];
    base::codec::put_i64(&mut value, tenant);
    value.into()
}
