//! Futures whose type is erased as by a `Box`, in memory that serves one after another.

use base::BoxFuture;
use bumpalo::Bump;
use parking_lot::Mutex;
use std::pin::Pin;
use std::task::{Context, Poll};

/// Room for one future at a time. The mutex is never locked: it makes the frame `Sync`.
#[derive(Default)]
pub struct Frame(Mutex<Bump>);

/// A future in a [`Frame`], or in a box where there is none.
#[must_use = "futures do nothing unless they are awaited"]
pub struct FrameFuture<'a, T>(Place<'a, T>);

enum Place<'a, T> {
    Frame(&'a mut (dyn Occupant<T> + Send + 'a)),
    Heap(BoxFuture<'a, T>),
}

trait Occupant<T> {
    fn resume(&mut self, cx: &mut Context<'_>) -> Poll<T>;
    fn vacate(&mut self);
}

impl<F: Future + Unpin> Occupant<F::Output> for Option<F> {
    fn resume(&mut self, cx: &mut Context<'_>) -> Poll<F::Output> {
        self.as_mut().map_or(Poll::Pending, |future| Pin::new(future).poll(cx))
    }

    fn vacate(&mut self) {
        *self = None;
    }
}

impl Frame {
    /// Makes a future in place. One that is passed by value is copied whole, and may have many kilobytes.
    ///
    /// The result must be dropped, not leaked, before the frame is used again.
    #[inline(always)]
    pub fn hold_with<'a, F: Future + Send + 'a>(
        &'a mut self,
        make: impl FnOnce() -> F,
    ) -> FrameFuture<'a, F::Output> {
        let memory = self.0.get_mut();
        memory.reset();
        let memory: &'a Bump = memory;

        // SAFETY: this is what `Box::new_in` does. The value is valid for 'a, and nothing else refers to it.
        #[expect(unsafe_code, reason = "bumpalo's box has no constructor that works in place")]
        let future = unsafe { bumpalo::boxed::Box::<'a, F>::from_raw(memory.alloc_with(make)) };
        let future: Pin<bumpalo::boxed::Box<'a, F>> = future.into();
        let occupant: &'a mut Option<_> = memory.alloc(Some(future));
        FrameFuture(Place::Frame(occupant))
    }
}

impl<'a, T> FrameFuture<'a, T> {
    pub fn boxed(future: impl Future<Output = T> + Send + 'a) -> FrameFuture<'a, T> {
        FrameFuture(Place::Heap(Box::pin(future)))
    }
}

impl<T> Future for FrameFuture<'_, T> {
    type Output = T;

    #[inline]
    fn poll(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<T> {
        match &mut self.get_mut().0 {
            Place::Frame(occupant) => occupant.resume(cx),
            Place::Heap(future) => future.as_mut().poll(cx),
        }
    }
}

impl<T> Drop for FrameFuture<'_, T> {
    fn drop(&mut self) {
        if let Place::Frame(occupant) = &mut self.0 {
            occupant.vacate();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use futures::FutureExt;
    use std::sync::Arc;

    #[test]
    fn an_abandoned_future_is_dropped_and_its_memory_serves_again() {
        let (mut frame, held) = (Frame::default(), Arc::new(()));
        let mut sizes = Vec::new();
        for round in 0..100 {
            let own = held.clone();
            let waiting = frame.hold_with(|| async move {
                std::future::pending::<()>().await;
                drop(own);
            });
            assert_eq!(waiting.now_or_never(), None);
            assert_eq!(Arc::strong_count(&held), 1);
            assert_eq!(frame.hold_with(|| async move { round }).now_or_never(), Some(round));
            sizes.push(frame.0.get_mut().allocated_bytes());
        }
        assert_eq!(sizes[1], sizes[99]);
    }
}
