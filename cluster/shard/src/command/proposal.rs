//! Replicates the result of an evaluated request.
//!
//! **Latches are held until the outcome of the command is known**, even if the caller has stopped
//! waiting. If they were released earlier, a read could miss a write that then becomes visible
//! below the read's timestamp. So a proposal whose caller is dropped continues in the background.

use crate::call::View;
use crate::command::effects::Effects;
use crate::command::{Command, KeyChecks, Trigger};
use crate::replica::Replica;
use crate::replica::check_index::CheckId;
use base::codec::{Blob, Since};
use base::zoo::Bug;
use base::{BoxFuture, Clock, Key, KvError, KvResult, SpanSet, Timestamp, TxnId};
use futures::FutureExt;
use std::collections::BTreeMap;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::task::{Context, Poll};
use storage::mvcc::Intent;

/// The result of an evaluation: the writes, and what changes in the leader's memory when they are
/// applied.
#[derive(Default)]
pub(crate) struct Plan {
    pub(crate) effects: Effects,
    /// The highest timestamp among the effects.
    pub(crate) max_ts: Timestamp,
    pub(crate) trigger: Option<Trigger>,
    pub(crate) key_checks: KeyChecks,
    /// Number of keys that get an intent and had none.
    pub(crate) intents_added: usize,
    /// Number of intents that are removed.
    pub(crate) intents_removed: usize,
    /// What the effects leave of intents that transactions have shared.
    pub(crate) shared_intents: BTreeMap<Key, Option<Intent>>,
    /// The check intents that the range gains, and those that it loses.
    pub(crate) checks_added: Vec<CheckId>,
    pub(crate) checks_removed: Vec<CheckId>,
    /// The row locks that are released.
    pub(crate) unlock: Unlock,
    /// The rows, with their new values, whose locks [`Unlock::All`] may pass on before the command is applied.
    pub(crate) replaced: Vec<(Key, Blob)>,
    /// For a split: the remaining spans. Their intents must be counted again.
    pub(crate) shrunk_to: Option<SpanSet>,
}

impl Plan {
    /// A command that changes nothing but the range itself.
    pub(crate) fn of(trigger: Trigger) -> Plan {
        Plan { trigger: Some(trigger), ..Plan::default() }
    }

    /// Writes a check intent.
    pub(crate) fn add_check(&mut self, key: &Key, intent: &Intent) {
        self.effects.put_check_intent(key, intent);
        self.checks_added.push((key.clone(), intent.anchor.txn));
    }

    pub(crate) fn remove_check(&mut self, key: &Key, txn: TxnId) {
        self.effects.remove_check_intent(key, txn);
        self.checks_removed.push((key.clone(), txn));
    }

    /// Takes a transaction's part out of a stored intent, and returns it. One command may do so for several
    /// transactions.
    pub(crate) fn remove_part(&mut self, key: &Key, stored: &Intent, txn: TxnId) -> Option<Intent> {
        let intent = self.shared_intents.get(key).map_or(Some(stored), Option::as_ref)?;
        let (part, rest) = (intent.part_of(txn)?, intent.without(txn));
        match &rest {
            Some(rest) => self.effects.put_intent(key, rest),
            None => {
                self.effects.remove_intent(key);
                self.intents_removed += 1;
            }
        }
        self.shared_intents.insert(key.clone(), rest);
        Some(part)
    }
}

/// The row locks that are released when a command is applied.
#[derive(Default)]
pub(crate) enum Unlock {
    #[default]
    Nothing,
    /// All locks of the transaction in this range.
    All(TxnId),
    /// The locks of these transactions on these keys. Their intents are resolved.
    Keys(Vec<(TxnId, Vec<Key>)>),
}

