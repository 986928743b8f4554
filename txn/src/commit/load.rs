//! Loading: many writes that are committed without a transaction that could read them back.
//!
//! Transactions that fill new storage write most of its keys this way. What makes them visible is the
//! commit of the descriptor that names the storage.

use super::job::CommitJob;
use super::stage::Stage;
use crate::client::TxnClient;
use crate::locks::LockSet;
use crate::read_set::ReadSet;
use crate::run_to_end::RunToEnd;
use crate::scatter::Routed;
use crate::spawned::Spawned;
use base::api::{Write, WriteCondition};
use base::{Key, KvError, KvResult, Timestamp};
use futures::stream::{StreamExt, TryStreamExt, iter};
use std::sync::Arc;

/// About how many bytes are committed together.
const CHUNK_BYTES: usize = 2 << 20;

/// Commits that are under way at the same time.
const COMMITS_AT_ONCE: usize = 3;

impl TxnClient {
    /// Commits these writes, in the order of their keys and in as many transactions as they need: after an
    /// error some of them may stay. `KeyExists` if one with the condition [`WriteCondition::Absent`] finds
    /// its key taken, by another one of them too.
    ///
    /// It works beside the caller, who may wait for the answer later.
    pub fn load(&self, writes: Vec<Write>) -> Spawned<()> {
        let client = self.clone();
        let work = async move {
            let commits = chunks(in_order(writes)?).into_iter().map(|chunk| client.commit(chunk));
            iter(commits).buffered(COMMITS_AT_ONCE).try_collect::<()>().await
        };
        Spawned::begin(&*self.core.env.clock, Box::pin(work))
    }

    /// Commits sorted writes. Once polled, the commit runs to its end even if the future is dropped.
    async fn commit(&self, writes: Vec<Write>) -> KvResult<()> {
        let core = &self.core;
        let txn = core.ids.next(&core.env).await?;
        let job = CommitJob {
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
            deadline: Timestamp::ZERO,
            is_staged: false,
            drawn: None,
        };

        // It goes on to its end even if the caller stops waiting.
        let done = RunToEnd::new(core.env.clock.clone(), Box::pin(job.run())).await;
        done.result.map(drop)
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
fn chunks(writes: Vec<Write>) -> Vec<Vec<Write>> {
    let (mut chunks, mut chunk, mut bytes) = (Vec::new(), Vec::new(), 0);
    for write in writes {
        bytes += (&write).size();
        chunk.push(write);
        if bytes >= CHUNK_BYTES {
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
        let cut = chunks(writes.clone());
        assert_eq!(cut.iter().map(Vec::len).collect::<Vec<_>>(), [2, 2, 1]);
        assert_eq!(cut.concat(), writes);
        assert!(chunks(Vec::new()).is_empty());
    }
}
