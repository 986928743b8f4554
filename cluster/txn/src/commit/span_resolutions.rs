//! A large commit lets the last ones to its indexes be resolved first (`docs/design/transactions.md#intent-resolution`).
//!
//! Among its intents, theirs could not be removed as a span, and each would cost a write of its own.
//!
//! **The wait is short, and a resolution waits for no lock.** So it only delays the commit, as a slow network would.

use crate::backoff::within;
use base::layout::INDEX_PREFIX_LEN;
use base::{BoxFuture, Clock, Key, Span};
use futures::FutureExt;
use futures::channel::oneshot;
use futures::future::{Shared, join_all};
use parking_lot::Mutex;
use std::time::Duration;

const WAIT_MAX: Duration = Duration::from_millis(100);

/// Those that this process runs, each with the indexes of its spans.
#[derive(Default)]
pub(crate) struct SpanResolutions(Mutex<Vec<(Vec<Key>, End)>>);

type End = Shared<oneshot::Receiver<()>>;

impl SpanResolutions {
    /// The resolution lasts until the result is dropped.
    pub(super) fn begin(&self, spans: &[Span]) -> oneshot::Sender<()> {
        let (running, end) = oneshot::channel();
        let index = |span: &Span| span.start.get(..INDEX_PREFIX_LEN).map(Key::copy_from);
        let mut all = self.0.lock();
        all.retain(|(_, end)| end.clone().now_or_never().is_none());
        all.push((spans.iter().filter_map(index).collect(), end.shared()));
        running
    }

    /// Waits for those in the indexes that `is_written` accepts.
    pub(super) fn wait<'a>(
        &self,
        clock: &'a dyn Clock,
        is_written: impl Fn(&Key) -> bool,
    ) -> BoxFuture<'a, ()> {
        let all = self.0.lock();
        let met = all.iter().filter(|(indexes, _)| indexes.iter().any(&is_written));
        let ends = join_all(met.map(|(_, end)| end.clone()));
        Box::pin(within(clock, WAIT_MAX, Box::pin(ends)).map(drop))
    }
}
