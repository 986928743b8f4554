//! The state machine of one connection's input: from the startup packet to the last message.
//!
//! ```text
//!   Startup ──► Authenticating ──► Ready ◄──► CopyIn
//!       startup packet    authenticated()   enter_copy_in(); back by CopyDone, CopyFail or an error
//! ```
//!
//! Every state can end in `Closed`.

mod event;
mod unauthenticated;

pub use event::{FrontendEvent, Phase};

use crate::charset::{self, Charset};
use crate::error::{Recovery, WireError};
use crate::frame::{self, Frame, KEPT_BUFFER_BYTES_MAX, Tag};
use crate::frontend::{self, Bind, Execute, FunctionCall, Parse, Target};
use crate::limits::Limits;
use crate::startup::Asked;
use bytes::BytesMut;
use std::sync::Arc;

/// One connection's input side.
#[derive(Debug)]
pub struct Connection {
    limits: Limits,
    phase: Phase,
    asked: Asked,
    /// The server has asked for a proof of who the client is.
    asks_password: bool,
    input: BytesMut,
    /// True when the last event belongs to the extended protocol: if it fails, all messages up to
    /// Sync are dropped.
    in_extended: bool,
    skip_until_sync: bool,
    /// The error that closed the connection. Every later call returns it again, so that a caller in
    /// the middle of a COPY cannot miss it.
    fatal: Option<WireError>,
    /// The character set of the client, if it is not UTF-8.
    charset: Option<Arc<dyn Charset>>,
    /// Room for the next Bind.
    spare: Option<Box<Bind>>,
}

impl Connection {
    /// A connection that has received nothing yet.
    pub fn new(limits: Limits) -> Connection {
        Connection {
            limits,
            phase: Phase::Startup,
            asked: Asked::default(),
            asks_password: false,
            input: BytesMut::new(),
            in_extended: false,
            skip_until_sync: false,
            fatal: None,
            charset: None,
            spare: None,
        }
    }

    /// Texts of the client are in this character set from now on, or in UTF-8.
    pub fn set_charset(&mut self, charset: Option<Arc<dyn Charset>>) {
        self.charset = charset;
    }

    /// The present phase, which decides which messages are allowed.
    pub fn phase(&self) -> Phase {
        self.phase
    }

    /// Takes bytes that arrived from the client.
    pub fn feed(&mut self, bytes: &[u8]) {
        if self.phase != Phase::Closed {
            self.input.extend_from_slice(bytes);
        }
    }

    /// The buffer to read a socket into, at its end; the same as [`Connection::feed`] without a
    /// copy. Read only when [`Connection::next_event`] has returned `None`.
    pub fn input_mut(&mut self) -> &mut BytesMut {
        &mut self.input
    }

    /// Number of bytes that have arrived but do not belong to a returned event yet.
    pub fn buffered(&self) -> usize {
        self.input.len()
    }

    /// Size of the message that is arriving, once its length is known. A caller that reserves so much
    /// at once spares the copies of a growing buffer.
    pub fn message_bytes(&self) -> Option<usize> {
        let in_copy = match self.phase {
            Phase::Ready => false,
            Phase::CopyIn => true,
            Phase::Startup | Phase::Authenticating | Phase::Closed => return None,
        };

        // `next_event` reports an invalid header. The type byte is not part of the length.
        let header = frame::header(&self.input, &self.limits, in_copy).ok().flatten();
        header.map(|(_, length)| 1 + length)
    }

    /// True when the input ends between two messages: the client may disconnect here without an
    /// error.
    pub fn at_boundary(&self) -> bool {
        self.input.is_empty()
    }

    /// The next message; `None` when more bytes are needed. Errors say how to go on; after one that
    /// closes there is never another event, only the same error again.
    pub fn next_event(&mut self) -> Result<Option<FrontendEvent>, WireError> {
        let result = match self.phase {
            Phase::Startup => self.next_packet(),
            Phase::Authenticating => self.next_password(),
            Phase::Ready | Phase::CopyIn => self.next_message(),
            Phase::Closed => {
                self.input.clear();
                return self.fatal.clone().map_or(Ok(None), Err);
            }
        };

        // Remember a fatal error: the next call must return it again, not "no more events".
        if let Err(error) = &result
            && error.closes()
        {
            self.fatal = Some(error.clone());
            self.close();
        }
        result
    }

