//! ALTER SYSTEM, ALTER DATABASE and ALTER ROLE ALL … SET: the settings with which sessions of all roles begin.

use super::Ddl;
use catalog::{DbRoleSetting, Descriptor, Header, Oid, SYSTEM, Setting};
use grammar::ast::SettingChange;
use grammar::utility::PresetOf;
use sql::access::refused;
use sql::common::names::fold;
use sql::state::guc;
use sql::state::identity::check_may_set;
use sql::utility::set::joined_values;
use types::SqlResult;

impl Ddl<'_> {
    pub(super) async fn change_preset(
        &mut self,
        of: &PresetOf,
        change: &SettingChange,
    ) -> SqlResult<()> {
        let database = self.database_of(of)?;

        // 0 stands for all roles. The settings of ALTER SYSTEM have a number of their own.
        let role = if of.is_system { SYSTEM } else { 0 };
        match database {
            // 0 stands for all databases.
            0 if !self.view().is_superuser => {
                return Err(refused("must be superuser to alter settings globally"));
            }
            0 => {}
            database => self.view().need_owner(database)?,
        }

        let known = self.view().catalog.db_role_setting(database, role).map(|preset| preset.oid);
        let old = match known {
            Some(oid) => Some(self.lock(oid).await?),
            None => None,
        };
        let mut preset = match &old {
            Some(Descriptor::DbRoleSetting(preset)) => DbRoleSetting::clone(preset),
            _ => DbRoleSetting {
                header: Header::new(0, 0, ""),
                database,
                role,
                ..DbRoleSetting::default()
            },
        };
        self.change_settings(&mut preset.settings, change, Some(database))?;

        // A list without settings is not kept.
        match old {
            Some(old) if preset.settings.is_empty() => self.remove(&old),
            Some(old) => self.replace(&old, preset.into()).await?,
            None if preset.settings.is_empty() => {}
            None => {
                preset.header.oid = self.new_oid().await?;
                self.create(preset.into()).await?;
            }
        }

        match &change.name {
            Some(name) if name.eq_ignore_ascii_case(types::PostgresVersion::PARAMETER) => {
                Box::pin(self.choose_stems(database)).await
            }
            _ => Ok(()),
        }
    }

    /// SET and RESET in a list of settings that are kept: those of a function (`None`), of a database, or of all (0).
    pub(super) fn change_settings(
        &mut self,
        settings: &mut Vec<Setting>,
        change: &SettingChange,
        database: Option<Oid>,
    ) -> SqlResult<()> {
        let is_superuser = self.view().is_superuser;
        let Some(name) = change.name.clone() else {
            // RESET ALL leaves what only a superuser may set, except in a function.
            settings.retain(|own| {
                database.is_some() && check_may_set(&own.name, is_superuser).is_err()
            });
            return Ok(());
        };

        check_may_set(&name, is_superuser)?;
        let Some(value) = joined_values(self.shared, &name, &change.values)? else {
            settings.retain(|setting| !setting.name.eq_ignore_ascii_case(&name));
            return Ok(());
        };
        self.view().need_to_keep_parameter(&name)?;

        // The value is checked as SET does it, and the session stays as it is.
        let is_of_database = database.is_some_and(|oid| oid != 0);
        if is_of_database && name.eq_ignore_ascii_case(DbRoleSetting::LEADER_ZONE) {
            // Placement reads it, and no session can set it.
        } else if database == Some(0) && guc::system::is_cluster_wide(&name)
            || database.is_some() && name.eq_ignore_ascii_case(types::PostgresVersion::PARAMETER)
        {
            guc::check(&name, &value)?;
        } else {
            let mut trial = self.shared.guc.lock().clone();
            trial.set(&name, Some(&value), false)?;
        }

        let name = kept_name(name);
        match settings.iter_mut().find(|setting| setting.name.eq_ignore_ascii_case(&name)) {
            Some(known) => known.value = value,
            None => settings.push(Setting { name, value, ..Setting::default() }),
        }
        Ok(())
    }

    /// Removes the settings for sessions of a database that is dropped.
    pub(super) async fn drop_presets(&mut self, of: Oid) -> SqlResult<()> {
        let view = self.view();
        let presets = view.catalog.referencing(of);
        let presets = presets.filter(|object| matches!(object, Descriptor::DbRoleSetting(_)));
        let presets: Vec<Oid> = presets.map(Descriptor::oid).collect();
        for preset in presets {
            let old = self.lock(preset).await?;
            self.remove(&old);
        }
        Ok(())
    }

    fn database_of(&mut self, of: &PresetOf) -> SqlResult<Oid> {
        let Some(name) = &of.database else { return Ok(0) };
        Ok(self.existing_database(&fold(name))?.oid)
    }
}

/// The name under which the setting of a parameter is kept.
pub(super) fn kept_name(name: String) -> String {
    // The name is kept as the list of parameters writes it, in whatever case the statement does.
    guc::parameter(&name).map_or(name, |parameter| parameter.name.to_owned())
}
