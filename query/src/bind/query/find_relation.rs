//! Finds a relation by the name that a statement has for it.

use crate::bind::Binder;
use crate::bind::catalog_view::Relation;
use crate::bind::errors::{qualified_name, too_many_dots};
use crate::bind::scope::fold;
use crate::bind::syntax::idents;
use sqlparser::ast;
use sqlparser::tokenizer::Span;
use types::{SqlResult, sqlstate};

impl Binder<'_> {
    /// Schema and name of a relation.
    pub fn relation_name(
        &self,
        name: &ast::ObjectName,
    ) -> SqlResult<(Option<String>, String, Span)> {
        let idents: Vec<&ast::Ident> = idents(name).collect();
        match idents.as_slice() {
            [table] => Ok((None, fold(table), table.span)),
            [schema, table] => Ok((Some(fold(schema)), fold(table), schema.span)),
            // The name of a database may stand in front if it is the session's own.
            [database, schema, table] => {
                if !self.context.catalog.is_own_database(&fold(database)) {
                    let names = [database, schema, table].map(|name| fold(name)).join(".");
                    return Err(self.error_at(
                        database.span,
                        sqlstate::FEATURE_NOT_SUPPORTED,
                        format!("cross-database references are not implemented: \"{names}\""),
                    ));
                }
                Ok((Some(fold(schema)), fold(table), schema.span))
            }
            _ => Err(too_many_dots(name)),
        }
    }

    /// Finds a relation or says that it does not exist.
    pub fn find_relation(
        &self,
        schema: Option<&str>,
        name: &str,
        span: Span,
    ) -> SqlResult<Relation> {
        // A missing privilege for the schema is told before a missing relation.
        if let Some(schema) = schema {
            let usable = self.context.catalog.check_schema(schema);
            usable.map_err(|error| self.place(error, span))?;
        }

        if let Some(found) = self.context.catalog.relation(schema, name) {
            return Ok(found);
        }

        let shown = qualified_name(schema, name);
        Err(self.error_at(
            span,
            sqlstate::UNDEFINED_TABLE,
            format!("relation \"{shown}\" does not exist"),
        ))
    }

    /// In a text that the catalog keeps: the relation that a name stood for when it was written.
    pub fn known_relation(&self, schema: Option<&str>, name: &str) -> Option<Relation> {
        self.context.catalog.relation_by_oid(self.source(schema, name)?.oid)
    }
}
