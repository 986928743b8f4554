//! OPTIONS (ADD …, SET …, DROP …).

use crate::Ddl;
use catalog::{ForeignOptions, ForeignWrapper, Oid};
use grammar::utility::foreign::OptionChange;
use sql::common::names::fold;
use sql::foreign::options::{Holder, Validator};
use types::{SqlError, SqlResult, sqlstate};

/// The options after these changes.
pub(crate) fn changed(old: &ForeignOptions, changes: &[OptionChange]) -> SqlResult<ForeignOptions> {
    let mut all = old.0.clone();
    for change in changes {
        let (OptionChange::Add(name, _) | OptionChange::Set(name, _) | OptionChange::Drop(name)) =
            change;
        let name = fold(name);
        let failure = |code, what| Err(SqlError::new(code, format!("option \"{name}\" {what}")));

        match (change, all.iter().position(|(own, _)| *own == name)) {
            // Catalogs and dumps show an option as `name=value`.
            _ if name.contains('=') => {
                let message = format!("invalid option name \"{name}\": must not contain \"=\"");
                return Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message));
            }
            (OptionChange::Add(_, value), None) => all.push((name, value.clone())),
            (OptionChange::Add(..), Some(_)) => {
                return failure(sqlstate::DUPLICATE_OBJECT, "provided more than once");
            }
            (OptionChange::Set(_, value), Some(at)) => all[at].1.clone_from(value),
            (OptionChange::Drop(_), Some(at)) => _ = all.remove(at),
            (_, None) => return failure(sqlstate::UNDEFINED_OBJECT, "not found"),
        }
    }
    Ok(ForeignOptions(all))
}

impl Ddl<'_> {
    /// The same, if the validator of a wrapper takes them.
    pub(super) fn checked_options(
        &mut self,
        wrapper: Oid,
        holder: Holder,
        old: &ForeignOptions,
        changes: &[OptionChange],
    ) -> SqlResult<ForeignOptions> {
        let (view, new) = (self.view(), changed(old, changes)?);
        let wrapper = view.catalog.get::<ForeignWrapper>(wrapper);
        let Some(validator) = wrapper.and_then(|own| Validator::of(&view, own.validator)) else {
            return Ok(new);
        };

        validator.check(&view, holder, &new)?;
        Ok(new)
    }
}
