//! What roles may do: owners, privileges, and PostgreSQL's errors for what is refused.
//!
//! A session acts as one role at a time ([`StatementContext::role`]), which has the privileges of the roles that
//! it is a member of. Superusers may do everything: they are recognised first, so that nothing here costs
//! them more than one look.

mod asked_object;
pub mod built_in;
pub(crate) mod changes;
mod columns;
pub(crate) mod history;
mod inquire;
mod maintenance;
mod object;
mod policy;
pub mod role_dependencies;
pub mod row_type;
mod server_query;
mod statement;
mod text;

pub use columns::column_acl;
pub(crate) use columns::count as column_count;
pub(crate) use inquire::has_large_object_privilege;
pub use inquire::inquire;
pub use object::{acl_kind, acl_of, word};
pub(crate) use policy::PolicyReader;
pub(crate) use server_query::SecurityContext;
pub use server_query::ServerQuery;
pub(crate) use statement::RequiredPrivileges;
pub use text::{Granted, acl_value, default_value, exploded};

use crate::resolve::statement_context::StatementContext;
use catalog::acl::{self, right};
use catalog::builtin_roles::{PG_DATABASE_OWNER, PG_MAINTAIN};
use catalog::{
    AclItem, CatalogSnapshot, Descriptor, Oid, PG_READ_ALL_DATA, PG_WRITE_ALL_DATA, Relation,
    RoleSet, Schema, Through,
};
use std::sync::Arc;
use types::{PostgresVersion, SqlError, SqlResult, sqlstate};

/// A role with all that counts for it in a database.
#[derive(Clone, Debug)]
pub struct EffectiveRole {
    pub(crate) role: Oid,
    pub(crate) is_superuser: bool,
    roles: Arc<RoleSet>,
}

impl EffectiveRole {
    fn of(catalog: &CatalogSnapshot, database: Oid, role: Oid) -> EffectiveRole {
        EffectiveRole {
            role,
            is_superuser: catalog.role(role).is_some_and(|role| role.is_superuser),
            roles: catalog.roles_of(role, database, Through::Inheritance),
        }
    }

    /// A role without any membership: what PUBLIC has.
    pub(crate) fn everybody() -> EffectiveRole {
        EffectiveRole { role: acl::EVERYBODY, is_superuser: false, roles: Arc::default() }
    }

    /// Itself and the roles whose privileges it has.
    pub fn roles(&self) -> &[Oid] {
        &self.roles
    }

    /// True when it has the privileges of another role.
    pub fn has(&self, role: Oid) -> bool {
        self.is_superuser || self.roles.contains(&role)
    }

    /// Those of the `wanted` privileges that a list gives to it.
    fn held_in(&self, acl: &[AclItem], wanted: u32) -> u32 {
        acl::held(acl, &|role| self.has(role), wanted)
    }

    /// True when a list of an object lets it grant one of these privileges to others.
    fn may_grant(&self, acl: &[AclItem], object: &Descriptor, any_of: u32) -> bool {
        acl::options(acl, object.header().owner, &|role| self.has(role), any_of) != 0
    }
}

impl StatementContext {
    /// Any role, as it may act in the session's database.
    pub fn acting(&self, role: Oid) -> EffectiveRole {
        let mut acting = EffectiveRole::of(&self.catalog, self.shared.database, role);

        // Since PostgreSQL 16 an owner with NOINHERIT needs no SET ROLE for this.
        let owner = || self.catalog.database(self.shared.database).map(|database| database.owner);
        if self.version.is_18() && !acting.has(PG_DATABASE_OWNER) && owner() == Some(role) {
            Arc::make_mut(&mut acting.roles).insert(PG_DATABASE_OWNER);
        }
        acting
    }

    /// The version that the database or the cluster is set to. Unlike that of the session, no client can choose it.
    pub fn database_version(&self) -> PostgresVersion {
        let settings =
            self.catalog.db_role_settings(self.shared.database).flat_map(|own| &own.settings);
        let set = settings.filter(|own| own.name == PostgresVersion::PARAMETER).last();
        set.and_then(|own| PostgresVersion::parse(&own.value)).unwrap_or_default()
    }

    /// The role that the session acts as.
    pub fn current(&self) -> &EffectiveRole {
        self.acting.get_or_init(|| self.acting(self.role))
    }

    /// The name of a role; its OID when there is none.
    pub fn role_name(&self, role: Oid) -> String {
        self.catalog.role(role).map_or_else(|| role.to_string(), |role| role.name.clone())
    }

    /// Those of the `wanted` privileges that a role has for an object.
    pub fn held(&self, acting: &EffectiveRole, object: &Descriptor, wanted: u32) -> u32 {
        if acting.is_superuser {
            return wanted;
        }

        let (acl, owner) = (self.acl_of(object), object.header().owner);
        let mut held = acting.held_in(&acl, wanted);
        if wanted & right::MAINTAIN != 0
            && (acting.has(PG_MAINTAIN)
                || acting.has(owner) && acl.iter().any(|item| item.implies_maintain(owner)))
        {
            held |= right::MAINTAIN;
        }

        // Members of these roles may read or write all tables, and use all schemas.
        let reads = acting.has(PG_READ_ALL_DATA);
        let writes = acting.has(PG_WRITE_ALL_DATA);
        match object {
            Descriptor::Table(_) | Descriptor::View(_) | Descriptor::Sequence(_) => {
                if reads {
                    held |= wanted & right::SELECT;
                }
                if writes {
                    held |= wanted & (right::INSERT | right::UPDATE | right::DELETE);
                }
            }
            // The session's own temporary schema is all its own.
            Descriptor::Schema(schema) if self.is_own_temporary(schema) => held = wanted,
            Descriptor::Schema(_) if reads || writes => held |= wanted & right::USAGE,
            _ => {}
        }

        // Only superusers write to the system's own tables. An UPDATE of `pg_settings` is a SET.
        if built_in::is_system_relation(object) && object.name() != "pg_settings" {
            held & (right::SELECT | right::REFERENCES | right::TRIGGER | right::MAINTAIN)
        } else {
            held
        }
    }

