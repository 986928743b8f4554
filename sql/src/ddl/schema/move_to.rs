//! ALTER … SET SCHEMA.

use super::{existing_schema, temporary_schema_oid};
use crate::access::denied;
use crate::ddl::Ddl;
use crate::ddl::related::{linked_to_table, owned_sequences};
use crate::session::view::SessionView;
use catalog::acl::right;
use catalog::{Descriptor, Oid, Relation};
use std::sync::Arc;
use types::{SqlError, SqlResult, sqlstate};

impl Ddl<'_> {
    /// The schema that SET SCHEMA names, for an object of the schema `from`: the session's role may make
    /// objects there.
    pub(in crate::ddl) fn new_schema_of(&mut self, from: Oid, name: &str) -> SqlResult<Oid> {
        let view = self.view();
        let target = existing_schema(&view, name)?;
        let temporary = temporary_schema_oid(&view);

        // Where nothing moves, no rights are needed.
        if from == target.oid {
            return Ok(from);
        }

        // What is in a temporary schema ends with its session.
        if temporary.is_some_and(|t| t == from || t == target.oid) {
            return Err(SqlError::not_supported(
                "cannot move objects into or out of temporary schemas",
            ));
        }

        // Built-in schemas belong to no database and take no objects.
        if target.database == 0 {
            return Err(denied("schema", name));
        }
        view.need_of(target.oid, right::CREATE)?;
        Ok(target.oid)
    }

    /// ALTER … SET SCHEMA. A table takes its indexes and sequences along.
    pub(in crate::ddl) async fn move_to_schema(
        &mut self,
        relation: &Relation,
        schema: &str,
    ) -> SqlResult<()> {
        if let Relation::Index(..) = relation {
            let message = format!("cannot change schema of index \"{}\"", relation.name());
            return Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message)
                .with_hint("Change the schema of the table instead."));
        }

        let target = self.new_schema_of(relation.schema(), schema)?;
        if relation.schema() == target {
            return Ok(());
        }
        self.check_moves_alone(relation)?;

        let view = self.view();

        for oid in moved_with(&view, relation) {
            let mut new = self.lock(oid).await?;
            let old = new.clone();
            match &mut new {
                Descriptor::Table(table) => Arc::make_mut(table).schema = target,
                Descriptor::View(view) => Arc::make_mut(view).schema = target,
                Descriptor::Sequence(sequence) => Arc::make_mut(sequence).schema = target,
                _ => return Err(SqlError::not_supported("an index stays with its table")),
            }

            if view.catalog.relation(target, old.name()).is_some() {
                let message =
                    format!("relation \"{}\" already exists in schema \"{schema}\"", old.name());
                return Err(SqlError::new(sqlstate::DUPLICATE_TABLE, message));
            }
            self.replace(&old, new).await?;
        }
        Ok(())
    }

    /// The sequence of a column moves with its table only.
    fn check_moves_alone(&mut self, relation: &Relation) -> SqlResult<()> {
        if let Relation::Sequence(sequence) = relation
            && let Some(owner) = sequence.owned_by
        {
            let message = "cannot move an owned sequence into another schema";
            let detail = linked_to_table(&self.view().catalog, sequence, owner.table);
            return Err(SqlError::not_supported(message).with_detail(detail));
        }
        Ok(())
    }
}

/// The relation and its sequences.
fn moved_with(view: &SessionView, relation: &Relation) -> Vec<Oid> {
    // The sequences of SERIAL and IDENTITY columns have descriptors of their own. Indexes have none.
    let mut moved = vec![relation.oid()];
    moved.extend(owned_sequences(&view.catalog, relation.oid()).iter().map(|owned| owned.oid));
    moved
}
