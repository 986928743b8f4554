//! Literals and parameters.

use super::Span;

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Value {
    /// The digits as they are written.
    Number(String),
    /// `'…'`, `E'…'`, `U&'…'` or `$$…$$`, with its escapes resolved.
    String(String),
    /// `N'…'`
    NationalString(String),
    /// `B'101'`
    BitString(String),
    /// `X'1F'`
    HexString(String),
    Boolean(bool),
    Null,
    /// `$1`, with the dollar sign.
    Placeholder(String),
}

impl Value {
    pub fn with_span(self, span: Span) -> ValueWithSpan {
        ValueWithSpan { value: self, span }
    }

    /// The text of a character string.
    pub fn as_str(&self) -> Option<&str> {
        match self {
            Value::String(text) | Value::NationalString(text) => Some(text),
            _ => None,
        }
    }
}

#[derive(Clone, Debug, Eq)]
pub struct ValueWithSpan {
    pub value: Value,
    pub span: Span,
}

impl PartialEq for ValueWithSpan {
    fn eq(&self, other: &Self) -> bool {
        self.value == other.value
    }
}
