//! Loading: many writes that are committed without a transaction that could read them back.
//!
//! Transactions that fill new storage write most of its keys this way. What makes them visible is the
//! commit of the descriptor that names the storage.
//!
//! **Each commit of a load lies in one range.** So it needs no intents, and after a lost answer the same request finds
//! out what has happened. A load keeps asking for longer than a statement would: all of its work is at stake.

use super::job::{CommitJob, Step};
use super::one_phase::CommitTime;
use super::packed::{PackedOutcome, pack};
use super::stage::Stage;
use crate::client::TxnClient;
use crate::locks::LockSet;
use crate::read_set::ReadSet;
use crate::scatter::{Routed, by_range};
use crate::spawned::Spawned;
use base::api::{Write, WriteCondition};
use base::{Key, KvError, KvResult, MonoTime, Timestamp, TxnId};
use futures::future::try_join;
use futures::stream::{StreamExt, TryStreamExt, iter};
use std::sync::Arc;
use std::time::Duration;

/// About how many bytes are committed together.
const CHUNK_BYTES: usize = 2 << 20;

/// Commits that are under way at the same time.
const COMMITS_AT_ONCE: usize = 3;

/// A chunk is tried for so many times the usual limit of an outage.
pub(super) const OUTAGES_MAX: u32 = 6;
const RETRY_PAUSE: Duration = Duration::from_millis(20);

impl TxnClient {
    /// Commits these writes, in the order of their keys and in as many transactions as they need: after an
    /// error some of them may stay. `KeyExists` if one with the condition [`WriteCondition::Absent`] finds
    /// its key taken, by another one of them too.
    ///
    /// It works beside the caller, who may wait for the answer later.
    pub fn load(&self, writes: Vec<Write>) -> Spawned<()> {
        let client = self.clone();
        let writer = self.exclude_read_leases(writes.iter().map(|write| &write.key));
        let work = async move {
            let _writer = writer.await?;
            let limit = CHUNK_BYTES.min(client.core.env.config.command_bytes_max / 2);
            let commits =
                chunks(in_order(writes)?, limit).into_iter().map(|chunk| client.commit(chunk));
            iter(commits).buffered(COMMITS_AT_ONCE).try_collect::<()>().await
        };
        Spawned::begin(&*self.core.env.clock, Box::pin(work))
    }

    /// Commits sorted writes, range by range.
    pub(super) async fn commit(&self, mut writes: Vec<Write>) -> KvResult<()> {
        let env = &self.core.env;
        let end = env.clock.now() + env.config.outage * OUTAGES_MAX;
        loop {
            let mut runs = Vec::new();
            while let Some(last) = writes.last() {
                match self.core.router.lookup(&last.key).await {
                    Ok(route) => {
                        let is_foreign = |write: &Write| !route.descriptor.contains(&write.key);
                        let run = match writes.iter().rposition(is_foreign) {
                            None => std::mem::take(&mut writes),
                            Some(before) => writes.split_off(before + 1),
                        };
                        runs.push((route, run));
                    }
                    Err(error) => self.back_off(error, end).await?,
                }
            }

            runs.reverse();
            let commits: Vec<_> =
                by_range(runs).into_iter().map(|(_, part)| self.commit_part(part, end)).collect();
            writes = iter(commits).buffered(env.config.parallelism).try_concat().await?;
            if writes.is_empty() {
                return Ok(());
            }
            writes.sort_by(|a, b| a.key.cmp(&b.key));
            self.back_off(KvError::Unavailable("ranges keep changing".into()), end).await?;
        }
    }

