//! The types of a catalog as values are read, printed and compared by them ([`types::define_for`]).
//!
//! A loaded catalog makes its types known to the process. The type of a relation's rows follows
//! when something uses it: a column, a cast.

use crate::descriptor::{Descriptor, Header, Oid, Type, TypeBody};
use crate::snapshot::{CatalogSnapshot, PG_CATALOG, PUBLIC};
use grammar::keywords::quoted;
use std::sync::Arc;
use types::{Composite, Definition, DefinitionKind, Field, RowType};

impl CatalogSnapshot {
    /// Makes known what an object of this catalog says of types. A session may load the catalog, but its drafts
    /// have no part in that.
    pub fn define(&self, object: &Descriptor) {
        types::without_drafts(|| match object {
            Descriptor::Type(ty) => {
                // The row type of a relation is made known when something uses it, as a field does
                // here.
                if let TypeBody::Composite(body) = &ty.body {
                    body.attributes.iter().for_each(|field| self.define_rows(field.ty.oid));
                }
                types::define_for(self.definition(ty), ty);
            }
            Descriptor::Table(table) => {
                // A column may hold rows of another table, as `x` does in `CREATE TABLE u (x t)`.
                for column in table.columns.iter().filter(|column| !column.is_dropped) {
                    self.define_rows(column.ty.oid);
                }
                // A row type that is in use gets the new columns.
                if types::type_by_oid(table.row_type).is_some() {
                    self.define_rows(table.row_type);
                }
            }
            Descriptor::View(view) => {
                view.columns.iter().for_each(|column| self.define_rows(column.ty.oid));
                if types::type_by_oid(view.row_type).is_some() {
                    self.define_rows(view.row_type);
                }
            }
            _ => {}
        });
    }

    /// Makes the type of a relation's rows known; any other type is already.
    pub fn define_rows(&self, type_oid: Oid) {
        let Some(relation) = self.object_with(type_oid) else { return };
        let Some(definition) = self.rows_of(relation) else { return };
        let DefinitionKind::Composite(Composite { row_type, .. }) = definition.kind.clone() else {
            return;
        };

        match relation {
            Descriptor::Table(table) => types::define_for(definition, table),
            Descriptor::View(view) => types::define_for(definition, view),
            _ => {}
        }
        self.define_parts(&row_type);
    }

    /// A type as values are read and printed by it.
    pub fn definition(&self, ty: &Type) -> Definition {
        ty.definition(self.sql_name(&ty.header))
    }

    /// The same for the type of a relation's rows.
    pub fn rows_of(&self, relation: &Descriptor) -> Option<Definition> {
        let (header, row, array, fields) = match relation {
            Descriptor::Table(table) => {
                let columns = table.visible_columns();
                let fields = columns.map(|column| (column.id, column.name.as_str(), column.ty));
                (&table.header, table.row_type, table.array_type, fields.collect::<Vec<_>>())
            }
            Descriptor::View(view) => {
                let columns = (1..).zip(&view.columns);
                let fields = columns.map(|(number, c)| (number, c.name.as_str(), c.ty));
                (&view.header, view.row_type, view.array_type, fields.collect())
            }
            _ => return None,
        };

        // Stored values hold their fields under these numbers, so they stay readable when a column
        // is dropped.
        let numbers = fields.iter().map(|(number, ..)| *number).collect();
        let field = |(_, name, ty): &(u32, &str, _)| Field { name: (*name).into(), ty: *ty };
        let row_type = Arc::new(RowType { fields: fields.iter().map(field).collect() });

        Some(Definition {
            oid: row,
            array_oid: array,
            version: header.version,
            name: header.name.clone(),
            array_name: format!("_{}", header.name),
            sql_name: self.sql_name(header),
            kind: DefinitionKind::Composite(Composite { row_type, numbers }),
        })
    }

    /// Makes the types of the fields of a relation's rows known, which may be such types too.
    fn define_parts(&self, row_type: &RowType) {
        for field in &row_type.fields {
            if types::type_by_oid(field.ty.oid).is_none() {
                self.define_rows(field.ty.oid);
            }
        }
    }

    /// A type's name with its schema, unless that is one where all look.
    fn sql_name(&self, header: &Header) -> String {
        let name = quoted(&header.name);
        match self.schema(header.schema) {
            Some(schema)
                if ![PUBLIC, PG_CATALOG].contains(&schema.oid) && &*schema.name != "public" =>
            {
                format!("{}.{name}", quoted(&schema.name))
            }
            _ => name,
        }
    }
}
