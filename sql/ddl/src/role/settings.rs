//! ALTER ROLE … SET: parameters that sessions of a role begin with.

use super::super::Ddl;
use crate::preset::kept_name;
use catalog::{Oid, Role, RoleSetting};
use grammar::ast::{Ident, SettingChange};
use grammar::utility::PresetOf;
use grammar::utility::role::RoleName;
use sql::common::names::fold;
use sql::state::guc;
use sql::state::identity::check_may_set;
use sql::utility::set::joined_values;
use types::SqlResult;

impl Ddl<'_> {
    pub(super) async fn configure_role(
        &mut self,
        name: Option<&RoleName>,
        database: Option<&Ident>,
        change: &SettingChange,
    ) -> SqlResult<()> {
        // `ALTER ROLE ALL SET …` names no role.
        let Some(name) = name else {
            if !self.view().is_superuser {
                let detail = "Only roles with the SUPERUSER attribute may alter settings globally.";
                return Err(self.role_refusal(
                    "must be superuser to alter settings globally",
                    "alter setting",
                    detail.to_owned(),
                ));
            }
            let of = PresetOf { is_system: false, database: database.cloned() };
            return self.change_preset(&of, change).await;
        };

        let role = self.alterable_role(name)?;
        self.check_may_configure(&role)?;

        let database = self.database_meant(database)?;

        let Some(name) = change.name.clone() else {
            // RESET ALL is about one database, or about the settings for all of them.
            let is_superuser = self.view().is_superuser;
            let stays = move |own: &RoleSetting| {
                own.database != database || check_may_set(&own.name, is_superuser).is_err()
            };
            return self.change_role(&role, |role| role.settings.retain(stays)).await;
        };

        let value = joined_values(self.shared, &name, &change.values)?;
        if value.is_some() {
            self.view().need_to_keep_parameter(&name)?;
        }
        self.check_setting(&name, value.as_deref())?;

        let name = kept_name(name);
        self.change_role(&role, |role| set(&mut role.settings, database, name, value)).await
    }

    /// The database behind IN DATABASE. 0 stands for all databases.
    fn database_meant(&mut self, database: Option<&Ident>) -> SqlResult<Oid> {
        let Some(name) = database.map(fold) else { return Ok(0) };
        Ok(self.existing_database(&name)?.oid)
    }

    fn check_may_configure(&mut self, role: &Role) -> SqlResult<()> {
        self.check_not_superuser(role, "alter")?;
        match role.oid == self.view().role {
            true => Ok(()),
            false => self.check_manages(role, "alter", "permission denied"),
        }
    }

    /// The value has to be one that the parameter can have, and the session's role must be allowed to
    /// set it.
    fn check_setting(&mut self, name: &str, value: Option<&str>) -> SqlResult<()> {
        check_may_set(name, self.view().is_superuser)?;
        match value {
            // SET refuses these with the right words.
            Some(_) if guc::system::is_cluster_wide(name) => {
                self.shared.guc.lock().clone().set(name, value, false)
            }
            Some(value) if !guc::parameter(name).is_some_and(|found| found.is_role()) => {
                guc::check(name, value).map(drop)
            }
            _ => Ok(()),
        }
    }
}

fn set(settings: &mut Vec<RoleSetting>, database: Oid, name: String, value: Option<String>) {
    let is_meant =
        |known: &RoleSetting| known.database == database && known.name.eq_ignore_ascii_case(&name);
    match (settings.iter_mut().find(|known| is_meant(known)), value) {
        (Some(known), Some(value)) => known.value = value,
        (None, Some(value)) => {
            let unknown = catalog::UnknownFields::default();
            settings.push(RoleSetting { database, name, value, unknown });
        }
        (_, None) => settings.retain(|known| !is_meant(known)),
    }
}
