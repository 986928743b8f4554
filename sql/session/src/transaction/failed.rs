//! What happens to an open transaction when one of its statements fails.

use super::Transaction;
use futures::channel::oneshot;

/// What is left of a block in which a statement has failed.
pub(crate) enum Failed {
    /// The block had no savepoint, so its transaction is rolled back already.
    RolledBack,
    /// The transaction stands at its last savepoint.
    AtSavepoint(Box<Transaction>),
    /// Another task returns the transaction to its last savepoint, and then sends it here.
    Undoing(oneshot::Receiver<Box<Transaction>>),
}

impl Failed {
    /// The transaction, if it stands at its last savepoint now.
    pub(crate) fn transaction(&self) -> Option<&Transaction> {
        if let Failed::AtSavepoint(open) = self { Some(open) } else { None }
    }

    pub(crate) fn is_undoing(&self) -> bool {
        matches!(self, Failed::Undoing(_))
    }

    /// The transaction at its last savepoint, if it has one.
    pub(crate) async fn into_transaction(self) -> Option<Box<Transaction>> {
        match self {
            Failed::RolledBack => None,
            Failed::AtSavepoint(open) => Some(open),
            Failed::Undoing(undone) => undone.await.ok(),
        }
    }
}
