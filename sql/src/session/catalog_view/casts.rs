//! Casts that users have made, and those of rows to the rows of a parent.

use crate::session::view::SessionView;
use catalog::{CastApplies, CatalogSnapshot, Descriptor, Oid};
use plan::catalog_view::UserCast;
use types::SqlType;
use types::cast::CastContext;

impl SessionView {
    pub(super) fn written_cast(&self, source: Oid, target: Oid) -> Option<UserCast> {
        // The casts of a domain are those of its base type.
        let plain = |ty: Oid| types::plain_type(SqlType::new(ty)).oid;
        let (source, target) = (plain(source), plain(target));
        let Some(found) = self.catalog.cast(self.shared.database, source, target) else {
            let is_row = is_row_of(&self.catalog, source, target);
            return is_row.then_some(UserCast {
                context: CastContext::Implicit,
                function: None,
                is_relabel: true,
            });
        };
        // The types of extensions know these casts themselves.
        let is_own = [source, target].iter().any(|ty| types::own_base_type(*ty).is_some());
        if found.is_relabel && !is_own {
            return None;
        }
        Some(UserCast {
            context: context_of(found.applies),
            // Casts without a function have 0 there.
            function: Some(found.function).filter(|function| *function != 0),
            is_relabel: found.is_relabel,
        })
    }
}

fn context_of(applies: CastApplies) -> CastContext {
    match applies {
        CastApplies::WhenWritten => CastContext::Explicit,
        CastApplies::InAssignments => CastContext::Assignment,
        CastApplies::Everywhere => CastContext::Implicit,
    }
}

/// Whether the rows of a table count as rows of a type: that of a table which it inherits from, or the type
/// that it was made OF.
fn is_row_of(catalog: &CatalogSnapshot, source: Oid, target: Oid) -> bool {
    let Some(Descriptor::Table(table)) = catalog.object_with(source) else { return false };
    let mut parents = table.parents.iter().filter_map(|oid| catalog.table(*oid));
    source == table.row_type
        && (table.of_type == target
            || parents.any(|parent| {
                parent.row_type == target || is_row_of(catalog, parent.row_type, target)
            }))
}
