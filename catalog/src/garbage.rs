//! Garbage: keys that no descriptor names, noted as rows until a process has deleted them.
//!
//! What DDL abandons (dropped tables and indexes, storage that a rewrite has left) it notes in its
//! own transaction: the note appears together with the change.
//!
//! What DDL writes outside of its own transaction (a new index of an existing table, the rows of a
//! rewritten one) it notes beforehand, in a transaction that commits at once, and takes the note
//! back in its own. So the note outlives a rollback, a failure and the end of the process. As long
//! as the table's fence stands the work may still be under way; note and fence go in one commit.
//!
//! **A note alone deletes nothing**: keys are garbage only while it stands and no descriptor names them ([`confirm`]).

use crate::{CatalogError, fence, store};
use base::codec::{CodecError, Direction, KeyReader, put_i64, put_present};
use base::zoo::Bug;
use base::{Key, KvError, Span, Timestamp, layout};
use schema::descriptor::{IndexState, Object, Oid, Table};
use schema::layout::GARBAGE_TABLE;
use std::collections::BTreeSet;
use txn::{Isolation, Txn, TxnClient, TxnScan};

const VERSION: u8 = 1;

/// Keys to be deleted.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Garbage {
    pub storage: u32,
    /// One index of the storage; `None` for all of it.
    pub index: Option<u16>,
    /// The table it belonged to, or was meant for.
    pub table: Oid,
}

impl Garbage {
    /// All of its keys.
    pub fn span(&self) -> Span {
        match self.index {
            Some(index) => layout::index_span(self.storage, index),
            None => layout::table_span(self.storage),
        }
    }

    /// True if a table keeps rows or entries under these keys.
    pub fn is_named_by(&self, table: &Table) -> bool {
        let is_live = |id| table.index(id).is_some_and(|index| index.state != IndexState::Failed);
        table.storage_id == self.storage && self.index.is_none_or(is_live)
    }

    pub(crate) fn key(&self) -> Key {
        let mut out = layout::index_prefix(GARBAGE_TABLE, layout::PRIMARY_INDEX);
        put_present(&mut out, Direction::Asc, |out| put_i64(out, i64::from(self.storage)));
        // No index has the number 0, so it stands for the whole storage.
        let index = i64::from(self.index.unwrap_or(0));
        put_present(&mut out, Direction::Asc, |out| put_i64(out, index));
        out.into()
    }

    fn value(&self) -> Vec<u8> {
        let mut out = vec![VERSION];
        out.extend_from_slice(&self.table.to_le_bytes());
        out
    }

    /// What the key of a note tells. The storage stands in for the table.
    pub fn of_key(key: &[u8]) -> Result<Garbage, CodecError> {
        let malformed = || CodecError("garbage");
        let (_, _, columns) = layout::split_key(key).ok_or_else(malformed)?;
        let mut reader = KeyReader::new(columns);
        let mut number = || -> Result<i64, CodecError> {
            reader.present(Direction::Asc)?;
            reader.i64()
        };

        let storage = u32::try_from(number()?).map_err(|_| malformed())?;
        let index = u16::try_from(number()?).map_err(|_| malformed())?;
        Ok(Garbage { storage, index: (index != 0).then_some(index), table: storage })
    }

    fn decode(key: &Key, value: &[u8]) -> Result<Garbage, CodecError> {
        let [VERSION, rest @ ..] = value else { return Err(CodecError("garbage version")) };
        let table = rest.try_into().map(u32::from_le_bytes).map_err(|_| CodecError("garbage"))?;
        Ok(Garbage { table, ..Garbage::of_key(key)? })
    }
}

/// Leaves keys to be deleted once the transaction is committed.
pub fn leave(txn: &mut Txn, garbage: &Garbage) {
    txn.put_unconditional(garbage.key(), garbage.value().into());
}

/// Takes a note back: with the transaction's commit the keys are in use, or gone.
pub fn forget(txn: &mut Txn, garbage: &Garbage) {
    txn.delete_unconditional(garbage.key());
}

/// Notes keys that are about to be written, at once and for whatever may come.
pub async fn announce(client: &TxnClient, garbage: &Garbage) -> Result<(), CatalogError> {
    // A transaction of its own: the note must stay if the caller's transaction fails.
    let mut txn = client.begin(Isolation::ReadCommitted, false);
    leave(&mut txn, garbage);
    txn.commit().await?;
    Ok(())
}

/// All that can be deleted from a time on: no DDL is at work on its table.
pub async fn list(client: &TxnClient, at: Timestamp) -> Result<Vec<Garbage>, CatalogError> {
    // Fences and notes are read at one snapshot: the commit that ends the work removes both.
    let mut txn = client.begin(Isolation::RepeatableRead, true);
    txn.set_snapshot(at);
    let fences = fence::load(&mut txn).await?;
    let fenced: BTreeSet<Oid> = fences.into_keys().collect();
    let mut out = Vec::new();
    let mut next = Some(layout::index_span(GARBAGE_TABLE, layout::PRIMARY_INDEX));

    while let Some(span) = next {
        let page = txn.scan(TxnScan::forward(span)).await?;
        for (key, value) in &page.rows {
            let garbage = Garbage::decode(key, value)
                .map_err(|error| CatalogError::Kv(KvError::Fatal(error.to_string())))?;

            // DDL that is still at work may be writing these keys, and may need them.
            if !fenced.contains(&garbage.table) {
                out.push(garbage);
            }
        }
        next = page.resume;
    }
    confirm(&mut txn, &out).await
}

/// Those of some listed pieces that are garbage at the transaction's snapshot. They stay so, because numbers of storage and
/// of indexes are never used again once a note has named them.
pub(crate) async fn confirm(
    txn: &mut Txn,
    listed: &[Garbage],
) -> Result<Vec<Garbage>, CatalogError> {
    if Bug::LiveStorageSwept.is_planted() {
        return Ok(listed.to_vec());
    }
    let notes = txn.get(&listed.iter().map(Garbage::key).collect::<Vec<_>>()).await?;
    let tables = store::read(txn, &listed.iter().map(|garbage| garbage.table).collect()).await?;

    let is_named = |garbage: &Garbage| {
        let table = tables.get(&garbage.table).and_then(Option::as_ref).and_then(Table::of);
        table.is_some_and(|table| garbage.is_named_by(table))
    };
    let standing = listed.iter().zip(notes).filter_map(|(garbage, note)| note.map(|_| *garbage));
    Ok(standing.filter(|garbage| !is_named(garbage)).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn notes_are_read_back() {
        for index in [None, Some(2), Some(u16::MAX)] {
            let garbage = Garbage { storage: u32::MAX, index, table: 16384 };
            let read = Garbage::decode(&garbage.key(), &garbage.value());
            assert_eq!(read.expect("decodes"), garbage);
        }
        let garbage = Garbage { storage: 1, index: None, table: 1 };
        assert!(Garbage::decode(&garbage.key(), &[9, 0, 0, 0, 0]).is_err());
        assert!(Garbage::decode(&garbage.key(), &[VERSION, 0]).is_err());
    }
}
