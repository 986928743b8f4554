//! Sends many keys to many ranges: groups them by range, sends the groups in parallel, and groups
//! them again where ranges have changed.

use crate::backoff::Backoff;
use crate::client::Core;
use crate::router::Route;
use crate::sender::{Attempt, Failed, SendOptions, Sent};
use base::api::RangeOp;
use base::{Key, KvError, KvResult, RangeId};
use futures::future::{join, ready};
use futures::stream::{FuturesUnordered, StreamExt};
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::sync::Arc;

/// A large transaction is divided into commands of this size.
const CHUNK_BYTES: usize = 1 << 20;
/// Most bytes of one transaction in flight. Writes of others wait behind no more than this.
const IN_FLIGHT_BYTES: usize = 4 << 20;

/// An item that is sent to the range of its key.
pub(crate) trait Routed: Clone + Send + Sync {
    /// Each leaves an intent. Short commits wait while a command with many of them is applied.
    const IS_INTENT: bool = false;

    fn key(&self) -> &Key;
    /// Rough size in a command.
    fn size(&self) -> usize;
}

impl Routed for Key {
    fn key(&self) -> &Key {
        self
    }
    fn size(&self) -> usize {
        self.len()
    }
}

/// By reference, so that a large transaction is not copied in order to group it.
impl Routed for &base::api::Write {
    const IS_INTENT: bool = true;

    fn key(&self) -> &Key {
        &self.key
    }
    fn size(&self) -> usize {
        let value = match &self.op {
            base::api::WriteOp::Put(value) => value.len(),
            base::api::WriteOp::Delete | base::api::WriteOp::Check => 0,
        };
        self.key.len() + value + 16
    }
}

/// The result of all parts.
pub(crate) struct Scattered<T> {
    /// Parts that were answered.
    pub(crate) parts: Vec<(Vec<T>, Sent)>,
    /// The first error that ended the operation. The parts above have been answered all the same.
    pub(crate) error: Option<KvError>,
    /// True when a part without an answer may have taken effect.
    pub(crate) maybe_done: bool,
}

impl<T> Scattered<T> {
    /// All parts, or the error.
    pub(crate) fn complete(self) -> KvResult<Vec<(Vec<T>, Sent)>> {
        match self.error {
            Some(error) => Err(error),
            None => Ok(self.parts),
        }
    }
}

/// A part, and what its range has answered.
type PartResult<T> = (Vec<T>, Result<Sent, Failed>);

/// Joins the runs of each range. Items keep their order, and ranges come in the order of their first runs.
pub(crate) fn by_range<T>(runs: Vec<(Arc<Route>, Vec<T>)>) -> Vec<(Arc<Route>, Vec<T>)> {
    if runs.len() < 2 {
        return runs;
    }
    let mut groups: Vec<(Arc<Route>, Vec<T>)> = Vec::new();
    let mut places = BTreeMap::new();

    // The cache may have changed between two runs.
    for (route, mut items) in runs {
        let place =
            *places.entry((route.descriptor.range, route.descriptor.epoch)).or_insert(groups.len());
        match groups.get_mut(place) {
            Some((_, group)) => group.append(&mut items),
            None => groups.push((route, items)),
        }
    }
    groups
}

impl Core {
    /// Groups sorted items by range. The keys of different groups may interleave.
    pub(crate) async fn cut<T: Routed>(
        &self,
        items: Vec<T>,
    ) -> KvResult<Vec<(Arc<Route>, Vec<T>)>> {
        self.runs(items).await.map(by_range)
    }

    /// True if all items go to one range.
    pub(crate) async fn are_in_one_range<T: Routed>(&self, items: &[T]) -> KvResult<bool> {
        let [first, _, ..] = items else { return Ok(true) };
        let route = self.router.lookup(first.key()).await?;
        Ok(route.descriptor.spans.contains_all(items.iter().map(T::key)))
    }

    /// Cuts sorted items wherever their range changes. The runs are in key order.
    pub(crate) async fn runs<T: Routed>(
        &self,
        items: Vec<T>,
    ) -> KvResult<Vec<(Arc<Route>, Vec<T>)>> {
        let mut groups: Vec<(Arc<Route>, Vec<T>)> = Vec::new();
        let mut items = items.into_iter();
        while let Some(first) = items.as_slice().first() {
            let route = self.router.lookup(first.key()).await?;
            let count = {
                let mut contains = route.descriptor.spans.membership();
                1 + items.as_slice()[1..].iter().take_while(|item| contains(item.key())).count()
            };

            // The last run takes over the memory of the list, and mostly it is the only one.
            if count == items.len() {
                groups.push((route, items.collect()));
                break;
            }
            groups.push((route, items.by_ref().take(count).collect()));
        }
        Ok(groups)
    }

