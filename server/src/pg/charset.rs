//! The character set of a client, as `client_encoding` names it.

use super::client::Client;
use sql::Charset;
use std::sync::Arc;

/// What the protocol needs of a character set.
#[derive(Debug)]
struct OnWire(Charset);

impl wire::Charset for OnWire {
    fn decode(&self, bytes: &[u8]) -> Result<String, (&'static str, String)> {
        self.0.decode(bytes).map_err(|error| (error.code.0, error.message.clone()))
    }

    fn encode(&self, text: &str) -> Vec<u8> {
        let one =
            |c: char| self.0.encode(c.encode_utf8(&mut [0; 4])).unwrap_or_else(|_| vec![b'?']);
        self.0.encode(text).unwrap_or_else(|_| text.chars().flat_map(one).collect())
    }
}

impl Client {
    /// Texts go to the client, and come from it, in this character set from now on.
    pub(super) fn speak(&mut self, charset: Option<Charset>) {
        self.charset = charset;
        let on_wire = charset.map(|charset| Arc::new(OnWire(charset)) as Arc<dyn wire::Charset>);
        self.input.set_charset(on_wire.clone());
        self.out.set_charset(on_wire);
    }
}
