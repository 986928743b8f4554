//! One object's list after GRANT or REVOKE.

use super::target::Target;
use super::wanted::{PrivilegeSet, invalid_privilege};
use super::{columns, invalid};
use crate::Ddl;
use catalog::acl::{self, AclChange, AclError, AclKind, EVERYBODY, RIGHTS};
use catalog::{AclItem, BuiltInAcl, Descriptor, Oid, POSTGRES_ROLE};
use grammar::utility::grant::Grant;
use sql::access::{acl_kind, acl_of, built_in, denied, word};
use std::sync::Arc;
use types::{PostgresVersion, SqlError, SqlResult, sqlstate};

/// What a statement does to every list.
#[derive(Clone, Debug)]
pub(super) struct Change {
    pub(super) is_grant: bool,
    /// WITH GRANT OPTION, GRANT OPTION FOR.
    grant_option: bool,
    cascade: bool,
    pub(super) grantees: Vec<Oid>,
    version: PostgresVersion,
}

impl Change {
    pub(super) fn of(grant: &Grant, grantees: Vec<Oid>, version: PostgresVersion) -> Change {
        let &Grant { is_grant, grant_option, cascade, .. } = grant;
        Change { is_grant, grant_option, cascade, grantees, version }
    }

    /// A list after the change of these privileges.
    pub(super) fn applied(
        &self,
        acl: &[AclItem],
        owner: Oid,
        grantor: Oid,
        privileges: u32,
    ) -> SqlResult<Vec<AclItem>> {
        let shown =
            |item: &AclItem| if self.version.is_18() { item.with_implied(owner) } else { *item };
        let mut acl: Vec<_> = acl.iter().map(shown).collect();
        for grantee in &self.grantees {
            if self.is_grant && self.grant_option && *grantee == EVERYBODY {
                return Err(invalid("grant options can only be granted to roles"));
            }

            // REVOKE takes the grant option along with the privilege; GRANT OPTION FOR takes the
            // option alone.
            let item = AclItem {
                grantee: *grantee,
                grantor,
                privileges: if self.is_grant || !self.grant_option { privileges } else { 0 },
                grant_options: if !self.is_grant || self.grant_option { privileges } else { 0 },
            };
            let change = AclChange { is_grant: self.is_grant, item, cascade: self.cascade };
            acl = acl::changed(&acl, owner, &change).map_err(refused_change)?;
        }

        Ok(acl.into_iter().map(|item| item.without_implied(owner)).collect())
    }
}

pub(crate) fn dependent_privileges() -> SqlError {
    SqlError::new(sqlstate::DEPENDENT_OBJECTS_STILL_EXIST, "dependent privileges exist")
        .with_hint("Use CASCADE to revoke them too.")
}

fn refused_change(error: AclError) -> SqlError {
    match error {
        AclError::Dependent => dependent_privileges(),
        AclError::Circular => invalid("grant options cannot be granted back to your own grantor"),
    }
}

// GRANT and REVOKE on an object of the system.

impl Ddl<'_> {
    /// The lists of objects of the system lie with the database.
    async fn grant_on_built_in(
        &mut self,
        (class, oid): (Oid, Oid),
        wanted: &PrivilegeSet,
        change: &Change,
    ) -> SqlResult<()> {
        let kind = built_in::kind(class);
        let privileges = wanted.for_whole(kind);
        let old = self.lock(self.shared.database).await?;
        let view = self.view();
        let acl = view.built_in_acl(class, oid);

        // Built-in objects belong to the role `postgres`.
        let grantor = self.best_grantor(&acl, POSTGRES_ROLE, privileges);
        let holds_any = view.may_use_built_in(view.current(), class, oid);
        let (word, name) = view.described_built_in(class, oid);
        let allowed = self.allowed(change, wanted.is_all, privileges, &grantor, holds_any, &name);
        let allowed = allowed.ok_or_else(|| denied(word, &name))?;
        let acl = change.applied(&acl, POSTGRES_ROLE, grantor.role, allowed)?;

        // Each database has lists of its own.
        let mut new = old.clone();
        if let Descriptor::Database(database) = &mut new {
            let list = &mut Arc::make_mut(database).built_in;
            list.retain(|known| (known.class, known.oid) != (class, oid));
            list.push(BuiltInAcl { class, oid, acl, ..BuiltInAcl::default() });
        }
        if new == old { Ok(()) } else { self.replace(&old, new).await }
    }
}

// As whom a role grants, and which privileges.

/// As whom a role grants, and those of the privileges that it may grant.
pub(super) struct Grantor {
    pub(super) role: Oid,
    pub(super) options: u32,
}

