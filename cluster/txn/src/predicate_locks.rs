//! Predicate locks, for exclusion constraints: locks on values, which conflict by rules that only the caller knows.
//!
//! ```text
//! group                          all values of the group
//! group | 0 | 0 | value | txn    one value
//! group | 0 | 1                  the turn of a request that has met a conflict before
//! ```
//!
//! A transaction locks the keys of its values, and then lists those of the others. **So of two transactions one sees the
//! other's lock, or that one has ended.** The commit checks that no lock was lost. A request that meets a conflict is
//! withdrawn before it waits, so it takes no part in a cycle. Its repetitions take turns, or two could meet for ever.

use crate::txn::Txn;
use base::api::lock::{LockStrength, LockWait};
use base::codec::to_message;
use base::zoo::Bug;
use base::{BoxFuture, Key, KvResult, Span};
use bytes::Bytes;
use std::collections::{BTreeMap, BTreeSet};

const VALUE: [u8; 2] = [0, 0];
const TURN: [u8; 2] = [0, 1];

/// Lock escalation: with each so many values of a group, a transaction takes all of it if that needs no wait.
const ESCALATION_STEP: usize = 1_024;

/// With more values, or a larger one, it waits for the whole group: each value is compared with each foreign one.
const VALUES_MAX: usize = 8 * ESCALATION_STEP;
const VALUE_BYTES_MAX: usize = 2 << 10;

/// Encoded values by their groups. Those of different groups never conflict.
pub type Predicates = BTreeMap<Key, Vec<Vec<u8>>>;

/// Locks that are taken, and have to be granted or withdrawn.
pub struct PredicateRequest {
    keys: BTreeSet<Key>,
    turns: BTreeSet<Key>,
    mark: usize,
    /// What others hold in the same groups.
    pub foreign: Vec<ForeignPredicate>,
}

/// A predicate lock of another transaction.
pub struct ForeignPredicate {
    /// For [`PredicateRequest::take`].
    pub key: Key,
    pub group: Key,
    /// Begins with its value. `None` if it conflicts in any case, because one side has the whole group.
    pub value: Option<Bytes>,
}

impl PredicateRequest {
    /// Takes the locks that the transaction lacks. `conflict`: the foreign lock for which an earlier request was
    /// withdrawn, and which it waits for first.
    #[inline(never)]
    pub fn take<'a>(
        txn: &'a mut Txn,
        wanted: &'a Predicates,
        conflict: Option<Key>,
    ) -> BoxFuture<'a, KvResult<PredicateRequest>> {
        Box::pin(async move {
            let is_repeated = conflict.is_some();
            if let Some(key) = conflict {
                txn.await_unlock(key).await?;
            }

            let (own, mark) = (to_message(&txn.ensure_id().await?), txn.locks.mark());
            let (mut keys, mut groups) = (BTreeSet::new(), Vec::new());
            for (group, values) in wanted {
                if txn.is_granted(group) {
                    continue;
                }
                let key_of = |value: &Vec<u8>| {
                    Key::from([&group[..], &VALUE, &value[..], &own[..]].concat())
                };
                let new: Vec<Key> =
                    values.iter().map(key_of).filter(|key| !txn.is_granted(key)).collect();
                let held = txn.locks.count_in(&span_of(group));
                let total = held + new.len();

                // Without a lock in the group, the wait for all of it holds nobody up.
                let is_step = total / ESCALATION_STEP > held / ESCALATION_STEP;
                let takes_all = total > VALUES_MAX
                    || values.iter().any(|value| value.len() > VALUE_BYTES_MAX)
                    || is_step
                        && (held == 0
                            || !is_repeated
                                && txn.list_locks(vec![span_of(group)]).await?.is_empty());
                if !new.is_empty() {
                    keys.extend(if takes_all { vec![group.clone()] } else { new });
                    groups.push(group);
                }
            }

            let turns: BTreeSet<Key> =
                groups.iter().filter(|_| is_repeated).map(|group| span_of(group).end).collect();
            txn.lock_newest(
                keys.union(&turns).cloned().collect(),
                LockStrength::Exclusive,
                LockWait::Block,
            )
            .await?;
            let foreign = txn.foreign_predicates(&groups, &keys).await?;
            Ok(PredicateRequest { keys, turns, mark, foreign })
        })
    }

    /// None of the foreign locks conflicts. From here on the commit rests on the request's.
    pub async fn grant(&self, txn: &mut Txn) {
        if !Bug::PredicateLockNotChecked.is_planted() {
            self.keys.iter().for_each(|key| txn.locks.need(key));
        }
        if !self.turns.is_empty() {
            txn.unlock_since(self.mark, &|key| self.turns.contains(key)).await;
        }
    }

    pub async fn withdraw(&self, txn: &mut Txn) {
        let is_own = |key: &Key| self.keys.contains(key) || self.turns.contains(key);
        txn.unlock_since(self.mark, &is_own).await;
    }
}

impl Txn {
    fn is_granted(&self, key: &Key) -> bool {
        self.locks.get(key).is_some_and(|held| held.is_needed)
    }

    async fn foreign_predicates(
        &self,
        groups: &[&Key],
        own: &BTreeSet<Key>,
    ) -> KvResult<Vec<ForeignPredicate>> {
        if groups.is_empty() {
            return Ok(Vec::new());
        }

        let mut found = Vec::new();
        for lock in self.list_locks(groups.iter().map(|group| span_of(group)).collect()).await? {
            let group = groups[groups.partition_point(|group| **group <= lock.key) - 1];
            let is_value = lock.key != *group && !own.contains(group);
            let value = is_value.then(|| lock.key.0.slice(group.len() + VALUE.len()..));
            found.push(ForeignPredicate { key: lock.key, group: group.clone(), value });
        }
        Ok(found)
    }
}

/// The locks on a group and on its values. The entries of an index that begin alike go on with a higher byte.
fn span_of(group: &Key) -> Span {
    Span::new(group.clone(), [&group[..], &TURN].concat().into())
}
