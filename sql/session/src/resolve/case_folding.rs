//! Which letters `citext` and trigram indexes know (`docs/design/storage.md#case-folding`).

use super::statement_context::StatementContext;
use super::stored::columns_in;
use catalog::{Descriptor, Index, Oid, Table, Type, TypeBody};
use std::sync::Arc;
use types::oid;

impl StatementContext {
    /// True if the database's locale has cases for letters beyond ASCII.
    pub fn folds_all_letters(&self) -> bool {
        let database = self.catalog.database(self.shared.database);
        database.is_some_and(|own| own.locale.has_unicode_case())
    }

    /// The database's type `citext`, if it knows fewer letters than a new one would.
    pub fn outdated_citext(&self) -> Option<Arc<Type>> {
        let extension = self
            .catalog
            .extension(self.shared.database, "citext")
            .filter(|_| self.folds_all_letters())?;
        self.catalog.referencing(extension.oid).find_map(|object| {
            let Descriptor::Type(ty) = object else { return None };
            matches!(&ty.body, TypeBody::Coded(body) if body.code == oid::CITEXT)
                .then(|| ty.clone())
        })
    }

    /// Why an index needs REINDEX, if it does.
    pub(crate) fn outdated_rules(&self, table: &Table, index: &Index) -> Option<&'static str> {
        if index.method == catalog::IndexMethod::Brin
            && index.is_valid()
            && !index.is_stored()
            && table.has_rows()
        {
            return Some("it has no entries, so queries read all rows");
        }
        if index.has_trigrams() && !index.has_unicode_trigrams && self.folds_all_letters() {
            return Some("its trigrams have only ASCII letters");
        }
        reads_type(table, index, self.outdated_citext()?.oid)
            .then_some("citext ignores the case of only ASCII letters")
    }
}

/// True if the entries of an index may depend on how the values of a type compare.
pub fn reads_type(table: &Table, index: &Index, ty: Oid) -> bool {
    let keys = index.columns.iter().filter_map(|key| table.column(key.column));
    let mut types: Vec<Oid> = keys.clone().map(|own| own.ty.oid).collect();
    for text in keys.filter_map(|own| own.generated.as_ref()).chain(&index.predicate) {
        types.extend(grammar::References::of(text).types);
        types.extend(
            columns_in(text, table).into_iter().filter_map(|id| Some(table.column(id)?.ty.oid)),
        );
    }
    types.into_iter().any(|own| types::has_part(own, &|part| part == ty))
}
