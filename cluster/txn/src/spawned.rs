//! Requests that run beside their caller.

use base::{BoxFuture, Clock, KvError, KvResult};
use futures::channel::oneshot;
use futures::future::{Either, select};

/// What runs beside its caller. It ends early when this is dropped.
pub struct Spawned<T>(oneshot::Receiver<KvResult<T>>);

impl<T: Send + 'static> Spawned<T> {
    /// Moves a long request into a task of its own.
    pub fn begin(clock: &dyn Clock, request: BoxFuture<'static, KvResult<T>>) -> Spawned<T> {
        let (mut answer, answered) = oneshot::channel();
        clock.spawn_long(Box::pin(async move {
            let result = match select(request, answer.cancellation()).await {
                Either::Left((result, _)) => result,
                Either::Right(_) => return,
            };
            // The caller may have gone meanwhile.
            let _ = answer.send(result);
        }));
        Spawned(answered)
    }

    /// Begins a computation without pauses on a thread of its own. It runs to its end.
    pub fn compute(clock: &dyn Clock, work: impl FnOnce() -> T + Send + 'static) -> Spawned<T> {
        let (answer, answered) = oneshot::channel();
        clock.compute(Box::new(move || drop(answer.send(Ok(work())))));
        Spawned(answered)
    }

    /// Waits for the answer.
    pub async fn answer(mut self) -> KvResult<T> {
        self.wait().await
    }

    /// The same, but the work goes on if the caller stops waiting.
    pub(crate) async fn wait(&mut self) -> KvResult<T> {
        (&mut self.0)
            .await
            .unwrap_or_else(|_| Err(KvError::Unavailable("the process is ending".into())))
    }
}

/// Moves a long request into a task of its own, so that several compute at the same time. It ends when
/// no caller waits for its answer any more.
pub(crate) fn spawn<T: Send + 'static>(
    clock: &dyn Clock,
    request: BoxFuture<'static, KvResult<T>>,
) -> BoxFuture<'static, KvResult<T>> {
    Box::pin(Spawned::begin(clock, request).answer())
}
