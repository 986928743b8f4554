//! FOREIGN KEY.

use super::modes;
use super::referenced::{check_key_types, referenced_columns};
use crate::ddl::Ddl;
use crate::ddl::columns::{constraint_name, is_system_column};
use crate::ddl::table::fold_all;
use crate::session::names::simple;
use catalog::acl::right;
use catalog::{Column, ForeignKey, ForeignKeyAction, Table, TableKind};
use grammar::node::{columns_set_on_delete, sets_on_update};
use sqlparser::ast::{
    ConstraintReferenceMatchKind, ForeignKeyConstraint, ObjectName, ReferentialAction,
};
use std::sync::Arc;
use types::{SqlError, SqlResult, sqlstate};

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
        let referenced = referenced_columns(&parent, &key.referred_columns)?;

        // A role needs no right for its own new table.
        if !is_self {
            self.view().need_of(parent.oid, right::REFERENCES)?;

            // Who deletes referenced rows has to know that there may be references to them.
            self.keep_writers_out_below(&parent).await?;
        }

        // For example `t_a_b_fkey`.
        let label = columns.join("_");
        let name = constraint_name(table, key.name.as_ref(), (&label, "fkey"))?;

        // Each column has to be comparable with the one that it refers to.
        check_key_types(&name, &own, &parent, &referenced)?;
        let (is_deferrable, initially_deferred) = modes(key.characteristics.as_ref());
        let on_delete_columns = set_columns(key, &own, table)?;
        check_generated(key, &own)?;

        let oid = self.new_oid().await?;
        let new = ForeignKey {
            oid,
            name,
            columns: own.iter().map(|c| c.id).collect(),
            references: parent.oid,
            referenced_columns: referenced,
            on_delete: action(key.on_delete.as_ref()),
            on_delete_columns,
            on_update: action(key.on_update.as_ref()),
            match_full: matches!(key.match_kind, Some(ConstraintReferenceMatchKind::Full)),
            is_deferrable,
            initially_deferred,
            ..ForeignKey::default()
        };

        table.foreign_keys.push(new.clone());
        self.add_copies(table, &new, &parent).await
    }

    /// The table that a foreign key names, and whether it is the new table itself.
    fn referenced_table(&mut self, table: &Table, name: &ObjectName) -> SqlResult<(Table, bool)> {
        let (schema, plain) = self.qualified(name)?;

        // A new table is not in the catalog yet: a key to the table itself refers to what is built
        // so far.
        let is_self = plain == table.name
            && schema.as_ref().is_none_or(|schema| {
                self.view().schema_named(schema).is_some_and(|s| s.oid == table.schema)
            })
            && self.view().catalog.table(table.oid).is_none();
        let parent = if is_self { table.clone() } else { (*self.find_referenced(name)?).clone() };
        Ok((parent, is_self))
    }

    /// The table that a foreign key refers to.
    pub(in crate::ddl) fn find_referenced(&mut self, name: &ObjectName) -> SqlResult<Arc<Table>> {
        self.find_table(name).map_err(|error| match error.code == sqlstate::WRONG_OBJECT_TYPE {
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
pub(super) fn foreign_key_column<'t>(table: &'t Table, name: &str) -> SqlResult<&'t Column> {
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
    if sets_on_update(key) {
        return Err(no_list_on_update(key));
    }

    let mut out = Vec::new();
    for name in columns_set_on_delete(key) {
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

/// The error for `ON UPDATE SET NULL (a)`.
fn no_list_on_update(key: &ForeignKeyConstraint) -> SqlError {
    let action = match key.on_update {
        Some(ReferentialAction::SetDefault) => "SET DEFAULT",
        _ => "SET NULL",
    };
    let message = format!("a column list with {action} is only supported for ON DELETE actions");
    SqlError::not_supported(message)
}

fn action(action: Option<&ReferentialAction>) -> ForeignKeyAction {
    match action {
        None | Some(ReferentialAction::NoAction) => ForeignKeyAction::NoAction,
        Some(ReferentialAction::Restrict) => ForeignKeyAction::Restrict,
        Some(ReferentialAction::Cascade) => ForeignKeyAction::Cascade,
        Some(ReferentialAction::SetNull) => ForeignKeyAction::SetNull,
        Some(ReferentialAction::SetDefault) => ForeignKeyAction::SetDefault,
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

    let event = match (action(key.on_update.as_ref()), action(key.on_delete.as_ref())) {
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
