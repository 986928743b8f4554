//! The data that a process keeps about itself and its neighbours in its own store: its identity,
//! the number of its data directory, the ids that it has given to others, the addresses of the
//! other nodes, and whom it refuses.

use crate::exit::Failure;
use crate::settings::Settings;
use base::codec::{from_message, to_message};
use base::{NodeId, RemovedNode};
use bincode::{Decode, Encode};
use node::control::{Identity, Member};
use std::collections::{BTreeMap, BTreeSet};
use storage::{Durability, Engine, Keyspace, StorageError, WriteBatch};

const INSTANCE: &[u8] = b"\x00instance";
const MEMBERS: &[u8] = b"\x00members";
const CLAIMS: &[u8] = b"\x00claims";
const ADDRESSES: &[u8] = b"\x00addresses";
const META_NODES: &[u8] = b"\x00meta";
const ENCRYPTED: &[u8] = b"\x00encrypted";
const DEMANDS_PROOFS: &[u8] = b"\x00proofs";
const REMOVED: &[u8] = b"\x00removed";

/// Reads and writes the process's own data in `Keyspace::Local`.
#[derive(Clone)]
pub(crate) struct LocalState {
    engine: Engine,
}

impl LocalState {
    pub(crate) fn new(engine: Engine) -> LocalState {
        LocalState { engine }
    }

    /// The identity of this process; `None` before it has joined a cluster.
    pub(crate) fn identity(&self) -> Result<Option<Identity>, Failure> {
        let Some(own) = storage::Identity::load(&self.engine).map_err(failure)? else {
            return Ok(None);
        };
        let members: Vec<Member> = self.read(MEMBERS)?.unwrap_or_default();
        Ok(Some(Identity { cluster: own.cluster, node: own.node, members }))
    }

    /// Saves the identity. It never changes afterwards.
    pub(crate) fn set_identity(&self, identity: &Identity) -> Result<(), Failure> {
        let mut batch = WriteBatch::new();
        storage::Identity { cluster: identity.cluster, node: identity.node }.save(&mut batch);
        batch.put(Keyspace::Local, MEMBERS, &to_message(&identity.members));
        self.engine.write(batch, Durability::Synced).map_err(failure)
    }

    /// The number that identifies this data directory. The first call draws it with `draw`.
    pub(crate) fn instance(&self, draw: impl FnOnce() -> u128) -> Result<u128, Failure> {
        if let Some(instance) = self.read(INSTANCE)? {
            return Ok(instance);
        }
        let instance = draw();
        self.save(INSTANCE, &instance)?;
        Ok(instance)
    }

    /// Gives the id reserved for `address` to the data directory `instance`. Returns false if
    /// another one has it.
    pub(crate) fn claim(&self, address: &str, instance: u128) -> Result<bool, Failure> {
        let mut claims: BTreeMap<String, u128> = self.read(CLAIMS)?.unwrap_or_default();
        if let Some(holder) = claims.get(address) {
            return Ok(*holder == instance);
        }
        claims.insert(address.to_owned(), instance);
        self.save(CLAIMS, &claims)?;
        Ok(true)
    }

    /// The last known addresses of the other nodes.
    pub(crate) fn addresses(&self) -> Result<BTreeMap<NodeId, String>, Failure> {
        Ok(self.read(ADDRESSES)?.unwrap_or_default())
    }

    /// Saves the addresses of the other nodes.
    pub(crate) fn set_addresses(&self, book: &BTreeMap<NodeId, String>) -> Result<(), Failure> {
        self.save(ADDRESSES, book)
    }

    /// The other nodes that have not been removed, with their last known addresses.
    pub(crate) fn others(&self) -> Result<BTreeMap<NodeId, String>, Failure> {
        let Some(own) = self.identity()? else { return Ok(BTreeMap::new()) };
        let (mut others, removed) = (self.addresses()?, self.removed()?);
        for member in own.members {
            others.entry(member.node).or_insert(member.address);
        }
        others.retain(|node, _| *node != own.node && removed.iter().all(|gone| gone.node != *node));
        Ok(others)
    }

    /// All addresses at which another node may run.
    pub(crate) fn peer_addresses(&self, settings: &Settings) -> Result<BTreeSet<String>, Failure> {
        let all = self.others()?.into_values().chain(settings.join.iter().cloned());
        Ok(all.filter(|address| *address != settings.advertise_rpc).collect())
    }

    /// The last known members of the meta group.
    pub(crate) fn meta_nodes(&self) -> Result<Option<Vec<NodeId>>, Failure> {
        self.read(META_NODES)
    }

    /// Saves the members of the meta group.
    pub(crate) fn set_meta_nodes(&self, nodes: &[NodeId]) -> Result<(), Failure> {
        self.save(META_NODES, &nodes)
    }

    /// True if this node belongs to a cluster of more than itself.
    pub(crate) fn knows_others(&self) -> Result<bool, Failure> {
        let Some(identity) = self.identity()? else { return Ok(false) };
        Ok(identity.member_ids() != [identity.node] || self.addresses()?.len() > 1)
    }

    /// True if all nodes had certificates in the last run.
    pub(crate) fn is_encrypted(&self) -> Result<bool, Failure> {
        Ok(self.read(ENCRYPTED)?.unwrap_or_default())
    }

    /// Saves whether all nodes have certificates.
    pub(crate) fn set_encrypted(&self, is_encrypted: bool) -> Result<(), Failure> {
        if self.is_encrypted()? == is_encrypted {
            Ok(())
        } else {
            self.save(ENCRYPTED, &is_encrypted)
        }
    }

    /// True if every node of the cluster can prove that it belongs to it.
    pub(crate) fn demands_proofs(&self) -> Result<bool, Failure> {
        Ok(self.read(DEMANDS_PROOFS)?.unwrap_or_default())
    }

    /// Saves that they can. It never changes afterwards.
    pub(crate) fn set_demands_proofs(&self) -> Result<(), Failure> {
        self.save(DEMANDS_PROOFS, &true)
    }

    /// The nodes that were removed from the cluster.
    pub(crate) fn removed(&self) -> Result<Vec<RemovedNode>, Failure> {
        Ok(self.read(REMOVED)?.unwrap_or_default())
    }

    /// Saves the nodes that were removed.
    pub(crate) fn set_removed(&self, removed: &[RemovedNode]) -> Result<(), Failure> {
        self.save(REMOVED, &removed)
    }

    fn read<T: Decode<()>>(&self, key: &[u8]) -> Result<Option<T>, Failure> {
        let bytes = self.engine.get(Keyspace::Local, key).map_err(failure)?;
        bytes
            .map(|bytes| from_message(&bytes))
            .transpose()
            .map_err(|e| Failure::new(format!("data directory is damaged: {e}")))
    }

    fn save<T: Encode>(&self, key: &[u8], value: &T) -> Result<(), Failure> {
        let mut batch = WriteBatch::new();
        batch.put(Keyspace::Local, key, &to_message(value));
        self.engine.write(batch, Durability::Synced).map_err(failure)
    }
}

/// Converts a storage error into the reason with which the process ends.
pub(crate) fn failure(error: StorageError) -> Failure {
    Failure::new(error.to_string())
}
