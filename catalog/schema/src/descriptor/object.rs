//! The kinds of objects. A new one is a file with its struct, its `record!` and its
//! `impl Object`, and a line in the list at the end of `mod.rs`.

use super::{Descriptor, Oid};
use crate::names::Name;
use std::sync::Arc;

/// What a kind of object tells about itself.
pub trait Object: Sized {
    /// The relation of `pg_catalog` that lists objects of the kind.
    const CLASS: Oid;

    /// The object, if it is of this kind.
    fn of(descriptor: &Descriptor) -> Option<&Arc<Self>>;

    /// Names that it takes: no other object can have them.
    fn names(&self) -> Vec<Name>;

    /// Objects that its own fields refer to, besides those in [`Header::dependencies`].
    ///
    /// [`Header::dependencies`]: super::Header::dependencies
    fn refers_to(&self) -> Vec<Oid> {
        Vec::new()
    }

    /// OIDs of its parts: indexes, constraints, defaults, row types.
    fn parts(&self) -> Vec<Oid> {
        Vec::new()
    }

    /// Places for OIDs of its parts that are still 0 and need one: the caller that writes the
    /// object fills them.
    fn unnumbered(&mut self) -> Vec<&mut Oid> {
        Vec::new()
    }
}

/// Makes the enum of all kinds from their numbers on disk.
macro_rules! kinds {
    ($($kind:ident = $tag:literal),* $(,)?) => {
        $crate::descriptor::object::descriptor! { $($kind,)* Unknown }

        impl Descriptor {
            fn tag(&self) -> u8 {
                match self {
                    $( Descriptor::$kind(_) => $tag, )*
                    Descriptor::Unknown(object) => object.kind(),
                }
            }

            fn get_record(tag: u8, input: &mut Input<'_>) -> Result<Descriptor, Malformed> {
                match tag {
                    $( $tag => Ok(Descriptor::$kind(std::sync::Arc::new(Wire::get(input)?))), )*
                    _ => Unknown::get(tag, input),
                }
            }
        }
    };
}

/// The enum, with what is the same for each kind.
macro_rules! descriptor {
    ($($kind:ident),*) => {
        /// Any object of the catalog.
        #[derive(Clone, Debug, PartialEq)]
        pub enum Descriptor {
            $( $kind(std::sync::Arc<$kind>), )*
        }

        impl Descriptor {
            /// What all kinds have.
            pub fn header(&self) -> &Header {
                match self {
                    $( Descriptor::$kind(object) => &object.header, )*
                }
            }

            /// The same, to be changed.
            pub fn header_mut(&mut self) -> &mut Header {
                match self {
                    $( Descriptor::$kind(object) => {
                        &mut std::sync::Arc::make_mut(object).header
                    } )*
                }
            }

            /// The relation of `pg_catalog` that lists objects of its kind.
            pub fn class(&self) -> Oid {
                match self {
                    $( Descriptor::$kind(_) => <$kind as Object>::CLASS, )*
                }
            }

            /// Names that it takes.
            pub fn names(&self) -> Vec<Name> {
                match self {
                    $( Descriptor::$kind(object) => object.names(), )*
                }
            }

            /// Places for OIDs that are still to be filled.
            pub fn unnumbered(&mut self) -> Vec<&mut Oid> {
                match self {
                    $( Descriptor::$kind(object) => {
                        std::sync::Arc::make_mut(object).unnumbered()
                    } )*
                }
            }

            /// OIDs of its parts.
            pub fn parts(&self) -> Vec<Oid> {
                match self {
                    $( Descriptor::$kind(object) => object.parts(), )*
                }
            }

            fn own_references(&self) -> Vec<Oid> {
                match self {
                    $( Descriptor::$kind(object) => object.refers_to(), )*
                }
            }

            fn put_record(&self, out: &mut Vec<u8>) {
                match self {
                    $( Descriptor::$kind(object) => object.put(out), )*
                }
            }
        }

        $(
            impl std::ops::Deref for $kind {
                type Target = Header;

                fn deref(&self) -> &Header {
                    &self.header
                }
            }

            impl std::ops::DerefMut for $kind {
                fn deref_mut(&mut self) -> &mut Header {
                    &mut self.header
                }
            }

            impl From<$kind> for Descriptor {
                fn from(object: $kind) -> Descriptor {
                    Descriptor::$kind(std::sync::Arc::new(object))
                }
            }
        )*
    };
}

pub(super) use {descriptor, kinds};

/// The method [`Object::of`] for a kind.
macro_rules! kind_of {
    ($kind:ident) => {
        fn of(descriptor: &$crate::Descriptor) -> Option<&std::sync::Arc<$kind>> {
            match descriptor {
                $crate::Descriptor::$kind(object) => Some(object),
                _ => None,
            }
        }
    };
}

pub(crate) use kind_of;
