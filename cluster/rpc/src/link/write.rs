//! Writes the outgoing buffer of a connection.

use super::Link;
use std::io;

/// How many buffers one caller writes before the connection's task takes over. Without a limit a
/// busy connection could keep one caller writing the frames of all others.
const CALLER_WRITES_MAX: usize = 4;

/// Buffers grown beyond this are given back when they run empty.
pub(super) const KEPT_BUFFER_BYTES_MAX: usize = 1 << 20;

impl Link {
    /// Writes the buffer, unless the present writer will find it.
    pub(super) fn flush(&self) {
        let has_writer = std::mem::replace(&mut self.outgoing.lock().is_writing, true);
        if !has_writer && !self.write_some() {
            self.blocked.notify_one();
        }
    }

    /// Writes while the socket accepts bytes, a few buffers at most. Returns true when everything
    /// is written, and false when the connection's task must continue: the caller still is the
    /// writer then.
    pub(super) fn write_some(&self) -> bool {
        for _ in 0..CALLER_WRITES_MAX {
            let Some((chunk, from)) = self.next_chunk() else { return true };

            let written = from + self.try_write(&chunk[from..]);
            if written < chunk.len() {
                self.outgoing.lock().partial = Some((chunk, written));
                return self.is_closed();
            }

            self.recycle(chunk);
        }
        false
    }

    /// The next buffer to write, and the position where to go on in it. `None` ends the caller's
    /// turn as the writer.
    fn next_chunk(&self) -> Option<(Vec<u8>, usize)> {
        let mut outgoing = self.outgoing.lock();
        if let Some(partial) = outgoing.partial.take() {
            return Some(partial);
        }

        // Give up the role of the writer under the same lock that a new frame takes: none can be
        // missed.
        if outgoing.buffer.is_empty() {
            outgoing.is_writing = false;
            drop(outgoing);
            self.drained.notify_waiters();
            return None;
        }

        // Swap the full buffer for an empty one, so that others can go on appending.
        let spare = std::mem::take(&mut outgoing.spare);
        let chunk = std::mem::replace(&mut outgoing.buffer, spare);
        drop(outgoing);
        Some((self.encrypted(chunk), 0))
    }

    /// The bytes for the socket. Only the writer calls this, so TLS records leave in their order.
    fn encrypted(&self, chunk: Vec<u8>) -> Vec<u8> {
        let Some(tls) = &self.tls else { return chunk };
        let mut records = Vec::with_capacity(chunk.len() + chunk.len() / 512 + 64);
        if tls.encrypt(&chunk, &mut records).is_err() {
            self.close();
        }
        records
    }

    /// Keeps a written buffer for the next swap, unless a large frame has grown it too much.
    fn recycle(&self, mut chunk: Vec<u8>) {
        if chunk.capacity() <= KEPT_BUFFER_BYTES_MAX {
            chunk.clear();
            self.outgoing.lock().spare = chunk;
        }
    }

    /// Writes until the socket accepts no more. Returns the number of bytes written. An error
    /// closes the link.
    fn try_write(&self, chunk: &[u8]) -> usize {
        let mut written = 0;
        while written < chunk.len() {
            match self.stream.try_write(&chunk[written..]) {
                Ok(bytes) if bytes > 0 => written += bytes,
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => break,
                // The connection is broken. Closing the link also ends its reader.
                Ok(_) | Err(_) => {
                    self.close();
                    break;
                }
            }
        }
        written
    }

    /// The body of the connection's own task: writes the bytes that callers could not. Ends when
    /// the link closes.
    pub(crate) async fn write_rest(&self) {
        loop {
            tokio::select! {
                () = self.closed.cancelled() => return,
                () = self.blocked.notified() => {}
                () = self.gathered.notified() => {
                    tokio::task::yield_now().await;
                    self.flush();
                    continue;
                }
            }
            loop {
                tokio::select! {
                    () = self.closed.cancelled() => return,
                    ready = self.stream.writable() => if ready.is_err() {
                        return self.close();
                    },
                }
                // The socket takes bytes again, so the other side is alive. Its answer to a ping may come
                // much later, because the ping waits behind this output.
                self.note_life();
                if self.write_some() {
                    break;
                }
            }
        }
    }
}
