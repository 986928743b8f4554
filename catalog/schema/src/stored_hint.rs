//! The rows of `hint_plan.hints`. Each is a setting of its database, so all nodes have it in their catalog.
//!
//! ```text
//! name     hint_plan.q<query id, hexadecimal>_<hash of the application's name>
//! value    <id> TAB <application's name> TAB <hints>
//! ```

use crate::descriptor::Descriptor;

#[derive(PartialEq)]
pub struct StoredHint<'a> {
    pub query_id: i64,
    /// Empty for all applications.
    pub application: &'a str,
    pub hints: &'a str,
}

impl<'a> StoredHint<'a> {
    /// `None` for any other setting.
    pub fn of(name: &str, value: &'a str) -> Option<StoredHint<'a>> {
        let (id, _) = name.strip_prefix("hint_plan.q")?.split_once('_')?;
        let (application, hints) = value.split_once('\t')?.1.split_once('\t')?;
        Some(StoredHint { query_id: u64::from_str_radix(id, 16).ok()? as i64, application, hints })
    }

    pub(crate) fn all_in(object: Option<&'a Descriptor>) -> Vec<StoredHint<'a>> {
        let Some(Descriptor::DbRoleSetting(own)) = object else { return Vec::new() };
        own.settings.iter().filter_map(|own| StoredHint::of(&own.name, &own.value)).collect()
    }
}
