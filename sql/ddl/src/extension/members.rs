//! The objects that belong to an extension, and what dumps take of them.

use crate::Ddl;
use crate::data_type::TypeLookup;
use crate::schema::existing_schema;
use catalog::{
    CatalogSnapshot, Dependency, DependencyKind, Descriptor, Extension, Header, InitialAcl, Oid,
};
use grammar::utility::ExtensionMember;
use sql::access::role_dependencies::column_acls;
use sql::common::names::fold;
use sql::depend::{Address, EXTENSION, Graph, describe};
use types::{SqlError, SqlResult, sqlstate};

fn refusal(message: String) -> SqlError {
    SqlError::new(sqlstate::OBJECT_NOT_IN_PREREQUISITE_STATE, message)
}

fn membership(extension: Oid, kind: DependencyKind) -> Dependency {
    Dependency { kind, ..Dependency::on(EXTENSION, extension) }
}

/// False for what lies outside of a database or lasts only for a session, and for what PostgreSQL never adds.
fn can_be_member(catalog: &CatalogSnapshot, object: &Descriptor) -> bool {
    match object {
        Descriptor::Schema(schema) => !schema.name.starts_with("pg_"),
        Descriptor::Database(_)
        | Descriptor::DbRoleSetting(_)
        | Descriptor::Extension(_)
        | Descriptor::Publication(_)
        | Descriptor::PublishedTable(_)
        | Descriptor::PublishedSchema(_)
        | Descriptor::UserMapping(_)
        | Descriptor::Subscription(_) => false,
        other => catalog.database_of(other).is_some() && !catalog.is_temporary(other),
    }
}

/// The lists of an object and its columns that differ from the default.
fn acls_of(object: &Descriptor) -> Vec<InitialAcl> {
    let own = object.header().acl.iter().map(|acl| (0, acl));
    let lists = own.chain(column_acls(object));
    lists
        .map(|(column, acl)| InitialAcl { object: object.oid(), column, acl: acl.clone() })
        .collect()
}

// Statements in a script.

impl Ddl<'_> {
    /// Makes a new object a member of the extension whose script runs.
    pub(crate) fn add_to_extension(&mut self, object: &mut Descriptor) {
        let Some(script) = self.script else { return };
        let view = self.view();
        let is_beside = |own: &Descriptor| own.header().schema == object.header().schema;
        let is_member = can_be_member(&view.catalog, object)
            || view.catalog.object(script.extension).is_some_and(is_beside);

        if is_member {
            let kind =
                if script.is_built_in { DependencyKind::Extension } else { DependencyKind::Member };
            object.header_mut().dependencies.push(membership(script.extension, kind));
        }
    }

    /// OR REPLACE: the object stays in its extension.
    pub(crate) fn keep_membership(&mut self, old: &Descriptor, new: &mut Header) -> SqlResult<()> {
        self.check_is_member(
            old,
            "An extension is not allowed to replace an object that it does not own.",
        )?;
        new.dependencies
            .extend(old.header().dependencies.iter().filter(|own| own.kind.is_membership()));
        Ok(())
    }

    /// [`Ddl::skip_if_not_exists`] for the object that has the name.
    pub(crate) fn skip_existing(
        &mut self,
        existing: Oid,
        taken: SqlError,
        if_not_exists: bool,
    ) -> SqlResult<()> {
        if let Some(object) = self.view().catalog.object(existing).filter(|_| if_not_exists) {
            let rule = "An extension may only use CREATE ... IF NOT EXISTS to skip object creation \
                        if the conflicting object is one that it already owns.";
            self.check_is_member(object, rule)?;
        }
        self.skip_if_not_exists(taken, if_not_exists)
    }

    /// A script must not take over an object that anybody may have put in its way, and can still change.
    fn check_is_member(&mut self, object: &Descriptor, rule: &str) -> SqlResult<()> {
        let Some(script) = self.script else { return Ok(()) };
        let view = self.view();
        let is_own_temporary =
            view.catalog.is_temporary(object) && object.header().owner == view.role;
        if object.header().extension() == Some(script.extension) || is_own_temporary {
            return Ok(());
        }
        Err(self.not_a_member(object, script.extension).with_detail(rule))
    }

    fn not_a_member(&mut self, object: &Descriptor, extension: Oid) -> SqlError {
        let view = self.view();
        let name = view.catalog.object(extension).map_or("", Descriptor::name);
        refusal(format!("{} is not a member of extension \"{name}\"", self.described(object)))
    }

    pub(super) fn described(&mut self, object: &Descriptor) -> String {
        let view = self.view();
        describe(&view, &Graph::new(&view.catalog), Address::new(object.class(), object.oid()))
            .unwrap_or_default()
    }

    /// After GRANT or REVOKE in a script: CREATE EXTENSION restores these privileges, so dumps leave them out.
    pub(crate) async fn note_initial_acls(&mut self, before: &CatalogSnapshot) -> SqlResult<()> {
        let Some(script) = self.script else { return Ok(()) };
        let view = self.view();
        let members = view.catalog.extension_members(script.extension);
        let is_changed = |own: &&Descriptor| {
            before.object(own.oid()).is_some_and(|old| acls_of(old) != acls_of(own))
        };
        let changed: Vec<&Descriptor> = members.filter(is_changed).collect();

        self.change_extension(script.extension, |own| {
            own.initial_acls
                .retain(|known| changed.iter().all(|member| member.oid() != known.object));
            own.initial_acls.extend(changed.iter().flat_map(|member| acls_of(member)));
        })
        .await
    }

    /// `pg_extension_config_dump`.
    pub(crate) async fn dump_with_extension(
        &mut self,
        relation: Oid,
        condition: &str,
    ) -> SqlResult<()> {
        let Some(script) = self.script else {
            return Err(SqlError::not_supported(
                "pg_extension_config_dump() can only be called from an SQL script executed by CREATE EXTENSION",
            ));
        };

        let view = self.view();
        let Some(found) = view.catalog.relation_by_oid(relation) else {
            let message = format!("OID {relation} does not refer to a table");
            return Err(SqlError::new(sqlstate::UNDEFINED_TABLE, message));
        };
        if view.catalog.object(relation).and_then(|own| own.header().extension())
            != Some(script.extension)
        {
            return Err(refusal(format!(
                "table \"{}\" is not a member of the extension being created",
                found.name()
            )));
        }

        self.change_extension(script.extension, |own| {
            match own.dumped.iter_mut().find(|known| known.0 == relation) {
                Some(known) => condition.clone_into(&mut known.1),
                None => own.dumped.push((relation, condition.to_owned())),
            }
        })
        .await
    }

    /// Takes back what an extension has noted about objects that have left it.
    pub(super) async fn forget_former_members(&mut self, extension: Oid) -> SqlResult<()> {
        let view = self.view();
        let is_member = |oid: Oid| {
            view.catalog.object(oid).is_some_and(|own| own.header().extension() == Some(extension))
        };
        self.change_extension(extension, |own| {
            own.dumped.retain(|(relation, _)| is_member(*relation));
            own.initial_acls.retain(|known| is_member(known.object));
        })
        .await
    }
}