    /// Commits writes that one range seems to hold. Returns them if that has not happened, and never will.
    async fn commit_part(&self, writes: Vec<Write>, end: MonoTime) -> KvResult<Vec<Write>> {
        // Below the safe point, a range could not tell the outcome of an earlier attempt.
        let (txn, pinned) = match try_join(self.core.ids.next(&self.core.env), self.pin_now()).await
        {
            Ok(begun) => begun,
            Err(error) => return self.back_off(error, end).await.map(|()| writes),
        };

        let attempt = (txn, pinned.ts());
        let Some((rows, empty_since)) = pack(&writes) else {
            return self.commit_as(attempt, writes, false, end).await;
        };
        match self.send_packed(attempt, rows, empty_since).await? {
            PackedOutcome::Written => Ok(Vec::new()),
            PackedOutcome::NotSent => Ok(writes),
            PackedOutcome::Unsettled => self.commit_as(attempt, writes, true, end).await,
        }
    }

    /// The same as a one-phase commit at a pinned timestamp.
    pub(super) async fn commit_as(
        &self,
        (txn, ts): (TxnId, Timestamp),
        writes: Vec<Write>,
        mut is_retry: bool,
        end: MonoTime,
    ) -> KvResult<Vec<Write>> {
        let mut job = self.job(txn, writes);
        loop {
            let step = match self.core.router.lookup(&job.writes[0].key).await {
                Ok(route) => job.one_phase(route, CommitTime::Drawn(ts), is_retry).await,
                Err(error) => Err(error),
            };

            match step {
                Ok(Some(Step::Committed(_))) => return Ok(Vec::new()),
                Ok(Some(Step::TooLate) | None) => return Ok(job.writes),
                Err(error) => {
                    is_retry |= error.is_ambiguous();
                    self.back_off(error, end).await?;
                }
            }
        }
    }

    /// Pauses after an error that may pass. In the end the load has failed, whatever became of its last commit.
    pub(super) async fn back_off(&self, error: KvError, end: MonoTime) -> KvResult<()> {
        let (KvError::Unavailable(why) | KvError::Ambiguous(why)) = error else {
            return Err(error);
        };
        if self.clock().now() >= end {
            return Err(KvError::Unavailable(why));
        }
        self.clock().sleep(RETRY_PAUSE).await;
        Ok(())
    }

    fn job(&self, txn: TxnId, writes: Vec<Write>) -> CommitJob {
        let core = &self.core;
        CommitJob {
            core: core.clone(),
            txn,
            writes,
            reads: ReadSet::default(),
            read_ts: Timestamp::ZERO,
            is_exact: false,
            locks: LockSet::default(),
            wait: core.env.config.outage,

            spilled: None,
            has_intents: false,
            begun: None,
            stage: Arc::new(Stage::default()),
            lease: None,
            deadline: Timestamp::MAX,
            is_staged: false,
            receipt: None,
            is_prewritten: false,
            gives_way: false,
            chunk_waiter: None,
        }
    }
}

/// Sorts writes by their keys and leaves one of each key, the last one. Two that both need the key to be
/// absent contradict each other.
pub(super) fn in_order(writes: Vec<Write>) -> KvResult<Vec<Write>> {
    // Rows often come in this order.
    if writes.is_sorted_by(|a, b| a.key < b.key) {
        return Ok(writes);
    }
    let mut writes = sorted(writes);

    let mut twice = None;
    writes.dedup_by(|later, kept| {
        if later.key != kept.key {
            return false;
        }
        if later.condition == WriteCondition::Absent {
            twice.get_or_insert_with(|| later.key.clone());
        }
        std::mem::swap(later, kept);
        true
    });
    match twice {
        Some(key) => Err(KvError::KeyExists { key }),
        None => Ok(writes),
    }
}

