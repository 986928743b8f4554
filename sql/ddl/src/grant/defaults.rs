//! ALTER DEFAULT PRIVILEGES: the lists that objects begin with.

use super::super::Ddl;
use super::change::Change;
use super::{invalid, wanted};
use crate::schema::existing_schema;
use catalog::acl::AclKind;
use catalog::{AclItem, DefaultAcl, Descriptor, Oid, Role, UnknownFields};
use grammar::ast::Ident;
use grammar::utility::grant::{Grant, GrantKind};
use grammar::utility::role::RoleName;
use sql::access::acl_kind;
use sql::common::names::fold;
use types::SqlResult;

impl Ddl<'_> {
    pub(super) async fn change_defaults(
        &mut self,
        grant: &Grant,
        kind: GrantKind,
        grantees: &[Oid],
        owners: &[RoleName],
        schemas: &[Ident],
    ) -> SqlResult<()> {
        // Schemas are not in other schemas.
        if kind == GrantKind::Schema && !schemas.is_empty() {
            return Err(invalid("cannot use IN SCHEMA clause when using GRANT/REVOKE ON SCHEMAS"));
        }

        if kind == GrantKind::LargeObject && !schemas.is_empty() {
            return Err(invalid(
                "cannot use IN SCHEMA clause when using GRANT/REVOKE ON LARGE OBJECTS",
            ));
        }

        let wanted = wanted::of(grant, &self.view)?;
        let acl_kind = meant(kind);
        let privileges = wanted.for_whole(acl_kind);
        let change = Change::of(grant, grantees.to_vec(), self.view.version);

        // Without FOR ROLE the list is for objects of the current role.
        let owners = match owners {
            [] => vec![self.role_named(&RoleName::Current)?],
            owners => self.roles_named(owners)?,
        };

        let places = self.places_meant(schemas)?;

        for owner in owners {
            let view = self.view();
            if !view.current().has(owner.oid) {
                if view.version.is_18() {
                    return Err(sql::access::refused(
                        "permission denied to change default privileges",
                    ));
                }
                view.need_membership(owner.oid)?;
            }
            for schema in &places {
                self.change_default_acl(&owner, *schema, (acl_kind, privileges), &change).await?;
            }
        }
        Ok(())
    }

    /// The schemas behind IN SCHEMA. 0 stands for all schemas.
    fn places_meant(&mut self, schemas: &[Ident]) -> SqlResult<Vec<Oid>> {
        let mut places = Vec::with_capacity(schemas.len().max(1));
        for name in schemas.iter().map(fold) {
            places.push(existing_schema(&self.view(), &name)?.oid);
        }

        if places.is_empty() {
            places.push(0);
        }
        Ok(places)
    }

    /// Changes one list: that of an owner's objects of a kind, in a schema or in all of them.
    async fn change_default_acl(
        &mut self,
        owner: &Role,
        schema: Oid,
        (kind, privileges): (AclKind, u32),
        change: &Change,
    ) -> SqlResult<()> {
        let key = (self.shared.database, schema, letter(kind));
        let known = self.view().catalog.role(owner.oid).cloned();
        let known = known.iter().flat_map(|role| &role.default_acls);
        let known = known.into_iter().find(|known| key_of(known) == key).cloned();

        // A schema's list comes on top of the others, so it begins empty.
        let plain = if schema == 0 { kind.default(owner.oid) } else { Vec::new() };
        let acl = known.as_ref().map_or(&plain, |known| &known.acl);
        let acl = change.applied(acl, owner.oid, owner.oid, privileges)?;

        // `pg_default_acl` shows an OID for each list, which stays the same when the list changes.
        let oid = match known {
            Some(known) => known.oid,
            None => self.new_oid().await?,
        };
        self.change_role(owner, |owner| {
            owner.default_acls.retain(|known| key_of(known) != key);

            // A list that says what is usual is not kept, as in PostgreSQL.
            if !is_same(&acl, &plain) {
                let (database, schema, kind) = key;
                let unknown = UnknownFields::default();
                owner.default_acls.push(DefaultAcl { oid, database, schema, kind, acl, unknown });
            }
        })
        .await
    }

    /// Gives a copy of a database the lists of its template. `number` maps the OIDs of the database and its schemas.
    pub(crate) async fn copy_defaults(
        &mut self,
        template: Oid,
        number: &(dyn Fn(Oid) -> Oid + Sync),
    ) -> SqlResult<()> {
        let roles: Vec<_> = self.view().catalog.roles().cloned().collect();
        for role in roles {
            for known in &role.default_acls {
                if known.database == template {
                    let (oid, database, schema) =
                        (self.new_oid().await?, number(template), number(known.schema));
                    let copy = DefaultAcl { oid, database, schema, ..known.clone() };
                    self.change_role(&role, |role| role.default_acls.push(copy)).await?;
                }
            }
        }
        Ok(())
    }

    /// Lists for objects in a schema or a database go with it.
    pub(crate) async fn forget_defaults_in(&mut self, dropped: Oid) -> SqlResult<()> {
        let is_there = |known: &DefaultAcl| known.schema == dropped || known.database == dropped;
        let view = self.view();
        let concerned = view.catalog.roles().filter(|role| role.default_acls.iter().any(is_there));
        let concerned: Vec<_> = concerned.cloned().collect();
        for role in concerned {
            self.change_role(&role, |role| role.default_acls.retain(|known| !is_there(known)))
                .await?;
        }
        Ok(())
    }

    /// The list that a new object of a role begins with; `None` for the usual one.
    pub(crate) fn first_acl(&mut self, object: &Descriptor) -> Option<Vec<AclItem>> {
        let kind = acl_kind(object)?;
        let letter = letter(kind);
        let view = self.view();
        let header = object.header();
        let role = view.catalog.role(header.owner)?;
        let of = |schema: Oid| {
            let key = (view.shared.database, schema, letter);
            role.default_acls.iter().find(|known| key_of(known) == key).map(|known| &known.acl)
        };

        let (of_all, of_schema) = (of(0), of(header.schema).filter(|_| header.schema != 0));
        if of_all.is_none() && of_schema.is_none() {
            return None;
        }

        let plain = kind.default(header.owner);
        let mut acl = of_all.unwrap_or(&plain).clone();

        // What a schema adds comes on top of what holds for all schemas.
        for item in of_schema.into_iter().flatten() {
            let is_same = |known: &&mut AclItem| {
                (known.grantee, known.grantor) == (item.grantee, item.grantor)
            };
            match acl.iter_mut().find(is_same) {
                Some(known) => {
                    known.privileges |= item.privileges;
                    known.grant_options |= item.grant_options;
                }
                None => acl.push(*item),
            }
        }

        acl.sort_unstable_by_key(|item| (item.grantee, item.grantor));
        (!is_same(&acl, &plain)).then_some(acl)
    }
}

