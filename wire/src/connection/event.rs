//! What the input of a connection gives.

use crate::frontend::{Bind, Execute, FunctionCall, Parse, Target};
use crate::startup::{CancelKey, Startup};
use bytes::Bytes;
use bytestring::ByteString;

/// The state of a connection. It decides which messages may arrive next.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Phase {
    /// Only startup packets are accepted.
    Startup,
    /// The startup packet has arrived. Nothing but answers to `Connection::ask_password` is decoded
    /// until `Connection::authenticated`.
    Authenticating,
    /// Messages of the simple and the extended query protocol are accepted.
    Ready,
    /// The client sends COPY data.
    CopyIn,
    /// The connection has ended by an error, a Terminate or a cancel request.
    Closed,
}

/// A message from the client, decoded.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum FrontendEvent {
    /// The client asks for encryption. Answer with one byte, [`crate::Writer::encryption_refused`].
    SslRequest,
    /// The client asks for GSSAPI encryption. Answer as for [`FrontendEvent::SslRequest`].
    GssRequest,
    /// Cancel the statement that the session with this key runs. There is no answer: close
    /// afterwards.
    Cancel(CancelKey),
    /// Authenticate this user, then call `Connection::authenticated`.
    Startup(Startup),
    /// What the client answers after `Connection::ask_password`.
    Password(Bytes),
    /// A simple query: one string with any number of statements.
    Query(ByteString),
    /// A call of a function by its OID. ReadyForQuery follows the answer, as after a simple query.
    FunctionCall(Box<FunctionCall>),
    Parse(Parse),
    Bind(Box<Bind>),
    Describe(Target),
    Execute(Execute),
    Close(Target),
    Flush,
    Sync,
    Terminate,
    /// A piece of COPY input; pieces need not end where lines end.
    CopyData(Bytes),
    CopyDone,
    /// The client aborts the COPY and gives this reason.
    CopyFail(String),
}
