//! Packets that arrive before a session exists: requests for encryption, cancel requests, and the
//! startup packet. They have no type byte: the length comes first, then a code or the protocol
//! version.

use crate::error::{
    CHARACTER_NOT_IN_REPERTOIRE, FEATURE_NOT_SUPPORTED, INVALID_AUTHORIZATION,
    INVALID_PARAMETER_VALUE, PROTOCOL_VIOLATION, WireError,
};
use crate::limits::Limits;
use crate::reader::BodyReader;
use bytes::{Bytes, BytesMut};

const CANCEL_CODE: u32 = (1234 << 16) | 5678;
const SSL_CODE: u32 = (1234 << 16) | 5679;
const GSS_CODE: u32 = (1234 << 16) | 5680;
/// The only supported major version of the protocol.
const MAJOR_VERSION: u32 = 3;
/// The newest supported minor version. A client that asks for a newer one is told to use this.
const MINOR_VERSION: u32 = 0;
/// Both as one number, as messages have it.
pub(crate) const NEWEST_VERSION: u32 = (MAJOR_VERSION << 16) | MINOR_VERSION;
/// A packet holds at least a length word and a code.
const PACKET_BYTES_MIN: usize = 8;
/// Names are cut here as PostgreSQL cuts them (`NAMEDATALEN - 1`).
const NAME_BYTES_MAX: usize = 63;

/// Identifies a running session to a cancel request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct CancelKey {
    pub process: i32,
    pub secret: i32,
}

/// The startup packet: the user, the database and the settings for the new session.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Startup {
    pub user: String,
    /// The user's name when the client named no database.
    pub database: String,
    /// Everything else in the order given: run-time settings, and `options` as the client sent it.
    pub parameters: Vec<(String, String)>,
    /// Set when the client asked for a newer minor version or for protocol options, which are
    /// listed here. The server must answer with NegotiateProtocolVersion before anything else.
    pub negotiate: Option<Vec<String>>,
}

/// A packet that a client may send before authentication.
#[derive(Debug)]
pub(crate) enum Packet {
    Ssl,
    Gss,
    Cancel(CancelKey),
    Startup(Startup),
}

/// The encryption requests that this connection has made so far: each kind is allowed once.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Asked {
    pub(crate) ssl: bool,
    pub(crate) gss: bool,
}

/// Takes the first packet off the input; `None` until all of it has arrived. Every error is FATAL.
pub(crate) fn take(
    input: &mut BytesMut,
    limits: &Limits,
    asked: Asked,
) -> Result<Option<Packet>, WireError> {
    let Some(word) = input.get(..4).and_then(|word| word.try_into().ok()) else {
        return Ok(None);
    };

    // A negative length becomes 0, which is refused as too short.
    let length = usize::try_from(i32::from_be_bytes(word)).unwrap_or(0);
    if !(PACKET_BYTES_MIN..=limits.startup_bytes_max).contains(&length) {
        return Err(WireError::fatal(PROTOCOL_VIOLATION, "invalid length of startup packet"));
    }

    if input.len() < length {
        return Ok(None);
    }

    let packet = input.split_to(length).freeze().split_off(4);
    decode(&packet, !input.is_empty(), asked).map(Some).map_err(into_fatal)
}

/// Decodes a packet by its code. `more_follows` is true when bytes have arrived behind it.
fn decode(packet: &Bytes, more_follows: bool, asked: Asked) -> Result<Packet, WireError> {
    let mut reader = BodyReader::new(packet);
    let code = reader.u32()?;

    match code {
        // A second SSLRequest goes on to the last branch, and fails there with PostgreSQL's error
        // "unsupported frontend protocol 1234.5679".
        SSL_CODE if !asked.ssl => encryption_request(reader, more_follows, "SSL", Packet::Ssl),
        GSS_CODE if !asked.gss => encryption_request(reader, more_follows, "GSSAPI", Packet::Gss),
        CANCEL_CODE => {
            let key = CancelKey { process: reader.i32()?, secret: reader.i32()? };
            reader.end()?;
            Ok(Packet::Cancel(key))
        }
        // A newer minor version is no error: `startup` offers the client 3.0 instead.
        version if version >> 16 == MAJOR_VERSION => startup(reader, version & 0xffff),
        other => Err(WireError::fatal(
            FEATURE_NOT_SUPPORTED,
            format!(
                "unsupported frontend protocol {}.{}: server supports 3.0 to 3.0",
                other >> 16,
                other & 0xffff
            ),
        )),
    }
}

