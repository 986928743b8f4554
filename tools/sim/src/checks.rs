//! After the storm: everything must work again, and everything promised must be there.

use crate::clients::Clients;
use crate::cluster::Cluster;
use crate::executor::Executor;
use crate::garbage;
use crate::history;
use crate::mirror;
use crate::theme::Theme;
use crate::workload::{bank, bulk, counter, ledger, lists, row_key, spill, statements, tags};
use base::api::lock::{LockStrength, LockWait};
use base::{BoxFuture, Key, KvResult, Span, SpanSet};
use jobs::Order;
use std::time::Duration;
use storage::mvcc;
use txn::{Isolation, TxnClient};

/// How long the cluster may take to answer once everything is well again.
const RECOVERY_MAX: Duration = Duration::from_secs(60);
/// How long all locks may take when no client works any more: time for a last transaction to be
/// cleaned up after, not for locks to expire.
const LOCKS_MAX: Duration = Duration::from_secs(10);

/// Seconds that replicas may take to catch up: a snapshot may travel in very small parts.
const CONVERGED_AFTER_MAX: u64 = 120;

/// Maximum age of an intent that no request meets: garbage collection resolves it when it is older
/// than the versions that are kept.
const INTENTS_MAX: Duration = Duration::from_secs(60);

/// Runs all checks; findings go to the model.
pub(crate) async fn run(clients: Clients, mirror: Option<u64>) {
    check_workload(&clients).await;

    // These two look again for a while: replicas catch up, and garbage collection resolves intents.
    // Followers apply in batches, so they are never level while the mirror writes.
    mirror::insist(&clients, mirror, Order::Pause).await;
    check_replicas(&clients.cluster, &clients).await;
    mirror::insist(&clients, mirror, Order::Resume).await;
    check_intents(&clients).await;

    if clients.cluster.themes().has(Theme::Garbage) {
        if let Err(problem) = garbage::check_collected(&clients.cluster).await {
            clients.violation(problem);
        }
        check_workload(&clients).await;
    }
}

async fn check_workload(clients: &Clients) {
    match clients.cluster.scenario().has_sql() {
        true => statements::check_at_end(clients, RECOVERY_MAX).await,
        false => check_keys(clients.clone()).await,
    }
}

/// The checks of the workloads on keys and values.
async fn check_keys(clients: Clients) {
    let world = clients.cluster.executor.clone();
    // Locks come first, while everything that was left behind is still there.
    check_locks(&clients).await;

    let audit = |client: TxnClient, world: Executor| -> BoxFuture<'static, KvResult<_>> {
        Box::pin(bank::audit(client, world))
    };
    if let Some(Err(wrong)) =
        retry(&clients, "final audit", |client| audit(client, world.clone())).await
    {
        clients.model.violation(format!("at the end: {wrong}"))
    }

    check_counters(&clients).await;

    check_ledger(&clients).await;
    check_lists(&clients).await;

    let tags = |client| -> BoxFuture<'static, KvResult<_>> { Box::pin(tags::check(client)) };
    let bulk = |client| -> BoxFuture<'static, KvResult<_>> { Box::pin(bulk::check(client)) };
    let spills = clients.model.with(|known| known.spills.clone());
    let spills = |client| -> BoxFuture<'static, KvResult<_>> {
        Box::pin(spill::check(client, spills.clone()))
    };
    for wrong in [
        retry(&clients, "final look at the spilled rows", spills).await,
        retry(&clients, "final look at the index", tags).await,
        retry(&clients, "final look at the rewritten rows", bulk).await,
    ] {
        if let Some(Err(wrong)) = wrong {
            clients.model.violation(format!("at the end: {wrong}"));
        }
    }
}

async fn check_counters(clients: &Clients) {
    for number in 0..counter::COUNTERS {
        let read = |client| -> BoxFuture<'static, KvResult<i64>> {
            Box::pin(counter::read(client, number, false))
        };
        // Increments whose answers were lost may have happened or not.
        let (acked, most) = clients.model.bounds(number);
        match retry(clients, "final read", read).await {
            Some(value) if value < acked || value > most => clients.model.violation(format!(
                "counter {number} ends at {value}, {acked} acknowledged, at most {most} made"
            )),
            _ => {}
        }
    }
}

