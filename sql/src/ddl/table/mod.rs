//! CREATE TABLE.
//!
//! * `definition`: the columns of the statement and what belongs to them.
//! * `whole`: what the statement says of the table as a whole.

mod definition;
mod whole;

pub(super) use definition::fold_all;
pub(super) use whole::table_options;

use super::Ddl;
use super::typed::own_columns;
use catalog::{Descriptor, Sequence, Table};
use definition::{check_named_once, fixed_by};
use sqlparser::ast::CreateTable;
use std::collections::BTreeSet;
use std::sync::Arc;
use types::SqlResult;

impl Ddl<'_> {
    pub(super) async fn create_table(&mut self, create: &CreateTable) -> SqlResult<()> {
        let (schema, name) = self.schema_of_table(create).await?;
        if self.exists_already(schema.oid, &name, create.if_not_exists)? {
            return Ok(());
        }

        let mut table = self.new_table(create, &schema, name).await?;

        // INHERITS and PARTITION OF: the columns of the parents come first.
        let ancestry = self.ancestry(create, &table.name).await?;
        table.parents = ancestry.parents.iter().map(|parent| parent.oid).collect();
        table.bound.clone_from(&ancestry.bound);
        for parent in &ancestry.parents {
            self.inherit_columns(&mut table, parent)?;
        }

        check_named_once(&create.columns)?;

        // `CREATE TABLE t OF ty` has the fields of the type as its columns.
        let row_type = grammar::node::row_type(create);
        if let Some(name) = &row_type {
            self.typed_columns(&mut table, name)?;
        }

        let likes = self.like_sources(create)?;

        // Columns of a partition or a typed table are given: definitions may only add to them.
        let fixed = fixed_by(ancestry.bound.is_some(), row_type.is_some());
        let (plans, mut constraints) =
            self.define_columns(&mut table, create, &ancestry.parents, &likes, fixed)?;
        if row_type.is_some() {
            own_columns(&mut table);
        }
        constraints.extend(create.constraints.iter().cloned());

        // None of the new names is in the catalog yet, so this set keeps them apart.
        let mut taken = BTreeSet::from([table.name.clone()]);
        let mut sequences = self.finish_columns(&mut table, &plans, &mut taken).await?;

        // The partition key may name any column, also those of LIKE, so it comes after them.
        if let Some(written) = &create.partition_by {
            table.partition_key = Some(self.partition_key_of(&table, written)?);
        }
        let parents = &ancestry.parents;
        let more = self.add_parts(&mut table, constraints, parents, &likes, &mut taken).await?;
        sequences.extend(more);

        // Without a primary key the rows are stored by a hidden number.
        if table.primary_key().is_none() {
            table.add_row_id();
        }

        // Sequences and children refer to the table, so they come after it.
        let oid = table.oid;
        self.create_with_sequences(table, sequences).await?;
        self.join_family(oid, &ancestry.parents).await
    }

    /// Writes a new table, then the sequences of its columns.
    async fn create_with_sequences(
        &mut self,
        table: Table,
        sequences: Vec<Sequence>,
    ) -> SqlResult<()> {
        self.create(Descriptor::Table(Arc::new(table))).await?;
        for sequence in sequences {
            self.create(Descriptor::Sequence(Arc::new(sequence))).await?;
        }
        Ok(())
    }
}