fn key_of(known: &DefaultAcl) -> (Oid, Oid, u8) {
    (known.database, known.schema, known.kind)
}

/// True for a list that says what holds anyway. PostgreSQL keeps none of these.
pub(crate) fn is_usual(owner: Oid, known: &DefaultAcl) -> bool {
    let kinds = [
        AclKind::Table,
        AclKind::Sequence,
        AclKind::Function,
        AclKind::Type,
        AclKind::Schema,
        AclKind::LargeObject,
    ];
    let kind = kinds.into_iter().find(|kind| letter(*kind) == known.kind);

    // A schema's list comes on top of the others, so it begins empty.
    let plain = kind.filter(|_| known.schema == 0).map(|kind| kind.default(owner));
    is_same(&known.acl, &plain.unwrap_or_default())
}

/// The same privileges, in whatever order.
fn is_same(a: &[AclItem], b: &[AclItem]) -> bool {
    a.len() == b.len() && a.iter().all(|item| b.contains(item))
}

/// What a list of ALTER DEFAULT PRIVILEGES is for.
fn meant(kind: GrantKind) -> AclKind {
    match kind {
        GrantKind::Sequence => AclKind::Sequence,
        GrantKind::Function | GrantKind::Procedure | GrantKind::Routine => AclKind::Function,
        GrantKind::Type => AclKind::Type,
        GrantKind::Schema => AclKind::Schema,
        GrantKind::LargeObject => AclKind::LargeObject,
        _ => AclKind::Table,
    }
}

/// `defaclobjtype`; 0 for kinds that have no such lists.
fn letter(kind: AclKind) -> u8 {
    match kind {
        AclKind::Table => b'r',
        AclKind::Sequence => b'S',
        AclKind::Function => b'f',
        AclKind::Type => b'T',
        AclKind::Schema => b'n',
        AclKind::Column
        | AclKind::Database
        | AclKind::Language
        | AclKind::Tablespace
        | AclKind::Foreign => 0,
        AclKind::LargeObject => b'L',
    }
}
