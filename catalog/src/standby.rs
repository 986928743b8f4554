//! The marker of a standby cluster (`docs/design/jobs.md#standby`): a descriptor, so that it commits with what is replayed
//! and reaches all nodes as DDL does. Its version rises with each replayed change of the catalog.

use crate::{CatalogError, store};
use schema::{CatalogSnapshot, DbRoleSetting, Descriptor, Header, Oid};
use txn::Txn;

/// Since cluster version 8.
pub const MARKER: Oid = 13_010;

/// Empty settings for a role that cannot exist.
pub fn marker(version: u64) -> Descriptor {
    let header = Header { version, ..Header::new(MARKER, 0, "") };
    DbRoleSetting { header, role: MARKER, ..DbRoleSetting::default() }.into()
}

/// The marker of a primary whose standby was promoted. Nothing is replayed there, so no catalog is ever outdated. Since
/// cluster version 9.
pub fn demotion_marker() -> Descriptor {
    marker(u64::MAX)
}

/// True if the cluster is read-only because its standby was promoted.
pub fn is_demoted(catalog: &CatalogSnapshot) -> bool {
    catalog.object(MARKER).is_some_and(|marker| marker.header().version == u64::MAX)
}

/// The marker's version; the highest after the promotion.
fn version(marker: Option<&Descriptor>) -> u64 {
    marker.map_or(u64::MAX, |marker| marker.header().version)
}

/// True if the transaction's snapshot shows replayed DDL that this catalog lacks.
pub async fn is_outdated(known: &CatalogSnapshot, txn: &mut Txn) -> Result<bool, CatalogError> {
    let stored = store::read(txn, &[MARKER].into()).await?.remove(&MARKER).flatten();
    Ok(version(known.object(MARKER)) < version(stored.as_ref()))
}
