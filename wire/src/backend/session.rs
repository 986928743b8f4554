//! The server's messages at the start of a session and between statements.

use super::{MessageTooLong, Writer, put_text, put_words};
use crate::startup::CancelKey;
use bytes::BufMut;
use pgwire::messages::response::{SslResponse, TransactionStatus};
use pgwire::messages::startup::{
    Authentication, BackendKeyData, NegotiateProtocolVersion, SecretKey,
};

/// Codes behind the length of an authentication message.
const MD5_PASSWORD: i32 = 5;
const SASL: i32 = 10;
const SASL_CONTINUE: i32 = 11;
const SASL_FINAL: i32 = 12;

impl Writer {
    /// Refuses SSLRequest or GSSENCRequest: a single byte without a frame.
    pub fn encryption_refused(&mut self) {
        self.message(SslResponse::Refuse);
    }

    /// Accepts SSLRequest. The handshake follows.
    pub fn encryption_accepted(&mut self) {
        self.message(SslResponse::Accept);
    }

    /// The client is authenticated.
    pub fn authentication_ok(&mut self) {
        self.message(Authentication::Ok);
    }

    /// Asks the client for its password as it is.
    pub fn authentication_cleartext(&mut self) {
        self.message(Authentication::CleartextPassword);
    }

    /// Asks the client for its password, hashed with MD5 and this salt.
    pub fn authentication_md5(&mut self, salt: [u8; 4]) -> Result<(), MessageTooLong> {
        self.framed(b'R', |out| {
            out.put_i32(MD5_PASSWORD);
            out.put_slice(&salt);
        })
    }

    /// Asks the client to prove by one of these methods that it knows its password.
    pub fn authentication_sasl(&mut self, mechanisms: &[&str]) -> Result<(), MessageTooLong> {
        self.framed(b'R', |out| {
            out.put_i32(SASL);
            mechanisms.iter().for_each(|mechanism| put_text(out, mechanism));
            out.put_u8(0);
        })
    }

    /// The server's next message of the method.
    pub fn authentication_continue(&mut self, data: &str) -> Result<(), MessageTooLong> {
        self.framed(b'R', |out| {
            out.put_i32(SASL_CONTINUE);
            out.put_slice(data.as_bytes());
        })
    }

    /// Its last one: AuthenticationOk follows.
    pub fn authentication_final(&mut self, data: &str) -> Result<(), MessageTooLong> {
        self.framed(b'R', |out| {
            out.put_i32(SASL_FINAL);
            out.put_slice(data.as_bytes());
        })
    }

    /// This server's newest version, and the options it did not know. The manual speaks of the minor
    /// version, but PostgreSQL sends the whole number, and libpq expects it.
    pub fn negotiate_protocol_version(&mut self, unknown_options: &[String]) {
        let newest = crate::startup::NEWEST_VERSION as i32;
        self.message(NegotiateProtocolVersion::new(newest, unknown_options.to_vec()));
    }

    /// Tells the client the key with which it can cancel a statement of this session.
    pub fn backend_key_data(&mut self, key: CancelKey) {
        self.message(BackendKeyData::new(key.process, SecretKey::I32(key.secret)));
    }

    /// Reports the value of a setting that drivers follow, for example `client_encoding`.
    pub fn parameter_status(&mut self, name: &str, value: &str) -> Result<(), MessageTooLong> {
        self.framed(b'S', |out| {
            put_text(out, name);
            put_text(out, value);
        })
    }

    /// The server waits for the next statement; `status` says whether a transaction is open or
    /// failed.
    pub fn ready_for_query(&mut self, status: TransactionStatus) {
        self.out.put_slice(&[b'Z', 0, 0, 0, 5, status as u8]);
    }

    /// Delivers a NOTIFY to a session that listens on the channel.
    pub fn notification(
        &mut self,
        process: i32,
        channel: &str,
        payload: &str,
    ) -> Result<(), MessageTooLong> {
        let charset = self.charset.clone();
        self.framed(b'A', |out| {
            out.put_i32(process);
            put_words(out, charset.as_deref(), channel);
            put_words(out, charset.as_deref(), payload);
        })
    }
}
