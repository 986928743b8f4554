//! What a statement has gathered from all nodes, for its further rows.
//!
//! `SELECT pg_blocking_pids(pid) FROM pg_stat_activity` calls its function for each session. Asking all nodes about all
//! sessions each time would be quadratic. But a loop in a DO block that waits for a change is one statement too, and has to see
//! that change. So an answer serves only for a short time, which is long against what it has cost.

use super::counters::Counters;
use super::sessions::Sessions;
use crate::state::session_state::SessionState;
use base::MonoTime;
use std::sync::Arc;
use std::time::Duration;

/// An answer serves at least this long.
const KEPT_MIN: Duration = Duration::from_millis(100);

/// And so many times as long as it took to get.
const KEPT_FACTOR: u32 = 10;

/// The answers of the running statement.
#[derive(Clone, Debug, Default)]
pub(crate) struct Gathered {
    pub(super) sessions: Slot<Sessions>,
    pub(super) sessions_with_locks: Slot<Sessions>,
    pub(super) counters: Slot<Counters>,
}

type Slot<T> = Option<Arc<Kept<T>>>;

/// One answer.
#[derive(Debug)]
pub(super) struct Kept<T> {
    value: Arc<T>,
    /// The statement, and the caller's mark.
    key: (u64, usize),
    until: MonoTime,
}

/// The answer in a slot, or else a new one. One that was gathered under another `mark` is outdated.
pub(super) async fn once<T>(
    shared: &SessionState,
    slot: fn(&mut Gathered) -> &mut Slot<T>,
    mark: usize,
    gather: impl Future<Output = T>,
) -> Arc<T> {
    // Each statement sets its times, and so changes the version of the parameters.
    let (key, clock) = ((shared.guc.lock().version(), mark), shared.engine.clock());
    let (kept, begun) = (slot(&mut shared.info.activity.lock().gathered).clone(), clock.now());
    if let Some(kept) = kept.filter(|kept| kept.key == key && begun < kept.until) {
        return kept.value.clone();
    }

    let value = Arc::new(gather.await);
    let until = clock.now() + KEPT_MIN.max(clock.now().since(begun) * KEPT_FACTOR);
    let kept = Kept { value: value.clone(), key, until };
    *slot(&mut shared.info.activity.lock().gathered) = Some(Arc::new(kept));
    value
}

/// The statement expects something new.
pub(crate) fn forget(shared: &SessionState) {
    shared.info.activity.lock().gathered = Gathered::default();
}
