//! The states of tickets (`docs/design/placement.md#tickets`). Reads of rows never meet them.

use super::layout::{TICKET, lock_bounds, tagged};
use crate::{Keyspace, Snapshot, StorageError, StorageResult, WriteBatch};
use base::codec::{Blob, from_message, to_message};
use base::{Key, Span, Timestamp, TxnId};
use bincode::{Decode, Encode};

/// What a range keeps of a ticket.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct StoredTicket {
    /// Not before the ticket itself.
    pub expires: Timestamp,
    pub state: TicketState,
}

/// What has happened to a ticket since it was issued.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub enum TicketState {
    Renewed,
    /// The transaction's record, which is anchored at the ticket, decides.
    Claimed {
        txn: TxnId,
        answer: Option<Blob>,
    },
    Committed {
        answer: Option<Blob>,
    },
    Fenced,
}

/// The state of the ticket with this key.
pub fn get(snapshot: &Snapshot, key: &Key) -> StorageResult<Option<StoredTicket>> {
    let bytes = snapshot.get(Keyspace::Locks, &tagged(TICKET, key))?;
    bytes.map(|bytes| from_message(&bytes).map_err(StorageError::from)).transpose()
}

/// Writes the state of a ticket.
pub fn put(batch: &mut WriteBatch, key: &Key, stored: &StoredTicket) {
    batch.put(Keyspace::Locks, &tagged(TICKET, key), &to_message(stored));
}

/// True if a ticket in the span has a state.
pub fn any(snapshot: &Snapshot, span: &Span) -> StorageResult<bool> {
    let (lower, upper) = lock_bounds(TICKET, span);
    snapshot.iter(Keyspace::Locks, &lower, &upper).seek_to_first()
}

/// Reads about `bytes_max` of a span, and removes what has expired before `now`. Returns the key at which to go on.
pub fn collect(
    snapshot: &Snapshot,
    batch: &mut WriteBatch,
    span: &Span,
    now: Timestamp,
    bytes_max: usize,
) -> StorageResult<Option<Key>> {
    let (lower, upper) = lock_bounds(TICKET, span);
    let mut iter = snapshot.iter(Keyspace::Locks, &lower, &upper);
    let (mut is_valid, mut bytes) = (iter.seek_to_first()?, 0);

    while is_valid && bytes < bytes_max {
        bytes += iter.key().len() + iter.value().len();
        if from_message::<StoredTicket>(iter.value())?.expires < now {
            batch.delete(Keyspace::Locks, iter.key());
        }
        is_valid = iter.next()?;
    }
    Ok(is_valid.then(|| Key::copy_from(&iter.key()[1..])))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Durability, Engine, MemDisk};

    #[test]
    fn tickets_keep_their_stored_form_and_are_collected_by_pages() {
        let answer = || Some(vec![9].into());
        let forms: [(TicketState, &[u8]); 4] = [
            (TicketState::Renewed, &[9, 0, 0]),
            (TicketState::Claimed { txn: TxnId(5), answer: answer() }, &[9, 1, 1, 5, 1, 1, 9]),
            (TicketState::Committed { answer: answer() }, &[9, 2, 2, 1, 1, 9]),
            (TicketState::Fenced, &[9, 3, 3]),
        ];
        let engine = Engine::in_memory(MemDisk::default());
        for (number, (state, form)) in (0_u8..).zip(forms) {
            let (mut batch, expires) = (WriteBatch::new(), Timestamp(number.into()));
            put(&mut batch, &vec![number].into(), &StoredTicket { expires, state });
            engine.write(batch, Durability::Buffered).expect("writes");
            let stored = engine.snapshot().get(Keyspace::Locks, &[4, number]).expect("reads");
            assert_eq!(stored.as_deref(), Some(form));
        }

        let page = |bytes_max| {
            let mut batch = WriteBatch::new();
            let next =
                collect(&engine.snapshot(), &mut batch, &Span::all(), Timestamp(2), bytes_max);
            (batch.len(), next.expect("reads"))
        };
        assert_eq!([page(1), page(100)], [(1, Some(vec![1].into())), (2, None)]);
    }
}
