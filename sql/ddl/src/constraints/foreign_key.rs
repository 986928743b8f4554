//! FOREIGN KEY.

use super::temporal::check_period_clauses;
use crate::Ddl;
use crate::alter::shown_values;
use crate::columns::{constraint_name, is_system_column};
use crate::table::fold_all;
use crate::table_facts::joined_names;
use catalog::acl::right;
use catalog::key_comparison::KeyComparison;
use catalog::{Column, ForeignKey, ForeignKeyAction, Index, Table, TableKind};
use grammar::ast::{
    Deferral, ForeignKeyConstraint, Ident, KeyMatch, ObjectName, ReferentialAction,
};
use sql::common::names::{fold, simple};
use sql::execute::violations::{mixed_nulls, orphan_rows};
use std::sync::Arc;
use types::{Datum, SqlError, SqlResult, SqlState, sqlstate};

impl Ddl<'_> {
    pub(super) async fn add_foreign_key(
        &mut self,
        table: &mut Table,
        key: &ForeignKeyConstraint,
    ) -> SqlResult<()> {
        let columns = fold_all(&key.columns);
        let own = referring_columns(table, &columns)?;

        let (parent, is_self) = self.referenced_table(table, &key.foreign_table)?;

        // Rows that are lost after a crash must not be referred to by rows that stay.
        check_kept_alike(table, &parent)?;
        check_period_clauses(key, &parent)?;
        let referenced = referenced_columns(&parent, &key.referred_columns, key.has_period)?;
        self.check_key_collations(&own, &parent, &referenced)?;

        // A role needs no right for its own new table.
        if !is_self {
            self.need_references(&parent, key)?;

            // Who deletes referenced rows has to know that there may be references to them.
            self.keep_writers_out_below(&parent, catalog::TableLock::ShareRowExclusive).await?;
        }

        // For example `t_a_b_fkey`.
        let label = columns.join("_");
        let name = constraint_name(table, key.name.as_ref(), (&label, "fkey"))?;

        // Each column has to be comparable with the one that it refers to.
        check_key_types(&name, &own, &parent, &referenced)?;
        let Deferral { is_deferrable, initially_deferred } = key.deferral;
        let on_delete_columns = set_columns(key, &own, table)?;
        check_generated(key, &own)?;

        let oid = self.new_key_oid(table, parent.oid).await?;
        let mut new = ForeignKey {
            oid,
            name,
            columns: own.iter().map(|c| c.id).collect(),
            references: parent.oid,
            referenced_columns: referenced,
            has_period: key.has_period,
            is_not_enforced: key.is_not_enforced,
            is_not_valid: key.is_not_enforced,
            on_delete: action(key.on_delete),
            on_delete_columns,
            on_update: action(key.on_update),
            match_full: key.match_kind == KeyMatch::Full,
            is_deferrable,
            initially_deferred,
            ..ForeignKey::default()
        };

        // Without a list of columns it is the primary key's.
        let is_named = !key.referred_columns.is_empty();
        let index = oldest_index(&parent, &new, |index| is_named || index.is_primary);
        new.index = index.map_or(0, |index| index.oid);

        table.foreign_keys.push(new.clone());
        self.add_copies(table, &new, &parent).await
    }

    /// The role needs REFERENCES for the referenced table, or for each column that the key refers to.
    pub(crate) fn need_references(
        &mut self,
        parent: &Table,
        key: &ForeignKeyConstraint,
    ) -> SqlResult<()> {
        let columns = referenced_columns(parent, &key.referred_columns, key.has_period)?;
        let view = self.view();
        match view.has_for_columns(view.current(), parent, &columns, right::REFERENCES) {
            true => Ok(()),
            false => view.need_of(parent.oid, right::REFERENCES),
        }
    }

    /// The table that a foreign key names, and whether it is the new table itself.
    pub(crate) fn referenced_table(
        &mut self,
        table: &Table,
        name: &ObjectName,
    ) -> SqlResult<(Table, bool)> {
        let (schema, plain) = self.qualified(name)?;

        // A new table is not in the catalog yet: a key to the table itself refers to what is built
        // so far.
        let view = self.view();
        let is_in_own_schema = match &schema {
            Some(schema) => view.schema_named(schema).is_some_and(|s| s.oid == table.schema),
            // A schema that comes earlier in the search path may have a table of this name.
            None => {
                let mut earlier = view.path.iter().take_while(|schema| **schema != table.schema);
                view.is_own_temp_schema(table.schema)
                    || earlier.all(|schema| view.catalog.relation(*schema, &plain).is_none())
            }
        };
        let is_self =
            plain == table.name && is_in_own_schema && view.catalog.table(table.oid).is_none();
        let parent = if is_self { table.clone() } else { (*self.find_referenced(name)?).clone() };
        Ok((parent, is_self))
    }

    /// The table that a foreign key refers to.
    pub(crate) fn find_referenced(&mut self, name: &ObjectName) -> SqlResult<Arc<Table>> {
        let found = self.find_table(name).and_then(|table| match table.is_foreign() {
            true => Err(crate::messages::not_of_kind(&table.name, "a table")),
            false => Ok(table),
        });
        found.map_err(|error| match error.code == sqlstate::WRONG_OBJECT_TYPE {
            true => {
                let message = format!("referenced relation \"{}\" is not a table", simple(name));
                SqlError::new(error.code, message)
            }
            false => error,
        })
    }
}

