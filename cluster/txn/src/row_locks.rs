//! The one request for row locks. Its [`LockMethod`] says what the caller knows of the rows, and so which requests are spared.

use crate::local::Few;
use crate::reply::Reply;
use crate::txn::{Txn, TxnLocked};
use base::api::local::LockMode;
use base::api::lock::{LockStrength, LockWait};
use base::{Key, KvResult};

/// What the keys of a request hold, in their order.
pub type LockAnswers = Few<TxnLocked>;

/// Tells whether two versions of the row under a key agree in all that a foreign key can refer to.
pub type SameKeys<'a> = &'a (dyn Fn(&Key, [&[u8]; 2]) -> bool + Sync);

#[derive(Clone, Copy)]
pub struct RowLockRequest<'a> {
    pub keys: &'a [Key],
    pub mode: LockMode,
    pub wait: LockWait,
    pub method: LockMethod<'a>,
}

#[derive(Clone, Copy)]
pub enum LockMethod<'a> {
    /// The newest versions of rows that the snapshot shows ([`crate::lock_rows`]).
    Newest,
    /// The same for the one row of a point write. If the mode accepts a proposed version, its value must go nowhere but into
    /// its next version, or the caller confirms first ([`crate::lock_point`]).
    Point,
    /// The same for the parents of a foreign key, FOR KEY SHARE. It may also do the work of [`Txn::check_inserts`], and
    /// fail like that ([`crate::lock_parents`]).
    Parents,
    /// SKIP LOCKED with a limit. It answers for the first candidates, and for none if it cannot tell that they are rows
    /// ([`crate::lock_first`]).
    FirstFree(usize),
    /// SELECT … FOR KEY SHARE, which answers the snapshot's version while that has the keys of the newest.
    Snapshot(SameKeys<'a>),
    /// The keys of rows to insert, also if they are empty. Those that hold something stay locked only with `keeps_taken`
    /// ([`crate::free_keys`]).
    Insertion { keeps_taken: bool },
}

impl<'a> RowLockRequest<'a> {
    pub fn new(keys: &'a [Key], strength: LockStrength, wait: LockWait) -> Self {
        RowLockRequest { keys, mode: LockMode::rows(strength), wait, method: LockMethod::Newest }
    }

    /// `taken`: how strongly keys stay locked that hold something. `None` if nothing is going to be written there, or
    /// another lock guards it.
    pub fn insertion(keys: &'a [Key], taken: Option<LockStrength>, wait: LockWait) -> Self {
        let mode = LockMode::keys(taken.unwrap_or(LockStrength::NoKeyExclusive));
        RowLockRequest {
            keys,
            mode,
            wait,
            method: LockMethod::Insertion { keeps_taken: taken.is_some() },
        }
    }

    pub fn by(self, method: LockMethod<'a>) -> Self {
        RowLockRequest { method, ..self }
    }
}

impl Txn {
    /// Locks rows, and returns their newest committed values or the transaction's own writes. REPEATABLE READ and
    /// SERIALIZABLE fail with `WriteConflict` if a row of the snapshot was changed since.
    #[inline(never)]
    pub fn lock_rows<'a>(&'a mut self, request: RowLockRequest<'a>) -> Reply<'a, LockAnswers> {
        let RowLockRequest { keys, mode, wait, method } = request;
        match method {
            LockMethod::Newest => self.lock_newest_rows(keys, mode, wait),
            LockMethod::Point => self.lock_point(keys, mode, wait),
            LockMethod::Parents => self.lock_parents(keys, wait),
            LockMethod::FirstFree(limit) => {
                answers(self.lock_first_rows(keys.to_vec(), mode, limit))
            }
            LockMethod::Snapshot(same_keys) => answers(self.read_key_shared(keys, wait, same_keys)),
            LockMethod::Insertion { keeps_taken } => {
                answers(self.lock_free(keys, keeps_taken.then_some(mode.strength), wait))
            }
        }
    }
}

pub(crate) fn answers<'a>(
    locking: impl Future<Output = KvResult<Vec<TxnLocked>>> + Send + 'a,
) -> Reply<'a, LockAnswers> {
    Reply::later(async move { locking.await.map(LockAnswers::from_vec) })
}

/// A place among the locks of a transaction. What was locked since can be given back, or spilled.
#[derive(Clone, Copy, Default)]
pub struct LockMark(pub(crate) usize);

impl LockMark {
    pub fn of(txn: &Txn) -> LockMark {
        LockMark(txn.locks.mark())
    }

    /// Gives back what was locked on some keys since. Nothing may rest on these locks.
    pub async fn unlock(self, txn: &mut Txn, is_meant: &(dyn Fn(&Key) -> bool + Sync)) {
        txn.unlock_since(self.0, is_meant).await;
    }

    /// Begins to turn the locks on these keys into intents, as far as they were taken since. They must be for rows that
    /// the statement goes on to write, or refers to.
    pub async fn spill(self, txn: &mut Txn, keys: Vec<Key>) -> KvResult<()> {
        txn.spill_locks(keys, self.0).await
    }
}
