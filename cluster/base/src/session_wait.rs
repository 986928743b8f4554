//! What nodes tell each other of sessions that wait, to find deadlocks over tables and advisory locks.

use crate::codec::Since;
use crate::{NodeId, TxnId};
use bincode::{Decode, Encode};

/// A session of a node.
pub type SessionId = (NodeId, u64);

/// A session that waits, and what others may wait for it for.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct SessionWait {
    /// Whose wait it is.
    pub session: SessionId,
    /// Its transaction, which may hold locks on rows.
    pub txn: Option<TxnId>,
    /// Tables that the transaction has used, with the numbers of their locks.
    pub uses: Vec<(u32, u8)>,
    /// It waits for these transactions, which hold locks on rows.
    pub for_txns: Vec<TxnId>,
    /// It waits for a lock that this session has: on a table, or an advisory lock.
    pub for_session: Option<SessionId>,
    /// It waits for the lock of this number on a table, until no other session uses the table.
    pub for_table: Option<(u32, u8)>,
    /// The advisory locks that it holds.
    pub advisory: Since<9, Vec<AdvisoryUse>>,
    /// It waits for this one. Below that version `for_session` names one of its holders.
    pub for_advisory: Since<9, Option<AdvisoryUse>>,
}

/// An advisory lock in one of its strengths.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct AdvisoryUse {
    /// The database, whether the key is a pair, and its number.
    pub key: (u32, bool, i64),
    /// Others may hold it in this strength too.
    pub is_shared: bool,
}