/// The columns of a foreign key in its own table.
fn referring_columns(table: &Table, names: &[String]) -> SqlResult<Vec<Column>> {
    names.iter().map(|name| foreign_key_column(table, name).cloned()).collect()
}

/// A column that a foreign key names, at either of its ends.
fn foreign_key_column<'t>(table: &'t Table, name: &str) -> SqlResult<&'t Column> {
    table.column_named(name).ok_or_else(|| missing_key_column_fk(name))
}

/// A foreign key refers to rows that last as long as its own.
fn check_kept_alike(table: &Table, parent: &Table) -> SqlResult<()> {
    let message = match (transience(table), transience(parent)) {
        (0, 1..) => "constraints on permanent tables may reference only permanent tables",
        (1, 2..) => {
            "constraints on unlogged tables may reference only permanent or unlogged tables"
        }
        (2, ..=1) => "constraints on temporary tables may reference only temporary tables",
        _ => return Ok(()),
    };
    Err(SqlError::new(sqlstate::INVALID_TABLE_DEFINITION, message))
}

/// The columns of `ON DELETE SET NULL (a)`, which are some of the foreign key's.
fn set_columns(
    key: &ForeignKeyConstraint,
    own: &[Column],
    table: &Table,
) -> SqlResult<Vec<catalog::ColumnId>> {
    let mut out = Vec::new();
    for name in &fold_all(&key.on_delete_columns) {
        let column = foreign_key_column(table, name)?;
        if !own.iter().any(|own| own.id == column.id) {
            let message = format!(
                "column \"{name}\" referenced in ON DELETE SET action must be part of foreign key"
            );
            return Err(SqlError::new(sqlstate::INVALID_COLUMN_REFERENCE, message));
        }

        if !out.contains(&column.id) {
            out.push(column.id);
        }
    }
    Ok(out)
}

fn action(action: ReferentialAction) -> ForeignKeyAction {
    match action {
        ReferentialAction::NoAction => ForeignKeyAction::NoAction,
        ReferentialAction::Restrict => ForeignKeyAction::Restrict,
        ReferentialAction::Cascade => ForeignKeyAction::Cascade,
        ReferentialAction::SetNull => ForeignKeyAction::SetNull,
        ReferentialAction::SetDefault => ForeignKeyAction::SetDefault,
    }
}

