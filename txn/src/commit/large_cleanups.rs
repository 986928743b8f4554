//! The cleanups of large transactions that this process runs. They take their time unless VACUUM waits for them.

use crate::client::TxnClient;
use base::{Key, Span};
use parking_lot::Mutex;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Weak};
use std::time::Duration;

/// The pause between two looks at a cleanup.
const LOOK_AGAIN: Duration = Duration::from_millis(10);

/// Those that are running, and some that have ended.
#[derive(Default)]
pub(crate) struct LargeCleanups(Mutex<Vec<Weak<LargeCleanup>>>);

/// One cleanup. It has ended when this is dropped.
pub(super) struct LargeCleanup {
    span: Span,
    is_awaited: AtomicBool,
}

impl LargeCleanups {
    /// Notes a cleanup under these sorted keys.
    pub(super) fn begin(&self, keys: &[Key]) -> Arc<LargeCleanup> {
        let ends = keys.first().zip(keys.last());
        let span =
            ends.map(|(first, last)| Span::new(first.clone(), last.after())).unwrap_or_default();
        let cleanup = Arc::new(LargeCleanup { span, is_awaited: AtomicBool::new(false) });

        let mut all = self.0.lock();
        all.retain(|known| known.strong_count() > 0);
        all.push(Arc::downgrade(&cleanup));
        cleanup
    }
}

impl LargeCleanup {
    pub(super) fn is_awaited(&self) -> bool {
        self.is_awaited.load(Ordering::Relaxed)
    }
}

impl TxnClient {
    /// Waits until the large transactions that have ended on this node have no intents in the span any more, or have
    /// left them to others.
    pub async fn wait_for_cleanup(&self, span: &Span) {
        let mut running = self.core.cleanups.0.lock().clone();
        running.retain(|cleanup| {
            let inside = cleanup.upgrade().filter(|cleanup| cleanup.span.overlaps(span));
            inside.inspect(|cleanup| cleanup.is_awaited.store(true, Ordering::Relaxed)).is_some()
        });
        while running.iter().any(|cleanup| cleanup.strong_count() > 0) {
            self.core.env.clock.sleep(LOOK_AGAIN).await;
        }
    }
}
