//! Cleans up after many transactions with one command.

use super::TxnStatus;
use super::end_txn::{EndTxnAction, EndTxnRequest};
use super::resolve::ResolveRequest;
use bincode::{Decode, Encode};

/// Steps of different transactions. The range may leave any of them undone, to be sent by itself.
#[derive(Clone, Debug, Encode, Decode)]
pub struct CleanupRequest {
    pub steps: Vec<CleanupStep>,
}

impl CleanupRequest {
    /// True if a step writes a decision to commit.
    pub fn has_commit(&self) -> bool {
        let commits = |end: &EndTxnRequest| matches!(end.action, EndTxnAction::Commit { .. });
        self.steps.iter().any(|step| matches!(step, CleanupStep::EndTxn(end) if commits(end)))
    }
}

/// What one transaction has to do in the range.
#[derive(Clone, Debug, Encode, Decode)]
pub enum CleanupStep {
    /// Changes the record. A commit also resolves the intents under those of its keys that lie in the range.
    EndTxn(EndTxnRequest),
    /// Resolves the intents under some keys. It names no spans.
    Resolve(ResolveRequest),
}

/// For each step the state of its transaction, or `None` if the step was not done in full.
#[derive(Clone, Debug, Encode, Decode)]
pub struct CleanupResponse {
    pub statuses: Vec<Option<TxnStatus>>,
}
