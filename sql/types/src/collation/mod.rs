//! The order of texts by a locale (`docs/design/storage.md#collations`).
//!
//! [`Rules`] say all about such an order in 32 bits, which serve as the OID of a type: texts of that type are compared,
//! hashed and put into keys by the rules. So shards need no catalog for it.

mod builtin;
mod case;
mod locale;

pub use builtin::BuiltinLocale;
pub use case::simple_lowercase;
pub(crate) use case::{caseless_letter, small_letter};
pub use locale::{LOCALES, is_byte_order};

use crate::{Oid, SqlType, oid};
use icu_collator::{Collator, CollatorBorrowed};
use std::borrow::Cow;
use std::cell::Cell;
use std::collections::BTreeMap;
use std::sync::{PoisonError, RwLock};

/// The collation `default`: that of the database.
pub const DEFAULT: Oid = 100;

/// The version of sort keys, which indexes keep. Whoever makes the test of their bytes fail counts it up: indexes of
/// another version are refused until they are built anew.
pub const KEY_VERSION: u32 = 1;

/// The version of Unicode in the pinned data of ICU.
pub const UNICODE_VERSION: &str = "18.0";

/// How a locale and its options order texts. The bits are a stored format.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Rules(u32);

/// No object has such an OID.
const MARK: u32 = 0xf000_0000;

/// A field of [`Rules`]: its lowest bit and its width.
#[derive(Clone, Copy)]
struct Bits(u32, u32);

/// With `PADDED`, which no `citext` needs, it stands for all letters; alone for those of ASCII.
const FOLDS_CASE: Bits = Bits(0, 1);
const MAX_VARIABLE: Bits = Bits(1, 2);
const NUMERIC: Bits = Bits(3, 1);
const CASE_LEVEL: Bits = Bits(4, 1);
const CASE_FIRST: Bits = Bits(5, 2);
const ALTERNATE: Bits = Bits(7, 2);
const STRENGTH: Bits = Bits(9, 3);
const NONDETERMINISTIC: Bits = Bits(12, 1);
const PADDED: Bits = Bits(13, 1);
const LOCALE: Bits = Bits(14, 10);
const KIND: Bits = Bits(24, 4);

impl Rules {
    /// The rules that a type stands for; `None` for all types of SQL.
    #[inline]
    pub fn of(type_oid: Oid) -> Option<Rules> {
        (type_oid >= MARK).then_some(Rules(type_oid))
    }

    pub fn oid(self) -> Oid {
        self.0
    }

    pub fn sql_type(self) -> SqlType {
        SqlType::new(self.0)
    }

    /// True if texts are equal only where their bytes are.
    pub fn is_deterministic(self) -> bool {
        self.get(NONDETERMINISTIC) == 0
    }

    pub fn nondeterministic(self) -> Rules {
        self.with(NONDETERMINISTIC, 1)
    }

    /// The rules for values of a type: padding does not count in `char(n)`, nor case in `citext`.
    pub fn for_type(self, type_oid: Oid) -> Rules {
        let own = crate::base_oid(type_oid);
        let own = crate::element_of(own).map_or(own, crate::base_oid);
        self.with(PADDED, u32::from(matches!(own, oid::BPCHAR | oid::UNICODE_CITEXT)))
            .with(FOLDS_CASE, u32::from(oid::is_citext(own)))
    }

    /// Whether two texts sort alike. Unlike keys, this reads them only up to their first difference.
    pub fn are_equivalent(self, a: &str, b: &str) -> bool {
        self.collator().compare(a, b).is_eq()
    }

    /// Appends what stands for a text in keys: its sort key, and then the text if that tells equal ones apart.
    pub(crate) fn put_key(self, text: &str, out: &mut Vec<u8>) {
        let text: Cow<'_, str> = match (self.get(FOLDS_CASE), self.get(PADDED)) {
            (0, 0) => text.into(),
            (0, _) => crate::compare::trim_pad(text).into(),
            (_, 0) => text.to_ascii_lowercase().into(),
            _ => simple_lowercase(text).into(),
        };

        let mut key = Vec::with_capacity(text.len() * 2 + 8);
        let Ok(()) = self.collator().write_sort_key_to(&text, &mut key);
        primitives::codec::put_bytes(out, &key);
        if self.is_deterministic() {
            primitives::codec::put_bytes(out, text.as_bytes());
        }
    }

    /// The order of two plain ASCII texts, which mostly shows long before their keys are made. Else the keys have to tell.
    pub fn quick_order(self, a: &str, b: &str) -> Option<std::cmp::Ordering> {
        let is_plain =
            self.get(PADDED) == 0 && self.get(FOLDS_CASE) == 0 && a.is_ascii() && b.is_ascii();
        is_plain.then(|| self.collator().compare(a, b)).filter(|order| order.is_ne())
    }

    fn get(self, Bits(at, width): Bits) -> usize {
        ((self.0 >> at) & ((1 << width) - 1)) as usize
    }

    fn with(self, Bits(at, width): Bits, value: u32) -> Rules {
        Rules(self.0 & !(((1 << width) - 1) << at) | value << at)
    }

    /// One for each set of rules and process.
    fn collator(self) -> &'static CollatorBorrowed<'static> {
        static ALL: RwLock<BTreeMap<Rules, &'static CollatorBorrowed<'static>>> =
            RwLock::new(BTreeMap::new());
        thread_local! {
            static LAST: Cell<Option<(Rules, &'static CollatorBorrowed<'static>)>> = const { Cell::new(None) };
        }
        if let Some((_, collator)) = LAST.get().filter(|(rules, _)| *rules == self) {
            return collator;
        }

        let known = ALL.read().unwrap_or_else(PoisonError::into_inner).get(&self).copied();
        let collator = known.unwrap_or_else(|| {
            // A locale that the data lacks gets the order of the root.
            let made = Collator::try_new((&self.locale()).into(), self.options());
            let made = made.expect("the data of collations is compiled in");
            *ALL.write()
                .unwrap_or_else(PoisonError::into_inner)
                .entry(self)
                .or_insert_with(|| Box::leak(Box::new(made)))
        });
        LAST.set(Some((self, collator)));
        collator
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn both_spellings_of_options_mean_the_same() {
        let rules = |name| Rules::of_icu(name).unwrap();
        assert_eq!(
            rules("de-u-co-phonebk-ks-level2"),
            rules("de@collation=phonebook;colStrength=secondary")
        );
        assert_eq!(rules("sr_Latn_XX"), rules("sr-Latn"));
        assert_eq!(rules("nonsense"), rules("und"));
        assert_eq!(Rules::of_libc("en_US.UTF-8"), Some(rules("en-US")));
        assert_eq!(Rules::of_libc("xx_XX"), None);
        assert!(Rules::of_icu("en-u-kr-latn-digit").is_err());
    }
}
