//! Fences: locks on tables that all processes know. `catalog::fence` keeps them as rows.

use crate::table_lock::TableLock;
use base::NodeId;
use base::codec::CodecError;

/// Whose fence it is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct FenceOwner {
    pub node: NodeId,
    /// The session, unique within the node's process.
    pub session: u64,
    /// When the process of the owner started, milliseconds since 1970: a fence of an earlier life
    /// of the node has no owner any more.
    pub process_started: u64,
}

/// A lock of one session on a table.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Fence {
    pub owner: FenceOwner,
    pub lock: TableLock,
}

/// Version of an owner's byte form. A row that begins with it has one fence, of a change of definitions.
pub const VERSION: u8 = 1;

impl FenceOwner {
    /// Length of its byte form.
    pub const BYTES: usize = 25;

    /// A prepared transaction, by the halves of its id. It is on no node.
    pub fn prepared((session, process_started): (u64, u64)) -> FenceOwner {
        FenceOwner { node: NodeId(0), session, process_started }
    }

    pub fn is_prepared(self) -> bool {
        self.node == NodeId(0)
    }

    pub fn encode(self) -> Vec<u8> {
        let mut out = vec![VERSION];
        out.extend_from_slice(&self.node.0.to_le_bytes());
        out.extend_from_slice(&self.session.to_le_bytes());
        out.extend_from_slice(&self.process_started.to_le_bytes());
        out
    }

    pub fn decode(bytes: &[u8]) -> Result<FenceOwner, CodecError> {
        let (&[VERSION], rest) = bytes.split_at_checked(1).ok_or(CodecError("fence"))? else {
            return Err(CodecError("fence version"));
        };
        let number = |at: usize| -> Result<u64, CodecError> {
            let bytes = rest.get(at * 8..at * 8 + 8).ok_or(CodecError("fence"))?;
            bytes.try_into().map(u64::from_le_bytes).map_err(|_| CodecError("fence"))
        };

        Ok(FenceOwner {
            node: NodeId(number(0)?),
            session: number(1)?,
            process_started: number(2)?,
        })
    }
}

/// True for a fence of another owner that keeps this lock out.
pub fn is_in_the_way(fence: &Fence, wanted: Fence) -> bool {
    fence.owner != wanted.owner && fence.lock.conflicts(wanted.lock)
}
