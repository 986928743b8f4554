//! Types by their names, and types of rows.

use crate::session::view::SessionView;
use crate::session::{quote, reg};
use catalog::{Descriptor, Oid};

impl SessionView {
    pub(super) fn type_in_sight(&self, schema: Option<&str>, name: &str) -> Option<Oid> {
        if let Some(oid) = grammar::referenced_object(name) {
            self.note_object(oid);
            self.define_rows(oid);
            return Some(oid);
        }
        // The type of a relation's rows has the relation's name.
        self.note_name(schema, name);
        let found = self.find_type(schema, name);
        // Expressions that tables keep name types of `public` without it, whatever the path is.
        found.or_else(|| self.find_type(Some("public"), name).filter(|_| schema.is_none()))
    }

    pub(super) fn type_of_rows(&self, relation: Oid) -> Option<Oid> {
        self.note_object(relation);
        let row_type = match self.catalog.object(relation)? {
            Descriptor::Table(table) if table.row_type != 0 => table.row_type,
            Descriptor::View(view) => view.row_type,
            _ => return None,
        };
        self.define_rows(row_type);
        Some(row_type)
    }

    pub(super) fn noted_reg_oid(&self, reg_type: Oid, text: &str) -> Option<Oid> {
        let found = reg::find(self, reg_type, text);
        if reg_type == types::oid::REGCLASS {
            let names = quote::split_qualified(text).unwrap_or_default();
            match names.as_slice() {
                [name] => self.note_name(None, name),
                [.., schema, name] => self.note_name(Some(schema), name),
                [] => {}
            }
            found.into_iter().for_each(|oid| self.note_object(oid));
        }
        found
    }
}
