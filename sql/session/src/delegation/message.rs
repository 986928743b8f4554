//! What a gateway and a shadow session send each other. An [`Answer`] is also stored, in the commit's receipt.

use super::reserve::{Counter, Reserve};
use crate::common::sink::{Field, Format};
use crate::state::session_state::Modes;
use base::api::ticket::Ticket;
use base::codec::{Blob, Since};
use base::{Key, NodeId, RangeDescriptor, RangeId, ReadCounts, Timestamp};
use bincode::{Decode, Encode};
use catalog::Oid;
use std::net::SocketAddr;
use types::{Severity, SqlError, SqlState, SqlType};

/// A session at its gateway.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
pub(crate) struct Principal {
    pub node: NodeId,
    pub process_started: u64,
    pub session: u64,
    pub process_id: i32,
    pub login: Oid,
    pub database: Oid,
    pub connection: Option<[SocketAddr; 2]>,
}

/// One request of a session.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
pub struct RequestId {
    pub(crate) principal: Principal,
    pub(crate) number: u64,
}

/// A delegated transaction.
#[derive(Clone, Debug, Encode, Decode)]
pub struct Request {
    pub(crate) id: RequestId,
    /// The session's parameters, encoded apart so that a shadow which has them compares bytes.
    pub(crate) settings: Blob,
    /// The gateway's catalog has not changed since then.
    pub(crate) catalog: Timestamp,
    /// The gateway's clock, in microseconds since 2000.
    pub(crate) now: i64,
    /// The gateway knew it before it read its clock and reserved values.
    pub(crate) horizon: Timestamp,
    pub(crate) carried: Carried,
    pub(crate) reserves: Vec<Reserve>,
    /// Without one it may not write.
    pub(crate) ticket: Option<Ticket>,
    /// The routing key, with the range and the epoch that the gateway knows for it.
    pub(crate) routed_by: Option<(Key, RangeId, u64)>,
    /// For a query in a block: when that began, and its modes.
    pub(crate) block: Option<(i64, BlockModes)>,
    pub(crate) script: std::sync::Arc<Script>,
}

/// Session state that goes both ways. On the way back, `current` has only what has changed.
#[derive(Clone, Debug, Default, Encode, Decode)]
pub(crate) struct Carried {
    pub current: Vec<(Oid, i64)>,
    pub last: Option<Oid>,
    /// How many names of cursors the session has made up.
    pub unnamed_portals: u64,
}

/// The isolation level by name, READ ONLY and DEFERRABLE.
#[derive(Clone, Debug, Encode, Decode)]
pub(crate) struct BlockModes(String, bool, bool);

impl BlockModes {
    pub(crate) fn of(modes: Modes) -> BlockModes {
        BlockModes(modes.isolation.to_owned(), modes.is_read_only, modes.is_deferrable)
    }

    pub(crate) fn modes(&self) -> Modes {
        let isolation = crate::state::guc::given_isolation(&self.0);
        Modes { isolation, is_read_only: self.1, is_deferrable: self.2 }
    }
}

/// The statements, as the client has sent them.
#[derive(Debug, Encode, Decode)]
pub(crate) enum Script {
    Query(Blob),
    Pipeline(Vec<Step>),
}

/// A Bind with its Execute.
#[derive(Debug, Encode, Decode)]
pub(crate) struct Step {
    pub sql: Blob,
    pub declared: Vec<Oid>,
    /// A checksum of the types of its parameters and columns at the gateway.
    pub signature: u64,
    pub formats: Vec<Format>,
    pub params: Vec<Option<Blob>>,
    pub max_rows: u64,
}

/// What a shadow has done with a request.
#[derive(Clone, Debug, Encode, Decode)]
pub enum Response {
    Answered(Box<Answer>, Box<Feedback>),
    /// It has no effect, and never will.
    Declined(Decline),
    /// The ticket tells whether it has committed.
    Unknown,
}

/// Why a shadow leaves a transaction to its gateway.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Decline {
    /// The node is starting, stopping, overloaded or cut off.
    Unavailable,
    /// It needs the session itself, or is too large.
    Unsuited,
    /// Only this run: it has met DDL, a table lock or a bad parameter.
    Transient,
    NeedsTicket,
    /// It takes at least so many values.
    NeedsValues(Counter, u32),
    /// An earlier holder of one of its locks may have later sequence values or clock readings.
    Overtaken,
}