    /// True if the next event will be a Describe or an Execute, or an error about one.
    #[inline]
    pub fn describe_or_execute_follows(&self) -> bool {
        let tag = self.input.first().copied().and_then(Tag::from_byte);
        matches!(tag, Some(Tag::Describe | Tag::Execute)) && !self.skip_until_sync
    }

    /// The messages before the next Sync, which stay in the input. `None` unless it has arrived within so many bytes, and they
    /// are all valid messages of the extended protocol.
    pub fn peek_pipeline(&self, bytes_max: usize) -> Option<Vec<FrontendEvent>> {
        let arrived = &self.input[..self.input.len().min(bytes_max)];
        let mut end = 0;
        loop {
            match frame::header(arrived.get(end..)?, &self.limits, false).ok()?? {
                (Tag::Sync, 4) => break,
                (tag, length) if tag.is_extended() => end += 1 + length,
                _ => return None,
            }
        }

        let (mut copy, mut events) = (BytesMut::from(&arrived[..end]), Vec::new());
        while let Some(frame) = frame::take(&mut copy, &self.limits, false).ok()? {
            events.push(self.decoded(frame, None).ok()?);
        }
        Some(events)
    }

    /// Takes back a message that has been handled, so that the next one needs no allocation.
    pub fn recycle(&mut self, mut bind: Box<Bind>) {
        // These share the input buffer, and would keep it from serving again.
        bind.statement = Default::default();
        bind.params = Default::default();
        self.spare = Some(bind);
    }

    /// The server sends a question of an authentication method: answers to it are decoded.
    pub fn ask_password(&mut self) {
        assert_eq!(self.phase, Phase::Authenticating, "asked after startup");
        self.asks_password = true;
    }

    /// The client has been authenticated: from now on its messages are accepted.
    pub fn authenticated(&mut self) {
        assert_eq!(self.phase, Phase::Authenticating, "authenticated once, after startup");
        self.phase = Phase::Ready;
    }

    /// The server has sent CopyInResponse. Ends with CopyDone, CopyFail or
    /// [`Connection::statement_failed`].
    pub fn enter_copy_in(&mut self) {
        assert_eq!(self.phase, Phase::Ready, "COPY starts in a statement");
        self.phase = Phase::CopyIn;
    }

    /// The message handed out last has failed: ends a COPY, and inside the extended protocol drops
    /// everything up to Sync. True when ReadyForQuery is due now (simple protocol), false when Sync
    /// will ask for it.
    pub fn statement_failed(&mut self) -> bool {
        if self.phase == Phase::CopyIn {
            self.phase = Phase::Ready;
        }

        // After a failed Bind, the client's Execute may have arrived already: it must not run.
        self.skip_until_sync = self.in_extended;
        !self.in_extended
    }

    /// Nothing more is taken or handed out.
    pub fn close(&mut self) {
        self.phase = Phase::Closed;
        self.input = BytesMut::new();
    }

    fn next_message(&mut self) -> Result<Option<FrontendEvent>, WireError> {
        loop {
            let in_copy = self.phase == Phase::CopyIn;
            let Some(frame) = frame::take(&mut self.input, &self.limits, in_copy)? else {
                self.release_large_buffer();
                return Ok(None);
            };

            let event = if in_copy { self.copy_message(frame) } else { self.message(frame) };

            // A message that the present state ignores gives no event: go on with the next one.
            match event {
                Ok(None) => {}
                other => return other,
            }
        }
    }

    /// A message while COPY data is read. Flush and Sync are dropped: clients that do not know that
    /// their statement was a COPY send them.
    fn copy_message(&mut self, frame: Frame) -> Result<Option<FrontendEvent>, WireError> {
        match frame.tag {
            Tag::CopyData => return Ok(Some(FrontendEvent::CopyData(frame.body))),
            // The statement goes on: its result, and ReadyForQuery, are still to come.
            Tag::CopyDone => {
                self.phase = Phase::Ready;
                return Ok(Some(FrontendEvent::CopyDone));
            }
            Tag::CopyFail => {}
            _ => return Ok(None),
        }

        // A CopyFail with a malformed reason fails the statement, and with it the COPY, all the
        // same.
        match frontend::copy_fail(&frame.body) {
            Ok(reason) => {
                self.phase = Phase::Ready;
                Ok(Some(FrontendEvent::CopyFail(reason)))
            }
            Err(error) => Err(self.recover(error)),
        }
    }