    /// Sends sorted items to their ranges, in commands of limited size. If the bounds of ranges
    /// change, it sends the affected items again, until every item has an answer or one has failed.
    /// The operation must allow being sent twice.
    pub(crate) async fn scatter<T: Routed>(
        &self,
        items: Vec<T>,
        sending: SendOptions,
        make: impl Fn(&[T], Attempt) -> RangeOp + Sync,
    ) -> Scattered<T> {
        let mut all = Scattered { parts: Vec::new(), error: None, maybe_done: false };
        let mut pending = items;
        let mut backoff = Backoff::default();
        loop {
            let mut groups = match self.runs(std::mem::take(&mut pending)).await {
                Ok(runs) if sending.in_key_order => self.chunk(runs, sending),
                Ok(runs) => self.chunk(by_range(runs), sending),
                Err(error) => {
                    all.error = Some(error);
                    return all;
                }
            };

            if sending.in_key_order && groups.len() > 1 {
                pending.extend(groups.drain(1..).flat_map(|(_, part)| part));
            }
            let unsent = pending.len();

            for (part, result) in self.send_groups(groups, sending, &make).await {
                match result {
                    Ok(sent) => all.parts.push((part, sent)),
                    Err(Failed::Recut { maybe_done }) => {
                        all.maybe_done |= maybe_done;

                        // The next round groups these items by the new bounds.
                        pending.extend(part);
                    }
                    Err(Failed::Error { error, maybe_done }) => {
                        all.maybe_done |= maybe_done;

                        // The first error is the cause. Others often follow from it.
                        all.error.get_or_insert(error);
                    }
                }
            }

            if pending.is_empty() || all.error.is_some() {
                return all;
            }
            if pending.len() == unsent {
                continue;
            }

            pending.sort_by(|a, b| a.key().cmp(b.key()));
            if let Err(error) = backoff.recut(&self.env).await {
                all.error = Some(error);
                return all;
            }
        }
    }

    /// Sends the groups in parallel.
    async fn send_groups<T: Routed>(
        &self,
        mut groups: Vec<(Arc<Route>, Vec<T>)>,
        sending: SendOptions,
        make: &(impl Fn(&[T], Attempt) -> RangeOp + Sync),
    ) -> Vec<PartResult<T>> {
        if groups.len() == 1
            && let Some((route, part)) = groups.pop()
        {
            let result = self.send(route, sending, |attempt| make(&part, attempt)).await;
            return vec![(part, result)];
        }

        // If the groups are large, fewer are sent at once. That bounds the memory for their requests.
        let largest = groups.iter().map(|(_, part)| bytes(part)).max().unwrap_or(0);
        let at_once = IN_FLIGHT_BYTES / largest.max(1);

        let given_up = Mutex::new(BTreeMap::<RangeId, KvError>::new());
        let sends = groups.into_iter().map(|(route, part)| {
            let (range, given_up) = (route.descriptor.range, &given_up);
            async move {
                // If a range has failed for one part, it would fail for the others too, each after
                // the same long wait. And usually no part has a use without the others.
                let is_in_vain = |failed: RangeId| failed == range || !sending.in_each_range;
                let known = {
                    let given_up = given_up.lock();
                    given_up.iter().find(|(failed, _)| is_in_vain(**failed)).map(|(_, e)| e.clone())
                };
                if let Some(error) = known {
                    return (part, Err(Failed::Error { error, maybe_done: false }));
                }
                let result = self.send(route, sending, |attempt| make(&part, attempt)).await;
                if let Err(Failed::Error { error, .. }) = &result {
                    given_up.lock().insert(range, error.clone());
                }
                (part, result)
            }
        });
        gather(sends.collect(), at_once.clamp(1, self.env.config.parallelism)).await
    }

    /// Divides groups that are too large for one command.
    fn chunk<T: Routed>(
        &self,
        groups: Vec<(Arc<Route>, Vec<T>)>,
        sending: SendOptions,
    ) -> Vec<(Arc<Route>, Vec<T>)> {
        let limit = self.env.config.command_bytes_max.min(CHUNK_BYTES);
        let intents_max =
            self.env.config.command_intents_max.div_ceil(1 + usize::from(sending.gives_way));
        let items_max = if T::IS_INTENT { intents_max } else { usize::MAX };
        let mut chunks = Vec::with_capacity(groups.len());
        for (route, group) in groups {
            if group.len() <= items_max && bytes(&group) <= limit {
                chunks.push((route, group));
                continue;
            }

            let mut chunk = Vec::new();
            let mut bytes = 0;
            for item in group {
                // A single item may be larger than the limit.
                if chunk.len() == items_max || bytes + item.size() > limit && !chunk.is_empty() {
                    chunks.push((route.clone(), std::mem::take(&mut chunk)));
                    bytes = 0;
                }
                bytes += item.size();
                chunk.push(item);
            }
            chunks.push((route, chunk));
        }
        chunks
    }
}

/// Runs so many sends at a time, and returns the answers in the order of the sends.
///
/// A deadlock ends the other sends. They may wait for locks for any time, and until the statement has
/// failed, the transaction keeps the locks that the rest of the cycle waits for.
async fn gather<T, F: Future<Output = PartResult<T>>>(
    sends: Vec<F>,
    at_once: usize,
) -> Vec<PartResult<T>> {
    let mut unsent = sends.into_iter().enumerate();
    let mut running = FuturesUnordered::new();
    let mut answers = BTreeMap::new();
    loop {
        for (place, send) in unsent.by_ref().take(at_once - running.len()) {
            running.push(join(ready(place), send));
        }
        let Some((place, answered)) = running.next().await else { break };

        // The sends that are dropped may have taken effect.
        let (_, result) = answers.entry(place).or_insert(answered);
        if let Err(Failed::Error { error: KvError::Deadlock { .. }, maybe_done }) = result {
            *maybe_done = true;
            break;
        }
    }
    answers.into_values().collect()
}

fn bytes<T: Routed>(items: &[T]) -> usize {
    items.iter().map(T::size).sum()
}
