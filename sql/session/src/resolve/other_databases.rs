//! One catalog holds all databases. Names never lead out of the session's, but OIDs would. So wherever a client gives an
//! OID, an object of another database is taken not to exist, as in PostgreSQL.

use super::statement_context::StatementContext;
use base::layout::FIRST_USER_OID;
use catalog::{Descriptor, Oid};
use std::collections::BTreeMap;
use std::sync::Arc;
use types::Datum;

impl StatementContext {
    /// True for an object of another database, and for its parts.
    pub fn is_in_other_database(&self, oid: Oid) -> bool {
        if oid < FIRST_USER_OID && !catalog::is_builtin_public(oid) {
            return false;
        }
        match self.catalog.object_with(oid) {
            // PostgreSQL keeps these in shared catalogs.
            None | Some(Descriptor::Database(_) | Descriptor::Subscription(_)) => false,
            Some(object) => {
                self.catalog.database_of(object).is_some_and(|own| own != self.shared.database)
            }
        }
    }

    /// The same view without the objects of other databases that these values name. `None` if they name none.
    pub fn hiding_other_databases(&self, values: &[Datum]) -> Option<Box<StatementContext>> {
        let hidden = |value: &Datum| match value {
            Datum::Oid(oid) if self.is_in_other_database(*oid) => {
                Some((self.catalog.object_with(*oid)?.oid(), None))
            }
            _ => None,
        };
        let hidden: BTreeMap<Oid, Option<Descriptor>> = values.iter().filter_map(hidden).collect();

        (!hidden.is_empty()).then(|| {
            let mut view = Box::new(self.without_notes());
            view.catalog = Arc::new(self.catalog.with_changes(&hidden));
            view
        })
    }
}
