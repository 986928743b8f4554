//! Finds what an earlier release has stored and this one refuses: function bodies with the spellings of other dialects, and
//! settings that had no effect.

use super::Check;
use super::report::Problem;
use crate::common::quote;
use crate::routine::language;
use crate::state::guc::{self, stored::Holder};
use catalog::{DbRoleSetting, Descriptor, Function};
use std::sync::Arc;
use types::{SqlResult, sqlstate};

impl Check {
    /// Checks the functions of the database, and the settings with which its sessions begin.
    pub(super) async fn definitions(&mut self) -> SqlResult<()> {
        let view = self.view.clone();
        let (catalog, database) = (&view.catalog, view.shared.database);

        for object in catalog.objects() {
            let is_meant = |of| [0, database].contains(&of);
            match object {
                Descriptor::Function(function) if catalog.database_of(object) == Some(database) => {
                    self.pause().await?;
                    self.report.begin(&view, object);
                    self.function(function);
                }
                Descriptor::DbRoleSetting(preset) if is_meant(preset.database) => {
                    self.report.begin(&view, object);
                    let is_zone = |name: &str| {
                        preset.database != 0
                            && name.eq_ignore_ascii_case(DbRoleSetting::LEADER_ZONE)
                    };
                    for own in preset.settings.iter().filter(|own| !is_zone(&own.name)) {
                        self.setting(&own.name, &own.value, || {
                            Holder::of_preset(preset).reset_statement(catalog, &own.name)
                        });
                    }
                }
                Descriptor::Role(role) => {
                    self.report.begin(&view, object);
                    for own in role.settings.iter().filter(|own| is_meant(own.database)) {
                        let holder = Holder { role: role.oid, database: own.database };
                        self.setting(&own.name, &own.value, || {
                            holder.reset_statement(catalog, &own.name)
                        });
                    }
                }
                _ => {}
            }
        }
        Ok(())
    }

    fn function(&mut self, function: &Arc<Function>) {
        let schema = self.view.catalog.schema(function.schema).map_or("", |schema| &schema.name);
        let name = quote::qualified(schema, &function.name);

        // Other errors may come from this session's search path, under which the function need not run.
        if let Err(error) = language::check_syntax(&self.view, function)
            && error.code == sqlstate::SYNTAX_ERROR
        {
            self.report.add(Problem::UnreadableFunction, Some(&name), || error.message.clone());
        }
        for own in &function.settings {
            self.setting(&own.name, &own.value, || {
                format!("ALTER ROUTINE {name} RESET {}", own.name)
            });
        }
    }

    fn setting(&mut self, name: &str, value: &str, remedy: impl FnOnce() -> String) {
        if let Err(error) = guc::check(name, value) {
            self.report.add(Problem::RefusedSetting, Some(name), || {
                format!("{}; {} removes it", error.message, remedy())
            });
        }
    }
}
