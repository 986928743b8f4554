//! CREATE TABLE.

use super::Ddl;
use super::columns::ColumnPlan;
use super::messages::column_named_twice;
use super::typed::own_columns;
use catalog::{Descriptor, Header, NameKind, OnCommit, Schema, Sequence, Table, TableKind};
use grammar::ast::{ColumnDef, CreateTable, Ident, NewTable, Spanned, TableConstraint, TableLike};
use sql::common::names::fold;
use sql::common::place::placed;
use sql::state::errors::name_taken;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use types::{SqlError, SqlResult, sqlstate};

impl Ddl<'_> {
    pub(super) async fn create_table(&mut self, create: &CreateTable) -> SqlResult<()> {
        let (schema, name) = self.schema_of_table(&create.table).await?;
        if self.exists_already(schema.oid, &name, create.table.if_not_exists)? {
            return Ok(());
        }

        let mut table = self.new_table(&create.table, &schema, name).await?;
        if table.is_unlogged && create.partition_by.is_some() && self.view.version.is_18() {
            return Err(SqlError::not_supported("partitioned tables cannot be unlogged"));
        }

        // INHERITS and PARTITION OF: the columns of the parents come first.
        let ancestry = self.ancestry(create, &table.name).await?;
        table.parents = ancestry.parents.iter().map(|parent| parent.oid).collect();
        table.bound.clone_from(&ancestry.bound);
        let partitioned = ancestry.parents.first().filter(|_| ancestry.bound.is_some());
        match &create.foreign {
            Some(clause) => table.foreign = Some(self.foreign_source(clause)?),
            None => self.choose_tablespace(
                &mut table,
                create.table.tablespace.as_ref(),
                partitioned.map(|own| &**own),
            )?,
        }
        for parent in &ancestry.parents {
            self.inherit_columns(&mut table, parent, &create.columns)?;
        }

        check_named_once(&create.columns)?;

        // `CREATE TABLE t OF ty` has the fields of the type as its columns.
        let row_type = create.row_type.as_ref();
        if let Some(name) = row_type {
            self.typed_columns(&mut table, name)?;
        }

        let likes = self.like_sources(create)?;
        for (source, _) in &likes {
            self.pin_dependency(source.oid).await?;
        }

        // Columns of a partition or a typed table are given: definitions may only add to them.
        let fixed = fixed_by(ancestry.bound.is_some(), row_type.is_some());
        let (plans, mut constraints) =
            self.define_columns(&mut table, create, &ancestry.parents, &likes, fixed)?;
        if row_type.is_some() {
            own_columns(&mut table);
        }
        constraints.extend(create.constraints.iter().cloned());
        super::constraints::remove_redundant(&mut constraints);

        self.view = Arc::new(self.view().with_new_relation(&table.header));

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
        self.check_declared_names(&table)?;

        // Without a primary key that orders them, the rows are stored by a hidden number.
        if table.key.is_empty() {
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

// The columns of a new table, those of LIKE among them, and what belongs to them.

impl Ddl<'_> {
    /// The tables that LIKE names, with the clauses.
    fn like_sources<'c>(
        &mut self,
        create: &'c CreateTable,
    ) -> SqlResult<Vec<(Arc<Table>, &'c TableLike)>> {
        let mut likes = Vec::new();
        for like in &create.likes {
            likes.push((self.like_source(&like.source)?, like));
        }
        Ok(likes)
    }

    /// Adds the columns of the statement and of LIKE. Answers the place of each definition, and the
    /// constraints that stand beside it.
    fn define_columns(
        &mut self,
        table: &mut Table,
        create: &CreateTable,
        parents: &[Arc<Table>],
        likes: &[(Arc<Table>, &TableLike)],
        fixed: Option<&str>,
    ) -> SqlResult<(Vec<(usize, ColumnPlan)>, Vec<TableConstraint>)> {
        let mut constraints: Vec<TableConstraint> = Vec::new();
        let mut plans = Vec::with_capacity(create.columns.len());
        for (at, def) in create.columns.iter().enumerate() {
            // LIKE stands between columns, and its columns come where it stands.
            for (source, like) in likes.iter().filter(|(_, like)| at == like.before) {
                self.copy_columns(table, source, &like.included)?;
            }
            let mut plan = self.plan_column(&table.name, &self.with_type(def, table)?)?;
            if let (Some(_), Some(of)) = (plan.column.identity, fixed) {
                let message = format!("identity columns are not supported on {of}");
                return Err(SqlError::not_supported(message));
            }
            if create.row_type.is_some() && self.has_newer_generation(&plan.column) {
                return Err(SqlError::not_supported(
                    "generated columns are not supported on typed tables",
                ));
            }
            constraints.append(&mut plan.constraints);
            let position = self.merge_column(table, &plan, fixed.is_some())?;
            plans.push((position, plan));
        }

        // Parents may have different defaults for a column. Then the table has to say which one counts.
        let with_default = plans.iter().filter(|(_, plan)| plan.default.is_some());
        let with_default: Vec<&str> =
            with_default.map(|(_, plan)| plan.column.name.as_str()).collect();
        self.check_defaults_agree(parents, &with_default)?;

        // The remaining LIKE stand behind the last column.
        for (source, like) in likes.iter().filter(|(_, l)| l.before >= create.columns.len()) {
            self.copy_columns(table, source, &like.included)?;
        }
        Ok((plans, constraints))
    }

    /// Adds constraints, and what parents and LIKE give a table besides columns. Answers the sequences of copied
    /// columns.
    async fn add_parts(
        &mut self,
        table: &mut Table,
        constraints: Vec<TableConstraint>,
        parents: &[Arc<Table>],
        likes: &[(Arc<Table>, &TableLike)],
        taken: &mut BTreeSet<String>,
    ) -> SqlResult<Vec<Sequence>> {
        let mut sequences = Vec::new();

        // Foreign keys may refer to keys of the table itself.
        let is_foreign = |c: &TableConstraint| matches!(c, TableConstraint::ForeignKey(_));
        let (foreign, own): (Vec<_>, Vec<_>) = constraints.into_iter().partition(is_foreign);
        self.add_constraints(table, &own, taken).await?;

        // A check of a parent may be one that the table has declared as well, so those come first.
        for parent in parents {
            self.inherit_checks(table, parent).await?;
        }

        // `LIKE t INCLUDING ALL` also copies constraints, indexes and statistics.
        for (source, like) in likes {
            let more = self.copy_parts(table, source, &like.included, taken).await?;
            sequences.extend(more);
        }
        self.add_constraints(table, &foreign, taken).await?;
        Ok(sequences)
    }

    /// Defaults and sequences, once all columns are known.
    pub(super) async fn finish_columns(
        &mut self,
        table: &mut Table,
        plans: &[(usize, ColumnPlan)],
        taken: &mut BTreeSet<String>,
    ) -> SqlResult<Vec<Sequence>> {
        let mut sequences = Vec::new();
        for (position, plan) in plans {
            if let Some(options) = &plan.sequence {
                let sequence = self.plan_sequence(table, *position, options, taken).await?;
                self.view = Arc::new(self.view().with_new_relation(&sequence.header));
                sequences.push(sequence);
            }
        }

        // A default may name the sequence of any column.
        for (position, plan) in plans {
            self.check_defaults(table, *position, plan.default.as_ref(), plan.generated.as_ref())?;
        }
        Ok(sequences)
    }
}

