//! Which types can be sorted and grouped: those with an operator class. Values of the others are compared
//! nowhere, so a query that would have to is refused.

use crate::Binder;
use grammar::ast::Span;
use plan::TypeOrder;
use std::fmt::Display;
use types::{Oid, SqlError, SqlResult, SqlType, oid, sqlstate};

/// What an operator class of a type offers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Class {
    Nothing,
    /// `hash`: values are equal or not.
    Equality,
    /// `btree`: they have an order.
    Order,
}

impl Binder<'_> {
    /// For ORDER BY.
    pub(crate) fn check_order(&self, ty: SqlType, span: Span) -> SqlResult<()> {
        if self.has_order(ty) {
            self.note_sorted(ty);
            return Ok(());
        }
        let error = self.place(unidentified("an ordering operator", ty.name()), span);
        Err(error.with_hint("Use an explicit ordering operator or modify the query."))
    }

    /// For GROUP BY, DISTINCT and UNION.
    pub(crate) fn check_equality(&self, ty: SqlType, span: Span) -> SqlResult<()> {
        if self.class_of(ty) != Class::Nothing {
            return Ok(());
        }
        Err(self.place(unidentified("an equality operator", ty.name()), span))
    }

    /// For DISTINCT in an aggregate, which sorts the values.
    pub(crate) fn check_distinct(&self, ty: SqlType, span: Span) -> SqlResult<()> {
        match self.class_of(ty) {
            Class::Equality => {
                let error = unidentified("an ordering operator", SqlType::new(ty.oid));
                Err(self
                    .place(error, span)
                    .with_detail("Aggregates with DISTINCT must be able to sort their inputs."))
            }
            _ => self.check_equality(ty, span),
        }
    }

    /// For the comparison of two rows, field by field.
    pub(crate) fn check_fields(&self, row: SqlType, symbol: &str) -> SqlResult<()> {
        let Some(row_type) = self.row_type(row) else { return Ok(()) };

        // `=` needs only equality, all other comparisons need an order.
        let (wanted, what) = match symbol {
            "=" | "<>" => (Class::Equality, "an equality operator"),
            _ => (Class::Order, "a comparison function"),
        };

        match row_type.fields.iter().find(|field| self.class_within(field.ty) < wanted) {
            Some(field) => Err(unidentified(what, field.ty.name())),
            None => Ok(()),
        }
    }

    /// Rows are grouped by sorting or by hashing. Each grouping set needs a way that all of its columns know, and
    /// aggregates that sort their rows leave only one of the two.
    pub(crate) fn check_grouping(&self, sets: &[Vec<SqlType>], sorts: bool) -> SqlResult<()> {
        let can_group = |set: &Vec<SqlType>| {
            // `count(DISTINCT a)`, for example, sorts the rows, so that hashing alone does not do.
            let is_sortable = set.iter().all(|ty| self.class_of(*ty) == Class::Order);
            is_sortable || !sorts && set.iter().all(|ty| self.is_hashable(*ty))
        };
        if sets.iter().all(can_group) {
            return Ok(());
        }
        Err(SqlError::not_supported("could not implement GROUP BY").with_detail(
            "Some of the datatypes only support hashing, while others only support sorting.",
        ))
    }

    /// Whether values can be sorted.
    pub(crate) fn has_order(&self, ty: SqlType) -> bool {
        self.class_of(ty) == Class::Order
    }

    /// Whether values can be compared by their hashes.
    pub(crate) fn is_hashable(&self, ty: SqlType) -> bool {
        if let TypeOrder::Written(_) = self.type_order(ty) {
            return false;
        }
        let ty = types::base_type(ty);
        if let Some(element) = types::element_of(ty.oid) {
            return self.is_hashable(SqlType::new(element));
        }
        match types::fields_of(ty.oid) {
            Some(row) => row.fields.iter().all(|field| self.is_hashable(field.ty)),
            None => !lacks_hash_function(ty.oid),
        }
    }

    fn class_of(&self, ty: SqlType) -> Class {
        match self.type_order(ty) {
            TypeOrder::Written(_) => {
                self.has_user_ordering.set(true);
                return Class::Order;
            }
            TypeOrder::Missing => return Class::Nothing,
            TypeOrder::Equality => return Class::Equality,
            TypeOrder::Usual => {}
        }

        let ty = types::base_type(ty);
        if let Some(element) = types::element_of(ty.oid) {
            return self.class_within(SqlType::new(element));
        }
        // What an anonymous record is made of shows when it is compared.
        match types::fields_of(ty.oid) {
            Some(row) => {
                let classes = row.fields.iter().map(|field| self.class_within(field.ty));
                classes.min().unwrap_or(Class::Order)
            }
            None => class_of_plain(ty.oid),
        }
    }

    /// The same for parts of arrays and rows. These are compared by their bytes, and no function of a user decides.
    fn class_within(&self, ty: SqlType) -> Class {
        match self.type_order(ty) {
            TypeOrder::Written(_) => Class::Nothing,
            _ => self.class_of(ty),
        }
    }
}

fn class_of_plain(ty: Oid) -> Class {
    match ty {
        // PostgreSQL can neither group nor sort these: `SELECT DISTINCT` over json is an error.
        oid::JSON
        | oid::JSONPATH
        | oid::XML
        | oid::POINT
        | oid::LSEG
        | oid::PATH
        | oid::BOX
        | oid::POLYGON
        | oid::LINE
        | oid::CIRCLE
        | oid::PG_SNAPSHOT
        | oid::TXID_SNAPSHOT => Class::Nothing,
        // These can be hashed, but have no order.
        oid::XID | oid::ACLITEM => Class::Equality,
        _ => Class::Order,
    }
}

fn lacks_hash_function(ty: Oid) -> bool {
    // PostgreSQL has no hash functions for these types.
    matches!(ty, oid::MONEY | oid::BIT | oid::VARBIT | oid::TSVECTOR | oid::TSQUERY)
}

/// The error for a type that has no such operator or function.
fn unidentified(what: &str, ty: impl Display) -> SqlError {
    SqlError::new(sqlstate::UNDEFINED_FUNCTION, format!("could not identify {what} for type {ty}"))
}
