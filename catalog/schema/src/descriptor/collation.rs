//! Collations: those of users, and the built-in ones, which have no rows.

use super::object::kind_of;
use super::{Header, Object, Oid};
use crate::names::{Name, NameKind};
use crate::record::{UnknownFields, record};
use crate::snapshot::PG_CATALOG;
use std::sync::{Arc, LazyLock};
use types::collation::{BuiltinLocale, DEFAULT, LOCALES, Rules, is_byte_order};
use types::{PostgresVersion, SqlError, SqlResult, sqlstate};

#[derive(Clone, Debug, Default, PartialEq)]
pub struct Collation {
    pub header: Header,
    pub locale: Locale,
    pub unknown: UnknownFields,
}
record!(Collation { 1: header, 2: locale });

impl Object for Collation {
    const CLASS: Oid = 3456;
    kind_of!(Collation);

    fn names(&self) -> Vec<Name> {
        vec![Name::new(NameKind::Collation, self.schema, &self.name)]
    }
}

/// What a collation or a database says of texts. The default is `C`.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Locale {
    /// LC_COLLATE and LC_CTYPE as they were written.
    pub collate: Option<String>,
    pub ctype: Option<String>,
    /// Set if ICU is the provider.
    pub icu: Option<String>,
    /// The [`Rules`]; 0 for the order of bytes.
    pub order: Oid,
    /// Set if the provider is `builtin`. Since cluster version 7.
    pub builtin: Option<String>,
    pub unknown: UnknownFields,
}
record!(Locale { 1: collate, 2: ctype, 3: icu, 4: order, 5: builtin } or default);

impl Locale {
    /// With the provider `libc`. The error is the name that no locale has.
    pub fn of_libc<'n>(collate: &'n str, ctype: &'n str) -> Result<Locale, &'n str> {
        let order = |name: &'n str| match is_byte_order(name) {
            true => Ok(0),
            false => Rules::of_libc(name).map(Rules::oid).ok_or(name),
        };
        let (order, _) = (order(collate)?, order(ctype)?);
        Ok(Locale {
            collate: Some(collate.to_owned()),
            ctype: Some(ctype.to_owned()),
            order,
            ..Locale::default()
        })
    }

    pub fn of_icu(name: &str) -> SqlResult<Locale> {
        Ok(Locale {
            icu: Some(name.to_owned()),
            order: Rules::of_icu(name)?.oid(),
            ..Locale::default()
        })
    }

    /// LC_COLLATE and LC_CTYPE are the nearest ones, for the catalogs of version 15.
    pub fn of_builtin(name: &str) -> SqlResult<Locale> {
        let Some(locale) = BuiltinLocale::named(name) else {
            let message = format!("invalid locale name \"{name}\" for builtin provider");
            return Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message));
        };
        let libc = Some(if locale == BuiltinLocale::Ascii { "C" } else { "C.UTF-8" }.to_owned());
        Ok(Locale {
            collate: libc.clone(),
            ctype: libc,
            builtin: Some(locale.name().to_owned()),
            ..Locale::default()
        })
    }

    /// Its letter in the catalogs. The tools of version 15 fail on that of `builtin`.
    pub fn provider(&self, version: PostgresVersion) -> char {
        match (&self.icu, &self.builtin) {
            (Some(_), _) => 'i',
            (_, Some(_)) if version.is_18() => 'b',
            _ => 'c',
        }
    }

    /// `colllocale` and `datlocale`.
    pub fn name(&self) -> Option<&String> {
        self.icu.as_ref().or(self.builtin.as_ref())
    }

    /// Whether LC_CTYPE knows letters beyond ASCII.
    pub fn has_unicode_letters(&self) -> bool {
        !matches!(self.ctype.as_deref(), None | Some("C" | "POSIX"))
    }

    /// True if LC_CTYPE was given as `C`. The default of earlier releases only goes by that name: it maps all letters.
    pub fn is_written_as_c(&self) -> bool {
        self.ctype.is_some() && !self.has_unicode_case()
    }

    /// Whether its provider maps the case of letters beyond ASCII.
    pub fn has_unicode_case(&self) -> bool {
        match self.builtin.as_deref() {
            Some(name) => BuiltinLocale::named(name) != Some(BuiltinLocale::Ascii),
            None => self.icu.is_some() || self.has_unicode_letters(),
        }
    }

    pub fn rules(&self) -> Option<Rules> {
        Rules::of(self.order)
    }

    pub fn is_deterministic(&self) -> bool {
        self.rules().is_none_or(Rules::is_deterministic)
    }

    /// The rules for small and capital letters; `None` where each letter is mapped by itself, in every language alike.
    pub fn case_rules(&self) -> Option<Rules> {
        match self.icu {
            Some(_) => self.rules(),
            None if let Some(name) = &self.builtin => {
                BuiltinLocale::named(name).map(BuiltinLocale::case_rules)
            }
            None => {
                self.ctype.as_deref().and_then(Rules::of_libc).filter(|rules| rules.has_dotless_i())
            }
        }
    }

    /// `collversion`.
    pub fn version(&self) -> Option<String> {
        let of_keys = self.rules().map(|_| types::collation::KEY_VERSION.to_string());
        of_keys.or_else(|| self.builtin.as_ref().map(|_| "1".to_owned()))
    }
}