/// What says which columns a table has, if its definition does not.
fn fixed_by(is_partition: bool, is_typed: bool) -> Option<&'static str> {
    match (is_partition, is_typed) {
        (true, _) => Some("partitions"),
        (false, true) => Some("typed tables"),
        (false, false) => None,
    }
}

/// A definition may repeat an inherited column and is joined with it. It may not repeat another definition.
fn check_named_once(columns: &[ColumnDef]) -> SqlResult<()> {
    for (at, def) in columns.iter().enumerate() {
        let name = fold(&def.name);
        if columns[at + 1..].iter().any(|other| fold(&other.name) == name) {
            return Err(column_named_twice(&name));
        }
    }
    Ok(())
}

/// Names of columns in a list.
pub(super) fn fold_all(idents: &[Ident]) -> Vec<String> {
    idents.iter().map(fold).collect()
}

// What CREATE TABLE says of the table as a whole.

/// Errors of the new table's schema stand at its name.
fn stands_at_name(error: &SqlError) -> bool {
    let is_denied = error.code == sqlstate::INSUFFICIENT_PRIVILEGE && error.detail.is_none();
    is_denied || error.code == sqlstate::UNDEFINED_SCHEMA
}

impl Ddl<'_> {
    /// The schema and the name of the new table.
    async fn schema_of_table(&mut self, create: &NewTable) -> SqlResult<(Arc<Schema>, String)> {
        let found = self.schema_for(&create.name, create.temporary).await;
        found.map_err(|error| match stands_at_name(&error) {
            true => placed(error, self.sql, |places| places.at(create.name.span())),
            false => error,
        })
    }

    /// The table without columns, with what the statement says of it as a whole.
    async fn new_table(
        &mut self,
        create: &NewTable,
        schema: &Schema,
        name: String,
    ) -> SqlResult<Table> {
        let mut table = self.empty_table(schema.oid, name, create.temporary).await?;
        table.is_unlogged = create.unlogged;

        // The schema `pg_temp` makes the table temporary, and a table cannot be both.
        if create.unlogged && schema.name.starts_with("pg_temp") {
            let message = "only temporary relations may be created in temporary schemas";
            return Err(SqlError::new(sqlstate::INVALID_TABLE_DEFINITION, message));
        }
        self.set_table_options(&mut table, &create.options)?;
        table.on_commit = self.on_commit(create)?;
        Ok(table)
    }

    /// What commits do to the new table. The session remembers that there is such a table.
    pub(super) fn on_commit(&self, create: &NewTable) -> SqlResult<OnCommit> {
        use grammar::ast::OnCommit as Said;
        let Some(said) = &create.on_commit else { return Ok(OnCommit::PreserveRows) };
        if !create.temporary {
            let message = "ON COMMIT can only be used on temporary tables";
            return Err(SqlError::new(sqlstate::INVALID_TABLE_DEFINITION, message));
        }
        let on_commit = match said {
            Said::PreserveRows => OnCommit::PreserveRows,
            Said::DeleteRows => OnCommit::DeleteRows,
            Said::Drop => OnCommit::Drop,
        };

        // Without this mark, commits do not look for such tables.
        if on_commit != OnCommit::PreserveRows {
            self.shared.has_commit_actions.store(true, Ordering::Relaxed);
        }
        Ok(on_commit)
    }

    /// True, with a notice, when the relation exists and IF NOT EXISTS was given; an error when it
    /// exists without.
    pub(super) fn exists_already(
        &mut self,
        schema: catalog::Oid,
        name: &str,
        if_not_exists: bool,
    ) -> SqlResult<bool> {
        let Some(found) = self.view().catalog.relation(schema, name).map(|own| own.oid()) else {
            return Ok(false);
        };
        self.skip_existing(found, name_taken(NameKind::Relation, name), if_not_exists)?;
        Ok(true)
    }

    /// A table without columns.
    pub(super) async fn empty_table(
        &mut self,
        schema: catalog::Oid,
        name: String,
        is_temporary: bool,
    ) -> SqlResult<Table> {
        let oid = self.new_oid_in(schema).await?;
        let kind = if is_temporary { TableKind::Temporary } else { TableKind::Ordinary };
        let mut table = Table::new(Header::new(oid, schema, name), kind);

        // The table's OID is reused whatever becomes of its storage.
        if self.shared.is_lent(oid) {
            table.storage_id = self.new_oid_in(schema).await?;
        }
        Ok(table)
    }
}