fn missing_key_column_fk(name: &str) -> SqlError {
    if is_system_column(name) {
        return SqlError::not_supported("system columns cannot be used in foreign keys");
    }
    SqlError::new(
        sqlstate::UNDEFINED_COLUMN,
        format!("column \"{name}\" referenced in foreign key constraint does not exist"),
    )
}

/// No action may write to a generated column.
fn check_generated(key: &ForeignKeyConstraint, own: &[Column]) -> SqlResult<()> {
    use ForeignKeyAction::{Cascade, SetDefault, SetNull};

    let event = match (action(key.on_update), action(key.on_delete)) {
        _ if own.iter().all(|column| column.generated.is_none()) => return Ok(()),
        (Cascade | SetNull | SetDefault, _) => "ON UPDATE",
        (_, SetNull | SetDefault) => "ON DELETE",
        _ => return Ok(()),
    };
    let message =
        format!("invalid {event} action for foreign key constraint containing generated column");
    Err(SqlError::new(sqlstate::SYNTAX_ERROR, message))
}

/// How soon a table loses its rows: 0 never, 1 with a crash, 2 with the session.
fn transience(table: &Table) -> u8 {
    match (table.kind, table.is_unlogged) {
        (TableKind::Temporary, _) => 2,
        (_, true) => 1,
        _ => 0,
    }
}

// The columns that a foreign key refers to.

fn referenced_columns(
    parent: &Table,
    named: &[Ident],
    has_period: bool,
) -> SqlResult<Vec<catalog::ColumnId>> {
    if named.is_empty() {
        return primary_key_of(parent);
    }

    let id_of = |ident| foreign_key_column(parent, &fold(ident)).map(|column| column.id);
    let ids = named.iter().map(id_of).collect::<SqlResult<Vec<_>>>()?;

    check_has_key(parent, &ids, has_period)?;
    Ok(ids)
}

/// The oldest of the wanted indexes that a key can refer to.
pub(super) fn oldest_index<'t>(
    parent: &'t Table,
    key: &ForeignKey,
    is_wanted: impl Fn(&Index) -> bool,
) -> Option<&'t Index> {
    let serving =
        parent.indexes.iter().filter(|own| own.is_finished() && own.fits(key) && is_wanted(own));
    serving.min_by_key(|index| index.creation_order())
}

/// A foreign key needs a key that keeps the referenced columns unique.
fn check_has_key(parent: &Table, ids: &[catalog::ColumnId], has_period: bool) -> SqlResult<()> {
    let key = ForeignKey { referenced_columns: ids.to_vec(), has_period, ..ForeignKey::default() };
    if oldest_index(parent, &key, |_| true).is_some() {
        return Ok(());
    }

    // The error tells what is wrong with a key over these columns.
    let near = || parent.indexes.iter().filter(|own| own.is_finished() && own.is_key_over(&key));
    if near().any(|index| index.has_period == has_period) {
        return Err(deferrable_key(parent, "unique constraint"));
    }
    if !has_period && near().next().is_some() {
        let message =
            "foreign key must use PERIOD when referencing a primary key using WITHOUT OVERLAPS";
        return Err(SqlError::new(sqlstate::INVALID_FOREIGN_KEY, message));
    }
    Err(no_key(parent, sqlstate::INVALID_FOREIGN_KEY, "unique constraint matching given keys"))
}

/// What a foreign key without a list of columns refers to.
fn primary_key_of(parent: &Table) -> SqlResult<Vec<catalog::ColumnId>> {
    let key = parent.indexes.iter().find(|index| index.is_primary && !index.lacks_partitions);
    let key = key.ok_or_else(|| no_key(parent, sqlstate::UNDEFINED_OBJECT, "primary key"))?;

    // Rows may share a deferrable key until the end of a transaction, so no key can refer to
    // it.
    if key.is_deferrable {
        return Err(deferrable_key(parent, "primary key"));
    }
    Ok(key.columns.iter().map(|c| c.column).collect())
}

