//! Not-null constraints of one table. `inherit::follow_not_null` passes their changes on.

use crate::Ddl;
use crate::alter::missing_column;
use crate::columns::{constraint_exists, has_constraint, is_system_column};
use crate::rewrite::contains_nulls;
use crate::table_facts::is_in_primary_key;
use catalog::{Column, IndexColumn, NotNull, NotNullSyntax, Oid, Table, TableLock};
use grammar::ast::{Ident, NotNullConstraint};
use sql::common::names::fold;
use sql::common::quote;
use std::sync::Arc;
use types::sqlstate::{self, OBJECT_NOT_IN_PREREQUISITE_STATE};
use types::{SqlError, SqlResult, SqlState};

const VALIDATE_HINT: &str =
    "You might need to validate it using ALTER TABLE ... VALIDATE CONSTRAINT.";
const INHERIT_HINT: &str = "You might need to make the existing constraint inheritable using ALTER TABLE ... ALTER CONSTRAINT ... INHERIT.";

/// NOT NULL behind the type of a column or domain.
pub(crate) fn beside_type(name: Option<&Ident>, no_inherit: bool) -> NotNull {
    let syntax = match name {
        _ if no_inherit => NotNullSyntax::Constraint,
        Some(_) => NotNullSyntax::Named,
        None => NotNullSyntax::Plain,
    };
    NotNull { name: name.map(fold).unwrap_or_default(), syntax, no_inherit, ..NotNull::default() }
}

/// NOT NULL as a constraint of a table, behind the position of its column.
pub(super) fn resolve(table: &Table, written: &NotNullConstraint) -> SqlResult<(usize, NotNull)> {
    let name = fold(&written.column);
    if is_system_column(&name) {
        return Err(SqlError::not_supported(format!(
            "cannot add not-null constraint on system column \"{name}\""
        )));
    }

    let position = table.column_named(&name).and_then(|column| table.position(column.id));
    let constraint = NotNull {
        syntax: NotNullSyntax::Constraint,
        ..beside_type(written.name.as_ref(), written.no_inherit)
    };
    Ok((position.ok_or_else(|| missing_column(&name, &table.name))?, constraint))
}

/// The definition of a new column or table says NOT NULL. It may say so in several places.
pub(crate) fn declare(column: &mut Column, own: NotNull) -> SqlResult<()> {
    let name = &column.name;
    if own.no_inherit && column.inherits_not_null() {
        let message =
            format!("cannot define not-null constraint with NO INHERIT on column \"{name}\"");
        return Err(SqlError::new(sqlstate::DATATYPE_MISMATCH, message)
            .with_detail("The column has an inherited not-null constraint."));
    }
    if !column.is_not_null || column.inherits_not_null() {
        column.set_not_null(Some(own));
        column.make_not_null_local();
        return Ok(());
    }

    let known = &mut column.not_null;
    if known.no_inherit != own.no_inherit {
        let message = format!(
            "conflicting NO INHERIT declaration for not-null constraint on column \"{name}\""
        );
        return Err(SqlError::new(sqlstate::SYNTAX_ERROR, message));
    }

    known.syntax = known.syntax.max(own.syntax);
    if known.name.is_empty() {
        known.name = own.name;
    } else if known.syntax == NotNullSyntax::Constraint
        && !own.name.is_empty()
        && known.name != own.name
    {
        let message = format!(
            "conflicting not-null constraint names \"{}\" and \"{}\"",
            known.name, own.name
        );
        return Err(SqlError::new(sqlstate::SYNTAX_ERROR, message));
    }
    Ok(())
}

// Names.

