//! Identifiers, qualified names, and the places of keywords.

use super::Span;

/// An identifier as it is written.
#[derive(Clone, Debug, Eq)]
pub struct Ident {
    /// Without its quotes, and not folded to lower case.
    pub value: String,
    /// `"`, or `'` where a string may stand for a name.
    pub quote_style: Option<char>,
    pub span: Span,
}

impl Ident {
    pub fn new(value: impl Into<String>) -> Self {
        Self::with_span(Span::empty(), value)
    }

    pub fn with_span(span: Span, value: impl Into<String>) -> Self {
        Self { value: value.into(), quote_style: None, span }
    }

    pub fn with_quote(quote: char, value: impl Into<String>) -> Self {
        Self::with_quote_and_span(quote, Span::empty(), value)
    }

    pub fn with_quote_and_span(quote: char, span: Span, value: impl Into<String>) -> Self {
        Self { value: value.into(), quote_style: Some(quote), span }
    }

    /// The name as PostgreSQL takes it: in lower case unless it has quotes.
    pub fn folded(&self) -> String {
        match self.quote_style {
            Some(_) => self.value.clone(),
            None => self.value.to_ascii_lowercase(),
        }
    }

    /// Whether it is this word, in any case and without quotes.
    pub fn is_word(&self, word: &str) -> bool {
        self.quote_style.is_none() && self.value.eq_ignore_ascii_case(word)
    }
}

impl PartialEq for Ident {
    fn eq(&self, other: &Self) -> bool {
        match self.quote_style {
            None => other.is_word(&self.value),
            quote => quote == other.quote_style && self.value == other.value,
        }
    }
}

/// A name that may be qualified: `schema.table`. It has at least one part.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ObjectName(pub Vec<Ident>);

impl ObjectName {
    /// The name without its qualifiers.
    pub fn last(&self) -> &Ident {
        self.0.last().expect("a name has a part")
    }

    /// The name, if it has no qualifier.
    pub fn unqualified(&self) -> Option<&Ident> {
        self.0.first().filter(|_| self.0.len() == 1)
    }
}

impl From<Vec<Ident>> for ObjectName {
    fn from(parts: Vec<Ident>) -> Self {
        Self(parts)
    }
}

impl From<Ident> for ObjectName {
    fn from(name: Ident) -> Self {
        Self(vec![name])
    }
}

/// Where keywords or punctuation stand. All are equal, so that trees compare by what they say.
#[derive(Clone, Copy, Debug, Eq)]
pub struct TokenSpan(pub Span);

impl Default for TokenSpan {
    fn default() -> Self {
        Self(Span::empty())
    }
}

impl PartialEq for TokenSpan {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}
