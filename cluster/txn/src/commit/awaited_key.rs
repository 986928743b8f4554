//! Times the waits of a write that is sent again and again while locks are in its way.

use base::{Key, MonoTime};

/// The key that has stopped the last attempt. `lock_timeout` begins anew with each key.
#[derive(Default)]
pub(super) struct AwaitedKey(Option<(Key, MonoTime)>);

impl AwaitedKey {
    /// Notes the key that has stopped the attempt of `begun`, and returns since when it is waited for.
    pub(super) fn since(&mut self, key: &Key, begun: MonoTime) -> MonoTime {
        self.0.take_if(|(known, _)| known != key);
        self.0.get_or_insert_with(|| (key.clone(), begun)).1
    }
}
