//! The owner of the transaction in which a plan runs. Operators use its [`Txn`] directly, through `Deref`.

use base::Key;
use std::any::Any;
use std::ops::{Deref, DerefMut};
use txn::Txn;

/// A session's transaction, or a bare [`Txn`] as cursors and the tasks of a join have.
pub trait TxnOwner: AsRef<Txn> + AsMut<Txn> + Send {
    /// True if so many bytes are too many to keep, and the owner allows a spill.
    fn wants_spill(&self, bytes: usize) -> bool;
    /// Set while the owner checks inserted keys itself, as COPY does to tell the line of a duplicate.
    fn insert_observer(&mut self) -> Option<&mut dyn InsertObserver>;
    /// For the functions of the session, which run statements in its transaction.
    fn as_any(&mut self) -> &mut (dyn Any + Send);
}

/// See [`TxnOwner::insert_observer`].
pub trait InsertObserver: Send {
    /// The current row inserts this unique key.
    fn note(&mut self, key: &Key);
}

impl Deref for dyn TxnOwner + '_ {
    type Target = Txn;

    #[inline]
    fn deref(&self) -> &Txn {
        self.as_ref()
    }
}

impl DerefMut for dyn TxnOwner + '_ {
    #[inline]
    fn deref_mut(&mut self) -> &mut Txn {
        self.as_mut()
    }
}

impl TxnOwner for Txn {
    fn wants_spill(&self, _bytes: usize) -> bool {
        false
    }

    fn insert_observer(&mut self) -> Option<&mut dyn InsertObserver> {
        None
    }

    fn as_any(&mut self) -> &mut (dyn Any + Send) {
        self
    }
}
