//! Settings end as they began when their transaction, or a part of it, is rolled back.

use super::{Guc, Values, identity, parameters};
use std::collections::BTreeMap;

/// A place to roll back to.
#[derive(Clone, Debug)]
pub struct GucMark {
    values: Values,
    before_local: BTreeMap<String, Option<String>>,
}

impl Guc {
    /// Keeps the values as they are before the first change of a transaction.
    pub(super) fn keep_for_rollback(&mut self) {
        if self.at_start.is_none() {
            self.at_start = Some(self.values.clone());
        }
    }

    /// The transaction has committed.
    pub(crate) fn commit(&mut self) {
        if self.at_start.take().is_none() {
            return;
        }
        for (key, value) in std::mem::take(&mut self.before_local) {
            self.store(key, value);
        }
    }

    /// The transaction was rolled back.
    pub(crate) fn rollback(&mut self) {
        self.before_local.clear();
        if let Some(values) = self.at_start.take() {
            self.restore(values);
        }
    }

    /// A savepoint.
    pub fn mark(&self) -> GucMark {
        GucMark { values: self.values.clone(), before_local: self.before_local.clone() }
    }

    /// Back to a savepoint.
    pub fn rollback_to(&mut self, mark: &GucMark) {
        self.before_local = mark.before_local.clone();
        self.restore(mark.values.clone());
    }

    /// True if something was set since the mark.
    pub(crate) fn has_changed(&self, mark: &GucMark) -> bool {
        self.values != mark.values || self.before_local != mark.before_local
    }

    /// A function returns: the parameters that it has for itself go back to the mark of before, and so does
    /// the role. What its code has set stays. `own`: the names in its SET clauses.
    pub(crate) fn leave_function(&mut self, mark: &GucMark, own: &[String]) {
        // SET in the code replaces the function's own value for good; SET LOCAL does not.
        let own = own.iter().map(|name| name.to_ascii_lowercase());
        let mut keys: Vec<String> = own.filter(|key| self.before_local.contains_key(key)).collect();

        // SET ROLE changes more than the parameter of its name.
        let names_role = keys.iter().any(|key| identity::KEYS.contains(&key.as_str()));
        let of_role: &[&str] = if names_role { &identity::KEYS } else { &identity::ACTING };
        keys.extend(of_role.iter().map(|key| (*key).to_owned()));

        for key in keys {
            match mark.before_local.get(&key) {
                Some(before) => self.before_local.insert(key.clone(), before.clone()),
                None => self.before_local.remove(&key),
            };
            let value = mark.values.get(&key).cloned();
            self.store(key, value);
        }
    }

    pub(super) fn restore(&mut self, values: Values) {
        let old = std::mem::replace(&mut self.values, values);
        let version = self.postgres_version();
        for parameter in parameters().iter().filter(|p| p.is_reported_by(version)) {
            let key = parameter.name.to_ascii_lowercase();
            if old.get(&key) != self.values.get(&key) {
                self.report(parameter.name);
            }
        }
        self.derive();
    }
}