fn no_key(parent: &Table, code: SqlState, what: &str) -> SqlError {
    SqlError::new(code, format!("there is no {what} for referenced table \"{}\"", parent.name))
}

fn deferrable_key(parent: &Table, what: &str) -> SqlError {
    let name = &parent.name;
    let message = format!("cannot use a deferrable {what} for referenced table \"{name}\"");
    SqlError::new(sqlstate::OBJECT_NOT_IN_PREREQUISITE_STATE, message)
}

/// Columns of a foreign key can be compared with those that they refer to.
pub(crate) fn check_key_types(
    name: &str,
    own: &[Column],
    parent: &Table,
    referenced: &[catalog::ColumnId],
) -> SqlResult<()> {
    if own.len() != referenced.len() {
        return Err(SqlError::new(
            sqlstate::INVALID_FOREIGN_KEY,
            "number of referencing and referenced columns for foreign key disagree",
        ));
    }

    for (column, id) in own.iter().zip(referenced) {
        let Some(other) = parent.column(*id) else { continue };
        if !KeyComparison::new(column.ty, other.ty).is_possible() {
            return Err(incompatible(name, column, other));
        }
    }
    Ok(())
}

fn incompatible(name: &str, column: &Column, other: &Column) -> SqlError {
    SqlError::new(
        sqlstate::DATATYPE_MISMATCH,
        format!("foreign key constraint \"{name}\" cannot be implemented"),
    )
    .with_detail(format!(
        "Key columns \"{}\" and \"{}\" are of incompatible types: {} and {}.",
        column.name,
        other.name,
        types::format_type(column.ty.oid, -1),
        types::format_type(other.ty.oid, -1)
    ))
}

// Foreign keys of a table with rows: each row needs its parent row.

impl Ddl<'_> {
    /// Every row that is there has its parent row.
    pub(crate) async fn validate_foreign_key(
        &mut self,
        table: &Arc<Table>,
        key: &catalog::ForeignKey,
    ) -> SqlResult<()> {
        let view = self.view();
        let Some(parent) =
            view.catalog.table(key.references).filter(|_| !key.is_not_enforced).cloned()
        else {
            return Ok(());
        };
        if let Some(sql) = mixed_nulls(&view, table, key) {
            let detail = "MATCH FULL does not allow mixing of null and nonnull key values.";
            self.expect_no_rows(&[table.oid], &sql, |_| violation(table, key).with_detail(detail))
                .await?;
        }

        let (schema, sql) = (self.schema_name(table), orphan_rows(&view, table, key, &parent));
        let shows_key = view.shows_values(view.current(), table, &key.columns);
        self.expect_no_rows(&[table.oid, parent.oid], &sql, |row| {
            no_parent_row((table, schema), key, &parent, shows_key.then_some(row))
        })
        .await
    }
}

/// The error for a row without its parent row. `row`: its key, if the role may see it.
fn no_parent_row(
    (table, schema): (&Table, String),
    key: &ForeignKey,
    parent: &Table,
    row: Option<&[Datum]>,
) -> SqlError {
    // The detail of the error has the names without quotes.
    let columns = joined_names(table, &key.columns, ", ");
    let shown = row.map_or(String::new(), |row| format!(" ({columns})=({})", shown_values(row)));
    let detail = format!("Key{shown} is not present in table \"{}\".", parent.name);
    violation(table, key).with_detail(detail).with_table(schema, &table.name)
}

/// The error for a row that breaks a foreign key, without its detail.
fn violation(table: &Table, key: &ForeignKey) -> SqlError {
    let (table, key) = (&table.name, &key.name);
    let message =
        format!("insert or update on table \"{table}\" violates foreign key constraint \"{key}\"");
    SqlError::new(sqlstate::FOREIGN_KEY_VIOLATION, message).with_constraint(key)
}
