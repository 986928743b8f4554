//! Types by their names, as the session's search path finds them.

use super::statement_context::StatementContext;
use catalog::{Descriptor, NameKind, Oid};

impl StatementContext {
    /// A type made at run time, by name.
    pub fn find_type(&self, schema: Option<&str>, name: &str) -> Option<Oid> {
        match schema {
            Some(schema) => self.type_in(self.schema_named(schema)?.oid, name),
            None => self.path.iter().find_map(|schema| self.type_in(*schema, name)),
        }
    }

    fn type_in(&self, schema: Oid, name: &str) -> Option<Oid> {
        let found =
            self.type_called(schema, name).or_else(|| self.row_array_called(schema, name))?;
        // The type of a relation's rows is made known when something uses it.
        self.define_rows(found);
        Some(found)
    }

    /// The type that has a name in a schema.
    fn type_called(&self, schema: Oid, name: &str) -> Option<Oid> {
        let found = self.catalog.named(NameKind::Type, schema, name)?;
        Some(match self.catalog.object(found)? {
            Descriptor::Type(ty) if *ty.array_name == *name => ty.array_type,
            Descriptor::Type(ty) => ty.oid,
            Descriptor::Table(table) => table.row_type,
            Descriptor::View(view) => view.row_type,
            _ => return None,
        })
    }

    /// The type of arrays of a relation's rows. It holds no name, so any other type may take that.
    fn row_array_called(&self, schema: Oid, name: &str) -> Option<Oid> {
        let found = self.catalog.named(NameKind::Type, schema, name.strip_prefix('_')?)?;
        match self.catalog.object(found)? {
            Descriptor::Type(_) => None,
            relation => types_of(relation).map(|(_, arrays)| arrays),
        }
    }

    /// True when an unqualified name finds this type, for an array that of its elements; `None` when there
    /// is no such type.
    pub fn is_visible_type(&self, type_oid: Oid) -> Option<bool> {
        let object = self.catalog.object_with(type_oid)?;
        let (own, arrays) = types_of(object)?;
        if ![own, arrays].contains(&type_oid) {
            return None;
        }
        let mut found = self.path.iter();
        let first = found.find_map(|schema| self.type_called(*schema, &object.header().name));
        Some(first == Some(own))
    }

    /// A type's name as it must be written here: with its schema unless the path finds it.
    pub(crate) fn type_name(&self, type_oid: Oid) -> Option<String> {
        // Built-in ones are named without a catalog.
        if !types::is_defined(type_oid) {
            return None;
        }

        let object = self.catalog.object_with(type_oid)?;
        let (own, arrays) = types_of(object)?;

        // An array has the name of the type of its elements.
        if type_oid == arrays {
            return self.type_name(own).map(|name| format!("{name}[]"));
        }

        let header = object.header();
        let name = self.quoted(&header.name);

        // The name alone has to lead back to this type.
        if self.find_type(None, &header.name) == Some(type_oid) {
            return Some(name);
        }
        let schema = self.catalog.schema(header.schema)?;
        Some(format!("{}.{name}", self.quoted(&schema.name)))
    }
}

/// The type that an object is or has, and that of arrays of it.
pub fn types_of(object: &Descriptor) -> Option<(Oid, Oid)> {
    match object {
        Descriptor::Type(ty) => Some((ty.oid, ty.array_type)),
        Descriptor::Table(table) => Some((table.row_type, table.array_type)),
        Descriptor::View(view) => Some((view.row_type, view.array_type)),
        _ => None,
    }
}
