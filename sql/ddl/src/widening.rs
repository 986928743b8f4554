//! Changes of a column's type that leave the rows as they are stored.
//!
//! A stored value has a tag for its kind and width, which shards read without the catalog. Readers take the tags of `timestamp` and
//! `timestamptz` for each other, and that of an integer for a wider one. Keys have no tags, so an integer in a key is written anew.

use super::Ddl;
use super::column_type::NewType;
use base::Version;
use catalog::{Column, Table};
use grammar::ast::Expr;
use sql::common::names::fold;
use types::typmod::numeric_parts;
use types::{Oid, SqlType, oid};

/// Most digits behind the seconds.
const SECOND_DIGITS_MAX: i32 = 6;

/// What becomes of the stored values of a column.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Conversion {
    /// They stay, and mean the same: `numeric(10,2)` to `numeric(14,2)`.
    Widened,
    /// They stay, but may compare otherwise: `text` to `citext`.
    Relabelled,
    /// They stay, and are read as the other kind of timestamp, or as a wider integer.
    Retagged,
    /// They are computed and written anew.
    Rewritten,
}

impl Ddl<'_> {
    /// What a new type does to a column of a table.
    pub(super) fn conversion(
        &mut self,
        table: &Table,
        column: &Column,
        new: &NewType<'_>,
    ) -> Conversion {
        let (mut to, mut found, mut rest) = (new.ty, Conversion::Widened, new.using);

        // Readers retag by the column's type, and do not look into a domain.
        let may_retag = match new.ty.oid {
            oid::TIMESTAMP | oid::TIMESTAMPTZ => self.shared.settings().time_zone.is_utc(),
            oid::INT4 | oid::INT8 => {
                !table.is_key_column(column.id)
                    && self.shared.engine.client().active_version() >= Version::WIDENED_INTEGERS
            }
            _ if column.is_retagged => return Conversion::Rewritten,
            _ => false,
        };

        // ORMs write `USING a::varchar(200)`, which is as harmless as its casts are.
        while let Some(expr) = rest {
            rest = match expr {
                Expr::Identifier(name) if fold(name) == column.name => None,
                Expr::Nested(inner) => Some(inner),
                Expr::Cast { expr, data_type, .. } => {
                    let Ok(from) = self.part_type(data_type) else { return Conversion::Rewritten };
                    (to, found) = (from, found.max(self.cast_between(from, to)));
                    Some(expr)
                }
                _ => return Conversion::Rewritten,
            };
        }

        match found.max(self.cast_between(column.ty, to)) {
            Conversion::Retagged if !may_retag => Conversion::Rewritten,
            Conversion::Relabelled
                if table.is_key_column(column.id)
                    && (table.has_former_key || has_other_keys(column.ty, new.ty)) =>
            {
                Conversion::Rewritten
            }
            found => found,
        }
    }

    /// The cast of a user may do anything.
    fn cast_between(&self, from: SqlType, to: SqlType) -> Conversion {
        match plan::CatalogView::cast(&*self.view, from.oid, to.oid) {
            Some(cast) if from.oid != to.oid && !cast.is_relabel => Conversion::Rewritten,
            _ => between(from, to),
        }
    }
}

/// What an assignment cast does to all values of a type.
fn between(from: SqlType, to: SqlType) -> Conversion {
    if from == to {
        return Conversion::Widened;
    }
    if has_constraints(to.oid) {
        return Conversion::Rewritten;
    }

    if is_timestamp(from) && is_timestamp(to) && from.oid != to.oid {
        let keeps_digits = to.typmod < 0 || is_wider(to.oid, from.typmod, to.typmod);
        return if keeps_digits { Conversion::Retagged } else { Conversion::Rewritten };
    }

    // A domain is stored as what it is declared over.
    let code = |ty| {
        let plain = types::plain_type(ty);
        SqlType { oid: types::code_of(plain.oid), ..plain }
    };
    let (from, to) = (code(from), code(to));

    let is_unlimited = to.typmod < 0;
    match (from.oid, to.oid) {
        (a, b) if a == b && (is_unlimited || is_wider(a, from.typmod, to.typmod)) => {
            Conversion::Widened
        }
        (oid::TEXT | oid::VARCHAR, oid::TEXT | oid::VARCHAR) if is_unlimited => Conversion::Widened,
        (oid::INT2, oid::INT4) | (oid::INT2 | oid::INT4, oid::INT8) => Conversion::Retagged,
        (oid::TEXT | oid::VARCHAR, oid::BPCHAR | oid::CITEXT | oid::UNICODE_CITEXT)
        | (oid::CITEXT | oid::UNICODE_CITEXT | oid::XML, oid::TEXT | oid::VARCHAR)
        | (oid::BIT, oid::VARBIT)
        | (oid::CIDR, oid::INET)
            if is_unlimited =>
        {
            Conversion::Relabelled
        }
        _ => Conversion::Rewritten,
    }
}

fn is_timestamp(ty: SqlType) -> bool {
    matches!(ty.oid, oid::TIMESTAMP | oid::TIMESTAMPTZ)
}

/// True for a domain that refuses some values of its base type.
fn has_constraints(ty: Oid) -> bool {
    types::domain_of(ty).is_some_and(|domain| {
        domain.is_not_null || !domain.checks.is_empty() || has_constraints(domain.base.oid)
    })
}

/// True when a modifier of a type leaves every value alone that another one allows.
fn is_wider(ty: Oid, old: i32, new: i32) -> bool {
    match ty {
        _ if old == new => true,
        oid::VARCHAR | oid::VARBIT => (0..=new).contains(&old),
        // The scale decides how many digits a value shows.
        oid::NUMERIC => matches!(
            (numeric_parts(old), numeric_parts(new)),
            (Some((digits, scale)), Some((more, same))) if digits <= more && scale == same
        ),
        oid::TIME | oid::TIMETZ | oid::TIMESTAMP | oid::TIMESTAMPTZ => {
            new >= SECOND_DIGITS_MAX || (0..=new).contains(&old)
        }
        oid::INTERVAL => resolution(old) <= resolution(new),
        // The modifier of an array is that of its elements.
        _ => types::element_of(ty).is_some_and(|element| is_wider(element, old, new)),
    }
}

/// How fine the intervals of a modifier are: its smallest field, from the year on, and the digits behind the
/// seconds.
fn resolution(typmod: i32) -> (usize, i32) {
    /// The bits of YEAR, MONTH, DAY, HOUR, MINUTE and SECOND in the upper half. -1 has all of them.
    const FIELDS: [i32; 6] = [2, 1, 3, 10, 11, 12];

    let smallest = FIELDS.iter().rposition(|bit| typmod >> (16 + bit) & 1 == 1).unwrap_or(0);
    let has_seconds = smallest == FIELDS.len() - 1;
    (smallest, if has_seconds { (typmod & 0xffff).min(SECOND_DIGITS_MAX) } else { 0 })
}

/// True if the same values may have other keys under another type.
pub(super) fn has_other_keys(from: SqlType, to: SqlType) -> bool {
    // Keys of these types leave out what comparisons ignore, and an integer's key has the width of its type.
    let (from, to) = (types::base_oid(from.oid), types::base_oid(to.oid));
    [from, to].iter().any(|ty| matches!(*ty, oid::BPCHAR | oid::CITEXT | oid::UNICODE_CITEXT))
        || from != to && matches!(from, oid::INT2 | oid::INT4)
}
