//! The roster: a row for each database that says which processes may have which advisory locks.
//!
//! Every update writes the row, also if it stays as it is. So an earlier one of unknown outcome cannot arrive behind it.

use super::table::Table;
use super::{AdvisoryKey, Question};
use crate::fence::damaged;
use crate::{Catalog, CatalogError};
use base::codec::{
    CodecError, Direction, KeyReader, from_message, put_i64, put_present, to_message,
};
use base::{Key, NodeId, layout};
use bincode::{Decode, Encode};
use schema::descriptor::Oid;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;
use txn::{Isolation, TxnScan};

/// System table of advisory locks.
const ADVISORY_TABLE: u32 = 11;

/// Its index of rosters. Under the primary one, earlier programs have kept a row for each lock.
const ROSTER_INDEX: u16 = layout::PRIMARY_INDEX + 1;

/// A process parks when it has entered no request for this long, or up to twice as long.
const IDLE: Duration = Duration::from_secs(1);

/// The locks that a process may have.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub(super) enum Scope {
    Any,
    Only(BTreeSet<AdvisoryKey>),
}

impl Scope {
    pub(super) fn includes(&self, key: AdvisoryKey) -> bool {
        match self {
            Scope::Any => true,
            Scope::Only(keys) => keys.contains(&key),
        }
    }

    fn is_empty(&self) -> bool {
        matches!(self, Scope::Only(keys) if keys.is_empty())
    }
}

/// A process that is missing has no lock.
pub(super) type Roster = BTreeMap<NodeId, Scope>;

/// What a process knows of its own place in a roster.
#[derive(Default)]
pub(super) struct Listing {
    /// `None` if it is not known.
    scope: Option<Scope>,
    /// [`keep_parked`] is running.
    is_kept: bool,
}

/// A change of the roster.
#[derive(Clone, Copy)]
pub(super) enum Update {
    /// Opens, or lists the lock, so that this request can be entered.
    Open(Question),
    /// Parks, and removes a silent process if its lease can be revoked.
    Expel(NodeId),
}

/// Changes the roster, unless another session has done so meanwhile.
pub(super) async fn update(
    catalog: &Arc<Catalog>,
    table: &Arc<Table>,
    update: Update,
) -> Result<(), CatalogError> {
    let mut listing = table.listing.lock().await;
    let scope = match update {
        Update::Open(question) if table.is_ready(catalog.lease_epoch(), question) => return Ok(()),
        Update::Open(question) if question.is_listed.0 => table.park_with(question.key),
        Update::Open(_) => Scope::Any,
        Update::Expel(node) if table.scope_of(node).is_none() => return Ok(()),
        Update::Expel(_) => table.park(),
    };

    // The write may succeed although this session never hears of it.
    start_keeper(catalog, table, &mut listing);
    write(catalog, table, &mut listing, scope, Some(update)).await
}

/// Writes the scope of this process, and tells its table of the others.
async fn write(
    catalog: &Catalog,
    table: &Table,
    listing: &mut Listing,
    scope: Scope,
    update: Option<Update>,
) -> Result<(), CatalogError> {
    // A revocation that removes this process from the roster ends this epoch, or a later one.
    let (client, epoch) = (catalog.client(), catalog.lease_epoch());
    listing.scope = None;
    table.begin_update();

    let mut txn = client.begin(Isolation::ReadCommitted, false);
    let row = txn.lock_past_snapshot(key(table.database)).await?;
    let mut roster = row.map_or(Ok(Roster::new()), |row| decode(&row))?;
    if roster.remove(&client.node()).is_some() {
        table.settle_earlier_life(catalog).await?;
    }

    // The row is locked: if the process opens again in its next epoch, this commit fails or comes first.
    if let Some(Update::Expel(node)) = update
        && roster.contains_key(&node)
        && client.revoke_lease(node).await?
    {
        roster.remove(&node);
    }

    let others = roster.clone();
    roster.extend((!scope.is_empty()).then(|| (client.node(), scope.clone())));
    txn.put(key(table.database), to_message(&roster).into());
    txn.commit().await?;

    let is_ready = scope == Scope::Any || matches!(update, Some(Update::Open(_)));
    table.end_update(others, is_ready.then(|| (epoch, scope.clone())));
    listing.scope = Some(scope);
    Ok(())
}

/// From now on the process parks whenever it is idle.
pub(super) async fn park_when_idle(catalog: &Arc<Catalog>, table: &Arc<Table>) {
    start_keeper(catalog, table, &mut *table.listing.lock().await);
}

fn start_keeper(catalog: &Arc<Catalog>, table: &Arc<Table>, listing: &mut Listing) {
    if !std::mem::replace(&mut listing.is_kept, true) {
        catalog.client().clock().spawn(Box::pin(keep_parked(catalog.clone(), table.clone())));
    }
}

/// Lists the locks of an idle process, until it has none. Its silence then delays no request for other locks.
async fn keep_parked(catalog: Arc<Catalog>, table: Arc<Table>) {
    loop {
        catalog.client().clock().sleep(IDLE).await;
        let mut listing = table.listing.lock().await;
        if table.take_is_used() {
            continue;
        }

        let scope = table.park();
        if listing.scope.as_ref() != Some(&scope)
            && let Err(error) = write(&catalog, &table, &mut listing, scope, None).await
        {
            tracing::debug!(%error, "the advisory locks of this node were not listed");
        }
        if listing.scope.as_ref().is_some_and(Scope::is_empty) {
            listing.is_kept = false;
            return;
        }
    }
}

/// The databases whose rosters have this node.
pub(super) async fn listing_this_node(catalog: &Catalog) -> Result<Vec<Oid>, CatalogError> {
    let mut txn = catalog.client().begin(Isolation::RepeatableRead, true);
    let mut out = Vec::new();
    let mut next = Some(layout::index_span(ADVISORY_TABLE, ROSTER_INDEX));
    while let Some(span) = next {
        let page = txn.scan(TxnScan::forward(span)).await?;
        for (key, row) in &page.rows {
            if decode(row)?.contains_key(&catalog.client().node()) {
                out.push(database_of(key).map_err(damaged)?);
            }
        }
        next = page.resume;
    }
    Ok(out)
}

fn key(database: Oid) -> Key {
    let mut out = layout::index_prefix(ADVISORY_TABLE, ROSTER_INDEX);
    put_present(&mut out, Direction::Asc, |out| put_i64(out, i64::from(database)));
    out.into()
}

fn database_of(key: &Key) -> Result<Oid, CodecError> {
    let (_, _, columns) = layout::split_key(key).ok_or(CodecError("roster key"))?;
    let mut reader = KeyReader::new(columns);
    reader.present(Direction::Asc)?;
    Oid::try_from(reader.i64()?).map_err(|_| CodecError("roster key"))
}

fn decode(row: &[u8]) -> Result<Roster, CatalogError> {
    from_message(row).map_err(damaged)
}

#[cfg(test)]
mod tests {
    #[test]
    fn kept_bytes_are_read() {
        testkit::kept_bytes! { "advisory_roster": super::Roster }
    }
}