impl Ddl<'_> {
    /// The role as which the session's role can grant most.
    pub(super) fn best_grantor(&mut self, acl: &[AclItem], owner: Oid, wanted: u32) -> Grantor {
        let view = self.view();

        // A superuser grants in the name of the owner, as in PostgreSQL.
        if view.is_superuser || view.role == owner {
            return Grantor { role: owner, options: wanted };
        }
        let mut best = Grantor { role: view.role, options: 0 };

        // The grant option may belong to a role that this one is a member of.
        for role in view.current().roles() {
            let options = acl::options(acl, owner, &|other: Oid| other == *role, wanted);
            if options.count_ones() > best.options.count_ones() {
                best = Grantor { role: *role, options };
            }
        }
        best
    }

    /// Has the role any privilege for the object at all?
    fn holds_any(&mut self, object: &Descriptor, acl: &[AclItem], kind: AclKind) -> bool {
        let view = self.view();
        let has = |role: Oid| view.current().has(role);
        view.held(view.current(), object, kind.grantable()) != 0
            || acl::options(acl, object.header().owner, &has, kind.all()) != 0
    }

    /// Those of the privileges that the role may grant, with PostgreSQL's warnings about the others;
    /// `None`: it has nothing to do with the object.
    pub(super) fn allowed(
        &self,
        change: &Change,
        is_all: bool,
        wanted: u32,
        grantor: &Grantor,
        holds_any: bool,
        name: &str,
    ) -> Option<u32> {
        // A role with no privilege at all gets an error, any other one a warning.
        if grantor.options == 0 && !holds_any {
            return None;
        }
        let allowed = wanted & grantor.options;
        let (code, done) = match change.is_grant {
            true => (sqlstate::WARNING_PRIVILEGE_NOT_GRANTED, "were granted"),
            false => (sqlstate::WARNING_PRIVILEGE_NOT_REVOKED, "could be revoked"),
        };

        let shown =
            if name.starts_with("column ") { name.to_owned() } else { format!("\"{name}\"") };
        if allowed == 0 {
            self.warn(code, format!("no privileges {done} for {shown}"));
        // ALL asks for what the role can grant, so a part of it is no reason for a warning.
        } else if !is_all && allowed != wanted {
            self.warn(code, format!("not all privileges {done} for {shown}"));
        }
        Some(allowed)
    }
}

// GRANT and REVOKE on an object of the catalog.

impl Ddl<'_> {
    pub(super) async fn grant_on(
        &mut self,
        target: Target,
        wanted: &PrivilegeSet,
        change: &Change,
    ) -> SqlResult<()> {
        let oid = match target {
            Target::Object(oid) => oid,
            Target::RowType(relation) => {
                return self.grant_on_row_type(relation, wanted, change).await;
            }
            Target::BuiltIn(class, oid) => {
                return self.grant_on_built_in((class, oid), wanted, change).await;
            }
            // All roles have these privileges already.
            Target::Free if change.is_grant => return Ok(()),
            Target::Free => {
                return Err(SqlError::not_supported(
                    "privileges of built-in objects cannot be changed",
                ));
            }
        };

        let view = self.view();
        if let Some(object) =
            view.catalog.object(oid).filter(|own| built_in::is_system_relation(own))
        {
            let whole = self.possible(object, AclKind::Table, wanted)?;
            if whole != 0 {
                self.grant_on_built_in((built_in::RELATIONS, oid), wanted, change).await?;
            }
            return self.grant_on_system_columns(object, wanted, whole, change).await;
        }

        let mut new = self.lock(oid).await?;
        let old = new.clone();
        let Some(kind) = acl_kind(&old) else {
            return Err(SqlError::internal(format!("a {} has no privileges", word(&old))));
        };
        let whole = self.possible(&old, kind, wanted)?;

        if whole != 0 {
            let acl = self.changed_acl(&old, (kind, whole), wanted.is_all, change)?;
            new.header_mut().acl = Some(acl);
        }

        // What is taken for all columns is taken for each.
        let columns = columns::concerned(&old, wanted, whole, change.is_grant)?;
        for (at, privileges, is_named) in columns {
            self.grant_on_column(&mut new, at, privileges, is_named, change)?;
        }

        // A GRANT of what the role has already changes nothing.
        if new == old { Ok(()) } else { self.replace(&old, new).await }
    }

    /// The privileges for an object as a whole after a change of those that `whole` names.
    fn changed_acl(
        &mut self,
        object: &Descriptor,
        (kind, whole): (AclKind, u32),
        is_all: bool,
        change: &Change,
    ) -> SqlResult<Vec<AclItem>> {
        let (acl, owner) = (acl_of(object), object.header().owner);
        let grantor = self.best_grantor(&acl, owner, whole);
        let holds_any = self.holds_any(object, &acl, kind);
        let name = object.name().to_owned();
        let allowed = self.allowed(change, is_all, whole, &grantor, holds_any, &name);
        let allowed = allowed.ok_or_else(|| denied(word(object), &name))?;

        if !change.is_grant
            && !change.grant_option
            && !is_all
            && whole & acl::right::MAINTAIN != 0
            && change.grantees.contains(&owner)
        {
            self.warn(
                sqlstate::WARNING_PRIVILEGE_NOT_REVOKED,
                format!("the owner of \"{name}\" can always maintain it"),
            );
        }
        change.applied(&acl, owner, grantor.role, allowed)
    }

    /// The privileges for the object as a whole, as far as it has them.
    fn possible(
        &self,
        object: &Descriptor,
        kind: AclKind,
        wanted: &PrivilegeSet,
    ) -> SqlResult<u32> {
        if wanted.is_all {
            return Ok(wanted.for_whole(kind));
        }

        let all = kind.grantable();
        let beyond = wanted.whole & !all;
        if beyond == 0 {
            return Ok(wanted.whole);
        }
        if let Descriptor::Sequence(sequence) = object {
            // GRANT … ON TABLE names sequences too, as of old.
            let message = format!(
                "sequence \"{}\" only supports USAGE, SELECT, and UPDATE privileges",
                sequence.name
            );
            self.warn(sqlstate::INVALID_GRANT_OPERATION, message);
            return Ok(wanted.whole & all);
        }
        let name = RIGHTS[beyond.trailing_zeros() as usize].1;
        Err(invalid_privilege(name, "table"))
    }
}
