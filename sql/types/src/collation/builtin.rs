//! The locales of the provider `builtin`. All order texts by their bytes, so they differ only in case mapping.

use super::{LOCALE, MARK, Rules};
use icu_casemap::CaseMapper;
use icu_casemap::options::TitlecaseOptions;
use icu_locale_core::LanguageIdentifier;

const ROOT: &LanguageIdentifier = &LanguageIdentifier::UNKNOWN;

/// The numbers are places of locales in [`Rules`], after all those of ICU.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BuiltinLocale {
    Ascii = 1021,
    /// One letter for another.
    Simple = 1022,
    /// Also several letters for one: `ß` becomes `SS`.
    Full = 1023,
}

impl BuiltinLocale {
    const ALL: [Self; 3] = [Self::Ascii, Self::Simple, Self::Full];

    pub fn named(name: &str) -> Option<Self> {
        Self::ALL
            .into_iter()
            .find(|own| own.name() == name)
            .or((name == "C.UTF8").then_some(Self::Simple))
    }

    pub fn name(self) -> &'static str {
        match self {
            Self::Ascii => "C",
            Self::Simple => "C.UTF-8",
            Self::Full => "PG_UNICODE_FAST",
        }
    }

    /// Not for comparisons.
    pub fn case_rules(self) -> Rules {
        Rules(MARK).with(LOCALE, self as u32)
    }

    pub(super) fn of(rules: Rules) -> Option<Self> {
        Self::ALL.into_iter().find(|own| *own as usize == rules.get(LOCALE))
    }

    pub(super) fn lower(self, text: &str) -> String {
        match self {
            Self::Ascii => text.to_ascii_lowercase(),
            Self::Simple => text.chars().map(|c| CaseMapper::new().simple_lowercase(c)).collect(),
            Self::Full => CaseMapper::new().lowercase_to_string(text, ROOT).into_owned(),
        }
    }

    pub(super) fn upper(self, text: &str) -> String {
        match self {
            Self::Ascii => text.to_ascii_uppercase(),
            Self::Simple => text.chars().map(|c| CaseMapper::new().simple_uppercase(c)).collect(),
            Self::Full => CaseMapper::new().uppercase_to_string(text, ROOT).into_owned(),
        }
    }

    pub(super) fn fold(self, text: &str) -> String {
        match self {
            Self::Ascii => text.to_ascii_lowercase(),
            Self::Simple => text.chars().map(|c| CaseMapper::new().simple_fold(c)).collect(),
            Self::Full => CaseMapper::new().fold_string(text).into_owned(),
        }
    }

    /// Unlike in ICU, anything but a letter or digit ends a word.
    pub(super) fn title(self, text: &str) -> String {
        let is_in_word = |c: char| match self {
            Self::Ascii => c.is_ascii_alphanumeric(),
            Self::Simple => c.is_alphabetic() || c.is_ascii_digit(),
            Self::Full => c.is_alphanumeric(),
        };
        text.split_inclusive(|c| !is_in_word(c)).map(|word| self.capitalized(word)).collect()
    }

    fn capitalized(self, word: &str) -> String {
        let first = &word[..word.chars().next().map_or(0, char::len_utf8)];
        let capital = match self {
            Self::Full => CaseMapper::new()
                .titlecase_segment_with_only_case_data_to_string(
                    first,
                    ROOT,
                    TitlecaseOptions::default(),
                )
                .to_string(),
            _ => self.upper(first),
        };
        // A final sigma depends on the letters in front of it.
        capital + self.lower(word).get(self.lower(first).len()..).unwrap_or_default()
    }
}
