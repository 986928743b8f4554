//! Samples the keys of small commits, from which meta learns what belongs in one range.

use crate::TxnClient;
use base::api::{Write, WriteOp};
use base::colocation::{CommitSample, SMALL_COMMIT_KEYS, outline, sample_weight};
use base::layout::{FIRST_USER_OID, table_of};
use parking_lot::Mutex;
use std::sync::atomic::{AtomicU64, Ordering};

/// The commits since the last report. The samples grow with the logarithm of their number.
#[derive(Default)]
pub(crate) struct CommitSamples {
    count: AtomicU64,
    samples: Mutex<Vec<CommitSample>>,
}

impl CommitSamples {
    /// Notes a commit with these sorted writes.
    pub(super) fn note(&self, writes: &[Write]) {
        if writes.len() > SMALL_COMMIT_KEYS {
            return;
        }
        let Some(weight) = sample_weight(self.count.fetch_add(1, Ordering::Relaxed)) else {
            return;
        };

        let [written, checked] = [false, true].map(|is_check| {
            let keys = writes
                .iter()
                .filter(|write| (write.op == WriteOp::Check) == is_check)
                .map(|write| &write.key);
            outline(&keys.filter(|key| table_of(key) >= Some(FIRST_USER_OID)).collect::<Vec<_>>())
        });
        if !written.is_empty() {
            base::memory::uncharged(|| {
                self.samples.lock().push(CommitSample { weight, written, checked })
            });
        }
    }
}

impl TxnClient {
    /// Takes the samples of the commits since the last call.
    pub fn take_commit_samples(&self) -> Vec<CommitSample> {
        self.core.commit_samples.count.store(0, Ordering::Relaxed);
        std::mem::take(&mut *self.core.commit_samples.samples.lock())
    }
}