impl Ddl<'_> {
    /// True if the rules of PostgreSQL 18 hold for a constraint. In 15, NOT NULL is only a property of a column.
    pub(crate) fn is_constraint(&self, not_null: &NotNull) -> bool {
        self.view.version.is_18() || not_null.syntax == NotNullSyntax::Constraint
    }

    /// True if its name finds it. What IF EXISTS skips in PostgreSQL 15 stays.
    pub(crate) fn is_found_by_name(&self, not_null: &NotNull, if_exists: bool) -> bool {
        self.is_constraint(not_null) || not_null.syntax == NotNullSyntax::Named && !if_exists
    }

    /// The position of the column whose not-null constraint has this name.
    pub(crate) fn find_not_null(
        &self,
        table: &Table,
        name: &str,
        if_exists: bool,
    ) -> Option<usize> {
        let found = table.not_nulls().into_iter().find(|own| own.name == name)?;
        self.is_found_by_name(&found.column.not_null, if_exists).then_some(found.position)
    }

    /// Fails if a constraint of any kind has this name.
    pub(crate) fn check_not_null_name(&self, table: &Table, name: &str) -> SqlResult<()> {
        match has_constraint(table, name) || table.not_nulls().iter().any(|own| own.name == name) {
            true => Err(constraint_exists(name, table)),
            false => Ok(()),
        }
    }

    /// Fails if the definition of a table gives a name twice.
    pub(crate) fn check_declared_names(&self, table: &Table) -> SqlResult<()> {
        for own in table.not_nulls() {
            let declared = &own.column.not_null;
            let is_given = declared.syntax != NotNullSyntax::Plain
                && !declared.name.is_empty()
                && !own.column.inherits_not_null();
            if is_given && declared.name != own.name && self.is_constraint(declared) {
                return Err(constraint_exists(&declared.name, table));
            }
        }
        Ok(())
    }

    /// Stores the chosen names that would be others after a change, such as a new name for the table.
    pub(crate) fn keep_not_null_names(&self, old: &Table, new: &mut Table) -> SqlResult<()> {
        let now: Vec<(usize, String)> =
            new.not_nulls().into_iter().map(|own| (own.position, own.name)).collect();
        for was in old.not_nulls() {
            let Ok(at) = now.binary_search_by_key(&was.position, |(position, _)| *position) else {
                continue;
            };
            let is_renamed = new.columns[was.position].not_null.name != was.column.not_null.name;
            if is_renamed || now[at].1 == was.name {
                continue;
            }

            if !has_constraint(new, &was.name) {
                new.columns[was.position].not_null.name = was.name;
            } else if self.is_constraint(&was.column.not_null) {
                return Err(constraint_exists(&was.name, new));
            }
        }
        Ok(())
    }
}

// ALTER TABLE.