/// No client works any more, so every lock can be had.
async fn check_locks(clients: &Clients) {
    let accounts = (0..bank::ACCOUNTS).map(|account| row_key(bank::TABLE, account));
    let counters = (0..counter::COUNTERS).map(|number| row_key(counter::TABLE, number));
    let rows = (0..tags::ROWS).map(|row| row_key(tags::TABLE, row));
    let keys: Vec<Key> = accounts.chain(counters).chain(rows).collect();

    let lock_all = |client: TxnClient| -> BoxFuture<'static, KvResult<()>> {
        let keys = keys.clone();
        Box::pin(async move {
            let mut txn = client.begin(Isolation::ReadCommitted, false);
            txn.begin_statement(true);
            txn.lock(keys, LockStrength::Exclusive, LockWait::Block).await?;
            txn.rollback().await;
            Ok(())
        })
    };

    let world = &clients.cluster.executor;
    let begun = world.now();
    retry(clients, "final lock", lock_all).await;
    let took = Duration::from_nanos(world.now() - begun);
    // Locks that nothing releases are had later than this, when they expire.
    if took > LOCKS_MAX {
        let took = took.as_secs();
        clients.model.violation(format!("locks were left behind: to have them all took {took} s"));
    }
}

async fn check_lists(clients: &Clients) {
    let all = |client| -> BoxFuture<'static, KvResult<_>> { Box::pin(lists::all(client)) };
    let Some(end) = retry(clients, "final look at the lists", all).await else { return };
    let found =
        clients.model.with(|known| history::violations(&known.lists, &known.refused_lists, &end));
    found.into_iter().for_each(|wrong| clients.model.violation(wrong));
}

async fn check_ledger(clients: &Clients) {
    let all = |client| -> BoxFuture<'static, KvResult<_>> { Box::pin(ledger::all(client)) };
    let Some((entries, copies)) = retry(clients, "final ledger", all).await else { return };

    let known = clients.model.with(|known| known.ledger.clone());
    let mut expected = 0;
    for (id, fate) in &known {
        let (entry, copy) = ledger::keys(*id);
        let found = (entries.get(&entry), copies.get(&copy));
        let value = Some(&(*id as i64));
        // One transaction writes both, so they are there together.
        let is_there = found == (value, value);
        let is_absent = found == (None, None);
        expected += usize::from(is_there);

        if !(is_there || is_absent) || !fate.allows(is_there) {
            clients.model.violation(format!("entry {id:x} ({fate:?}) ends as {found:?}"));
        }
    }

    // There are no entries besides those that clients have made.
    if entries.len() != expected || copies.len() != expected {
        let (entries, copies) = (entries.len(), copies.len());
        clients.model.violation(format!("{entries} entries, {copies} copies, not {expected}"));
    }
}

/// All replicas of everything hold the same entries once no client writes any more.
pub(crate) async fn check_replicas(cluster: &Cluster, clients: &Clients) {
    let mut differences = Vec::new();
    for _ in 0..CONVERGED_AFTER_MAX {
        cluster.executor.sleep(Duration::from_secs(1)).await;
        differences = differing(cluster);
        if differences.is_empty() {
            return;
        }
    }

    // The state of all groups helps to find the cause.
    for id in cluster.alive() {
        let groups = cluster.network.endpoint(id).map(|endpoint| endpoint.node.raft.groups());
        cluster.executor.note(|| format!("{id}: {groups:?}"));
    }

    let shown: Vec<&String> = differences.iter().take(5).collect();
    let count = differences.len();
    clients.model.violation(format!("replicas differ in {count} places: {shown:?}"));
}

/// Each key has one owner, and no node keeps anything outside of its replicas.
fn misplaced(cluster: &Cluster) -> Vec<String> {
    let (mut found, mut unowned) = (Vec::new(), SpanSet::all());
    for range in ranges(cluster) {
        if !unowned.is_superset(&range.spans) {
            found.push(format!("{} shares {}", range.range, range.spans.subtract(&unowned)));
        }
        unowned = unowned.subtract(&range.spans);
    }
    found.extend(unowned.iter().map(|span| format!("no range serves {span}")));

    for id in cluster.alive() {
        let Some(life) = cluster.life(id) else { continue };
        let replicas = life.node.store.ranges();
        let held: SpanSet =
            replicas.iter().flat_map(|own| &own.descriptor.spans).cloned().collect();
        let stray = data_of(&life.node.disk, &SpanSet::all().subtract(&held)).unwrap_or_default();
        found.extend(stray.first().map(|(key, _)| format!("{id} keeps {}", Key::copy_from(key))));
    }
    found
}

