//! Removal of objects and of parts that have no descriptor of their own.

use crate::ddl::Ddl;
use crate::ddl::inherit::drop_with_copies;
use crate::depend::{
    Address, CAST, CONSTRAINT, DEFAULT, EVENT_TRIGGER, EXTENSION, FUNCTION, Graph, OPERATOR,
    OPERATOR_CLASS, POLICY, RELATION, RULE, SCHEMA, STATISTICS, TRIGGER, TYPE, UNKNOWN,
};
use catalog::{Descriptor, Oid, Relation, Type, TypeBody, View};
use std::sync::Arc;
use types::SqlResult;

impl Ddl<'_> {
    pub(super) async fn remove_target(&mut self, address: Address, graph: &Graph) -> SqlResult<()> {
        let view = self.view();
        match address.class {
            // The only parts of a relation with an address of this class are its columns.
            RELATION if address.part > 0 => {
                let table = view.catalog.table(address.oid);
                let column =
                    table.and_then(|t| t.columns.iter().find(|c| c.attnum == address.part));
                match column.map(|column| column.id) {
                    Some(column) => self.remove_column(address.oid, column).await,
                    None => Ok(()),
                }
            }
            RELATION => match view.catalog.relation_by_oid(address.oid) {
                Some(Relation::Index(table, index)) => self.remove_index(table.oid, index).await,
                Some(_) => self.remove_object(address.oid).await,
                None => Ok(()),
            },
            CONSTRAINT | DEFAULT | TRIGGER | RULE | POLICY | STATISTICS => {
                match graph.owner(address) {
                    Some(owner) => self.remove_part(address, owner).await,
                    None => Ok(()),
                }
            }
            // Other than the parts above, these have descriptors of their own.
            SCHEMA | FUNCTION | OPERATOR | OPERATOR_CLASS | CAST | EVENT_TRIGGER | EXTENSION
            | UNKNOWN => self.remove_object(address.oid).await,
            TYPE => match view.catalog.get::<Type>(address.oid) {
                Some(ty) if address.part > 0 => self.remove_attribute(ty, address.part).await,
                Some(ty) => self.remove_object(ty.oid).await,
                // It goes with its relation or with the type of its elements.
                None => Ok(()),
            },
            // The rule of a view is in the view.
            _ => Ok(()),
        }
    }

    /// Removes a part of another object that has no descriptor of its own.
    async fn remove_part(&mut self, part: Address, owner: Address) -> SqlResult<()> {
        match part.class {
            // A constraint belongs to a table or to a domain.
            CONSTRAINT if owner.class == TYPE => self.remove_condition(owner.oid, part.oid).await,
            CONSTRAINT => self.remove_constraint(owner.oid, part.oid).await,
            DEFAULT => self.remove_default(owner).await,
            TRIGGER => self.remove_trigger(owner.oid, part.oid).await,
            RULE => self.remove_rule(owner.oid, part.oid).await,
            POLICY => self.remove_policy(owner.oid, part.oid).await,
            STATISTICS => self.remove_statistics(owner.oid, part.oid).await,
            _ => Ok(()),
        }
    }

    async fn remove_object(&mut self, oid: Oid) -> SqlResult<()> {
        let old = self.lock(oid).await?;
        if let Descriptor::Table(table) = &old {
            self.check_settled("DROP TABLE", table)?;
            self.abandon(table, None);
        }
        if let Descriptor::Schema(schema) = &old {
            // The lists of `ALTER DEFAULT PRIVILEGES IN SCHEMA` go with the schema.
            self.forget_defaults_in(schema.oid).await?;
        }
        self.remove(&old);
        Ok(())
    }

    async fn remove_constraint(&mut self, table: Oid, constraint: Oid) -> SqlResult<()> {
        let old = self.lock_table(table).await?;

        // PRIMARY KEY, UNIQUE and EXCLUDE are kept as indexes.
        let index = old.indexes.iter().find(|i| i.is_constraint && i.constraint_oid == constraint);
        if let Some(index) = index {
            return self.remove_index(table, index.oid).await;
        }
        let mut new = (*old).clone();
        drop_with_copies(&mut new, constraint);
        new.checks.retain(|check| check.oid != constraint);
        self.replace_table(&old, new).await.map(|_| ())
    }

    async fn remove_condition(&mut self, domain: Oid, condition: Oid) -> SqlResult<()> {
        let old = self.lock(domain).await?;
        let mut new = old.clone();
        if let Descriptor::Type(ty) = &mut new
            && let TypeBody::Domain(body) = &mut Arc::make_mut(ty).body
        {
            body.checks.retain(|check| check.oid != condition);
        }
        self.replace(&old, new).await
    }

    async fn remove_default(&mut self, column: Address) -> SqlResult<()> {
        let view = self.view().catalog.view(column.oid).cloned();
        if let Some(view) = view {
            let remove = |new: &mut View| {
                let own = (1i16..).zip(&mut new.columns).filter(|(at, _)| *at == column.part);
                own.for_each(|(_, own)| own.default = None);
                Ok(())
            };
            return self.change_options(&view, remove).await;
        }

        let old = self.lock_table(column.oid).await?;
        let mut new = (*old).clone();
        for column in new.columns.iter_mut().filter(|other| other.attnum == column.part) {
            column.default = None;
        }
        self.replace_table(&old, new).await.map(|_| ())
    }
}
