//! Finds what an earlier release has stored and this one refuses: function bodies with the spellings of other dialects, and
//! settings that had no effect.

use super::Check;
use super::report::Problem;
use crate::common::quote;
use crate::routine::language;
use crate::state::guc::{self, stored::Holder};
use catalog::{DbRoleSetting, Descriptor, Function};
use grammar::scanner::{self, Kind, Token};
use std::sync::Arc;
use types::{SqlError, SqlResult, sqlstate};

/// Earlier releases gave these a meaning. They still parse, since users may define them.
const OLD_TYPES: [&str; 4] = ["double", "float32", "float64", "nvarchar"];
const OLD_OPERATORS: [&str; 3] = ["==", "!=-", "!=+"];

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

        if let Some(message) = self.refusal(function) {
            self.report.add(Problem::UnreadableFunction, Some(&name), || message.clone());
        }
        for own in &function.settings {
            self.setting(&own.name, &own.value, || {
                format!("ALTER ROUTINE {name} RESET {}", own.name)
            });
        }
    }

    /// Why the body of a function cannot run, whatever the search path is.
    fn refusal(&self, function: &Arc<Function>) -> Option<String> {
        // Other errors may come from this session's search path, under which the function need not run.
        let error = language::check_syntax(&self.view, function).err();
        if let Some(error) = error.as_ref().filter(|error| error.code == sqlstate::SYNTAX_ERROR) {
            return Some(error.message.clone());
        }

        let body = &function.body;
        if !["sql", "plpgsql"].contains(&&*function.language) || !grammar::is_quoted_body(body) {
            return None;
        }
        let mut operator_end = 0;
        scanner::tokens(body).find_map(|token| match token.kind {
            Kind::Word => self.old_type(function, token, error.as_ref()),
            Kind::Symbol if token.start >= operator_end => {
                let operator = scanner::operator(&body[token.start..]);
                operator_end = token.start + operator.len();
                (OLD_OPERATORS.contains(&operator) && !self.is_defined(operator))
                    .then(|| format!("operator does not exist: {operator}"))
            }
            _ => None,
        })
    }

    /// The message for a word that names a type of another dialect. `error`: that of reading the body.
    fn old_type(
        &self,
        function: &Function,
        word: Token<'_>,
        error: Option<&SqlError>,
    ) -> Option<String> {
        let name = OLD_TYPES.into_iter().find(|name| name.eq_ignore_ascii_case(word.text))?;
        let message = format!("type \"{name}\" does not exist");

        // The word may also name a column or a variable. A name of two words parses only in the place of a type.
        let is_type = || {
            let mut changed = function.clone();
            changed.body.replace_range(word.start..word.end(), "character varying");
            language::check_syntax(&self.view, &Arc::new(changed)).is_ok()
        };
        let is_declared = error.is_some_and(|error| error.message == message);
        ((is_declared || is_type()) && !self.is_defined(name)).then_some(message)
    }

    /// True if some schema of the database has a type or an operator of this name.
    fn is_defined(&self, name: &str) -> bool {
        let catalog = &self.view.catalog;
        catalog.objects().any(|object| {
            matches!(object, Descriptor::Type(_) | Descriptor::Table(_) | Descriptor::Operator(_))
                && object.name() == name
                && catalog.database_of(object) == Some(self.view.shared.database)
        })
    }

    fn setting(&mut self, name: &str, value: &str, remedy: impl FnOnce() -> String) {
        if let Err(error) = guc::check(name, value) {
            self.report.add(Problem::RefusedSetting, Some(name), || {
                format!("{}; {} removes it", error.message, remedy())
            });
        }
    }
}