fn differing(cluster: &Cluster) -> Vec<String> {
    let mut differences = misplaced(cluster);
    for range in ranges(cluster) {
        if range.merge_phase() != base::MergePhase::Idle {
            differences.push(format!("{} stays {:?}", range.range, range.merge_phase()));
        }

        // The first replica that can be read: the others are compared with it.
        let mut first: Option<(base::NodeId, Vec<(Vec<u8>, Vec<u8>)>)> = None;
        for replica in &range.replicas {
            let Some(life) = cluster.life(replica.node) else { continue };
            // Old versions are compared too.
            let data = match data_of(&life.node.disk, &range.spans) {
                Ok(data) => data,
                Err(error) => {
                    differences.push(format!("{} on {}: {error}", range.range, replica.node));
                    continue;
                }
            };

            match &first {
                None => first = Some((replica.node, data)),
                Some((node, known)) if *known != data => differences.push(format!(
                    "{}: {} pairs on {node}, {} on {}",
                    range.range,
                    known.len(),
                    data.len(),
                    replica.node
                )),
                Some(_) => {}
            }
        }
    }
    differences
}

/// Whatever was begun has been finished or undone: no intent stands for ever.
pub(crate) async fn check_intents(clients: &Clients) {
    let mut left = Vec::new();
    for _ in 0..INTENTS_MAX.as_secs() {
        left = intents(&clients.cluster);
        if left.is_empty() {
            return;
        }
        clients.cluster.executor.sleep(Duration::from_secs(1)).await;
    }
    clients.model.violation(format!("intents stand for ever: {left:?}"));
}

/// Some intents of every range, as its leader has them.
fn intents(cluster: &Cluster) -> Vec<String> {
    let mut found = Vec::new();
    for id in cluster.alive() {
        let Some(life) = cluster.life(id) else { continue };
        for report in life.led_by(id) {
            let range = report.descriptor;
            for span in &range.spans {
                let checks = mvcc::check_intents(&life.node.disk.snapshot(), span);
                if checks != Ok(Vec::new()) {
                    found.push(format!("{} has the checks {checks:?}", range.range));
                }

                // A few of them are enough for the message.
                match mvcc::intents(&life.node.disk.snapshot(), span, 3) {
                    Ok(intents) => found.extend(intents.iter().map(|(key, intent)| {
                        format!("{} {key} at {} of {:?}", range.range, intent.ts, intent.anchor)
                    })),
                    Err(error) => found.push(format!("{}: {error}", range.range)),
                }
            }
        }
    }
    found
}

/// Every range as its leader describes it.
fn ranges(cluster: &Cluster) -> Vec<base::RangeDescriptor> {
    let lives = cluster.alive().into_iter().filter_map(|id| Some((id, cluster.life(id)?)));
    lives.flat_map(|(id, life)| life.led_by(id)).map(|report| report.descriptor).collect()
}

fn data_of(
    engine: &storage::Engine,
    spans: &[Span],
) -> Result<Vec<(Vec<u8>, Vec<u8>)>, storage::StorageError> {
    let mut pairs = Vec::new();
    for (keyspace, lower, upper) in spans.iter().flat_map(mvcc::range_parts) {
        let mut iter = engine.iter(keyspace, &lower, &upper);
        let mut is_valid = iter.seek_to_first()?;
        while is_valid {
            pairs.push((iter.key().to_vec(), iter.value().to_vec()));
            is_valid = iter.next()?;
        }
    }
    Ok(pairs)
}

/// Tries until it works; a cluster in which all is well must answer before long.
async fn retry<T: Send + 'static>(
    clients: &Clients,
    what: &str,
    run: impl Fn(TxnClient) -> BoxFuture<'static, KvResult<T>>,
) -> Option<T> {
    let world = &clients.cluster.executor;
    let begun = world.now();
    let mut last = String::new();
    while Duration::from_nanos(world.now() - begun) < RECOVERY_MAX {
        match clients.through_some_node(&run).await {
            Some(Ok(value)) => return Some(value),
            Some(Err(error)) => last = error.to_string(),
            None => last = "node died".into(),
        }

        // A range may still have to elect its leader.
        world.sleep(Duration::from_millis(200)).await;
    }

    clients.model.violation(format!("{what} does not work although all is well: {last}"));
    None
}