// ALTER EXTENSION … ADD and DROP.

impl Ddl<'_> {
    pub(super) async fn add_member(
        &mut self,
        extension: &Extension,
        named: &ExtensionMember,
    ) -> SqlResult<()> {
        let (old, view) = (self.lock_member(named).await?, self.view());
        if let Some(other) = old.header().extension().and_then(|oid| view.catalog.object(oid)) {
            let object = self.described(&old);
            return Err(refusal(format!(
                "{object} is already a member of extension \"{}\"",
                other.name()
            )));
        }
        if old.oid() == extension.schema {
            return Err(refusal(format!(
                "cannot add schema \"{}\" to extension \"{}\" because the schema contains the extension",
                old.name(),
                extension.name
            )));
        }
        if !can_be_member(&view.catalog, &old) {
            return Err(SqlError::not_supported(
                "a temporary object cannot be added to an extension",
            ));
        }

        let mut new = old.clone();
        new.header_mut().dependencies.push(membership(extension.oid, DependencyKind::Member));
        self.replace(&old, new).await?;
        self.change_extension(extension.oid, |own| own.initial_acls.extend(acls_of(&old))).await
    }

    pub(super) async fn drop_member(
        &mut self,
        extension: &Extension,
        named: &ExtensionMember,
    ) -> SqlResult<()> {
        let old = self.lock_member(named).await?;
        if old.header().extension() != Some(extension.oid) {
            return Err(self.not_a_member(&old, extension.oid));
        }

        let mut new = old.clone();
        new.header_mut().dependencies.retain(|own| !own.kind.is_membership());
        self.replace(&old, new).await?;
        self.forget_former_members(extension.oid).await
    }

    async fn lock_member(&mut self, named: &ExtensionMember) -> SqlResult<Descriptor> {
        let oid = self.find_member(named)?;
        if self.view().catalog.object(oid).is_none() {
            return Err(SqlError::not_supported(
                "a built-in object, an array type or the row type of a table cannot join or leave an extension",
            ));
        }

        self.view().need_owner(oid)?;
        self.lock(oid).await
    }

    fn find_member(&mut self, named: &ExtensionMember) -> SqlResult<Oid> {
        Ok(match named {
            ExtensionMember::Relation(kind, name) => self.find_of_kind(*kind, name)?.oid(),
            ExtensionMember::Schema(name) => existing_schema(&self.view(), &fold(name))?.oid,
            ExtensionMember::Type(name) => match self.find_type(name)? {
                TypeLookup::Type(ty) => ty.oid,
                TypeLookup::Other(oid) => oid,
            },

            ExtensionMember::Routine(kind, name) => self.function_named(*kind, name)?.oid,
            ExtensionMember::Cast(types) => self.cast_of(types)?.oid,
            ExtensionMember::Operator(name, left, right) => {
                let operands = (self.operand(left.as_ref())?, self.operand(Some(right))?);
                self.operator_named(name, operands)?.oid
            }
            ExtensionMember::OperatorClass(name, method) => self.existing_class(name, method)?,
            ExtensionMember::Defined(kind, name) => self.find_defined(*kind, name)?,
            ExtensionMember::Foreign(kind, name) => self.foreign_named(*kind, &fold(name))?,
            ExtensionMember::EventTrigger(name) => self.event_trigger_named(name)?.oid,
        })
    }
}
