//! Prepared transactions whose entries a recovery has lost (`docs/design/transactions.md#prepared-transactions`).
//!
//! **Every prepared record has an entry, or gets one again.** The record never expires, so without an entry its rows
//! would stay locked for ever.

use super::prepared::{self, Entry, kv};
use crate::state::engine::Engine;
use crate::state::errors::from_job;
use base::api::list_prepared::PreparedRecord;
use base::codec::Blob;
use base::{BoxFuture, Timestamp, TxnId, layout};
use catalog::layout::PREPARED_TABLE;
use catalog::record::get_field;
use catalog::wire::Wire;
use jobs::rows;
use std::collections::BTreeSet;
use txn::PreparedTxn;
use types::{SqlResult, sqlstate};

impl Entry {
    /// Without the spans, which the record has anyway.
    pub(crate) fn copy_for_record(&self) -> Blob {
        let mut bytes = Vec::new();
        Entry { spans: Vec::new(), ..self.clone() }.put(&mut bytes);
        bytes.into()
    }

    fn from_record(PreparedRecord { anchor, spans, entry }: PreparedRecord) -> Entry {
        let identifier = substitute_identifier(anchor.txn);
        let bare = Entry::of(&PreparedTxn { anchor, begun: Timestamp::ZERO, spans });
        match get_field::<Entry>(&entry) {
            Ok(copy) if copy.txn == bare.txn => Entry { spans: bare.spans, ..copy },
            _ => Entry { identifier, ..bare },
        }
    }
}

/// For a transaction whose identifier is unknown, or has been used again.
fn substitute_identifier(txn: TxnId) -> String {
    format!("recovered-{txn}")
}

/// The entries that are missing. This asks every range.
#[inline(never)]
pub(crate) fn lost_entries(engine: &Engine) -> BoxFuture<'_, SqlResult<Vec<Entry>>> {
    Box::pin(async move {
        let client = engine.client();
        let records = client.prepared_records().await.map_err(|error| kv(engine, error))?;
        let mut unlisted: BTreeSet<TxnId> = records.into_iter().map(|own| own.anchor.txn).collect();
        let listed = rows::scan::<Entry>(client, layout::table_span(PREPARED_TABLE)).await;
        for entry in listed.map_err(from_job)? {
            unlisted.remove(&entry.txn().anchor.txn);
        }
        if unlisted.is_empty() {
            return Ok(Vec::new());
        }

        // Those that have ended between the two reads have lost nothing.
        let mut records = client.prepared_records().await.map_err(|error| kv(engine, error))?;
        records.retain(|record| unlisted.contains(&record.anchor.txn));
        Ok(records.into_iter().map(Entry::from_record).collect())
    })
}

/// Lists them again. Several nodes may do so at once.
#[inline(never)]
pub fn restore_entries(engine: &Engine) -> BoxFuture<'_, SqlResult<()>> {
    Box::pin(async move {
        for entry in lost_entries(engine).await? {
            let identifier = entry.identifier.clone();
            if entry.draw == 0 {
                restore(engine, entry).await?;
                tracing::warn!(identifier, "listed a prepared transaction again after a recovery");
            } else {
                // Its fences are lost, and maybe its descriptors: a commit could corrupt tables.
                prepared::end(engine, &entry, false).await?;
                tracing::warn!(identifier, "rolled back prepared DDL after a recovery");
            }
        }
        Ok(())
    })
}

async fn restore(engine: &Engine, mut entry: Entry) -> SqlResult<()> {
    let holder = prepared::find(engine, &entry.identifier).await?;
    if holder.is_some_and(|holder| holder.txn != entry.txn) {
        entry.identifier = substitute_identifier(entry.txn().anchor.txn);
    }

    match prepared::add(engine, &entry, &[], engine.catalog().lease_epoch()).await {
        Ok((_, None)) => Ok(()),
        Ok((_, Some(_))) => {
            let published = engine.catalog().publish_all().await;
            published.map_err(|error| prepared::of_catalog(engine, error))
        }
        // Another node may have been quicker.
        Err(error) if error.code == sqlstate::DUPLICATE_OBJECT => {
            let holder = prepared::find(engine, &entry.identifier).await?;
            holder.filter(|holder| holder.txn == entry.txn).map(drop).ok_or(error)
        }
        Err(error) => Err(error),
    }
}
