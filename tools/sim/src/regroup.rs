//! Hands random spans from range to range, so that ranges interleave.

use crate::clients::Clients;
use crate::model::Fate;
use crate::nemesis::{absorb, descriptor_at, random_key, transfer};
use crate::theme::Theme;
use base::layout::INDEX_PREFIX_LEN;
use base::{Key, RangeDescriptor, Span, SpanSet};
use futures::future::join;
use std::time::Duration;
use storage::{Keyspace, mvcc};

/// Keeps at it until then, beside the faults.
pub(crate) async fn run(clients: Clients, end: u64) {
    let world = clients.world();
    let pause = || world.sleep(world.between(Duration::ZERO, Duration::from_millis(800)));
    let merges = async {
        while world.now() < end {
            hand_over(&clients).await;
            pause().await;
        }
    };
    // Only placement keeps transfers within a tablespace, so a random one would take the next pinned rows abroad.
    let may_transfer = !clients.cluster.themes().has(Theme::Regions);
    let transfers = async {
        while may_transfer && world.now() < end {
            transfer_gap(&clients).await;
            pause().await;
        }
    };
    join(merges, transfers).await;
}

/// Splits some spans off one range, and merges them with another.
pub(crate) async fn hand_over(clients: &Clients) {
    let (cluster, world) = (&clients.cluster, clients.world());
    let Some(source) = descriptor_at(clients, random_key(cluster)).await else { return };
    let Some(part) = carve(clients, &source).await else { return };
    if world.chance(0.3) {
        transfer(clients, part.start().clone(), world.pick(&cluster.ids())).await;
    }
    world.sleep(world.between(Duration::ZERO, Duration::from_millis(200))).await;

    // Two ranges may want the same one.
    match world.chance(0.2) {
        true => join(merge_with_any(clients, &part), merge_with_any(clients, &part)).await.0,
        false => merge_with_any(clients, &part).await,
    }
}

/// Gives another range the keys between two rows, where the workload may be about to insert.
async fn transfer_gap(clients: &Clients) {
    let (cluster, world) = (&clients.cluster, clients.world());
    let Some(donor) = descriptor_at(clients, random_key(cluster)).await else { return };
    let Some(recipient) = descriptor_at(clients, random_key(cluster)).await else { return };
    let Some(rows) = stored_rows(clients, &donor) else { return };
    let gaps = donor.spans.subtract(&rows.into_iter().map(Span::point).collect());
    if gaps.is_empty() {
        return;
    }

    // Most inserts go to the end of an index.
    let is_tail =
        |gap: &&Span| gap.start.get(..INDEX_PREFIX_LEN) != gap.end.get(..INDEX_PREFIX_LEN);
    let tails = gaps.iter().filter(is_tail).filter(|_| world.chance(0.3)).cloned();
    let keys: SpanSet = tails.chain([world.pick(&gaps[..])]).collect();
    let part = (recipient.range, keys.clone());
    let run = clients.through_some_node(|client| {
        Box::pin(async move { client.transfer_spans(vec![part]).await })
    });

    let result = run.await;
    world.note(|| format!("transfer of {keys} to {}: {result:?}", recipient.range));
    clients
        .model
        .count("span transfer", if result == Some(Ok(true)) { Fate::Done } else { Fate::Unknown });
}

async fn carve(clients: &Clients, source: &RangeDescriptor) -> Option<RangeDescriptor> {
    let (range, epoch) = (source.range, source.epoch);
    let spans = (0..4).find_map(|_| random_subset(clients, source))?;
    let run = clients.through_some_node(|client| {
        Box::pin(
            async move { client.split_off(range, epoch, spans).await.map(|split| split.right) },
        )
    });

    let result = run.await;
    clients.world().note(|| format!("spans split off {range}: {result:?}"));
    result?.ok()
}

async fn merge_with_any(clients: &Clients, part: &RangeDescriptor) {
    let Some(other) = descriptor_at(clients, random_key(&clients.cluster)).await else { return };
    let (left, right) = if clients.world().chance(0.7) { (&other, part) } else { (part, &other) };
    let is_done = absorb(clients, left, right).await;
    clients.model.count("regrouping", if is_done { Fate::Done } else { Fate::Unknown });
}

/// The row of each version.
fn stored_rows(clients: &Clients, source: &RangeDescriptor) -> Option<Vec<Key>> {
    let disk = source.voters().find_map(|node| clients.cluster.life(node))?.node.disk.clone();
    let mut rows = Vec::new();
    for span in &source.spans {
        let mut iter = disk.iter(Keyspace::Data, &span.start, &span.end);
        let mut is_valid = iter.seek_to_first().ok()?;
        while is_valid {
            rows.push(Key::copy_from(mvcc::row_in(iter.key())));
            is_valid = iter.next().ok()?;
        }
    }
    Some(rows)
}

/// Cuts the range at some of its rows, and takes every second piece.
fn random_subset(clients: &Clients, source: &RangeDescriptor) -> Option<SpanSet> {
    let world = clients.world();
    let mut rows = vec![source.start().clone(), Key::max()];
    rows.extend(stored_rows(clients, source)?);

    // A row is picked the more often, the more versions it has.
    let mut bounds: Vec<Key> = (0..world.pick(&[2, 4, 8])).map(|_| world.pick(&rows)).collect();
    bounds.sort();
    let pieces = bounds.chunks(2).map(|pair| Span::new(pair[0].clone(), pair[1].clone()));
    let taken = source.spans.intersect(&pieces.collect());
    (!taken.is_empty() && taken != source.spans).then_some(taken)
}
