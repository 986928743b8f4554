//! The keys and values of one node.

use crate::Result;

/// A column family, with its number in commands.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Keyspace {
    /// Versions.
    Data = 1,
    /// Intents and transaction records.
    Locks = 2,
    /// Raft logs and hard states.
    Raft = 3,
    /// The node's identity, the states of its replicas, and the pairs of meta.
    Local = 4,
}

/// Keys with their values, ascending.
pub type Pairs<'a> = Box<dyn Iterator<Item = Result<(Vec<u8>, Vec<u8>)>> + 'a>;

/// What a node has stored. It does not change while it is read.
pub trait Store {
    /// How messages call it.
    fn name(&self) -> String;

    /// The pairs from `lower` on and below `upper`.
    fn scan(&self, keyspace: Keyspace, lower: &[u8], upper: &[u8]) -> Pairs<'_>;

    /// The value of a key.
    fn get(&self, keyspace: Keyspace, key: &[u8]) -> Result<Option<Vec<u8>>> {
        let pair = self.scan(keyspace, key, &[key, &[0]].concat()).next().transpose()?;
        Ok(pair.map(|(_, value)| value))
    }
}
