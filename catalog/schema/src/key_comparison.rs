//! How a foreign key compares a referencing column with a referenced one of another type.
//!
//! As in PostgreSQL, an operator of the referenced index's family compares the two types as they are. Without one, the
//! referencing value is cast implicitly. Such a cast may give many values the same result.

use types::cast::{self, CastContext};
use types::oid::{
    BIT, BPCHAR, CIDR, DATE, FLOAT4, FLOAT8, INET, INT2, INT4, INT8, NAME, NUMERIC, TEXT,
    TIMESTAMP, TIMESTAMPTZ, VARBIT, VARCHAR,
};
use types::{Datum, Oid, Settings, SqlResult, SqlType, compare};

/// The operator families with several types. An operator converts its operand of the earlier type.
const FAMILIES: [&[Oid]; 4] =
    [&[INT2, INT4, INT8], &[FLOAT4, FLOAT8], &[DATE, TIMESTAMP, TIMESTAMPTZ], &[NAME, TEXT]];

const DAY_MICROS: i64 = 86_400_000_000;

/// The types of two such columns, without domains and modifiers.
#[derive(Clone, Copy)]
pub struct KeyComparison {
    referencing: SqlType,
    /// That of the referenced index's operator class.
    referenced: SqlType,
}

/// The values of a referencing column that equal a referenced value.
pub enum Referencing<T> {
    None,
    Only(T),
    /// There may be several, so each row has to be compared.
    Unknown,
}

impl KeyComparison {
    pub fn new(referencing: SqlType, referenced: SqlType) -> KeyComparison {
        let plain = |ty: SqlType| types::base_type(ty).oid;
        let (referencing, referenced) = match (plain(referencing), plain(referenced)) {
            (own, other) if own == other => (own, other),
            (own, VARCHAR) => (own, TEXT),
            (own, CIDR) => (own, INET),
            pair => pair,
        };
        KeyComparison {
            referencing: SqlType::new(referencing),
            referenced: SqlType::new(referenced),
        }
    }

    /// False if no foreign key can join the two columns.
    pub fn is_possible(self) -> bool {
        let (own, other) = (self.referencing.oid, self.referenced.oid);

        // Arrays are compared with arrays of the same type alone.
        self.cast().is_none()
            || types::element_of(own).is_none()
                && cast::context(own, other) == Some(CastContext::Implicit)
    }

    /// The type to which referencing values are cast, unless an operator takes them as they are.
    pub fn cast(self) -> Option<SqlType> {
        self.common_type().is_none().then_some(self.referenced)
    }

    /// The type in which such an operator compares.
    fn common_type(self) -> Option<SqlType> {
        let (own, other) = (self.referencing.oid, self.referenced.oid);
        if own == other {
            return Some(self.referenced);
        }
        let family = FAMILIES.iter().find(|all| all.contains(&own) && all.contains(&other))?;
        family.iter().rfind(|ty| [own, other].contains(ty)).copied().map(SqlType::new)
    }

    /// The referenced value that equals a referencing one, if its type has any.
    pub fn referenced(self, value: &Datum, settings: &Settings) -> SqlResult<Option<Datum>> {
        let KeyComparison { referencing, referenced } = self;
        Ok(match self.common_type() {
            _ if referencing == referenced => Some(value.clone()),
            None => Some(cast::cast(value.clone(), referencing, referenced, true, settings)?),
            Some(common) if common == referenced => {
                converted(value, referencing, referenced, settings)
            }
            Some(_) => lossless(value, referencing, referenced, settings),
        })
    }

    /// The reverse.
    pub fn referencing(self, value: &Datum, settings: &Settings) -> Referencing<Datum> {
        let KeyComparison { referencing, referenced } = self;
        let found = match self.common_type() {
            _ if referencing == referenced => Some(value.clone()),
            Some(common) if common == referencing => {
                converted(value, referenced, referencing, settings)
            }
            Some(_) if follows_clock_change(value, settings) => return Referencing::Unknown,
            None if !self.keeps_values_apart() => return Referencing::Unknown,
            _ => lossless(value, referenced, referencing, settings),
        };
        found.map_or(Referencing::None, Referencing::Only)
    }

    /// True if values are equal after the cast just where they were before.
    fn keeps_values_apart(self) -> bool {
        matches!(
            (self.referencing.oid, self.referenced.oid),
            (INT2 | INT4 | INT8, NUMERIC)
                | (INT2 | INT4, FLOAT8)
                | (INT2, FLOAT4)
                | (VARCHAR | BPCHAR, TEXT)
                | (CIDR, INET)
                | (BIT, VARBIT)
                | (VARBIT, BIT)
        )
    }
}

/// `None` beyond the range of the other type.
fn converted(value: &Datum, from: SqlType, to: SqlType, settings: &Settings) -> Option<Datum> {
    cast::cast(value.clone(), from, to, true, settings).ok()
}

/// A value that changes on the way there and back has no equal in the other type.
fn lossless(value: &Datum, from: SqlType, to: SqlType, settings: &Settings) -> Option<Datum> {
    let there = converted(value, from, to, settings)?;
    let back = converted(&there, to, from, settings)?;
    compare::eq_as(from.oid, &back, value).then_some(there)
}

/// The local times that a clock skips stand for the same instants as those after them.
fn follows_clock_change(value: &Datum, settings: &Settings) -> bool {
    let Datum::Timestamptz(instant) = *value else { return false };
    let offset = |instant: i64| {
        let (from, to) = (SqlType::new(TIMESTAMPTZ), SqlType::new(TIMESTAMP));
        match converted(&Datum::Timestamptz(instant), from, to, settings)? {
            Datum::Timestamp(local) => local.checked_sub(instant),
            _ => None,
        }
    };
    let is_finite = ![i64::MIN, i64::MAX].contains(&instant);
    is_finite && offset(instant) != offset(instant.saturating_sub(DAY_MICROS))
}
