//! Running the scripts of an extension, and what only the built-in ones may do.

use super::Request;
use crate::Ddl;
use catalog::acl::right;
use catalog::{CodedBody, Extension, Oid, POSTGRES_ROLE, TypeBody};
use grammar::ast::ObjectName;
use sql::access::refused;
use sql::depend::{EXTENSION, Target};
use sql::extensions::{Package, Placeholders, Script};
use sql::routine::language::{ScriptRun, run_script};
use sql::state::running_script::RunningScript;
use std::sync::Arc;
use types::{SqlError, SqlResult, sqlstate};

impl Ddl<'_> {
    pub(crate) fn is_built_in_script(&self) -> bool {
        self.script.is_some_and(|script| script.is_built_in)
    }

    /// Fails unless the session's role may run a script. Answers the role that runs it, if that is another one.
    pub(super) fn role_for_script(
        &mut self,
        package: &Package,
        script: &Script,
    ) -> SqlResult<Option<Oid>> {
        let (view, control) = (self.view(), &script.control);
        let is_update = script.step.from.is_some();
        if view.is_superuser || !control.needs_superuser {
            return Ok(None);
        }

        // Built-in scripts need no rights that the role lacks.
        if control.is_trusted && view.need_of(self.shared.database, right::CREATE).is_ok() {
            return Ok((!package.is_built_in()).then_some(POSTGRES_ROLE));
        }
        let verb = if is_update { "update" } else { "create" };
        let needed = if control.is_trusted {
            "have CREATE privilege on current database"
        } else {
            "be superuser"
        };
        Err(refused(format!("permission denied to {verb} extension \"{}\"", package.name()))
            .with_hint(format!("Must {needed} to {verb} this extension.")))
    }

    /// Takes an extension from version to version.
    pub(super) async fn run_scripts(
        &mut self,
        oid: Oid,
        package: &Package,
        scripts: &[Script],
        request: &Request,
    ) -> SqlResult<()> {
        for script in scripts {
            let role = self.role_for_script(package, script)?;
            let required = self.required_extensions(&script.control, request).await?;
            self.change_extension(oid, |own| {
                own.release.clone_from(&script.step.to);
                own.is_relocatable = own.is_stored && script.control.is_relocatable;
                own.requires =
                    required.iter().map(|other| other.oid).filter(|other| *other != oid).collect();
            })
            .await?;

            let running = RunningScript { extension: oid, is_built_in: package.is_built_in() };
            self.run_one_script(running, script, &required, role).await?;
            self.forget_former_members(oid).await?;
        }
        Ok(())
    }

    async fn run_one_script(
        &mut self,
        running: RunningScript,
        script: &Script,
        required: &[Arc<Extension>],
        role: Option<Oid>,
    ) -> SqlResult<()> {
        let view = self.view();
        let Some(extension) = view.catalog.get::<Extension>(running.extension) else {
            return Err(SqlError::internal("the extension of a script is gone"));
        };
        let schema_of =
            |own: &Extension| view.catalog.schema(own.schema).map_or("", |schema| &schema.name);
        let others: Vec<(String, String)> =
            required.iter().map(|own| (own.name.clone(), schema_of(own).to_owned())).collect();

        let (schema, owner) = (schema_of(extension), view.role_name(view.role));
        let placeholders =
            Placeholders { extension: &extension.name, owner: &owner, schema, required: &others };
        let (file, text) = (script.step.file(&extension.name), placeholders.fill(script)?);

        // Named later in the path, `pg_catalog` would lose its first place.
        let searched =
            others.iter().map(|(_, schema)| schema.as_str()).filter(|own| *own != "pg_catalog");
        let schemas = std::iter::once(schema).chain(searched).collect();
        let run = ScriptRun { script: running, file: &file, text: &text, schemas, role };
        let done = run_script(self.shared, self.tx, run).await;

        // The last view has the script's role and path.
        self.tx.changed();
        done
    }

    /// `CREATE TYPE hstore` without a form: a base type whose code is there under its name.
    pub(crate) async fn create_coded_type(&mut self, name: &ObjectName) -> SqlResult<()> {
        let (schema, name) = self.schema_for(name, false).await?;
        let Some(code) = types::extension_code(&name) else {
            return Err(SqlError::internal(format!("no code for type {name}")));
        };
        let database = self.view.catalog.database(self.shared.database);
        let case = database.and_then(|own| own.locale.case_rules());
        if code == types::oid::CITEXT && case.is_some_and(types::collation::Rules::has_dotless_i) {
            let message = "type citext is not supported in a Turkish or Azerbaijani locale";
            return Err(SqlError::not_supported(message)
                .with_hint("Use a nondeterministic collation, or an index on lower()."));
        }

        let is_unicode = code == types::oid::CITEXT && self.view.folds_all_letters();
        let code = if is_unicode { types::oid::UNICODE_CITEXT } else { code };
        let body = TypeBody::Coded(CodedBody { code, ..CodedBody::default() });
        self.new_type(schema.oid, &name, body).await.map(|_| ())
    }

    /// Fails if a script would drop its own extension.
    pub(crate) fn check_extension_stays(&mut self, dropped: &[Target]) -> SqlResult<()> {
        let is_dropped = |oid: &Oid| {
            dropped.iter().any(|own| (own.address.class, own.address.oid) == (EXTENSION, *oid))
        };
        let Some(oid) = self.script.map(|script| script.extension).filter(is_dropped) else {
            return Ok(());
        };

        let view = self.view();
        let name = view.catalog.object(oid).map_or("", |own| own.name());
        let message = format!("cannot drop extension \"{name}\" because it is being modified");
        Err(SqlError::new(sqlstate::OBJECT_NOT_IN_PREREQUISITE_STATE, message))
    }
}
