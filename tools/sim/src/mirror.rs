//! A job that logs the feed of the accounts and the counters, while it is paused, resumed and taken over.
//!
//! **The log has every version once**: its windows follow each other without a gap, each change replaces what the one
//! before it has written, and the accounts have their sum after each timestamp.

use crate::clients::Clients;
use crate::workload::{bank, counter, number, parse, row_key, table};
use base::codec::put_i64;
use base::layout::{PRIMARY_INDEX, index_prefix};
use base::{BoxFuture, Key, KvError, Timestamp};
use catalog::UnknownFields;
use catalog::record::{get_field, record};
use catalog::wire::Wire;
use jobs::{Claim, Job, JobError, JobResult, Order, Runner, Worker, protection, rows};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;
use txn::{Isolation, TxnClient, TxnScan};

const KIND: &str = "mirror";
const WINDOWS: u32 = 120;
const CHANGES: u32 = 121;

/// A window fits into a transaction of the smallest limits.
const WINDOW_MILLIS: u64 = 2_000;

/// How long the job may take to catch up when all is well.
const CATCHING_UP: Duration = Duration::from_secs(120);

#[derive(Clone, Debug, Default, PartialEq)]
struct Logged {
    ts: Timestamp,
    key: Key,
    value: Option<bytes::Bytes>,
    previous: Option<bytes::Bytes>,
    unknown: UnknownFields,
}
record!(Logged { 1: ts, 2: key, 3: value, 4: previous });

/// The job runner of a node without SQL.
pub(crate) fn runner(client: TxnClient) -> Arc<Runner> {
    let runner = Runner::new(client);
    runner.register(KIND, Arc::new(Mirror));
    runner
}

struct Mirror;

impl Worker for Mirror {
    fn run(&self, claim: Claim) -> BoxFuture<'static, JobResult<()>> {
        Box::pin(async move {
            let mut after: Timestamp = claim.job.checkpoint()?;
            loop {
                let upto = claim
                    .client
                    .now()
                    .await?
                    .min(Timestamp::new(after.millis() + WINDOW_MILLIS, 0));
                log_window(&claim, after, upto).await?;
                protection::protect(&claim.client, claim.job.id, upto).await?;
                if upto.millis() < after.millis() + WINDOW_MILLIS {
                    claim.client.clock().sleep(Duration::from_millis(100)).await;
                }
                after = upto;
            }
        })
    }
}

fn log_key(table: u32, ts: Timestamp, rest: &[u8]) -> Key {
    let mut key = index_prefix(table, PRIMARY_INDEX);
    put_i64(&mut key, ts.0 as i64);
    [&key, rest].concat().into()
}

async fn log_window(claim: &Claim, after: Timestamp, upto: Timestamp) -> JobResult<()> {
    let spans = vec![table(bank::TABLE), table(counter::TABLE)];
    let mut feed = claim.client.feed(spans, after, upto).with_previous().with_pages_of(200);
    let mut txn = rows::begin(&claim.client);
    while let Some(page) = feed.next().await? {
        for change in page {
            let (value, previous) =
                (change.value.map(|blob| blob.0), change.previous.map(|blob| blob.0));
            let logged =
                Logged { ts: change.ts, key: change.key, value, previous, ..Logged::default() };
            txn.put_unconditional(log_key(CHANGES, logged.ts, &logged.key), logged.to_bytes());
        }
    }

    txn.put_unconditional(log_key(WINDOWS, upto, &[]), (after, upto).to_bytes());
    claim.save_in(&mut txn, |job| job.checkpoint = upto.to_bytes()).await?;
    txn.commit().await?;
    Ok(())
}

/// Does something on some node. `None` if the node has died.
async fn ask<T: Send + 'static, F: Future<Output = JobResult<T>> + Send + 'static>(
    clients: &Clients,
    work: impl FnOnce(TxnClient) -> F,
) -> Option<JobResult<T>> {
    let answer = clients.through_some_node(|client| {
        let work = work(client);
        Box::pin(async { Ok::<_, KvError>(work.await) })
    });
    answer.await?.ok()
}

/// Makes the job before any client works, and answers its id.
pub(crate) async fn begin(clients: Clients) -> u64 {
    let create = async |client: TxnClient| {
        if let Some(job) = rows::active(&client).await?.first() {
            return protection::protect(&client, job.id, job.checkpoint()?)
                .await
                .map(|()| job.id)
                .map_err(JobError::Kv);
        }

        let mut txn = rows::begin(&client);
        let job = Job {
            kind: KIND.to_owned(),
            checkpoint: client.now().await?.to_bytes(),
            ..Job::default()
        };
        jobs::create(&client, &mut txn, job).await?;
        txn.commit().await?;
        Err(JobError::Lost)
    };
    loop {
        if let Some(Ok(id)) = ask(&clients, create).await {
            return id;
        }
    }
}

