//! A mutex that serves its waiters in the order of their arrival.
//!
//! That of `futures` lets newcomers pass. Where holders follow each other without a pause, a waiter would starve.

use futures::channel::oneshot;
use futures::lock::{Mutex, MutexGuard};

#[derive(Default)]
pub(crate) struct FairMutex<T> {
    /// Ready when the last one to arrive has the lock, or has given up.
    last: parking_lot::Mutex<Option<oneshot::Receiver<()>>>,
    inner: Mutex<T>,
}

impl<T> FairMutex<T> {
    pub(crate) async fn lock(&self) -> MutexGuard<'_, T> {
        let (_turn, own) = oneshot::channel();
        let before = self.last.lock().replace(own);
        if let Some(before) = before {
            let _ = before.await;
        }
        self.inner.lock().await
    }

    pub(crate) fn is_locked(&self) -> bool {
        self.inner.try_lock().is_none()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use futures::FutureExt;

    #[test]
    fn a_newcomer_does_not_pass_a_waiter() {
        let mutex = FairMutex::<()>::default();
        let held = mutex.lock().now_or_never().expect("it is free");
        let (mut waiter, mut newcomer) = (Box::pin(mutex.lock()), Box::pin(mutex.lock()));
        assert!((&mut waiter).now_or_never().is_none());

        drop(held);
        assert!((&mut newcomer).now_or_never().is_none());
        assert!(waiter.now_or_never().is_some());
        assert!(newcomer.now_or_never().is_some());
    }
}
