//! Small and capital letters by a locale.

use super::{BuiltinLocale, Rules};
use icu_casemap::CaseMapper;
use icu_casemap::options::TitlecaseOptions;
use icu_locale_core::LanguageIdentifier;

/// Maps each letter by itself, in every language alike, as the C library does. Keys of `citext` store this.
pub fn simple_lowercase(text: &str) -> String {
    if text.is_ascii() {
        text.to_ascii_lowercase()
    } else {
        text.chars().map(small_letter).collect()
    }
}

pub(crate) fn small_letter(c: char) -> char {
    if c.is_ascii() { c.to_ascii_lowercase() } else { CaseMapper::new().simple_lowercase(c) }
}

/// One letter for all that some locale takes for the same: `Σ`, `σ` and `ς`; `I`, `İ`, `ı` and `i`. Trigram keys store this.
pub(crate) fn caseless_letter(c: char) -> char {
    small_letter(CaseMapper::new().simple_uppercase(c))
}

impl Rules {
    /// True for the languages in which `I` is not the capital of `i`.
    pub fn has_dotless_i(self) -> bool {
        matches!(self.language(), "tr" | "az")
    }

    pub fn lower(self, text: &str) -> String {
        match text.is_ascii() && !self.has_dotless_i() {
            true => text.to_ascii_lowercase(),
            false if let Some(builtin) = BuiltinLocale::of(self) => builtin.lower(text),
            false => CaseMapper::new().lowercase_to_string(text, &self.identifier()).into_owned(),
        }
    }

    pub fn upper(self, text: &str) -> String {
        match text.is_ascii() && !self.has_dotless_i() {
            true => text.to_ascii_uppercase(),
            false if let Some(builtin) = BuiltinLocale::of(self) => builtin.upper(text),
            false => CaseMapper::new().uppercase_to_string(text, &self.identifier()).into_owned(),
        }
    }

    /// The form in which texts are equal that differ only in case.
    pub fn fold(self, text: &str) -> String {
        match self.has_dotless_i() {
            true => CaseMapper::new().fold_turkic_string(text).into_owned(),
            false if let Some(builtin) = BuiltinLocale::of(self) => builtin.fold(text),
            false => CaseMapper::new().fold_string(text).into_owned(),
        }
    }

    /// Each word begins with a capital.
    pub fn title(self, text: &str) -> String {
        if let Some(builtin) = BuiltinLocale::of(self) {
            return builtin.title(text);
        }

        let (language, mut out) = (self.identifier(), String::with_capacity(text.len()));
        let mut add = |word: &str| {
            // The first digit of `21st` takes the place of the capital.
            if word
                .trim_start_matches('_')
                .starts_with(|c: char| c.is_numeric() && !c.is_alphabetic())
            {
                out.push_str(&self.lower(word));
                return;
            }
            out.push_str(&CaseMapper::new().titlecase_segment_with_only_case_data_to_string(
                word,
                &language,
                TitlecaseOptions::default(),
            ));
        };

        // As Unicode divides words: `o'clock`, `a.b` and `a_b` are one each.
        let (mut start, mut before) = (0, ' ');
        let mut rest = text.char_indices().peekable();
        while let Some((at, c)) = rest.next() {
            let is_inside =
                before.is_alphabetic() && rest.peek().is_some_and(|(_, next)| next.is_alphabetic());
            let joins = c.is_alphanumeric()
                || matches!(c, '_' | '\u{300}'..='\u{36f}')
                || (is_inside && matches!(c, '\'' | '’' | '.' | '·'));
            if !joins {
                add(&text[start..at]);
                start = at + c.len_utf8();
                add(&text[at..start]);
            }
            before = c;
        }
        add(&text[start..]);
        out
    }

    fn identifier(self) -> LanguageIdentifier {
        self.language().parse().unwrap_or(LanguageIdentifier::UNKNOWN)
    }
}