    fn is_own_temporary(&self, schema: &Schema) -> bool {
        schema.name.starts_with("pg_temp_") && schema.name == self.shared.temp_schema_name()
    }

    /// The session's role has to have one of these privileges for an object.
    pub fn need(&self, object: &Descriptor, any_of: u32) -> SqlResult<()> {
        match self.is_superuser || self.held(self.current(), object, any_of) != 0 {
            true => Ok(()),
            false => Err(denied(word(object), object.name())),
        }
    }

    /// The same for an object by its OID. One that is gone is missed elsewhere.
    pub fn need_of(&self, oid: Oid, any_of: u32) -> SqlResult<()> {
        match self.catalog.object(oid) {
            _ if self.is_superuser => Ok(()),
            Some(object) => self.need(object, any_of),
            None if oid > types::BUILT_IN_MAX => self.need_row_type(oid),
            None if any_of & right::EXECUTE != 0 => self.need_built_in(built_in::FUNCTIONS, oid),
            None => self.need_built_in(built_in::TYPES, oid),
        }
    }

    /// The session's role has to have USAGE on a type that something new is made of. For an array its
    /// elements count.
    pub fn need_type(&self, ty: Oid) -> SqlResult<()> {
        self.need_of(types::element_of(ty).unwrap_or(ty), right::USAGE)
    }

    /// PostgreSQL 18 asks the same for the types among the objects that a definition begins to depend on, such as those of
    /// casts in a view or a check.
    pub fn need_types_among<'a>(
        &self,
        objects: impl IntoIterator<Item = &'a Oid>,
    ) -> SqlResult<()> {
        if self.is_superuser || !(self.version.is_18() || self.database_version().is_18()) {
            return Ok(());
        }
        let mut types =
            objects.into_iter().filter(|oid| self.catalog.get::<catalog::Type>(**oid).is_some());
        types.try_for_each(|ty| self.need_type(*ty))
    }

    /// A parameter that the server does not know may turn out to be one for superusers. So in PostgreSQL only they keep a
    /// value for it with a function, a role or a database, although any role may SET it.
    pub fn need_to_keep_parameter(&self, name: &str) -> SqlResult<()> {
        let is_custom =
            name.split_once('.').is_some_and(|(prefix, _)| !prefix.eq_ignore_ascii_case("sharddb"));
        match is_custom && !self.is_superuser && crate::state::guc::parameter(name).is_none() {
            true => Err(refused(format!("permission denied to set parameter \"{name}\""))),
            false => Ok(()),
        }
    }

    /// The session's role has to own an object, or what it is a part of.
    pub fn need_owner(&self, oid: Oid) -> SqlResult<()> {
        let Some(object) = self.catalog.object_with(oid).filter(|_| !self.is_superuser) else {
            // What does not exist has no owner to ask for.
            return Ok(());
        };
        if self.current().has(object.header().owner) {
            return Ok(());
        }
        match self.catalog.relation_by_oid(oid) {
            // An index has the owner of its table, but the error names the index.
            Some(Relation::Index(table, index)) => {
                let name = table.index_by_oid(index).map_or("", |index| &index.name);
                Err(not_owner("index", name))
            }
            _ => Err(not_owner(word(object), object.name())),
        }
    }

    /// The same where PostgreSQL has one word for relations of all kinds.
    pub fn need_owner_as(&self, word: &str, oid: Oid) -> SqlResult<()> {
        self.need_owner(oid).map_err(|error| match self.catalog.object_with(oid) {
            Some(object) => refused(format!("must be owner of {word} {}", object.name())),
            None => error,
        })
    }

    /// The same for what DROP removes: the owner of its schema may do that, too.
    pub fn need_owner_to_drop(&self, oid: Oid) -> SqlResult<()> {
        let schema = self.catalog.object_with(oid).map_or(0, |object| object.header().schema);
        let owner = self.catalog.schema(schema).map(|schema| schema.owner);
        match owner.is_some_and(|owner| self.current().has(owner)) {
            true => Ok(()),
            false => self.need_owner(oid),
        }
    }

    /// The role has to be able to become another one, which is to own something.
    pub fn need_membership(&self, role: Oid) -> SqlResult<()> {
        if self.is_superuser || self.is_member(self.role, role, Through::SetRole) {
            return Ok(());
        }
        let is_newer = self.version.is_18() || self.is_member(self.role, role, Through::Any);
        let what = if is_newer { "able to SET ROLE" } else { "member of role" };
        Err(refused(format!("must be {what} \"{}\"", self.role_name(role))))
    }

    fn is_member(&self, user: Oid, role: Oid, through: Through) -> bool {
        self.catalog.roles_of(user, self.shared.database, through).contains(&role)
    }
}

/// `permission denied for table t`.
pub fn denied(word: &str, name: &str) -> SqlError {
    refused(format!("permission denied for {word} {name}"))
}

/// `must be owner of table t`.
pub fn not_owner(word: &str, name: &str) -> SqlError {
    let word = if word == "relation" { "table" } else { word };
    refused(format!("must be owner of {word} {name}"))
}

/// What is not allowed: 42501.
pub fn refused(message: impl Into<String>) -> SqlError {
    SqlError::new(sqlstate::INSUFFICIENT_PRIVILEGE, message)
}
