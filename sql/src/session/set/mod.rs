//! SET and RESET.

mod assignment;
mod transaction;
mod value;

pub(crate) use assignment::setting_of;
pub(crate) use transaction::characteristic;

use super::identity::set_parameter;
use super::names;
use super::session::Session;
use assignment::assignment_of;
use sqlparser::ast::{self, Set};
use types::{SqlError, SqlResult};

impl Session {
    pub(super) fn set_command(&mut self, set: &Set) -> SqlResult<String> {
        if let Set::SetTransaction { modes, session, .. } = set {
            self.set_transaction(modes, *session)?;
            return Ok("SET".to_owned());
        }
        let Some((name, value, is_local)) = assignment_of(set)? else {
            return Err(SqlError::not_supported(format!("{set} is not supported")));
        };
        self.set_parameter(&name, value.as_deref(), is_local)?;
        Ok("SET".to_owned())
    }

    pub(super) fn set_parameter(
        &mut self,
        name: &str,
        value: Option<&str>,
        is_local: bool,
    ) -> SqlResult<()> {
        if self.set_of_transaction(name, value)? {
            return Ok(());
        }

        // The setting would end with this statement.
        if is_local && self.is_idle() {
            self.warn_outside_block("SET LOCAL");
            return Ok(());
        }

        let catalog = self.view().catalog.clone();
        set_parameter(&self.shared, &catalog, name, value, is_local)?;

        // No transaction is open whose rollback could undo the setting.
        if self.is_idle() {
            self.shared.guc.lock().commit();
        }
        Ok(())
    }

    pub(super) fn reset(&mut self, reset: &ast::Reset) -> SqlResult<String> {
        match reset {
            ast::Reset::ALL => self.reset_parameters(),
            ast::Reset::SessionAuthorization => {
                self.set_parameter("session_authorization", None, false)?;
            }
            ast::Reset::ConfigurationParameter(name) => {
                let name = names::parts(name).join(".");
                self.set_parameter(&name, None, false)?;
            }
        }
        Ok("RESET".to_owned())
    }

    pub(super) fn reset_parameters(&self) {
        let mut guc = self.shared.guc.lock();
        guc.reset_all();
        if self.is_idle() {
            guc.commit();
        }
    }
}