/// Sorts writes by their keys; those of one key keep their order. The keys of an index begin alike, and lie all over
/// the memory: the eight bytes behind their common beginning mostly tell them apart, without a look at the keys.
fn sorted(writes: Vec<Write>) -> Vec<Write> {
    let Some(first) = writes.first().map(|write| write.key.clone()) else { return writes };
    let same = |key: &Key| first.iter().zip(key.iter()).take_while(|(a, b)| a == b).count();
    let common = writes.iter().map(|write| same(&write.key)).min().unwrap_or(0);

    let place = |(at, write): (usize, &Write)| (head(&write.key[common..]), at);
    let mut places: Vec<(u64, usize)> = writes.iter().enumerate().map(place).collect();
    places.sort_unstable_by(|(head, at), (other_head, other)| {
        let keys = || writes[*at].key.cmp(&writes[*other].key);
        head.cmp(other_head).then_with(keys).then(at.cmp(other))
    });

    let mut writes: Vec<Option<Write>> = writes.into_iter().map(Some).collect();
    places.into_iter().filter_map(|(_, at)| writes[at].take()).collect()
}

/// The first eight bytes as a number that orders as they do.
fn head(bytes: &[u8]) -> u64 {
    let mut wide = [0; 8];
    wide.iter_mut().zip(bytes).for_each(|(to, from)| *to = *from);
    u64::from_be_bytes(wide)
}

/// Cuts writes into what is committed together.
fn chunks(writes: Vec<Write>, limit: usize) -> Vec<Vec<Write>> {
    let (mut chunks, mut chunk, mut bytes) = (Vec::new(), Vec::new(), 0);
    for write in writes {
        // A command has room for a large row only if that is alone.
        if (&write).size() > limit && !chunk.is_empty() {
            chunks.push(std::mem::take(&mut chunk));
        }
        bytes += (&write).size();
        chunk.push(write);
        if bytes >= limit {
            chunks.push(std::mem::take(&mut chunk));
            bytes = 0;
        }
    }
    chunks.extend(Some(chunk).filter(|rest| !rest.is_empty()));
    chunks
}

#[cfg(test)]
mod tests {
    use super::*;
    use base::api::WriteOp;

    fn write(key: &str, value: &[u8], condition: WriteCondition) -> Write {
        let (key, op) = (Key::copy_from(key.as_bytes()), WriteOp::Put(value.to_vec().into()));
        Write { key, op, condition }
    }

    #[test]
    fn a_key_is_written_once() {
        let any = WriteCondition::NotNewerThan(Timestamp::MAX);
        let writes = vec![write("b", b"1", any), write("a", b"2", any), write("b", b"3", any)];
        assert_eq!(in_order(writes), Ok(vec![write("a", b"2", any), write("b", b"3", any)]));

        let absent = WriteCondition::Absent;
        let writes = vec![write("a", b"1", absent), write("a", b"2", absent)];
        assert_eq!(in_order(writes), Err(KvError::KeyExists { key: Key::copy_from(b"a") }));
    }

    #[test]
    fn keys_of_all_lengths_are_sorted() {
        let any = WriteCondition::NotNewerThan(Timestamp::MAX);
        let number = |n: u32| n.wrapping_mul(2_654_435_761) >> 20;
        let name = |n| format!("key{}{}", "a".repeat(number(n) as usize % 12), number(n + 1) % 7);
        let values = |n: u32| write(&name(n), &n.to_be_bytes(), any);
        let mut expected: Vec<Write> = (0..3_000).map(values).collect();
        let found = sorted(expected.clone());
        expected.sort_by(|a, b| a.key.cmp(&b.key));
        assert_eq!(found, expected);
        assert_eq!(sorted(Vec::new()), []);
    }

    #[test]
    fn chunks_hold_all_writes_in_order() {
        let value = vec![7; CHUNK_BYTES / 2];
        let names = ["a", "b", "c", "d", "e"];
        let writes = names.map(|name| write(name, &value, WriteCondition::Absent)).to_vec();
        let cut = chunks(writes.clone(), CHUNK_BYTES);
        assert_eq!(cut.iter().map(Vec::len).collect::<Vec<_>>(), [2, 2, 1]);
        assert_eq!(cut.concat(), writes);
        assert!(chunks(Vec::new(), CHUNK_BYTES).is_empty());
    }
}