    /// A message outside COPY; `None` when it is dropped.
    fn message(&mut self, frame: Frame) -> Result<Option<FrontendEvent>, WireError> {
        match frame.tag {
            Tag::Terminate => {
                self.close();
                return Ok(Some(FrontendEvent::Terminate));
            }

            Tag::Sync => self.skip_until_sync = false,
            // The client had sent these before it learned that its COPY has failed.
            Tag::CopyData | Tag::CopyDone | Tag::CopyFail => return Ok(None),
            _ => {}
        }

        // An earlier message of this extended query failed, so the rest of the query has no
        // meaning.
        if self.skip_until_sync {
            return Ok(None);
        }

        self.in_extended = frame.tag.is_extended();
        let spare = self.spare.take_if(|_| frame.tag == Tag::Bind);
        self.decoded(frame, spare).map(Some).map_err(|error| self.recover(error))
    }

    #[inline(always)]
    fn decoded(&self, frame: Frame, spare: Option<Box<Bind>>) -> Result<FrontendEvent, WireError> {
        // ASCII is the same in all character sets.
        match self.charset.as_deref().filter(|_| !frame.body.is_ascii()) {
            None => decode(&frame, spare),
            Some(charset) => transcode(&frame, charset),
        }
    }

    /// Handles an error inside an intact frame. The next frame can be found, so the connection goes
    /// on.
    fn recover(&mut self, mut error: WireError) -> WireError {
        error.recovery =
            if self.statement_failed() { Recovery::Ready } else { Recovery::SkipUntilSync };
        error
    }

    /// Returns the memory of a large message, so that an idle connection stays small.
    fn release_large_buffer(&mut self) {
        if self.input.is_empty() && self.input.capacity() > KEPT_BUFFER_BYTES_MAX {
            self.input = BytesMut::new();
        }
    }
}

#[inline(never)]
fn transcode(frame: &Frame, charset: &dyn Charset) -> Result<FrontendEvent, WireError> {
    match decode(&charset::frame_in_utf8(frame, charset)?, None)? {
        FrontendEvent::Bind(bind) => {
            charset::bind_in_utf8(*bind, charset).map(Box::new).map(FrontendEvent::Bind)
        }
        event => Ok(event),
    }
}

/// Decodes the body of a message whose state has been checked.
#[inline(always)]
fn decode(frame: &Frame, spare: Option<Box<Bind>>) -> Result<FrontendEvent, WireError> {
    let body = &frame.body;

    Ok(match frame.tag {
        Tag::Query => FrontendEvent::Query(frontend::query(body)?),
        Tag::Parse => FrontendEvent::Parse(Parse::decode(body)?),
        Tag::Bind => {
            let mut bind = spare.unwrap_or_default();
            bind.decode(body)?;
            FrontendEvent::Bind(bind)
        }
        Tag::Describe => FrontendEvent::Describe(Target::decode(body, "DESCRIBE")?),
        Tag::Execute => FrontendEvent::Execute(Execute::decode(body)?),
        Tag::Close => FrontendEvent::Close(Target::decode(body, "CLOSE")?),
        Tag::Flush => frontend::empty(body, FrontendEvent::Flush)?,
        Tag::Sync => frontend::empty(body, FrontendEvent::Sync)?,
        Tag::FunctionCall => FrontendEvent::FunctionCall(Box::new(FunctionCall::decode(body)?)),
        // The caller has handled this type and the following ones. They only complete the match.
        Tag::Terminate => FrontendEvent::Terminate,
        Tag::CopyData => FrontendEvent::CopyData(body.clone()),
        Tag::CopyDone => FrontendEvent::CopyDone,
        Tag::CopyFail => FrontendEvent::CopyFail(frontend::copy_fail(body)?),
    })
}
