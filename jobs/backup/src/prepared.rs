//! The prepared transactions at the moment of a backup.
//!
//! A backup has committed versions only, so it lacks the writes of such a transaction, whose manager may have decided to
//! commit it. But it has their list. **No promotion or restore rolls one back without naming it**, and a promotion does so
//! only if it is told to.
//!
//! A standby keeps the list in a table of its own. Its sessions would find no transaction behind the entries, and remove them.

use base::layout::{INDEX_PREFIX_LEN, PRIMARY_INDEX, index_prefix, index_span};
use base::{Key, Span};
use catalog::layout::{PREPARED_TABLE, REPLAYED_PREPARED_TABLE};
use catalog::record::{get_field, record};
use catalog::{Oid, UnknownFields};
use jobs::JobResult;
use txn::{Txn, TxnScan};
use types::{SqlError, sqlstate};

/// What is needed here of an entry of the list.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct PreparedEntry {
    pub identifier: String,
    pub database: Oid,
    unknown: UnknownFields,
}
record!(PreparedEntry { 1: identifier, 3: database });

/// The list of a primary, and that of a standby. Backups have them since [`base::Version::PREPARED_IN_BACKUPS`].
pub(crate) const TABLES: [u32; 2] = [PREPARED_TABLE, REPLAYED_PREPARED_TABLE];

pub(crate) fn spans() -> [Span; 2] {
    TABLES.map(|table| index_span(table, PRIMARY_INDEX))
}

/// Where a standby keeps an entry of either list.
pub(crate) fn replayed_key(key: &[u8]) -> Key {
    [&index_prefix(REPLAYED_PREPARED_TABLE, PRIMARY_INDEX)[..], &key[INDEX_PREFIX_LEN..]]
        .concat()
        .into()
}

/// Removes the list that a standby has from its primary. Answers the identifiers.
pub(crate) async fn remove_all(txn: &mut Txn) -> JobResult<Vec<String>> {
    txn.begin_statement(false);
    let (mut identifiers, mut next) =
        (Vec::new(), Some(index_span(REPLAYED_PREPARED_TABLE, PRIMARY_INDEX)));
    while let Some(span) = next {
        let page = txn.scan(TxnScan::forward(span)).await?;
        for (key, value) in page.rows {
            identifiers.push(get_field::<PreparedEntry>(&value)?.identifier);
            txn.delete_unconditional(key);
        }
        next = page.resume;
    }
    Ok(identifiers)
}

/// The identifiers for a message.
pub(crate) fn listed(identifiers: &[String]) -> String {
    format!("\"{}\"", identifiers.join("\", \""))
}

/// Why a standby with these transactions is not promoted.
pub(crate) fn refusal(identifiers: &[String]) -> SqlError {
    let message = format!(
        "the promotion would roll back prepared transactions of the primary: {}",
        listed(identifiers)
    );
    SqlError::new(sqlstate::OBJECT_NOT_IN_PREREQUISITE_STATE, message).with_hint(
        "Commit or roll them back on the primary, and promote again. If the primary is lost, \
         call sharddb.promote with roll_back_prepared => true (--roll-back-prepared).",
    )
}
