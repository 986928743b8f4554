//! What nodes tell each other during a parallel join.

use crate::errors::ExecError;
use crate::pushdown::{decode_batch, encode_batch};
use base::codec::{Blob, CodecError};
use base::{KvError, NodeId, Span, Timestamp};
use bincode::error::{DecodeError, EncodeError};
use bincode::{Decode, Encode};
use functions::vector::Vector;
use plan::Batch;
use types::memory::estimated_size;
use types::{SqlError, SqlState};

/// One run of a parallel join.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
pub(super) struct JoinId {
    pub(super) gateway: NodeId,
    pub(super) number: u64,
}

/// A request to a [`Worker`](super::Worker).
#[derive(Clone, Debug, Encode, Decode)]
pub struct JoinRequest {
    pub(super) join: JoinId,
    pub(super) call: Call,
}

/// Its answer.
#[derive(Clone, Debug, Encode, Decode)]
pub struct JoinResponse(pub(super) Result<Answer, Failure>);

#[derive(Clone, Debug, Encode, Decode)]
pub(super) enum Call {
    /// Runs a task, whose `inputs` are named by the places of their operators.
    Start {
        stage: usize,
        inputs: Vec<(usize, Input)>,
        skip: Position,
    },
    /// Asks a paused task for its next page.
    Resume {
        token: u64,
    },
    /// Asks the gateway what the tasks of a stage do.
    Plan {
        stage: usize,
    },
    /// Reads a partition, from one of its batches on.
    Fetch {
        output: u64,
        partition: usize,
        from: usize,
    },
    /// The gateway is still there.
    Renew,
    Close,
}

#[derive(Clone, Debug, Encode, Decode)]
pub(super) enum Answer {
    /// Rows of a task that has paused. There is a `position` behind them if another run would give the same ones.
    Page {
        rows: Vec<Chunk>,
        token: u64,
        position: Option<Position>,
    },
    /// A task has ended, with its last rows or with the partitions that it has left.
    Finished {
        rows: Vec<Chunk>,
        output: Option<Output>,
        counts: Vec<Counts>,
    },
    Plan(Box<StagePlan>),
    Fetched {
        rows: Vec<Chunk>,
        is_last: bool,
    },
    Done,
}

#[derive(Clone, Debug, Encode, Decode)]
pub(super) enum Failure {
    Sql {
        code: String,
        message: String,
        detail: Option<String>,
        hint: Option<String>,
    },
    /// `Unreachable` also names a node that has forgotten the join.
    Kv(KvError),
}

/// What all tasks of a stage have in common. The blobs are those of `pushdown::stage`.
#[derive(Clone, Debug, Encode, Decode)]
pub(super) struct StagePlan {
    pub(super) snapshot: Timestamp,
    pub(super) follower_reads: bool,
    pub(super) work_mem: Option<usize>,
    pub(super) file_limit: Option<u64>,
    /// Of user-defined types.
    pub(super) definitions: Blob,
    pub(super) operators: Vec<Blob>,
    /// Runtime filters by scan and slot.
    pub(super) filters: Vec<(usize, usize, Blob)>,
    /// Joins, and the outputs on the gateway that hold their inner sides.
    pub(super) broadcasts: Vec<(usize, u64)>,
    /// A partial aggregate of the operators' rows.
    pub(super) partial: Option<Blob>,
    pub(super) sink: Sink,
}

/// Where the rows of a task go.
#[derive(Clone, Debug, Encode, Decode)]
pub(super) enum Sink {
    /// `has_positions` only if each run gives the same rows in the same order, unless it spills.
    Gateway {
        page_bytes: usize,
        has_positions: bool,
    },
    Exchange {
        keys: Blob,
        partitions: usize,
    },
}

#[derive(Clone, Debug, Encode, Decode)]
pub(super) enum Input {
    Spans(Vec<Span>),
    Partition { partition: usize, outputs: Vec<(NodeId, u64)> },
}

/// Rows that a node keeps in partitions.
#[derive(Clone, Debug, Encode, Decode)]
pub(super) struct Output {
    pub(super) node: NodeId,
    pub(super) id: u64,
    /// By partition.
    pub(super) rows: Vec<u64>,
    pub(super) bytes: usize,
}

/// The first rows of a task: their number, and the sum of their hashes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub(super) struct Position {
    pub(super) rows: u64,
    pub(super) checksum: u64,
}

/// What an operator of a task has done.
#[derive(Clone, Copy, Debug, Default, Encode, Decode)]
pub(super) struct Counts {
    pub(super) rows: u64,
    pub(super) rows_read: u64,
    pub(super) micros: i64,
}

/// A batch, which is encoded only if it leaves its node.
#[derive(Clone, Debug)]
pub(super) enum Chunk {
    Local(Batch),
    Encoded(Blob),
}

impl Chunk {
    pub(super) fn into_batch(self) -> Result<Batch, CodecError> {
        match self {
            Chunk::Local(batch) => Ok(batch),
            Chunk::Encoded(bytes) => decode_batch(&bytes),
        }
    }

    /// About the size of its encoding, in which no value is shared.
    pub(super) fn encoded_bytes(&self) -> usize {
        let of_column = |column: &Vector| match column {
            Vector::Any(values) => values.iter().map(estimated_size).sum(),
            Vector::Const(value, rows) => estimated_size(value) * rows,
            typed => typed.memory(),
        };
        match self {
            Chunk::Local(batch) => batch.columns.iter().map(|column| of_column(column)).sum(),
            Chunk::Encoded(bytes) => bytes.len(),
        }
    }

    pub(super) fn to_blob(&self) -> Blob {
        match self {
            Chunk::Local(batch) => encode_batch(&batch.columns, batch.rows).into(),
            Chunk::Encoded(bytes) => bytes.clone(),
        }
    }
}

impl Encode for Chunk {
    fn encode<E: bincode::enc::Encoder>(&self, encoder: &mut E) -> Result<(), EncodeError> {
        self.to_blob().encode(encoder)
    }
}

impl<C> Decode<C> for Chunk {
    fn decode<D: bincode::de::Decoder<Context = C>>(decoder: &mut D) -> Result<Self, DecodeError> {
        Blob::decode(decoder).map(Chunk::Encoded)
    }
}

bincode::impl_borrow_decode!(Chunk);

impl From<ExecError> for Failure {
    fn from(error: ExecError) -> Failure {
        match error {
            ExecError::Sql(error) => Failure::Sql {
                code: error.code.0.to_owned(),
                message: error.message.clone(),
                detail: error.detail.clone(),
                hint: error.hint.clone(),
            },
            ExecError::Kv(error) => Failure::Kv(error),
            other => Failure::Kv(KvError::Fatal(other.to_string())),
        }
    }
}

impl From<Failure> for ExecError {
    fn from(failure: Failure) -> ExecError {
        match failure {
            Failure::Sql { code, message, detail, hint } => {
                let code = SqlState::from_code(&code).unwrap_or(types::sqlstate::INTERNAL_ERROR);
                let mut error = SqlError::new(code, message);
                error.detail = detail;
                error.hint = hint;
                error.into()
            }
            Failure::Kv(error) => error.into(),
        }
    }
}

/// A node cannot be reached, or no longer has its part of a join.
pub(super) fn lost(node: NodeId) -> ExecError {
    KvError::Unreachable { node, maybe_sent: false }.into()
}

pub(super) fn unexpected() -> ExecError {
    KvError::Fatal("unexpected message in a parallel join".into()).into()
}