impl Ddl<'_> {
    /// ADD CONSTRAINT … NOT NULL.
    pub(super) async fn add_not_null(
        &mut self,
        table: &Table,
        written: &NotNullConstraint,
        is_not_valid: bool,
    ) -> SqlResult<()> {
        let (position, own) = resolve(table, written)?;
        let column = &table.columns[position];
        if !column.refuses_nulls() {
            self.check_not_null_name(table, &own.name)?;
            let own = NotNull { is_not_valid, is_inherited: Some(false), ..own };
            return self.store_not_null(table.oid, position, own).await;
        }

        // A column has one such constraint, so the statement has to describe that.
        let known = table.not_null_name(column.id);
        if own.no_inherit != column.not_null.no_inherit {
            return Err(inheritance_differs(OBJECT_NOT_IN_PREREQUISITE_STATE, table, column)
                .with_hint(INHERIT_HINT));
        }
        if !is_not_valid {
            check_validated(table, column)?;
        }
        if !own.name.is_empty() && own.name != known {
            let message = format!(
                "cannot create not-null constraint \"{}\" on column \"{}\" of table \"{}\"",
                own.name, column.name, table.name
            );
            let detail =
                format!("A not-null constraint named \"{known}\" already exists for this column.");
            return Err(
                SqlError::new(OBJECT_NOT_IN_PREREQUISITE_STATE, message).with_detail(detail)
            );
        }

        let own =
            NotNull { syntax: own.syntax, is_inherited: Some(false), ..column.not_null.clone() };
        self.store_not_null(table.oid, position, own).await
    }

    /// SET NOT NULL.
    pub(crate) async fn set_not_null(
        &mut self,
        table: &Table,
        position: usize,
        is_only: bool,
    ) -> SqlResult<()> {
        let (view, mut column) = (self.view(), table.columns[position].clone());
        if !column.refuses_nulls() {
            let no_inherit = is_only
                && view.version.is_18()
                && !table.is_partitioned()
                && view.catalog.has_children(table);
            column.set_not_null(Some(NotNull { no_inherit, ..NotNull::default() }));
        } else if column.not_null.no_inherit && !is_only {
            return Err(inheritance_differs(sqlstate::FEATURE_NOT_SUPPORTED, table, &column));
        }

        column.make_not_null_local();
        self.make_not_null_valid(table.oid, position, &column).await
    }

    /// Gives the column at a position the not-null constraint of `like`, for all rows.
    pub(crate) async fn make_not_null_valid(
        &mut self,
        oid: Oid,
        position: usize,
        like: &Column,
    ) -> SqlResult<()> {
        self.store_not_null(oid, position, NotNull { is_not_valid: false, ..like.not_null.clone() })
            .await
    }

    /// Gives a column this constraint, and checks the rows if it promises more than was known.
    pub(crate) async fn store_not_null(
        &mut self,
        oid: Oid,
        position: usize,
        constraint: NotNull,
    ) -> SqlResult<()> {
        // No session may write a NULL while the rows are read. Under NOT VALID none does.
        match self.lock_table(oid).await?.columns[position].refuses_nulls() {
            true => self.fence_as(oid, TableLock::ShareUpdateExclusive).await?,
            false => self.fence(oid).await?,
        }

        let old = self.lock_table(oid).await?;
        let mut table = (*old).clone();
        table.columns[position].set_not_null(Some(constraint));
        let column = &old.columns[position];
        if !column.is_not_null && !self.is_ruled_out(&old, &null_test(column)) {
            self.validate_not_null(&old, &table.columns[position]).await?;
        }
        self.replace_table(&old, table).await.map(|_| ())
    }

    /// Fails if a row has NULL in a column that promises that none has.
    pub(crate) async fn validate_not_null(
        &mut self,
        table: &Table,
        column: &Column,
    ) -> SqlResult<()> {
        if !column.is_not_null {
            return Ok(());
        }

        let (rows, test) = (self.view().display_name(table.oid), null_test(column));
        let (sql, schema) =
            (format!("SELECT 1 FROM ONLY {rows} WHERE {test} LIMIT 1"), self.schema_name(table));
        self.expect_no_rows(&[table.oid], &sql, |_| contains_nulls(&schema, table, &column.name))
            .await
    }

    pub(crate) async fn drop_not_null(
        &mut self,
        old: &Arc<Table>,
        position: usize,
    ) -> SqlResult<()> {
        let column = &old.columns[position];
        if let Some(place) = identifying_key(old, column) {
            let message = format!("column \"{}\" is in {place}", column.name);
            return Err(SqlError::new(sqlstate::INVALID_TABLE_DEFINITION, message));
        }
        if column.identity.is_some() {
            let message = format!(
                "column \"{}\" of relation \"{}\" is an identity column",
                column.name, old.name
            );
            return Err(SqlError::new(OBJECT_NOT_IN_PREREQUISITE_STATE, message));
        }

        self.change_column(old, position, |column| column.set_not_null(None)).await
    }

    /// ALTER CONSTRAINT … INHERIT and NO INHERIT.
    pub(super) async fn set_no_inherit(
        &mut self,
        old: Arc<Table>,
        position: usize,
        no_inherit: bool,
    ) -> SqlResult<()> {
        let column = &old.columns[position];
        let (name, table) = (old.not_null_name(column.id), &old.name);
        if no_inherit && old.is_partitioned() {
            return Err(SqlError::not_supported(format!(
                "not-null constraint \"{name}\" on partitioned table \"{table}\" cannot be NO INHERIT"
            )));
        }
        if no_inherit && self.is_not_null_above(&old, &column.name) {
            let message =
                format!("cannot alter inherited constraint \"{name}\" on relation \"{table}\"");
            return Err(SqlError::new(OBJECT_NOT_IN_PREREQUISITE_STATE, message));
        }

        let own =
            NotNull { no_inherit, syntax: NotNullSyntax::Constraint, ..column.not_null.clone() };
        self.store_not_null(old.oid, position, own).await?;
        match no_inherit {
            true => self.withdraw_not_null(&old, &column.name).await,
            false => self.pass_not_null(old.oid, &column.name).await,
        }
    }

    /// Columns of a primary key have values. The caller checks the rows.
    pub(crate) fn require_values(&self, table: &mut Table, key: &[IndexColumn]) -> SqlResult<()> {
        let is_new = self.view.catalog.table(table.oid).is_none();
        for part in key {
            let Some(position) = table.position(part.column) else { continue };
            if is_new || !table.columns[position].refuses_nulls() {
                declare(&mut table.columns[position], NotNull::default())?;
            }
            check_fits_key(table, &table.columns[position])?;
        }
        Ok(())
    }
}

