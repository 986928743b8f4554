//! The relations that DROP names.

use crate::ddl::messages::{not_of_kind, system_catalog, with_article};
use crate::ddl::schema::check_schema_exists;
use crate::ddl::{Ddl, is_missing, object_word};
use catalog::{Relation, TableKind};
use sqlparser::ast::{ObjectName, ObjectType};
use types::{SqlError, SqlResult, sqlstate};

impl Ddl<'_> {
    pub(super) fn find_to_drop(
        &mut self,
        kind: ObjectType,
        name: &ObjectName,
        if_exists: bool,
    ) -> SqlResult<Option<Relation>> {
        let word = object_word(kind);
        let (schema, relation) = self.qualified(name)?;

        let found = match self.find(name) {
            Ok(found) => found,
            Err(error) if if_exists && is_missing(&error) => {
                self.skip_missing(word, schema.as_deref(), &relation);
                return Ok(None);
            }
            // PostgreSQL has a code of its own for missing tables, but none for missing indexes.
            Err(error) if error.code == sqlstate::UNDEFINED_TABLE => {
                let code = match kind {
                    ObjectType::Index => sqlstate::UNDEFINED_OBJECT,
                    _ => sqlstate::UNDEFINED_TABLE,
                };
                let message = format!("{word} \"{relation}\" does not exist");
                return Err(SqlError::new(code, message));
            }
            Err(error) => return Err(error),
        };

        // DROP TABLE must not drop a view by mistake, so the kind of the relation has to be right.
        let actual = kind_of(&found)?;
        match actual == kind {
            true => Ok(Some(found)),
            false => Err(wrong_kind(&relation, kind, actual)),
        }
    }

    /// The notice of DROP … IF EXISTS for a relation that is missing.
    fn skip_missing(&mut self, word: &str, schema: Option<&str>, relation: &str) {
        // PostgreSQL names the schema in the notice if that is what is missing.
        match check_schema_exists(&self.view(), schema) {
            Err(missing) => self.skip(&missing.message),
            Ok(()) => self.skip(&format!("{word} \"{relation}\" does not exist")),
        }
    }
}

/// What a relation is for DROP. System catalogs are refused.
fn kind_of(found: &Relation) -> SqlResult<ObjectType> {
    Ok(match found {
        Relation::Table(table) if table.kind == TableKind::Virtual => {
            return Err(system_catalog(&table.name));
        }
        Relation::Table(table) if table.materialized.is_some() => ObjectType::MaterializedView,
        Relation::Table(_) => ObjectType::Table,
        Relation::View(_) => ObjectType::View,
        Relation::Sequence(_) => ObjectType::Sequence,
        Relation::Index(..) => ObjectType::Index,
    })
}

/// The error for a relation of another kind than the statement says.
fn wrong_kind(relation: &str, kind: ObjectType, actual: ObjectType) -> SqlError {
    let actual = object_word(actual);
    let hint = format!("Use DROP {} to remove {}.", actual.to_uppercase(), with_article(actual));
    not_of_kind(relation, &with_article(object_word(kind))).with_hint(hint)
}
