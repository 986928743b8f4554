//! ALTER … OWNER TO.

use super::super::Ddl;
use crate::drop::plain_name;
use crate::related::{linked_to_table, owned_sequences};
use crate::schema::existing_schema;
use catalog::acl::{right, with_owner};
use catalog::{AclItem, Descriptor, Oid, Relation, Role};
use grammar::ast::ObjectType;
use grammar::utility::role::{Owned, RoleName};
use sql::access::refused;
use std::sync::Arc;
use types::{Severity, SqlError, SqlResult, sqlstate};

impl Ddl<'_> {
    pub(super) async fn set_owner(&mut self, what: &Owned, to: &RoleName) -> SqlResult<()> {
        let oid = match what {
            Owned::Function(kind, function) => self.function_named(*kind, function)?.oid,
            Owned::Operator(name, left, right) => {
                let operands = (self.operand(left.as_ref())?, self.operand(Some(right))?);
                self.operator_named(name, operands)?.oid
            }
            Owned::OperatorClass(name, method) => self.existing_class(name, method)?,
            Owned::Object { kind: ObjectType::Schema, name, .. } => {
                existing_schema(&self.view(), &plain_name(name))?.oid
            }
            Owned::Object { kind: ObjectType::Database, name, .. } => {
                self.existing_database(&plain_name(name))?.oid
            }
            Owned::Object { kind: ObjectType::Type, name, .. } => self.own_type(name)?.oid,
            // Tables, views and sequences have further rules.
            Owned::Object { kind, name, if_exists, .. } => {
                if !self.is_there(name, *if_exists)? {
                    return Ok(());
                }
                let (found, to) = (self.find(name)?, self.role_named(to)?);
                return self.set_relation_owner(*kind, &found, &to).await;
            }
        };

        let to = self.role_named(to)?;
        self.check_may_own(oid, &to)?;
        self.give(oid, to.oid).await
    }

    /// The same for a relation that ALTER TABLE, VIEW or SEQUENCE names.
    pub(crate) async fn set_relation_owner(
        &mut self,
        kind: ObjectType,
        relation: &Relation,
        to: &Role,
    ) -> SqlResult<()> {
        if !may_name(kind, relation) {
            let message = format!("\"{}\" is not a {}", relation.name(), kind.word());
            return Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message));
        }

        self.check_not_linked(relation)?;

        // PostgreSQL warns and does nothing.
        if matches!(relation, Relation::Index(..)) {
            self.tell(Severity::Warning, index_owner_unchanged(relation.name()));
            return Ok(());
        }

        self.check_may_own(relation.oid(), to)?;
        self.fence_shared(relation.oid(), catalog::TableLock::AccessExclusive).await?;
        self.give(relation.oid(), to.oid).await
    }

    /// The sequence of a column always has the owner of the table.
    fn check_not_linked(&mut self, relation: &Relation) -> SqlResult<()> {
        if let Relation::Sequence(sequence) = relation
            && let Some(owned) = sequence.owned_by
        {
            let message = format!("cannot change owner of sequence \"{}\"", sequence.name);
            let detail = linked_to_table(&self.view().catalog, sequence, owned.table);
            return Err(SqlError::not_supported(message).with_detail(detail));
        }
        Ok(())
    }

    /// Who gives something away has to own it, and to be a member of the new owner, who might have
    /// made it.
    pub(crate) fn check_may_own(&mut self, oid: Oid, to: &Role) -> SqlResult<()> {
        let view = self.view();
        let Some(object) = view.catalog.object(oid) else { return Ok(()) };

        // PostgreSQL checks nothing where the owner stays the same.
        if view.is_superuser || object.header().owner == to.oid {
            return Ok(());
        }
        view.need_owner(oid)?;
        view.need_membership(to.oid)?;

        // The new owner needs the rights with which it could have made the object itself.
        match object {
            Descriptor::Database(_) => {
                let role = view.catalog.role(view.role);
                match role.is_some_and(|role| role.can_create_db) {
                    true => Ok(()),
                    false => Err(refused("permission denied to change owner of database")),
                }
            }
            Descriptor::Schema(schema) => view.need_of(schema.database, right::CREATE),
            _ => self.check_may_create_in(object.header().schema, to),
        }
    }

    /// The new owner of an object may make such objects in its schema. Superusers need not look at that.
    pub(crate) fn check_may_create_in(&mut self, schema: Oid, to: &Role) -> SqlResult<()> {
        let view = self.view();
        match view.catalog.object(schema) {
            Some(schema)
                if !view.is_superuser
                    && view.held(&view.acting(to.oid), schema, right::CREATE) == 0 =>
            {
                Err(sql::access::denied("schema", schema.name()))
            }
            _ => Ok(()),
        }
    }

    /// The sequences of a table's columns.
    pub(crate) fn sequences_of(&mut self, table: Oid) -> Vec<Oid> {
        owned_sequences(&self.view().catalog, table).iter().map(|sequence| sequence.oid).collect()
    }

    /// Gives an object to another role, with the sequences of its columns.
    pub(crate) async fn give(&mut self, oid: Oid, to: Oid) -> SqlResult<()> {
        let of_columns = self.sequences_of(oid);

        for oid in [oid].into_iter().chain(of_columns) {
            let mut new = self.lock(oid).await?;
            let old = new.clone();
            let from = old.header().owner;
            if from == to {
                continue;
            }

            // What the old owner has granted counts as granted by the new one.
            let renamed = |acl: &mut Option<Vec<AclItem>>| {
                if let Some(acl) = acl {
                    *acl = with_owner(acl, from, to);
                }
            };

            new.header_mut().owner = to;
            renamed(&mut new.header_mut().acl);
            renamed(&mut new.header_mut().row_type_acl);
            match &mut new {
                Descriptor::Table(table) => {
                    let columns = Arc::make_mut(table).columns.iter_mut();
                    columns.for_each(|column| renamed(&mut column.acl));
                }
                Descriptor::View(view) => {
                    let columns = Arc::make_mut(view).columns.iter_mut();
                    columns.for_each(|column| renamed(&mut column.acl));
                }
                _ => {}
            }

            self.replace(&old, new).await?;
        }
        Ok(())
    }

    /// OWNER TO among other operations of ALTER TABLE.
    pub(crate) async fn set_table_owner(
        &mut self,
        relation: &Relation,
        to: &RoleName,
    ) -> SqlResult<()> {
        let to = self.role_named(to)?;
        self.set_relation_owner(ObjectType::Table, relation, &to).await
    }
}

/// ALTER TABLE may name a relation of any kind, as in PostgreSQL.
fn may_name(kind: ObjectType, relation: &Relation) -> bool {
    match relation {
        Relation::Table(table) if table.materialized.is_some() => {
            matches!(kind, ObjectType::Table | ObjectType::MaterializedView)
        }
        Relation::Table(table) if table.is_foreign() => {
            matches!(kind, ObjectType::Table | ObjectType::ForeignTable)
        }
        Relation::Table(_) | Relation::Index(..) => kind == ObjectType::Table,
        Relation::View(_) => matches!(kind, ObjectType::Table | ObjectType::View),
        Relation::Sequence(_) => matches!(kind, ObjectType::Table | ObjectType::Sequence),
    }
}

fn index_owner_unchanged(index: &str) -> SqlError {
    SqlError::new(sqlstate::WRONG_OBJECT_TYPE, format!("cannot change owner of index \"{index}\""))
        .with_hint("Change the ownership of the index's table, instead.")
}
