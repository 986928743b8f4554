//! The byte form of the values in descriptors: integers as varints, strings and lists with their
//! length in front, structs as records of tagged fields ([`crate::record`]).

use base::Span;
use base::oracle_time::ClockSample;
use types::SqlType;
use types::tuple::{put_varint, take_varint, unzigzag, zigzag};

/// Bytes that do not form a descriptor.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("malformed descriptor: {0}")]
pub struct Malformed(pub &'static str);

/// Most elements that a decoded list may claim: a damaged length never allocates more.
const LIST_LEN_MAX: u64 = 1 << 20;

/// What is left to decode.
pub struct Input<'a>(pub &'a [u8]);

impl<'a> Input<'a> {
    fn byte(&mut self) -> Result<u8, Malformed> {
        let (first, rest) = self.0.split_first().ok_or(Malformed("it ends early"))?;
        self.0 = rest;
        Ok(*first)
    }

    pub fn take(&mut self, len: usize) -> Result<&'a [u8], Malformed> {
        let (head, tail) = self.0.split_at_checked(len).ok_or(Malformed("it ends early"))?;
        self.0 = tail;
        Ok(head)
    }

    pub(crate) fn varint(&mut self) -> Result<u64, Malformed> {
        take_varint(&mut self.0).map_err(|_| Malformed("varint"))
    }
}

