//! Casts WITHOUT FUNCTION: a value of another type that has the same bytes in memory.

use crate::oid::{self, Oid};
use crate::{Datum, SqlError, SqlResult};

/// Types of which values can be taken for one another, by the number of their bytes.
const OF_SAME_LENGTH: [&[Oid]; 3] = [
    &[oid::BOOL, oid::CHAR],
    &[oid::INT4, oid::FLOAT4, oid::DATE, oid::OID],
    &[oid::INT8, oid::FLOAT8, oid::TIME, oid::TIMESTAMP, oid::TIMESTAMPTZ],
];

/// True when values of one type can be taken for those of another one as they are.
pub fn has_same_bytes(a: Oid, b: Oid) -> bool {
    a == b || OF_SAME_LENGTH.iter().any(|types| types.contains(&a) && types.contains(&b))
}

/// The value of another type with the same bytes.
pub(super) fn convert(value: &Datum, to: Oid) -> SqlResult<Datum> {
    // PostgreSQL passes all of them as 64 bits. Shorter types ignore the upper part.
    let bits = match value {
        Datum::Bool(v) => i64::from(*v),
        Datum::Char(v) => i64::from(*v),
        Datum::Int4(v) | Datum::Date(v) => i64::from(*v),
        Datum::Oid(v) => i64::from(*v),
        Datum::Float4(v) => i64::from(v.to_bits()),
        Datum::Float8(v) => v.to_bits() as i64,
        Datum::Int8(v) | Datum::Time(v) | Datum::Timestamp(v) | Datum::Timestamptz(v) => *v,
        _ => return Err(refused(to)),
    };

    Ok(match to {
        oid::BOOL => Datum::Bool(bits != 0),
        oid::CHAR => Datum::Char(bits as u8),
        oid::INT4 => Datum::Int4(bits as i32),
        oid::DATE => Datum::Date(bits as i32),
        oid::OID => Datum::Oid(bits as u32),
        oid::FLOAT4 => Datum::Float4(f32::from_bits(bits as u32)),
        oid::FLOAT8 => Datum::Float8(f64::from_bits(bits as u64)),
        oid::INT8 => Datum::Int8(bits),
        oid::TIME => Datum::Time(bits),
        oid::TIMESTAMP => Datum::Timestamp(bits),
        oid::TIMESTAMPTZ => Datum::Timestamptz(bits),
        _ => return Err(refused(to)),
    })
}

fn refused(to: Oid) -> SqlError {
    let to = crate::sql_name(to);
    SqlError::not_supported(format!("a cast without function to type {to} is not supported"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bytes_keep_their_place() {
        let one = convert(&Datum::Int4(0x3f80_0000), oid::FLOAT4).expect("both have four bytes");
        assert_eq!(one, Datum::Float4(1.0));
        let back = convert(&Datum::Float8(1.0), oid::INT8).expect("both have eight bytes");
        assert_eq!(back, Datum::Int8(0x3ff0_0000_0000_0000));
        assert!(!has_same_bytes(oid::INT4, oid::INT8));
    }
}
