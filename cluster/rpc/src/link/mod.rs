//! One TCP connection with frames on it.
//!
//! A caller appends its frame to the outgoing buffer. If no other caller is writing, it becomes the
//! writer and empties the buffer into the socket, without waking a task. Only when the socket
//! accepts no more bytes does the connection's own task continue ([`Link::write_rest`]). Frames
//! that others append in the meantime leave together with the next write.

#![expect(clippy::disallowed_methods, reason = "how long a peer is silent is the real time")]

mod tls;
mod write;

pub(crate) use tls::Tls;

use crate::ends::Ends;
use crate::frame::{self, Frame, FrameError, Kind};
use base::Fingerprint;
use bytes::BytesMut;
use parking_lot::Mutex;
use std::io;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};
use tokio::io::Interest;
use tokio::net::TcpStream;
use tokio::runtime::Handle;
use tokio::sync::Notify;
use tokio_util::sync::CancellationToken;
use write::KEPT_BUFFER_BYTES_MAX;

/// Bytes of buffer space that one read offers to the socket.
const READ_BYTES: usize = 64 << 10;

/// A connection after TCP, before and after the handshake.
#[derive(Debug)]
pub(crate) struct Link {
    stream: TcpStream,
    tls: Option<Tls>,
    outgoing: Mutex<Outgoing>,
    /// The socket accepts no more bytes: the connection's task must write the rest.
    blocked: Notify,
    /// Frames are left to the connection's task, which writes them together.
    gathered: Notify,
    /// The outgoing buffer became empty.
    drained: Notify,
    closed: CancellationToken,
    queue_bytes_max: usize,
    opened: Instant,
    /// Nanoseconds between `opened` and the other side's last sign of life.
    heard: AtomicU64,
}

#[derive(Debug, Default)]
struct Outgoing {
    buffer: Vec<u8>,
    /// A buffer that the socket accepted only in part, and the number of bytes written. It must go
    /// out before `buffer`.
    partial: Option<(Vec<u8>, usize)>,
    /// Memory for the next round.
    spare: Vec<u8>,
    /// A caller or the task is writing. Only the writer may take buffers, so frames stay in order.
    is_writing: bool,
}

/// A frame in the outgoing buffer. Dropping this writes the buffer.
pub(crate) struct Queued<'a> {
    link: Option<&'a Link>,
    is_first: bool,
}

impl Queued<'_> {
    /// With `gathers`, the tasks that are ready run first, and their frames leave with the same system call.
    /// The connection's task makes that call: the caller may have to queue for a processor before its next poll.
    pub(crate) fn write(mut self, gathers: bool) {
        // A later frame leaves with the first one.
        if let Some(link) = self.link.take_if(|_| gathers)
            && self.is_first
        {
            link.gathered.notify_one();
        }
    }
}

impl Drop for Queued<'_> {
    fn drop(&mut self) {
        if let Some(link) = self.link {
            link.flush();
        }
    }
}

/// Why a frame was not queued.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum SendError {
    Closed,
    Full,
}

