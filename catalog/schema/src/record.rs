//! Structs as records of tagged fields, so that a directory opens with every later program.
//!
//! ```text
//! record  = field* 0
//! field   = tag (varint, from 1) | length (varint) | value
//! ```
//!
//! A field that has its default is left out. So a new field costs nothing in descriptors that do
//! not use it, and older ones are read as if they had said the default. Fields that this program
//! does not know are kept and written back ([`UnknownFields`]): while nodes of two versions work
//! together, the older ones lose nothing of what the newer ones have written.
//!
//! **A tag is never used again for something else.**

use crate::wire::{Input, Malformed, Wire};
use types::tuple::put_varint;

/// Fields of a record that a newer program has written.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct UnknownFields(Vec<u8>);

impl UnknownFields {
    pub fn keep(&mut self, tag: u64, value: &[u8]) {
        put_varint(&mut self.0, tag);
        put_varint(&mut self.0, value.len() as u64);
        self.0.extend_from_slice(value);
    }

    pub fn put(&self, out: &mut Vec<u8>) {
        out.extend_from_slice(&self.0);
    }
}

impl<'a> Input<'a> {
    /// The next field of a record, `None` at the record's end.
    pub fn field(&mut self) -> Result<Option<(u64, &'a [u8])>, Malformed> {
        let tag = self.varint()?;

        // No field has the tag 0: it ends the record.
        if tag == 0 {
            return Ok(None);
        }
        let length = usize::try_from(self.varint()?).map_err(|_| Malformed("length"))?;
        Ok(Some((tag, self.take(length)?)))
    }
}

/// Appends a field unless it has its default.
pub fn put_field(tag: u64, value: &impl Wire, out: &mut Vec<u8>) {
    if value.is_absent() {
        return;
    }
    put_varint(out, tag);

    // Most lengths take one byte. A longer one pushes the value back.
    let start = out.len();
    out.push(0);
    value.put(out);
    let length = out.len() - start - 1;
    if length < 0x80 {
        out[start] = length as u8;
    } else {
        let mut bytes = Vec::new();
        put_varint(&mut bytes, length as u64);
        out.splice(start..=start, bytes);
    }
}

/// Reads the value of a field, which it has to fill.
pub fn get_field<T: Wire>(value: &[u8]) -> Result<T, Malformed> {
    let mut input = Input(value);
    let out = T::get(&mut input)?;
    if input.0.is_empty() { Ok(out) } else { Err(Malformed("a field is too long")) }
}

/// For tests of stored records: a value must have the bytes that releases have written, and be read from them.
#[track_caller]
pub fn assert_kept_bytes<T: Wire + PartialEq + std::fmt::Debug>(value: &T, kept: &[u8]) {
    assert_eq!(value.to_bytes(), kept);
    assert_eq!(get_field::<T>(kept).as_ref(), Ok(value));
}

/// The value of a field that was found, or what its absence means.
pub fn or_absent<T: Wire>(found: Option<T>, name: &'static str) -> Result<T, Malformed> {
    found.or_else(T::absent).ok_or(Malformed(name))
}

/// The byte form of a struct that has a field `unknown: UnknownFields`.
#[macro_export]
macro_rules! record {
    ($name:ident $fields:tt) => {
        $crate::record!($name $fields, None, |_| false);
    };
    // As a field it is left out while it has its default.
    ($name:ident $fields:tt or default) => {
        $crate::record!($name $fields, Some($name::default()), |own| *own == $name::default());
    };
    ($name:ident { $($tag:literal: $field:ident),* $(,)? }, $absent:expr, $is_absent:expr) => {
        impl $crate::wire::Wire for $name {
            fn put(&self, out: &mut Vec<u8>) {
                $( $crate::record::put_field($tag, &self.$field, out); )*
                self.unknown.put(out);
                out.push(0);
            }

            fn get(input: &mut $crate::wire::Input<'_>) -> Result<Self, $crate::wire::Malformed> {
                $( let mut $field = None; )*
                let mut unknown = $crate::record::UnknownFields::default();
                while let Some((tag, value)) = input.field()? {
                    match tag {
                        $( $tag => $field = Some($crate::record::get_field(value)?), )*
                        _ => unknown.keep(tag, value),
                    }
                }
                Ok($name {
                    $( $field: $crate::record::or_absent($field, stringify!($field))?, )*
                    unknown,
                })
            }

            fn absent() -> Option<Self> {
                $absent
            }

            fn is_absent(&self) -> bool {
                let is_absent: fn(&Self) -> bool = $is_absent;
                is_absent(self)
            }
        }
    };
}

/// The byte form of a small struct that has no place for unknown fields: it refuses them.
#[macro_export]
macro_rules! plain_record {
    ($name:ident { $($tag:literal: $field:ident),* $(,)? }) => {
        impl $crate::wire::Wire for $name {
            fn put(&self, out: &mut Vec<u8>) {
                $( $crate::record::put_field($tag, &self.$field, out); )*
                out.push(0);
            }

            fn get(input: &mut $crate::wire::Input<'_>) -> Result<Self, $crate::wire::Malformed> {
                $( let mut $field = None; )*
                while let Some((tag, value)) = input.field()? {
                    match tag {
                        $( $tag => $field = Some($crate::record::get_field(value)?), )*
                        _ => return Err($crate::wire::Malformed("a newer program wrote it")),
                    }
                }
                Ok($name {
                    $( $field: $crate::record::or_absent($field, stringify!($field))?, )*
                })
            }

            fn absent() -> Option<Self> {
                None
            }

            fn is_absent(&self) -> bool {
                false
            }
        }
    };
}

pub use {plain_record, record};
