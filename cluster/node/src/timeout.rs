//! A time limit for a future, by the node's clock.

use base::Clock;
use futures::future::{Either, select};
use std::pin::pin;
use std::time::Duration;

/// `None` if the time is over first.
pub(crate) async fn timeout<T>(
    clock: &dyn Clock,
    limit: Duration,
    future: impl Future<Output = T>,
) -> Option<T> {
    match select(pin!(future), clock.sleep(limit)).await {
        Either::Left((value, _)) => Some(value),
        Either::Right(_) => None,
    }
}
