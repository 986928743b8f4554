//! How values of a type made at run time are compared: by its default operator classes.

use super::statement_context::StatementContext;
use catalog::{Cast, CastApplies, IndexMethod, Object, Oid, OperatorClass};
use plan::TypeOrder;
use std::sync::Arc;

impl StatementContext {
    /// What the classes of users say about a type.
    pub fn order_of_type(&self, ty: Oid) -> TypeOrder {
        let default = |method: IndexMethod| {
            let mut classes = self.catalog.referencing(ty).filter_map(OperatorClass::of);
            classes.find(|class| class.input == ty && class.is_default && class.method == method)
        };
        if let Some(class) = default(IndexMethod::Btree) {
            return match class.compare {
                0 => TypeOrder::Usual,
                function => TypeOrder::Written(function),
            };
        }

        // All others have an order by nature: that of their fields, labels or bounds.
        if types::own_base_type(ty).is_none() {
            return TypeOrder::Usual;
        }

        // A value may stand for one of another type without any conversion.
        let is_other = |cast: &&Arc<Cast>| {
            cast.source == ty && cast.is_relabel && cast.applies == CastApplies::Everywhere
        };
        let other = self.catalog.referencing(ty).filter_map(Cast::of).find(is_other);
        let other = other.map(|cast| cast.target);
        match other.filter(|other| *other != ty) {
            Some(other) if other <= types::BUILT_IN_MAX => TypeOrder::Usual,
            Some(other) => self.order_of_type(other),
            None if default(IndexMethod::Hash).is_some() => TypeOrder::Equality,
            None => TypeOrder::Missing,
        }
    }
}