/// Accepts a request for encryption, but only if nothing follows it.
///
/// A client waits for the answer before it sends more. Bytes that arrived earlier were sent in
/// clear text, perhaps by an attacker, and must never be read as part of the encrypted stream.
fn encryption_request(
    reader: BodyReader<'_>,
    more_follows: bool,
    kind: &str,
    packet: Packet,
) -> Result<Packet, WireError> {
    reader.end()?;
    if more_follows {
        let message = format!("received unencrypted data after {kind} request");
        return Err(WireError::fatal(PROTOCOL_VIOLATION, message).with_detail(
            "This could be either a client-software bug or evidence of an attempted \
             man-in-the-middle attack.",
        ));
    }
    Ok(packet)
}

/// Reads the settings of the startup packet: pairs of name and value up to an empty name.
fn startup(mut reader: BodyReader<'_>, minor: u32) -> Result<Packet, WireError> {
    let (mut user, mut database) = (String::new(), String::new());
    let (mut parameters, mut options) = (Vec::new(), Vec::new());
    loop {
        let name = setting(&mut reader)?;
        if name.is_empty() {
            break;
        }
        let value = setting(&mut reader)?;
        match name {
            "user" => user = truncated(value),
            "database" => database = truncated(value),
            "replication" if !is_logical_replication(value)? => {}
            // Options of the protocol, not settings. The answer lists those we do not know.
            _ if name.starts_with("_pq_.") => options.push(name.to_owned()),
            _ => parameters.push((name.to_owned(), value.to_owned())),
        }
    }

    // PostgreSQL too refuses bytes behind the empty name.
    reader.end().map_err(|_| bad_layout())?;
    if user.is_empty() {
        let message = "no PostgreSQL user name specified in startup packet";
        return Err(WireError::fatal(INVALID_AUTHORIZATION, message));
    }

    // As in PostgreSQL, the default database has the user's name.
    if database.is_empty() {
        database.clone_from(&user);
    }

    // PostgreSQL does not refuse a newer client either: it says what it supports, and the
    // client decides.
    let negotiate = (minor > MINOR_VERSION || !options.is_empty()).then_some(options);
    Ok(Packet::Startup(Startup { user, database, parameters, negotiate }))
}

/// Reads one string of the packet. A missing terminator is reported as an error of the packet's
/// layout, as PostgreSQL does.
fn setting<'a>(reader: &mut BodyReader<'a>) -> Result<&'a str, WireError> {
    reader.text().map_err(|error| match &*error.fields.code {
        CHARACTER_NOT_IN_REPERTOIRE => error,
        _ => bad_layout(),
    })
}

fn bad_layout() -> WireError {
    let message = "invalid startup packet layout: expected terminator as last byte";
    WireError::fatal(PROTOCOL_VIOLATION, message)
}

/// True for `replication=database`, which stays among the parameters. Physical replication is refused.
fn is_logical_replication(value: &str) -> Result<bool, WireError> {
    if value == "database" {
        return Ok(true);
    }

    // The beginning of a word is enough where no other one begins so.
    let word = value.to_lowercase();
    let begins = |words: &[&str]| !word.is_empty() && words.iter().any(|w| w.starts_with(&word));
    if ["0", "of", "off"].contains(&&*word) || begins(&["false", "no"]) {
        return Ok(false);
    }
    if ["1", "on"].contains(&&*word) || begins(&["true", "yes"]) {
        let message = "physical replication connections are not supported";
        return Err(WireError::fatal(FEATURE_NOT_SUPPORTED, message));
    }
    let message = format!("invalid value for parameter \"replication\": \"{value}\"");
    let mut error = WireError::fatal(INVALID_PARAMETER_VALUE, message);
    let hint = r#"Valid values are: "false", 0, "true", 1, "database"."#;
    error.fields.hint = Some(hint.to_owned());
    Err(error)
}

/// Cuts a name to PostgreSQL's length, between two characters.
fn truncated(name: &str) -> String {
    let mut end = name.len().min(NAME_BYTES_MAX);
    while !name.is_char_boundary(end) {
        end -= 1;
    }
    name[..end].to_owned()
}

/// Before a session exists every error ends the connection.
fn into_fatal(error: WireError) -> WireError {
    let mut fields = error.fields;
    fields.severity = crate::Severity::Fatal;
    WireError { fields, recovery: crate::Recovery::Close }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_true_asks_for_replication() {
        for value in ["false", "F", "n", "off", "of", "0"] {
            assert_eq!(is_logical_replication(value), Ok(false), "{value}");
        }
        assert_eq!(is_logical_replication("database"), Ok(true));
        for (value, code) in [("t", "0A000"), ("o", "22023"), ("", "22023")] {
            let error = is_logical_replication(value).expect_err("refused");
            assert_eq!(error.fields.code, code, "{value}");
        }
    }
}
