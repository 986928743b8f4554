//! The parameters of a session as they go to its shadow on another node.

use super::{Guc, TcpSettings, Values};
use bincode::{Decode, Encode};
use std::sync::Arc;

/// All values at one moment. While it lives, each change makes a new map.
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub(crate) struct GucSnapshot {
    values: Values,
    initial: Values,
    system_tcp: [u32; 4],
}

impl Guc {
    pub(crate) fn snapshot(&self) -> GucSnapshot {
        let TcpSettings { idle_s, interval_s, count, user_timeout_ms } = self.system_tcp;
        let system_tcp = [idle_s, interval_s, count, user_timeout_ms];
        GucSnapshot { values: self.values.clone(), initial: self.initial.clone(), system_tcp }
    }

    /// Replaces all values, between transactions.
    pub(crate) fn adopt(&mut self, snapshot: GucSnapshot) {
        let [idle_s, interval_s, count, user_timeout_ms] = snapshot.system_tcp;
        self.system_tcp = TcpSettings { idle_s, interval_s, count, user_timeout_ms };
        (self.values, self.initial) = (snapshot.values, snapshot.initial);
        self.derive();
    }

    /// True if a value differs from the snapshot; with `after_commit`, once SET LOCAL has ended.
    pub(crate) fn differs_from(&self, snapshot: &GucSnapshot, after_commit: bool) -> bool {
        let differs = |key: &String| match self.before_local.get(key).filter(|_| after_commit) {
            Some(before) => before.as_ref() != snapshot.values.get(key),
            None => self.values.get(key) != snapshot.values.get(key),
        };
        let mut keys =
            self.values.keys().chain(snapshot.values.keys()).chain(self.before_local.keys());
        !(Arc::ptr_eq(&self.values, &snapshot.values) && self.before_local.is_empty())
            && keys.any(differs)
    }

    /// The custom parameters that were first set since the snapshot. They stay known whatever becomes of the transaction.
    pub(crate) fn declared_since(&self, snapshot: &GucSnapshot) -> Vec<String> {
        if Arc::ptr_eq(&self.initial, &snapshot.initial) {
            return Vec::new();
        }
        self.initial.keys().filter(|key| !snapshot.initial.contains_key(*key)).cloned().collect()
    }

    /// Makes a custom parameter known.
    pub(crate) fn declare(&mut self, name: String) {
        Arc::make_mut(&mut self.initial).entry(name).or_default();
    }

    /// The custom parameters that are set.
    pub(crate) fn custom(&self) -> impl Iterator<Item = (&String, &String)> {
        self.values.iter().filter(|(name, _)| name.contains('.'))
    }
}
