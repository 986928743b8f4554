//! The list of read leases, in hidden settings of meta.
//!
//! **A lease is listed before any node agrees to it, and until it has ended.** No name is used twice, so a late request
//! can only list an ended lease again, which the next writer removes.

use crate::client::TxnClient;
use crate::meta_client::mismatch;
use base::codec::Blob;
use base::meta_api::{MetaRequest, MetaResponse};
use base::{KvResult, NodeId, Timestamp};

/// The prefix of all leases.
pub(super) const LEASES: &str = ".read_lease.";

/// That of the leases whose holders a writer cannot reach.
pub(super) const RECALLS: &str = ".read_lease_recall.";

/// One node's right to read a table from its copy.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct ReadLease {
    pub(super) table: u32,
    pub(super) node: NodeId,
    /// A draw.
    pub(super) id: Timestamp,
}

impl ReadLease {
    fn name(self, list: &str) -> String {
        format!("{list}{}.{}.{}", self.table, self.node.0, self.id.0)
    }

    fn parse(name: &str, list: &str) -> Option<ReadLease> {
        let mut parts = name.strip_prefix(list)?.split('.');
        Some(ReadLease {
            table: parts.next()?.parse().ok()?,
            node: NodeId(parts.next()?.parse().ok()?),
            id: Timestamp(parts.next()?.parse().ok()?),
        })
    }
}

pub(super) async fn settings(client: &TxnClient, prefix: String) -> KvResult<Vec<(String, Blob)>> {
    match client.meta(MetaRequest::GetSettings { prefix }).await? {
        MetaResponse::Settings(settings) => Ok(settings),
        _ => Err(mismatch("a read of settings")),
    }
}

/// The entries of a list, for one table or for all.
pub(super) async fn read(
    client: &TxnClient,
    list: &str,
    table: Option<u32>,
) -> KvResult<Vec<ReadLease>> {
    let prefix = table.map_or_else(|| list.to_owned(), |table| format!("{list}{table}."));
    let entries = settings(client, prefix).await?;
    Ok(entries.iter().filter_map(|(name, _)| ReadLease::parse(name, list)).collect())
}

pub(super) async fn add(client: &TxnClient, list: &str, lease: ReadLease) -> KvResult<()> {
    let value = Some(b"1".to_vec().into());
    client.meta(MetaRequest::SetSetting { name: lease.name(list), value }).await.map(drop)
}

pub(super) async fn remove(client: &TxnClient, list: &str, lease: ReadLease) -> KvResult<()> {
    client.meta(MetaRequest::SetSetting { name: lease.name(list), value: None }).await.map(drop)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stored_names_keep_their_form() {
        let lease = ReadLease { table: 16_384, node: NodeId(2), id: Timestamp(77) };
        assert_eq!(lease.name(LEASES), ".read_lease.16384.2.77");
        assert_eq!(ReadLease::parse(".read_lease.16384.2.77", LEASES), Some(lease));
        assert_eq!(ReadLease::parse(&lease.name(RECALLS), LEASES), None);
    }
}
