//! Names of locales, as ICU and the C library write them.

use super::{
    ALTERNATE, Bits, CASE_FIRST, CASE_LEVEL, KIND, LOCALE, MARK, MAX_VARIABLE, NUMERIC, Rules,
    STRENGTH,
};
use crate::{SqlError, SqlResult};
use icu_collator::options::{AlternateHandling, CaseLevel, CollatorOptions, MaxVariable, Strength};
use icu_locale_core::Locale;
use std::sync::LazyLock;

/// The locales of Unicode's CLDR that PostgreSQL lists. Their places are stored, so new ones go to the end.
pub static LOCALES: LazyLock<Vec<&'static str>> =
    LazyLock::new(|| include_str!("locales.txt").lines().collect());

/// An option by its key in BCP 47 and its older name. Its values stand at their stored numbers, each with its spellings.
struct Keyword(&'static str, &'static str, Bits, &'static [&'static [&'static str]]);

const SWITCH: &[&[&str]] = &[&["false", "no"], &["true", "yes", ""]];

#[rustfmt::skip]
const KEYWORDS: &[Keyword] = &[
    Keyword("co", "collation", KIND, &[
        &["standard"], &["phonebk", "phonebook"], &["trad", "traditional"], &["pinyin"], &["stroke"], &["unihan"], &["zhuyin"],
        &["dict", "dictionary"], &["emoji"], &["eor"], &["compat"], &["phonetic"],
    ]),
    Keyword("kf", "colcasefirst", CASE_FIRST, &[&[], &["upper"], &["lower"], &["false", "no"]]),
    Keyword("kn", "colnumeric", NUMERIC, SWITCH),
    Keyword("ka", "colalternate", ALTERNATE, &[&[], &["noignore", "non-ignorable"], &["shifted"]]),
    Keyword("kc", "colcaselevel", CASE_LEVEL, SWITCH),
    Keyword("ks", "colstrength", STRENGTH, &[
        &[], &["level1", "primary"], &["level2", "secondary"], &["level3", "tertiary"], &["level4", "quaternary"],
        &["identic", "identical"],
    ]),
    Keyword("kv", "maxvariable", MAX_VARIABLE, &[&["punct"], &["space"], &["symbol"], &["currency"]]),
];

/// True for the locales of the C library that order texts by their bytes.
pub fn is_byte_order(name: &str) -> bool {
    matches!(without_utf8(name), "C" | "POSIX")
}

fn without_utf8(name: &str) -> &str {
    match name.rsplit_once('.') {
        Some((plain, encoding)) if encoding.replace('-', "").eq_ignore_ascii_case("utf8") => plain,
        _ => name,
    }
}

/// The place of the nearest locale, or of the root.
fn nearest(parts: &[&str]) -> u32 {
    let find = |name: &str| LOCALES.iter().position(|known| known.eq_ignore_ascii_case(name));
    let found = (1..=parts.len()).rev().find_map(|count| find(&parts[..count].join("-")));
    found.or_else(|| find("und")).unwrap_or(0) as u32
}

impl Rules {
    /// Of `de-AT-u-co-phonebk` or `de_AT@collation=phonebook`. As in ICU, an unknown language has the order of the root.
    pub fn of_icu(name: &str) -> SqlResult<Rules> {
        let lower = without_utf8(name).to_ascii_lowercase().replace('_', "-");
        let (tag, older) = lower.split_once('@').unwrap_or((&lower, ""));
        let (language, newer) = tag.split_once("-u-").unwrap_or((tag, ""));
        let mut rules = Rules(MARK).with(LOCALE, nearest(&language.split('-').collect::<Vec<_>>()));

        // Keys have two letters, and values more.
        let mut options: Vec<(&str, &str)> =
            older.split(';').filter_map(|option| option.split_once('=')).collect();
        let mut parts = newer.split('-').filter(|part| !part.is_empty()).peekable();
        while let Some(key) = parts.next() {
            options.push((key, parts.next_if(|value| value.len() > 2).unwrap_or("")));
        }

        for (key, value) in options {
            // Texts are always normalized.
            if matches!(
                (key, value),
                ("kk" | "colnormalization", _) | ("kb" | "colbackwards", "false" | "no")
            ) {
                continue;
            }
            let keyword = KEYWORDS.iter().find(|known| key == known.0 || key == known.1);
            let found = keyword.and_then(|known| {
                Some((known.2, known.3.iter().position(|own| own.contains(&value))?))
            });
            let Some((bits, number)) = found else {
                return Err(SqlError::not_supported(format!(
                    "option \"{key}\" of locale \"{name}\" is not supported with this value"
                )));
            };
            rules = rules.with(bits, number as u32);
        }
        Ok(rules)
    }

    /// Of `de_AT.UTF-8`; `None` if there is no such locale.
    pub fn of_libc(name: &str) -> Option<Rules> {
        let (language, country) = without_utf8(name).split_once('_')?;
        let is_known = |known: &&str| {
            known.split('-').next() == Some(language) && known.rsplit('-').next() == Some(country)
        };
        LOCALES
            .iter()
            .any(is_known)
            .then(|| Rules(MARK).with(LOCALE, nearest(&[language, country])))
    }

    /// With the options that ICU takes from a locale.
    pub(super) fn locale(self) -> Locale {
        let mut name = (*LOCALES.get(self.get(LOCALE)).unwrap_or(&"und")).to_owned();
        let given = KEYWORDS[..3].iter().filter(|keyword| self.get(keyword.2) > 0);
        for (at, Keyword(key, _, bits, values)) in given.enumerate() {
            name.push_str(if at == 0 && !name.contains("-u-") { "-u-" } else { "-" });
            name.push_str(&format!(
                "{key}-{}",
                values.get(self.get(*bits)).map_or("", |own| own[0])
            ));
        }
        name.parse().unwrap_or(Locale::UNKNOWN)
    }

    /// The other options.
    pub(super) fn options(self) -> CollatorOptions {
        use {MaxVariable as M, Strength as S};
        let pick = |bits| self.get(bits).checked_sub(1);
        let mut options = CollatorOptions::default();
        options.strength = pick(STRENGTH).and_then(|at| {
            [S::Primary, S::Secondary, S::Tertiary, S::Quaternary, S::Identical].get(at).copied()
        });
        options.alternate_handling = pick(ALTERNATE).and_then(|at| {
            [AlternateHandling::NonIgnorable, AlternateHandling::Shifted].get(at).copied()
        });
        options.max_variable = pick(MAX_VARIABLE).map(|at| [M::Space, M::Symbol, M::Currency][at]);
        options.case_level = pick(CASE_LEVEL).map(|_| CaseLevel::On);
        options
    }

    pub(super) fn language(self) -> &'static str {
        LOCALES.get(self.get(LOCALE)).and_then(|name| name.split('-').next()).unwrap_or("und")
    }
}
