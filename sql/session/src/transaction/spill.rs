//! When a session's transaction lets its writes go before COMMIT (`docs/design/transactions.md#spilling`).

use super::Transaction;
use base::KvResult;
use executor::TxnOwner;

impl Transaction {
    /// True between two statements, or two rows of COPY, if the buffer is large.
    pub(crate) fn is_buffer_full(&self) -> bool {
        self.wants_spill(self.txn.unspilled_bytes()) || self.txn.has_many_locks()
    }

    /// Ends a statement after which the transaction goes on.
    pub(crate) async fn finish_spills(&mut self) -> KvResult<()> {
        if self.is_buffer_full() {
            self.txn.spill_user_rows().await?;
        }
        self.txn.confirm_spilled().await
    }
}
