//! An open session takes the values of ALTER SYSTEM after `pg_reload_conf()`.
//!
//! Those values count least. A parameter that the database, the role or the StartupMessage has set stays as it is. One that
//! SET has set keeps its value too, and only RESET returns to the new one. That holds even if SET has named the value that
//! the parameter had anyway, so such a choice leaves a mark among the values, which goes back with its transaction.

use super::{Context, Guc, Parameter, check, honoured_part, on_off, parameter};
use catalog::{CatalogSnapshot, SYSTEM};
use std::collections::BTreeMap;
use std::sync::Arc;

/// The key of the mark. No statement can name it, and it is no custom parameter.
fn chosen(key: &str) -> String {
    format!("chosen {}", key.replace('.', " "))
}

impl Guc {
    /// Notes that the initial value which a parameter has just got is that of ALTER SYSTEM.
    pub(crate) fn note_from_system(&mut self, name: &str) {
        self.from_system.insert(name.to_ascii_lowercase());
    }

    /// Notes SET, or RESET. For other parameters than those of ALTER SYSTEM, the value itself shows the choice.
    pub(super) fn note_chosen(&mut self, key: &str, is_chosen: bool, is_local: bool) {
        if self.from_system.contains(key) {
            self.change(chosen(key), is_chosen.then(|| on_off(true)), is_local);
        }
    }

    /// Takes what ALTER SYSTEM says now. No transaction is open.
    pub(crate) fn reload(&mut self, catalog: &CatalogSnapshot) {
        let stored = catalog.db_role_setting(0, SYSTEM).into_iter().flat_map(|own| &own.settings);
        let honoured = stored.filter_map(|own| {
            let value =
                check(&own.name, &own.value).ok().or_else(|| honoured_part(&own.name, &own.value));
            Some((own.name.to_ascii_lowercase(), value?))
        });
        self.take_system_values(honoured.collect());
    }

    pub(super) fn take_system_values(&mut self, mut values: BTreeMap<String, String>) {
        let mut keys = self.from_system.clone();
        keys.extend(values.keys().cloned());
        for key in keys {
            if self.follows_system(&key) {
                let value = values.remove(&key);
                self.take_system_value(key, value);
            }
        }
        self.derive();
    }

    fn follows_system(&self, key: &str) -> bool {
        let is_fixed = |own: &Parameter| own.context == Context::Backend || own.is_role();
        // A custom parameter has an empty initial value from its first SET on.
        let is_unset = match (self.initial.get(key), parameter(key)) {
            (Some(value), None) => value.is_empty(),
            (initial, _) => initial.is_none(),
        };
        !parameter(key).is_some_and(is_fixed) && (is_unset || self.from_system.contains(key))
    }

    fn take_system_value(&mut self, key: String, value: Option<String>) {
        let mark = chosen(&key);
        let is_chosen = self.values.contains_key(&mark)
            || self.values.get(&key).is_some_and(|own| Some(own) != self.initial.get(&key));

        // Unless it was told of a change, the client knows the initial value, which is about to go.
        if let Some(own) = parameter(&key)
            && let Some(known) = self.reset_value(&key).map(|known| own.shown(known))
        {
            self.reported.entry(own.name).or_insert(known);
        }

        self.replace_value(mark, (is_chosen && value.is_some()).then(|| on_off(true)));
        match value {
            Some(_) => self.from_system.insert(key.clone()),
            None => self.from_system.remove(&key),
        };
        let value = value.or_else(|| parameter(&key).is_none().then(String::new));
        let initial = Arc::make_mut(&mut self.initial);
        match &value {
            Some(value) => initial.insert(key.clone(), value.clone()),
            None => initial.remove(&key),
        };
        if !is_chosen {
            self.replace_value(key, value);
        }
    }
}