/// A value with a byte form.
pub trait Wire: Sized {
    /// Appends the value.
    fn put(&self, out: &mut Vec<u8>);
    /// Reads it back.
    fn get(input: &mut Input<'_>) -> Result<Self, Malformed>;
    /// What a record without the field means: 0, false, nothing. `None` when the field must be
    /// there.
    fn absent() -> Option<Self>;
    /// True for the value that [`Wire::absent`] gives: its field is left out.
    fn is_absent(&self) -> bool;

    /// The value by itself, as [`crate::record::get_field`] reads it.
    fn to_bytes(&self) -> bytes::Bytes {
        let mut out = Vec::new();
        self.put(&mut out);
        out.into()
    }
}

/// The value of a missing field is the type's default.
macro_rules! absent_is_default {
    () => {
        fn absent() -> Option<Self> {
            Some(Self::default())
        }
        fn is_absent(&self) -> bool {
            *self == Self::default()
        }
    };
}

macro_rules! unsigned {
    ($($ty:ty),*) => {$(
        impl Wire for $ty {
            fn put(&self, out: &mut Vec<u8>) {
                put_varint(out, u64::from(*self));
            }
            fn get(input: &mut Input<'_>) -> Result<Self, Malformed> {
                <$ty>::try_from(input.varint()?).map_err(|_| Malformed("integer range"))
            }
            absent_is_default!();
        }
    )*};
}
unsigned!(u8, u16, u32, u64);

impl Wire for i64 {
    fn put(&self, out: &mut Vec<u8>) {
        put_varint(out, zigzag(*self));
    }
    fn get(input: &mut Input<'_>) -> Result<Self, Malformed> {
        input.varint().map(unzigzag)
    }
    absent_is_default!();
}

macro_rules! signed {
    ($($ty:ty),*) => {$(
        impl Wire for $ty {
            fn put(&self, out: &mut Vec<u8>) {
                i64::from(*self).put(out);
            }
            fn get(input: &mut Input<'_>) -> Result<Self, Malformed> {
                <$ty>::try_from(i64::get(input)?).map_err(|_| Malformed("integer range"))
            }
            absent_is_default!();
        }
    )*};
}
signed!(i16, i32);

impl Wire for bool {
    fn put(&self, out: &mut Vec<u8>) {
        out.push(u8::from(*self));
    }
    fn get(input: &mut Input<'_>) -> Result<Self, Malformed> {
        match input.byte()? {
            0 => Ok(false),
            1 => Ok(true),
            _ => Err(Malformed("boolean")),
        }
    }
    absent_is_default!();
}

impl Wire for String {
    fn put(&self, out: &mut Vec<u8>) {
        put_varint(out, self.len() as u64);
        out.extend_from_slice(self.as_bytes());
    }
    fn get(input: &mut Input<'_>) -> Result<Self, Malformed> {
        let len = usize::try_from(input.varint()?).map_err(|_| Malformed("length"))?;
        let bytes = input.take(len)?;
        std::str::from_utf8(bytes).map(str::to_owned).map_err(|_| Malformed("text"))
    }
    absent_is_default!();
}

impl Wire for bytes::Bytes {
    fn put(&self, out: &mut Vec<u8>) {
        put_varint(out, self.len() as u64);
        out.extend_from_slice(self);
    }
    fn get(input: &mut Input<'_>) -> Result<Self, Malformed> {
        let len = usize::try_from(input.varint()?).map_err(|_| Malformed("length"))?;
        input.take(len).map(bytes::Bytes::copy_from_slice)
    }
    absent_is_default!();
}

/// A type with one field has the form of that.
macro_rules! wrapped {
    ($($ty:path),*) => {$(
        impl Wire for $ty {
            fn put(&self, out: &mut Vec<u8>) {
                self.0.put(out);
            }
            fn get(input: &mut Input<'_>) -> Result<Self, Malformed> {
                Wire::get(input).map(Self)
            }
            absent_is_default!();
        }
    )*};
}
wrapped!(base::Key, base::Timestamp, base::NodeId);

impl<A: Wire, B: Wire> Wire for (A, B) {
    fn put(&self, out: &mut Vec<u8>) {
        self.0.put(out);
        self.1.put(out);
    }
    fn get(input: &mut Input<'_>) -> Result<Self, Malformed> {
        Ok((A::get(input)?, B::get(input)?))
    }
    fn absent() -> Option<Self> {
        A::absent().zip(B::absent())
    }
    fn is_absent(&self) -> bool {
        self.0.is_absent() && self.1.is_absent()
    }
}

impl<T: Wire> Wire for Option<T> {
    fn put(&self, out: &mut Vec<u8>) {
        self.is_some().put(out);
        if let Some(value) = self {
            value.put(out);
        }
    }
    fn get(input: &mut Input<'_>) -> Result<Self, Malformed> {
        if bool::get(input)? { T::get(input).map(Some) } else { Ok(None) }
    }
    fn absent() -> Option<Self> {
        Some(None)
    }
    fn is_absent(&self) -> bool {
        self.is_none()
    }
}

impl<T: Wire> Wire for Vec<T> {
    fn put(&self, out: &mut Vec<u8>) {
        put_varint(out, self.len() as u64);
        self.iter().for_each(|item| item.put(out));
    }
    fn get(input: &mut Input<'_>) -> Result<Self, Malformed> {
        let len = input.varint()?;
        if len > LIST_LEN_MAX {
            return Err(Malformed("list length"));
        }
        (0..len).map(|_| T::get(input)).collect()
    }
    fn absent() -> Option<Self> {
        Some(Vec::new())
    }
    fn is_absent(&self) -> bool {
        self.is_empty()
    }
}

impl Wire for base::codec::Direction {
    fn put(&self, out: &mut Vec<u8>) {
        (*self == base::codec::Direction::Desc).put(out);
    }
    fn get(input: &mut Input<'_>) -> Result<Self, Malformed> {
        Ok(match bool::get(input)? {
            true => base::codec::Direction::Desc,
            false => base::codec::Direction::Asc,
        })
    }
    fn absent() -> Option<Self> {
        Some(base::codec::Direction::Asc)
    }
    fn is_absent(&self) -> bool {
        *self == base::codec::Direction::Asc
    }
}

crate::record::plain_record!(SqlType { 1: oid, 2: typmod });
crate::record::plain_record!(Span { 1: start, 2: end });
crate::record::plain_record!(ClockSample { 1: wall, 2: oracle });

/// One tag byte is the byte form of an enum without fields. **The first variant is what a record
/// without the field means.**
#[macro_export]
macro_rules! wire_enum {
    ($name:ident { $first:ident = $one:literal $(, $variant:ident = $tag:literal)* $(,)? }) => {
        impl $crate::wire::Wire for $name {
            fn put(&self, out: &mut Vec<u8>) {
                out.push(match self {
                    $name::$first => $one,
                    $( $name::$variant => $tag, )*
                });
            }
            fn get(input: &mut $crate::wire::Input<'_>) -> Result<Self, $crate::wire::Malformed> {
                match <u8 as $crate::wire::Wire>::get(input)? {
                    $one => Ok($name::$first),
                    $( $tag => Ok($name::$variant), )*
                    _ => Err($crate::wire::Malformed(stringify!($name))),
                }
            }
            fn absent() -> Option<Self> {
                Some($name::$first)
            }
            fn is_absent(&self) -> bool {
                *self == $name::$first
            }
        }
    };
}

pub use wire_enum;