/// The locale at place `n` of [`LOCALES`] has the OID of ICU's first plus `n`, and that of the C library's plus `2n`.
const FIRST_OF_ICU: Oid = 13_800;
const FIRST_OF_LIBC: Oid = 14_700;

/// Those that PostgreSQL has added since version 15, with their locales.
const NEWER: [(Oid, &str, &str); 3] = [
    (811, "pg_c_utf8", "C.UTF-8"),
    (963, "unicode", "und"),
    (6411, "pg_unicode_fast", "PG_UNICODE_FAST"),
];

/// Ascending by OID.
static BUILT_IN: LazyLock<Vec<Arc<Collation>>> = LazyLock::new(|| {
    let made = |oid, name: &str, locale| {
        Arc::new(Collation {
            header: Header::new(oid, PG_CATALOG, name),
            locale,
            ..Collation::default()
        })
    };
    let libc = |oid, name: &str, locale: &str| {
        Some(made(oid, name, Locale::of_libc(locale, locale).ok()?))
    };
    let mut all = vec![made(DEFAULT, "default", Locale::default())];
    let by_bytes = [
        (950, "C", "C"),
        (951, "POSIX", "POSIX"),
        (12_340, "ucs_basic", "C"),
        (12_341, "C.utf8", "C.utf8"),
    ];
    all.extend(by_bytes.into_iter().filter_map(|(oid, name, locale)| libc(oid, name, locale)));
    for (oid, name, locale) in NEWER {
        all.extend(
            Locale::of_builtin(locale)
                .or_else(|_| Locale::of_icu(locale))
                .map(|locale| made(oid, name, locale)),
        );
    }

    for (at, name) in (0..).zip(LOCALES.iter()) {
        all.extend(
            Locale::of_icu(name)
                .map(|locale| made(FIRST_OF_ICU + at, &format!("{name}-x-icu"), locale)),
        );
        // `de_AT` and `de_AT.utf8`
        if name.len() == 5 {
            let (short, oid) = (name.replace('-', "_"), FIRST_OF_LIBC + 2 * at);
            let long = format!("{short}.utf8");
            all.extend(
                [libc(oid, &short, &long), libc(oid + 1, &long, &long)].into_iter().flatten(),
            );
        }
    }
    all.sort_by_key(|collation| collation.oid);
    all
});

impl Collation {
    /// Those of `pg_catalog`.
    pub fn built_in() -> &'static [Arc<Collation>] {
        &BUILT_IN
    }

    /// The name of a built-in collation that PostgreSQL 15 lacks.
    pub fn newer_name(oid: Oid) -> Option<&'static str> {
        NEWER.iter().find(|own| own.0 == oid).map(|own| own.1)
    }

    pub fn built_in_by_oid(oid: Oid) -> Option<&'static Arc<Collation>> {
        BUILT_IN.binary_search_by_key(&oid, |collation| collation.oid).ok().map(|at| &BUILT_IN[at])
    }

    pub fn built_in_named(name: &str) -> Option<&'static Arc<Collation>> {
        // Other systems call them so.
        let name = name.replace(".UTF-8", ".utf8");
        BUILT_IN.iter().find(|collation| collation.name == name)
    }

    /// The error for a name that none has.
    pub fn missing(name: &str) -> SqlError {
        SqlError::new(
            sqlstate::UNDEFINED_OBJECT,
            format!("collation \"{name}\" for encoding \"UTF8\" does not exist"),
        )
    }
}