/// Why reading ended.
#[derive(Debug, thiserror::Error)]
pub(crate) enum ReadError {
    #[error("closed")]
    Closed,
    #[error(transparent)]
    Io(#[from] io::Error),
    #[error(transparent)]
    Frame(#[from] FrameError),
}

impl Link {
    /// Returns the link and the buffer for its input.
    pub(crate) fn new(
        stream: TcpStream,
        tls: Option<Tls>,
        queue_bytes_max: usize,
    ) -> (Link, BytesMut) {
        let mut input = BytesMut::new();
        tls.iter().for_each(|tls| tls.take_early(&mut input));

        let link = Link {
            stream,
            tls,
            outgoing: Mutex::default(),
            blocked: Notify::new(),
            gathered: Notify::new(),
            drained: Notify::new(),
            closed: CancellationToken::new(),
            queue_bytes_max,
            opened: Instant::now(),
            heard: AtomicU64::new(0),
        };
        (link, input)
    }

    pub(crate) fn ends(&self) -> io::Result<Ends> {
        Ends::of(&self.stream)
    }

    /// The other side's certificate; `None` in clear.
    pub(crate) fn certificate(&self) -> Option<Fingerprint> {
        self.tls.as_ref()?.certificate()
    }

    /// Queues a frame that has no deadline and, usually, writes it at once.
    pub(crate) fn send(&self, kind: Kind, id: u64, payload: &[u8]) -> Result<(), SendError> {
        self.queue(kind, id, 0, payload).map(drop)
    }

    /// Queues a frame, which the server may give up after its timeout.
    pub(crate) fn queue(
        &self,
        kind: Kind,
        id: u64,
        timeout_ms: u32,
        payload: &[u8],
    ) -> Result<Queued<'_>, SendError> {
        let mut outgoing = self.outgoing.lock();
        if self.is_closed() {
            return Err(SendError::Closed);
        }

        // A cancellation is short and frees resources on the server: a full queue accepts it.
        if outgoing.buffer.len() > self.queue_bytes_max && kind != Kind::Cancel {
            return Err(SendError::Full);
        }

        let is_first = outgoing.buffer.is_empty();
        frame::encode(&mut outgoing.buffer, kind, id, timeout_ms, payload);
        Ok(Queued { link: Some(self), is_first })
    }

    /// Lets the threads of another runtime wait for its socket.
    pub(crate) fn move_to(self, runtime: &Handle) -> io::Result<Link> {
        let _runtime = runtime.enter();
        Ok(Link { stream: TcpStream::from_std(self.stream.into_std()?)?, ..self })
    }

    /// Returns the next frame as soon as all of it has arrived.
    pub(crate) async fn read_frame(
        &self,
        input: &mut BytesMut,
        payload_bytes_max: usize,
    ) -> Result<Frame, ReadError> {
        loop {
            if let Some(frame) = frame::take(input, payload_bytes_max)? {
                return Ok(frame);
            }

            // Return the memory of a large frame, so that an idle connection stays small.
            if input.is_empty() && input.capacity() > KEPT_BUFFER_BYTES_MAX {
                *input = BytesMut::new();
            }

            self.read_more(input).await?;
        }
    }

    /// Waits for bytes and appends them to the input.
    async fn read_more(&self, input: &mut BytesMut) -> Result<(), ReadError> {
        if input.capacity() - input.len() < READ_BYTES / 4 {
            input.reserve(READ_BYTES);
        }
        loop {
            let read = match &self.tls {
                Some(tls) => tls.try_read(&self.stream, input),
                None => try_read(&self.stream, input),
            };
            match read {
                // The other side has closed the connection.
                Ok(0) => return Err(ReadError::Closed),
                Ok(_) => {
                    self.note_life();
                    return Ok(());
                }
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => {}
                Err(error) => return Err(error.into()),
            }
            tokio::select! {
                () = self.closed.cancelled() => return Err(ReadError::Closed),
                ready = self.stream.readable() => ready?,
            }
        }
    }

    fn note_life(&self) {
        self.heard.store(self.opened.elapsed().as_nanos() as u64, Ordering::Relaxed);
    }

    /// Time since the last sign of life: bytes that arrived, or waiting output that was taken.
    pub(crate) fn silence(&self) -> Duration {
        let heard = Duration::from_nanos(self.heard.load(Ordering::Relaxed));
        self.opened.elapsed().saturating_sub(heard)
    }

    /// Waits until at most `bytes` are queued (or the link closes).
    pub(crate) async fn wait_queue_below(&self, bytes: usize) {
        loop {
            // Listen before the check: the queue may run empty between the check and the wait.
            let drained = self.drained.notified();
            if self.is_closed() || self.outgoing.lock().buffer.len() <= bytes {
                return;
            }
            tokio::select! {
                () = drained => {}
                () = self.closed.cancelled() => return,
            }
        }
    }

    pub(crate) fn close(&self) {
        self.closed.cancel();
    }

    /// Waits until the link closes.
    pub(crate) async fn closed(&self) {
        self.closed.cancelled().await;
    }

    pub(crate) fn is_closed(&self) -> bool {
        self.closed.is_cancelled()
    }
}

/// Reads what has arrived. A short read has emptied the socket, so no further system call has to find that out.
fn try_read(stream: &TcpStream, buffer: &mut impl bytes::BufMut) -> io::Result<usize> {
    let (room, mut read) = (buffer.chunk_mut().len(), None);

    // `WouldBlock` clears only the readiness from before the read.
    let result =
        stream.try_io(Interest::READABLE, || match *read.insert(stream.try_read_buf(buffer)?) {
            count if 0 < count && count < room => Err(io::ErrorKind::WouldBlock.into()),
            count => Ok(count),
        });
    read.map_or(result, Ok)
}

/// Lets small frames leave without waiting for the acknowledgement of earlier ones.
pub(crate) fn send_at_once(stream: &TcpStream) {
    // A socket that refuses the option is broken, and the next read will say so.
    let _ = stream.set_nodelay(true);
}
