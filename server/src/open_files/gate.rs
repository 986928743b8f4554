//! Bounds the sockets of a port, without letting silent ones lock the others out.
//!
//! When all places are taken, a new socket waits, and the one that has been idle for the longest
//! time is closed. Further ones wait in the kernel's backlog, which takes no file of this process.

use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::future::poll_fn;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::{Duration, Instant};
use tokio::sync::{OwnedSemaphorePermit, Semaphore, oneshot};

/// No socket is evicted before it has been idle for this long: a burst of clients needs time to log in.
const GRACE: Duration = Duration::from_secs(2);
/// How long an evicted socket may take to close before the next one is evicted.
const EVICTION_PAUSE: Duration = Duration::from_millis(20);

/// The places for the sockets of one port.
pub(crate) struct Gate {
    places: Arc<Semaphore>,
    idle: Mutex<Idle>,
}

/// The sockets that may be evicted, in the order of their last activity.
#[derive(Default)]
struct Idle {
    sockets: BTreeMap<u64, (Instant, oneshot::Sender<()>)>,
    last: u64,
}

impl Idle {
    fn push(&mut self, evict: oneshot::Sender<()>) -> u64 {
        self.last += 1;
        self.sockets.insert(self.last, (Instant::now(), evict));
        self.last
    }
}

impl Gate {
    pub(crate) fn new(places: usize) -> Arc<Gate> {
        Arc::new(Gate { places: Arc::new(Semaphore::new(places)), idle: Mutex::default() })
    }

    /// Waits for a place for a socket that was just accepted.
    pub(crate) async fn enter(self: &Arc<Gate>) -> Place {
        let permit = loop {
            if self.places.available_permits() == 0 {
                self.evict_idlest();
            }
            let free = self.places.clone().acquire_owned();
            if let Ok(Ok(permit)) = tokio::time::timeout(EVICTION_PAUSE, free).await {
                break permit;
            }
        };

        let (evict, evicted) = oneshot::channel();
        let number = self.idle.lock().push(evict);
        Place { gate: self.clone(), number, evicted, is_evicted: false, _permit: permit }
    }

    fn evict_idlest(&self) {
        let mut idle = self.idle.lock();
        if let Some(idlest) = idle.sockets.first_entry().filter(|e| e.get().0.elapsed() >= GRACE) {
            // Sending fails if the socket is closing anyway.
            let _ = idlest.remove().1.send(());
        }
    }
}

/// The place of one socket. It is free again when this is dropped.
pub(crate) struct Place {
    gate: Arc<Gate>,
    number: u64,
    evicted: oneshot::Receiver<()>,
    is_evicted: bool,
    _permit: OwnedSemaphorePermit,
}

impl Place {
    /// The socket was used just now.
    pub(crate) fn touch(&mut self) {
        let mut idle = self.gate.idle.lock();
        if let Some((_, evict)) = idle.sockets.remove(&self.number) {
            self.number = idle.push(evict);
        }
    }

    /// The socket stays, however long it is idle. Its owner no longer asks whether it is evicted.
    pub(crate) fn keep(&self) {
        self.gate.idle.lock().sockets.remove(&self.number);
    }

    /// Completes when the socket must be closed.
    pub(crate) async fn evicted(&mut self) {
        poll_fn(|cx| self.poll_evicted(cx)).await;
    }

    pub(crate) fn poll_evicted(&mut self, cx: &mut Context<'_>) -> Poll<()> {
        // The receiver must not be polled again once it is ready.
        self.is_evicted = self.is_evicted || Pin::new(&mut self.evicted).poll(cx).is_ready();
        if self.is_evicted { Poll::Ready(()) } else { Poll::Pending }
    }
}

impl Drop for Place {
    fn drop(&mut self) {
        self.gate.idle.lock().sockets.remove(&self.number);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn the_idlest_socket_that_is_not_kept_makes_room() {
        let gate = Gate::new(3);
        let kept = gate.enter().await;
        let mut used = gate.enter().await;
        let mut idle = gate.enter().await;
        kept.keep();
        used.touch();

        let closing = async move { idle.evicted().await };
        let (_new, ()) = tokio::join!(gate.enter(), closing);
        assert!(gate.idle.lock().sockets.contains_key(&used.number));
    }
}
