//! What a request has learned of other transactions, and what their intents mean to it.

use crate::call::Call;
use crate::conflict::{Conflicts, IntentVisibility};
use crate::locks::probe;
use base::{Key, Timestamp, TxnId};
use futures::future::join_all;
use std::collections::BTreeSet;
use storage::mvcc::Intent;

/// The known state of a transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Verdict {
    Committed(Timestamp),
    Aborted,
    /// If it commits, it does so above this timestamp.
    Above(Timestamp),
}

impl Conflicts {
    /// The meaning of a transaction's intent at `intent_ts` for a read at the timestamp `at` by the
    /// transaction `own`. An intent above its transaction's commit timestamp does not belong to the
    /// commit: a delayed copy of a prewrite has written it.
    pub(crate) fn meaning(
        &self,
        txn: TxnId,
        intent_ts: Timestamp,
        at: Timestamp,
        own: Option<TxnId>,
    ) -> IntentVisibility {
        if own == Some(txn) {
            return IntentVisibility::Visible;
        }

        // The transaction commits at or above its intent, so a read below it sees nothing of it.
        if intent_ts > at {
            return IntentVisibility::Ignore;
        }
        match self.verdict(txn) {
            Some(Verdict::Committed(ts)) if intent_ts <= ts && ts <= at => {
                IntentVisibility::Visible
            }
            Some(Verdict::Committed(_) | Verdict::Aborted) => IntentVisibility::Ignore,
            // The transaction may only commit above `ts`, so this read need not wait for it.
            Some(Verdict::Above(ts)) if at <= ts => IntentVisibility::Ignore,
            Some(Verdict::Above(_)) | None => IntentVisibility::Unknown,
        }
    }

    /// The lowest timestamp at which an intent may have been committed before this request began.
    pub(crate) fn earliest_commit(&self, txn: TxnId, intent_ts: Timestamp) -> Option<Timestamp> {
        match self.verdict(txn) {
            None => Some(intent_ts),
            Some(Verdict::Committed(ts)) => (intent_ts <= ts).then_some(ts),
            Some(Verdict::Aborted | Verdict::Above(_)) => None,
        }
    }

    /// Removes the intents that their coordinators know to be committed. It does not resolve them: their records may
    /// still say STAGING.
    pub(crate) async fn ask_coordinators(&mut self, call: &Call, intents: &mut Vec<(Key, Intent)>) {
        let txns: BTreeSet<TxnId> = intents.iter().map(|(_, intent)| intent.anchor.txn).collect();
        let asked: Vec<_> = txns.iter().map(|txn| probe::commit_of(call, *txn)).collect();
        let commits = join_all(asked).await;
        for (txn, commit) in txns.into_iter().zip(commits) {
            if let Some(ts) = commit {
                self.learn_announced(call, txn, ts);
            }
        }
        intents.retain(|(_, intent)| self.commit_of(intent.anchor.txn).is_none());
    }

    /// The commit timestamp of a transaction, if it was learned.
    pub(crate) fn commit_of(&self, txn: TxnId) -> Option<Timestamp> {
        match self.verdict(txn) {
            Some(Verdict::Committed(ts)) => Some(ts),
            _ => None,
        }
    }

    /// The known state of a transaction.
    fn verdict(&self, txn: TxnId) -> Option<Verdict> {
        self.verdicts.iter().find(|(known, _)| *known == txn).map(|(_, verdict)| *verdict)
    }

    /// Records an announced commit. Among many intents, each further read would be evaluated twice to learn of it.
    pub(super) fn learn_announced(&mut self, call: &Call, txn: TxnId, ts: Timestamp) {
        self.learn(txn, Verdict::Committed(ts));
        let replica = &call.replica;
        if replica.leadership.serving().is_some_and(|term| replica.intents.is_large(term)) {
            replica.env.commits.learn_announced(txn, ts, call.now());
        }
    }

    /// Records the state of a transaction.
    pub(super) fn learn(&mut self, txn: TxnId, verdict: Verdict) {
        self.verdicts.retain(|(known, _)| *known != txn);
        self.verdicts.push((txn, verdict));
    }
}