/// The key of a column that keeps it NOT NULL, as the error names it.
fn identifying_key(table: &Table, column: &Column) -> Option<&'static str> {
    if is_in_primary_key(table, column.id) {
        return Some("a primary key");
    }
    let mut indexes = table.indexes.iter().filter(|index| index.has_column(column.id));
    indexes.any(|index| index.is_replica_identity).then_some("index used as replica identity")
}

/// A primary key needs a constraint that holds for all rows, also in the tables below.
pub(crate) fn check_fits_key(table: &Table, column: &Column) -> SqlResult<()> {
    let (mark, hint) = match column.not_null {
        NotNull { no_inherit: true, .. } => ("NO INHERIT", INHERIT_HINT),
        NotNull { is_not_valid: true, .. } => ("NOT VALID", VALIDATE_HINT),
        _ => return Ok(()),
    };

    let (name, column, table) = (table.not_null_name(column.id), &column.name, &table.name);
    let message = format!("cannot create primary key on column \"{column}\"");
    let detail = format!(
        "The constraint \"{name}\" on column \"{column}\" of table \"{table}\", marked {mark}, is incompatible with a primary key."
    );
    Err(SqlError::new(OBJECT_NOT_IN_PREREQUISITE_STATE, message)
        .with_detail(detail)
        .with_hint(hint))
}

pub(crate) fn check_validated(table: &Table, column: &Column) -> SqlResult<()> {
    if !column.not_null.is_not_valid {
        return Ok(());
    }
    let message = format!(
        "incompatible NOT VALID constraint \"{}\" on relation \"{}\"",
        table.not_null_name(column.id),
        table.name
    );
    Err(SqlError::new(OBJECT_NOT_IN_PREREQUISITE_STATE, message).with_hint(VALIDATE_HINT))
}

pub(crate) fn inheritance_differs(code: SqlState, table: &Table, column: &Column) -> SqlError {
    let (name, table) = (table.not_null_name(column.id), &table.name);
    SqlError::new(
        code,
        format!(
            "cannot change NO INHERIT status of NOT NULL constraint \"{name}\" on relation \"{table}\""
        ),
    )
}

/// The condition for rows that have NULL in a column.
fn null_test(column: &Column) -> String {
    // IS NULL would also be true for a composite value whose fields are all NULL.
    let name = quote::identifier(&column.name);
    match types::fields_of(types::base_oid(column.ty.oid)) {
        Some(_) => format!("pg_catalog.num_nulls({name}) > 0"),
        None => format!("{name} IS NULL"),
    }
}