/// What the client gets, and what changes in its session.
#[derive(Clone, Debug, Default, Encode, Decode)]
pub struct Answer {
    pub(crate) events: Vec<Event>,
    pub(crate) error: Option<Box<Report>>,
    /// The error has left a block open.
    pub(crate) failed_block: Option<BlockModes>,
    pub(crate) carried: Carried,
    /// How many values it has taken of each reserve.
    pub(crate) used: Vec<u32>,
    /// New custom parameters.
    pub(crate) declared: Vec<String>,
    /// The tables that a query in a block has read.
    pub(crate) tables: Vec<Oid>,
}

/// How good the route was.
#[derive(Clone, Debug, Encode, Decode)]
pub struct Feedback {
    /// Round trips, draws, commits and distributed commits.
    pub(crate) costs: [u64; 4],
    /// Most requests went to other nodes, or it took long.
    pub(crate) is_miss: bool,
    /// That of the shadow's node, after the commit.
    pub(crate) horizon: Timestamp,
    /// The range of the routing key and its leader, if the gateway knows others.
    pub(crate) range: Option<(RangeDescriptor, Option<NodeId>)>,
    pub(crate) reads: Since<8, ReadCounts>,
}

/// A call of the client's sink.
#[derive(Clone, Debug, Encode, Decode)]
pub(crate) enum Event {
    /// Rows follow; with their columns in the simple protocol.
    Rows(Option<Vec<Column>>),
    /// Its values in their stored form.
    Row(Vec<u8>),
    Notice(Box<Report>),
    Complete(String),
    Suspended,
}

/// A [`Field`].
#[derive(Clone, Debug, Encode, Decode)]
pub(crate) struct Column(String, Oid, i16, Oid, i32, Oid);

impl Column {
    pub(crate) fn of(field: &Field) -> Column {
        Column(
            field.name.clone(),
            field.table_oid,
            field.attnum,
            field.ty.oid,
            field.ty.typmod,
            field.collation,
        )
    }

    pub(crate) fn into_field(self) -> Field {
        let Column(name, table_oid, attnum, oid, typmod, collation) = self;
        Field {
            name,
            table_oid,
            attnum,
            ty: SqlType { oid, typmod },
            collation,
            field_collations: Vec::new(),
        }
    }
}

/// An error or a notice, without its place in the server's source.
#[derive(Clone, Debug, Encode, Decode)]
pub(crate) struct Report {
    severity: String,
    code: String,
    message: String,
    positions: [Option<u32>; 2],
    texts: [Option<String>; 9],
}

fn texts_of(error: &mut SqlError) -> [&mut Option<String>; 9] {
    let e = &mut **error;
    [
        &mut e.detail,
        &mut e.hint,
        &mut e.internal_query,
        &mut e.context,
        &mut e.schema,
        &mut e.table,
        &mut e.column,
        &mut e.data_type,
        &mut e.constraint,
    ]
}

impl Report {
    pub(crate) fn of(mut error: SqlError) -> Box<Report> {
        Box::new(Report {
            severity: error.severity.as_str().to_owned(),
            code: error.code.0.to_owned(),
            message: std::mem::take(&mut error.message),
            positions: [error.position, error.internal_position],
            texts: texts_of(&mut error).map(Option::take),
        })
    }

    pub(crate) fn bytes(&self) -> usize {
        self.message.len() + self.texts.iter().flatten().map(String::len).sum::<usize>()
    }

    pub(crate) fn into_error(self) -> SqlError {
        use Severity::{Debug, Error, Fatal, Info, Log, Notice, Warning};
        let severity = [Fatal, Warning, Notice, Debug, Info, Log]
            .into_iter()
            .find(|known| known.as_str() == self.severity);
        let mut error = SqlError::new(SqlState::custom(&self.code), self.message)
            .with_severity(severity.unwrap_or(Error));

        [error.position, error.internal_position] = self.positions;
        texts_of(&mut error).into_iter().zip(self.texts).for_each(|(field, text)| *field = text);
        error
    }
}
