//! The result of an operation that mostly need not wait.

use base::{BoxFuture, KvResult};
use std::pin::Pin;
use std::task::{Context, Poll};

/// A future that takes an allocation only if it has to wait.
#[must_use]
pub struct Reply<'a, T>(State<'a, T>);

enum State<'a, T> {
    /// `None` once it was taken.
    Ready(Option<KvResult<T>>),
    Waiting(BoxFuture<'a, KvResult<T>>),
}

impl<'a, T> Reply<'a, T> {
    pub fn ready(result: KvResult<T>) -> Self {
        Reply(State::Ready(Some(result)))
    }

    pub fn later(future: impl Future<Output = KvResult<T>> + Send + 'a) -> Self {
        Reply(State::Waiting(Box::pin(future)))
    }
}

impl<T: Unpin> Future for Reply<'_, T> {
    type Output = KvResult<T>;

    #[inline]
    fn poll(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Self::Output> {
        match &mut self.get_mut().0 {
            State::Ready(result) => Poll::Ready(result.take().expect("polled after its end")),
            State::Waiting(future) => future.as_mut().poll(cx),
        }
    }
}