/// Proposes a command and waits until it is applied. Holds `latches` until then.
pub(crate) async fn replicate<L: Send + 'static>(
    replica: &Arc<Replica>,
    view: &View,
    latches: L,
    mut plan: Plan,
) -> KvResult<()> {
    tracing::trace!(target: "statement", "proposal::replicate");
    replica.note_versions(&plan);
    replica.garbage.note(plan.effects.version_keys(), plan.max_ts);
    replica.journal.note(&plan.effects, plan.max_ts, || replica.env.clock.now());

    if let Some(resolution) = plan.effects.take_resolution() {
        assert!(plan.trigger.is_none(), "a command has one trigger");
        plan.trigger = Some(resolution);
    }

    let (term, added) = (view.term, plan.intents_added);
    let command = Command {
        epoch: view.descriptor.epoch,
        term,
        max_ts: plan.max_ts,
        effects: plan.effects.into_list(),
        checks: Since(plan.key_checks),
        trigger: plan.trigger,
    };
    replica.writes.fetch_add(1, Ordering::Relaxed);

    // Count the intents before they can become visible: the count must never be too low.
    if added > 0 {
        replica.intents.add(term, added);
    }
    let (mut checks_added, checks_removed) = (plan.checks_added, plan.checks_removed);
    // If the command fails, those that were stored before it have to stay in the list.
    let knows_stored = replica.checks.is_complete();
    checks_added.retain(|(key, txn)| !replica.checks.contains(key, *txn));
    replica.checks.add(term, &checks_added);
    checks_added.retain(|_| knows_stored);

    let mut proposal = replica.replication.propose(command);
    let (removed, unlock, max_ts) = (plan.intents_removed, plan.unlock, plan.max_ts);
    let (shrunk_to, replaced) = (plan.shrunk_to, plan.replaced);
    if let (Unlock::All(txn), false) = (&unlock, replaced.is_empty()) {
        // A command that is refused at once keeps its locks for the next attempt.
        match (&mut proposal).now_or_never() {
            Some(result) => proposal = Box::pin(std::future::ready(result)),
            None => {
                let is_local = txn.coordinator() == replica.env.node
                    && !Bug::ProposalLeavesItsNode.is_planted();
                replica.with_locks(|locks| ((), locks.propose(*txn, is_local, max_ts, &replaced)));
            }
        }
    }

    let owner = Arc::clone(replica);
    let run = async move {
        let result = proposal.await;
        if !replaced.is_empty() {
            owner.locks().decide(&replaced);
        }
        match &result {
            Ok(()) => {
                owner.saw(max_ts);
                owner.intents.remove(term, removed);
                owner.checks.remove(term, &checks_removed);
                if let Some(spans) = &shrunk_to {
                    owner.checks.retain(term, spans);
                    if !owner.intents.is_zero(term) {
                        owner.intents.set(term, owner.count_intents(spans));
                    }
                }
            }
            // The intents may have been written, so the count stays.
            Err(KvError::Ambiguous(_)) => {}
            Err(_) => {
                owner.intents.remove(term, added);
                owner.checks.remove(term, &checks_added);
                if let Unlock::All(txn) = unlock {
                    Box::pin(forfeit_if_passed(&owner, txn, &replaced)).await;
                }
            }
        }

        // Release the latches first: a request that wakes up because of the locks needs them.
        drop(latches);
        if result.is_ok() {
            finish(&owner, unlock);
        }

        result
    };

    Detached { future: Some(Box::pin(run)), clock: Arc::clone(&replica.env.clock) }.await
}

/// A commit was refused. If it has passed locks on already, they are lost once its latches are released.
async fn forfeit_if_passed(replica: &Replica, txn: TxnId, rows: &[(Key, Blob)]) {
    if rows.iter().any(|(key, _)| replica.locks().strength_of(key, txn).is_none())
        && let Err(error) = replica.evict(txn.coordinator(), Some(txn)).await
    {
        tracing::debug!(%txn, %error, "a refused commit has no forfeit");
    }
}

/// Releases locks, and wakes requests that wait for resolved intents.
fn finish(replica: &Replica, unlock: Unlock) {
    match unlock {
        Unlock::Nothing => {}
        Unlock::All(txn) => replica.end_locks(txn, None),
        Unlock::Keys(resolved) => {
            for (txn, keys) in resolved {
                replica.end_locks(txn, Some(&keys));
                replica.resolved(txn);
            }
        }
    }
}

/// A future that continues in the background if it is dropped.
struct Detached {
    future: Option<BoxFuture<'static, KvResult<()>>>,
    clock: Arc<dyn Clock>,
}

impl Future for Detached {
    type Output = KvResult<()>;

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Self::Output> {
        let Some(future) = &mut self.future else {
            return Poll::Ready(Err(KvError::Fatal("proposal polled after its end".into())));
        };
        let result = future.as_mut().poll(cx);
        if result.is_ready() {
            self.future = None;
        }
        result
    }
}

impl Drop for Detached {
    fn drop(&mut self) {
        if let Some(future) = self.future.take() {
            self.clock.spawn(Box::pin(async move {
                // The caller has gone, so the result is not needed.
                let _ = future.await;
            }));
        }
    }
}
