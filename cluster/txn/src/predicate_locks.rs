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
use base::{BoxFuture, Key, KvResult, Span, Version};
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
    /// For [`Txn::await_unlock`].
    pub key: Key,
    pub group: Key,
    /// Begins with its value. `None` if it conflicts in any case, because one side has the whole group.
    pub value: Option<Bytes>,
}

impl Txn {
    /// Takes the locks that the transaction lacks. `is_repeated`: an earlier request for them was withdrawn.
    #[inline(never)]
    pub fn request_predicates<'a>(
        &'a mut self,
        wanted: &'a Predicates,
        is_repeated: bool,
    ) -> BoxFuture<'a, KvResult<PredicateRequest>> {
        Box::pin(async move {
            let (own, mark) = (to_message(&self.ensure_id().await?), self.locks.mark());
            let (mut keys, mut groups) = (BTreeSet::new(), Vec::new());
            for (group, values) in wanted {
                if self.is_granted(group) {
                    continue;
                }
                let key_of = |value: &Vec<u8>| {
                    Key::from([&group[..], &VALUE, &value[..], &own[..]].concat())
                };
                let new: Vec<Key> =
                    values.iter().map(key_of).filter(|key| !self.is_granted(key)).collect();
                let held = self.locks.count_in(&span_of(group));
                let total = held + new.len();

                // Without a lock in the group, the wait for all of it holds nobody up.
                let is_step = total / ESCALATION_STEP > held / ESCALATION_STEP;
                let takes_all = !self.can_list_locks()
                    || total > VALUES_MAX
                    || values.iter().any(|value| value.len() > VALUE_BYTES_MAX)
                    || is_step
                        && (held == 0
                            || !is_repeated
                                && self.list_locks(vec![span_of(group)]).await?.is_empty());
                if !new.is_empty() {
                    keys.extend(if takes_all { vec![group.clone()] } else { new });
                    groups.push(group);
                }
            }

            let turns: BTreeSet<Key> =
                groups.iter().filter(|_| is_repeated).map(|group| span_of(group).end).collect();
            self.lock_newest(
                keys.union(&turns).cloned().collect(),
                LockStrength::Exclusive,
                LockWait::Block,
            )
            .await?;
            let foreign = self.foreign_predicates(&groups, &keys).await?;
            Ok(PredicateRequest { keys, turns, mark, foreign })
        })
    }

    /// None of the foreign locks conflicts. From here on the commit rests on the request's.
    pub async fn grant_predicates(&mut self, request: &PredicateRequest) {
        if !Bug::PredicateLockNotChecked.is_planted() {
            request.keys.iter().for_each(|key| self.locks.need(key));
        }
        if !request.turns.is_empty() {
            self.unlock_since(request.mark, &|key| request.turns.contains(key)).await;
        }
    }

    pub async fn withdraw_predicates(&mut self, request: &PredicateRequest) {
        self.unlock_since(request.mark, &|key| {
            request.keys.contains(key) || request.turns.contains(key)
        })
        .await;
    }

    fn is_granted(&self, key: &Key) -> bool {
        self.locks.get(key).is_some_and(|held| held.is_needed)
    }

    async fn foreign_predicates(
        &self,
        groups: &[&Key],
        own: &BTreeSet<Key>,
    ) -> KvResult<Vec<ForeignPredicate>> {
        if groups.is_empty() || !self.may_meet_values().await? {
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

    /// Under an older cluster version all lock whole groups. But other nodes may have heard of the upgrade already.
    async fn may_meet_values(&self) -> KvResult<bool> {
        self.core.is_active_anywhere(Version::LISTED_LOCKS).await
    }
}

/// The locks on a group and on its values. The entries of an index that begin alike go on with a higher byte.
fn span_of(group: &Key) -> Span {
    Span::new(group.clone(), [&group[..], &TURN].concat().into())
}
