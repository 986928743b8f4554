//! Futures that are polled one inside the other, as deep as plans and calls of functions are.

use base::BoxFuture;
use plan::walk::deep;
use std::pin::Pin;
use std::task::{Context, Poll};

/// A future that is polled, and dropped, with enough stack.
pub struct Deep<'a, T>(Option<BoxFuture<'a, T>>);

impl<'a, T> Deep<'a, T> {
    pub fn new(future: BoxFuture<'a, T>) -> Deep<'a, T> {
        Deep(Some(future))
    }
}

impl<T> Future for Deep<'_, T> {
    type Output = T;

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<T> {
        match &mut self.0 {
            Some(running) => deep(|| running.as_mut().poll(cx)),
            None => Poll::Pending,
        }
    }
}

impl<T> Drop for Deep<'_, T> {
    fn drop(&mut self) {
        // One that was left in the middle holds all that it has called.
        let rest = self.0.take();
        deep(|| drop(rest));
    }
}
