//! A session's transaction as the executor sees it.

use super::Transaction;
use executor::{InsertObserver, TxnOwner};
use std::any::Any;
use txn::Txn;

impl Transaction {
    /// The session's transaction, if that is what a query reads through.
    pub(crate) fn behind(txn: &mut dyn TxnOwner) -> Option<&mut Transaction> {
        txn.as_any().downcast_mut()
    }
}

impl TxnOwner for Transaction {
    fn wants_spill(&self, bytes: usize) -> bool {
        self.txn.is_spill_due(bytes)
    }

    fn insert_observer(&mut self) -> Option<&mut dyn InsertObserver> {
        let keys = self.copied_keys.as_deref_mut()?;
        Some(keys)
    }

    fn as_any(&mut self) -> &mut (dyn Any + Send) {
        self
    }
}

impl AsRef<Txn> for Transaction {
    fn as_ref(&self) -> &Txn {
        &self.txn
    }
}

impl AsMut<Txn> for Transaction {
    fn as_mut(&mut self) -> &mut Txn {
        &mut self.txn
    }
}