/// Answers the checkpoint that the order has met.
async fn give(clients: &Clients, id: u64, order: Order) -> Option<bytes::Bytes> {
    let give = async move |client: TxnClient| {
        let (mut txn, mut checkpoint) = (rows::begin(&client), bytes::Bytes::new());
        let keep = |job: &mut Job| {
            checkpoint = job.checkpoint.clone();
            Ok(())
        };
        jobs::give(&client, &mut txn, id, order, keep).await?;
        txn.commit().await?;
        Ok(checkpoint)
    };
    ask(clients, give).await?.ok()
}

/// Gives an order until it is taken, in a calm cluster.
pub(crate) async fn insist(clients: &Clients, id: Option<u64>, order: Order) {
    while let Some(id) = id
        && give(clients, id, order).await.is_none()
    {
        clients.world().sleep(Duration::from_millis(200)).await;
    }
}

/// Pauses the job now and then, often for longer than history is kept.
pub(crate) async fn disturb(clients: Clients, id: u64, end: u64) {
    // The final checks pause the job too, so they wait for this.
    clients.running.fetch_add(1, Ordering::Relaxed);
    let world = clients.world().clone();
    while world.now() < end {
        world.sleep(world.between(Duration::ZERO, Duration::from_secs(6))).await;
        let paused = if world.chance(0.4) { give(&clients, id, Order::Pause).await } else { None };
        if paused.is_some() {
            world.sleep(world.between(Duration::ZERO, Duration::from_secs(9))).await;
        }

        let resumed = give(&clients, id, Order::Resume).await;
        if paused.zip(resumed).is_some_and(|(paused, resumed)| paused != resumed) {
            clients.violation("a paused job has committed".into());
        }
    }
    clients.running.fetch_sub(1, Ordering::Relaxed);
}

/// No client works any more. A commit that was under way may still come, so a difference has to last.
pub(crate) async fn check_at_end(clients: Clients, id: u64) {
    let (world, mut wrong) = (clients.world().clone(), "the mirror was never read".to_owned());
    let end = world.now() + CATCHING_UP.as_nanos() as u64;
    while world.now() < end {
        match ask(&clients, move |client| compare(client, id)).await {
            Some(Ok(None)) => return clients.model.count("mirror", crate::Fate::Done),
            Some(Ok(Some(found))) => wrong = found,
            Some(Err(JobError::Lost)) => _ = give(&clients, id, Order::Resume).await,
            _ => {}
        }
        world.sleep(Duration::from_secs(2)).await;
    }
    clients.violation(wrong);
}

/// What is wrong. [`JobError::Lost`] if the job is paused.
async fn compare(client: TxnClient, id: u64) -> JobResult<Option<String>> {
    match rows::find(&client, id).await? {
        Some(job) if job.state == jobs::JobState::Paused => return Err(JobError::Lost),
        Some(job) if job.state != jobs::JobState::Running => {
            return Ok(Some(format!("the mirror has ended: {:?}", job.error)));
        }
        _ => {}
    }
    let windows: Vec<(Timestamp, Timestamp)> = rows::scan(&client, table(WINDOWS)).await?;
    if let Some(pair) = windows.windows(2).find(|pair| pair[0].1 != pair[1].0) {
        return Ok(Some(format!("windows of the mirror do not meet: {pair:?}")));
    }

    let mut txn = client.begin(Isolation::RepeatableRead, true);
    let mut read = [Vec::new(), Vec::new(), Vec::new()];
    for (rows, own) in read.iter_mut().zip([CHANGES, bank::TABLE, counter::TABLE]) {
        let mut next = Some(table(own));
        while let Some(span) = next {
            let page = txn.scan(TxnScan::forward(span)).await?;
            rows.extend(page.rows.iter().map(|(key, value)| (key.clone(), value.clone())));
            next = page.resume;
        }
    }

    let log: Vec<Logged> =
        read[0].iter().map(|(_, value)| get_field(value)).collect::<Result<_, _>>()?;
    let present = read[1..].concat().into_iter().collect();
    Ok(replay(&log)
        .and_then(|state| {
            if state == present { Ok(()) } else { Err("the mirror differs from the rows".into()) }
        })
        .err())
}

fn replay(log: &[Logged]) -> Result<BTreeMap<Key, bytes::Bytes>, String> {
    let accounts = || (0..bank::ACCOUNTS).map(|account| row_key(bank::TABLE, account));
    let mut state: BTreeMap<_, _> = accounts().map(|key| (key, number(bank::OPENING))).collect();

    for commit in log.chunk_by(|a, b| a.ts == b.ts) {
        for Logged { ts, key, value, previous, .. } in commit {
            if state.insert(key.clone(), value.clone().unwrap_or_default()) != *previous {
                return Err(format!("the feed has missed a version of {key:?} before {ts:?}"));
            }
        }
        if accounts().map(|key| parse(&state[&key])).sum::<i64>()
            != i64::from(bank::ACCOUNTS) * bank::OPENING
        {
            return Err(format!("the feed has a part of the transaction at {:?}", commit[0].ts));
        }
    }
    Ok(state)
}
