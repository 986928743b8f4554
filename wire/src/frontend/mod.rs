//! Messages of a client. Each decoder reads its frame to the last byte and refuses what is left
//! over.
//!
//! The error texts are PostgreSQL's.

mod bind;
mod execute;
mod format;
mod function_call;
mod parse;
pub(crate) mod password;
mod target;

pub use bind::{Bind, Params};
pub use execute::Execute;
pub use format::{Format, Formats};
pub use function_call::FunctionCall;
pub use parse::Parse;
pub use password::SaslInitial;
pub use target::Target;

use crate::error::WireError;
use crate::reader::BodyReader;
use bytes::Bytes;
use bytestring::ByteString;

/// Decodes Query: the text of the statements.
pub(crate) fn query(body: &Bytes) -> Result<ByteString, WireError> {
    let mut reader = BodyReader::new(body);
    let sql = reader.statement()?;
    reader.end().map(|()| sql)
}

/// Decodes CopyFail: the client's reason.
pub(crate) fn copy_fail(body: &Bytes) -> Result<String, WireError> {
    let mut reader = BodyReader::new(body);
    let reason = reader.text()?.to_owned();
    reader.end().map(|()| reason)
}

/// Decodes a message without a body (Flush, Sync).
pub(crate) fn empty<T>(body: &Bytes, event: T) -> Result<T, WireError> {
    BodyReader::new(body).end().map(|()| event)
}
