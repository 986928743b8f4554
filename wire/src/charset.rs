//! Texts of clients that do not speak UTF-8. This crate knows no character set: the server gives one.

use crate::error::WireError;
use crate::frame::{Frame, Tag};
use crate::frontend::Bind;
use bytes::{BufMut, Bytes, BytesMut};
use std::fmt::Debug;

/// The character set of a client.
pub trait Charset: Debug + Send + Sync {
    /// The client's bytes as a text. The error is the SQLSTATE and the message for the client.
    fn decode(&self, bytes: &[u8]) -> Result<String, (&'static str, String)>;

    /// A text for a message. What the character set lacks is replaced: an error must not fail.
    fn encode(&self, text: &str) -> Vec<u8>;
}

/// The same message with its texts in UTF-8. The values of Bind are left for [`bind_in_utf8`].
pub(crate) fn frame_in_utf8(frame: &Frame, charset: &dyn Charset) -> Result<Frame, WireError> {
    // How many texts stand at the beginning of the message, each with a NUL behind it.
    let texts = match frame.tag {
        Tag::Query | Tag::Describe | Tag::Execute | Tag::Close => 1,
        Tag::Parse | Tag::Bind => 2,
        _ => 0,
    };

    let mut body = BytesMut::with_capacity(frame.body.len());
    let mut rest = &frame.body[..];
    for _ in 0..texts {
        // A text without an end is refused once the message is decoded.
        let Some(end) = rest.iter().position(|byte| *byte == 0) else { break };
        body.put_slice(decode(&rest[..end], charset)?.as_bytes());
        body.put_u8(0);
        rest = &rest[end + 1..];
    }
    body.put_slice(rest);
    Ok(Frame { tag: frame.tag, body: body.freeze() })
}

/// The same Bind with its values of text format in UTF-8.
pub(crate) fn bind_in_utf8(bind: Bind, charset: &dyn Charset) -> Result<Bind, WireError> {
    let params = bind.params.map_texts(|bytes| decode(bytes, charset).map(Bytes::from))?;
    Ok(Bind { params, ..bind })
}

fn decode(bytes: &[u8], charset: &dyn Charset) -> Result<String, WireError> {
    charset.decode(bytes).map_err(|(code, message)| WireError::error(code, message))
}

#[cfg(test)]
mod tests {
    use crate::{Connection, FrontendEvent, Limits, Writer};
    use std::sync::Arc;

    #[derive(Debug)]
    struct Latin1;

    impl super::Charset for Latin1 {
        fn decode(&self, bytes: &[u8]) -> Result<String, (&'static str, String)> {
            Ok(bytes.iter().map(|byte| char::from(*byte)).collect())
        }

        fn encode(&self, text: &str) -> Vec<u8> {
            text.chars().map(|c| u8::try_from(c).unwrap_or(b'?')).collect()
        }
    }

    fn connection() -> Connection {
        let mut connection = Connection::new(Limits::default());
        connection.feed(b"\0\0\0\x12\0\x03\0\0user\0ann\0\0");
        connection.next_event().expect("it is a startup packet");
        connection.authenticated();
        connection.set_charset(Some(Arc::new(Latin1)));
        connection
    }

    #[test]
    fn texts_of_the_client_become_utf8() {
        let mut connection = connection();
        connection.feed(b"Q\0\0\0\x06\xe9\0");
        let event = connection.next_event().expect("it is a query");
        assert_eq!(event, Some(FrontendEvent::Query("é".into())));

        // Two unnamed texts, no formats, one value of two bytes, no formats of results.
        connection.feed(b"B\0\0\0\x12\0\0\0\0\0\x01\0\0\0\x02\xe9!\0\0");
        let Ok(Some(FrontendEvent::Bind(bind))) = connection.next_event() else {
            panic!("it is a Bind")
        };
        assert_eq!(bind.params.value(0), Some("é!".as_bytes()));
    }

    #[test]
    fn texts_for_the_client_are_in_its_character_set() {
        let mut writer = Writer::new();
        writer.set_charset(Some(Arc::new(Latin1)));
        writer.notification(1, "é", "€").expect("it is short");
        assert_eq!(writer.bytes(), b"A\0\0\0\x0c\0\0\0\x01\xe9\0?\0");
    }
}
