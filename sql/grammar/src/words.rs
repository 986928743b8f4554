//! Reading words: keywords by their spelling, and names, which may be some keywords and not others.

use crate::keywords::{Category, category, is_bare_label};
use sqlparser::ast::{Ident, ObjectName};
use sqlparser::parser::{Parser, ParserError};
use sqlparser::tokenizer::{Token, TokenWithSpan, Word};
use std::cell::Cell;

/// What an error of [`Words::refuse`] begins with: errors of the grammar are texts alone.
pub(crate) const OWN_WORDS: &str = "refused: ";

/// What messages begin with that are about something that PostgreSQL reads and does not support.
pub(crate) const UNSUPPORTED: &str = "unsupported: ";

/// What functions of the grammar give.
pub(crate) type Parsed<T> = Result<T, ParserError>;

/// Words of a statement, on top of `sqlparser`'s parser.
pub(crate) trait Words {
    /// The token so many places ahead; 0 is the next one.
    fn ahead(&self, places: usize) -> &Token;
    /// Whether this word stands so many places ahead.
    fn is_ahead(&self, places: usize, word: &str) -> bool;
    /// Takes these words if they are next.
    fn take(&mut self, words: &str) -> bool;
    /// Takes these words; something else is an error.
    fn need(&mut self, words: &str) -> Parsed<()>;
    /// Takes one of these words.
    fn take_one<T: Copy>(&mut self, choices: &[(&str, T)]) -> Option<T>;
    /// `syntax error at or near` the next token.
    fn unexpected<T>(&self) -> Parsed<T>;
    /// An error in PostgreSQL's own words about the token at this index.
    fn refuse<T>(&self, index: usize, message: &str) -> Parsed<T>;
    /// The same for what PostgreSQL reads and does not support, which has no place.
    fn not_supported<T>(&self, message: &str) -> Parsed<T>;
    /// The name of a column, table, cursor, ….
    fn name(&mut self) -> Parsed<Ident>;
    /// A name with its schema.
    fn qualified_name(&mut self) -> Parsed<ObjectName>;
    /// The same, of which the first word was taken.
    fn rest_of_name(&mut self, first: Ident) -> Parsed<ObjectName>;
    /// `r ON t`: a rule, a policy or a trigger has its name beside those of other tables.
    fn name_on_table(&mut self) -> Parsed<(Ident, ObjectName)>;
    /// `(a, b)`.
    fn name_list(&mut self) -> Parsed<Vec<Ident>>;
    /// A name behind AS: any word.
    fn label(&mut self) -> Parsed<Ident>;
    /// A name of an output column without AS.
    fn bare_label(&mut self) -> Option<Ident>;
    /// Items between commas.
    fn list<T>(&mut self, item: impl FnMut(&mut Self) -> Parsed<T>) -> Parsed<Vec<T>>;
    /// What stands in parentheses.
    fn parenthesized<T>(&mut self, inside: impl FnOnce(&mut Self) -> Parsed<T>) -> Parsed<T>;
}

impl Words for Parser<'_> {
    fn ahead(&self, places: usize) -> &Token {
        &self.token_at(self.index() + places).token
    }

    fn is_ahead(&self, places: usize, word: &str) -> bool {
        is_word(self.ahead(places), word)
    }

    fn take(&mut self, words: &str) -> bool {
        let mut count = 0;
        for word in words.split(' ') {
            if !self.is_ahead(count, word) {
                // PostgreSQL looks one word further at these two before it takes them for what they begin.
                if !matches!(words, "nulls first" | "nulls last" | "with ordinality") {
                    note_begun(self.index(), count);
                }
                return false;
            }
            count += 1;
        }
        (0..count).for_each(|_| self.advance_token());
        true
    }

    fn need(&mut self, words: &str) -> Parsed<()> {
        words.split(' ').try_for_each(|word| match self.take(word) {
            true => Ok(()),
            false => self.unexpected(),
        })
    }

    fn take_one<T: Copy>(&mut self, choices: &[(&str, T)]) -> Option<T> {
        choices.iter().find(|(words, _)| self.take(words)).map(|(_, choice)| *choice)
    }

    fn unexpected<T>(&self) -> Parsed<T> {
        self.expected_ref("something else", self.token_at(self.index()))
    }

    fn refuse<T>(&self, index: usize, message: &str) -> Parsed<T> {
        let place = self.token_at(index).span.start;
        Err(ParserError::ParserError(format!("{OWN_WORDS}{message}{place}")))
    }

    fn not_supported<T>(&self, message: &str) -> Parsed<T> {
        Err(ParserError::ParserError(format!("{UNSUPPORTED}{message}")))
    }

    fn name(&mut self) -> Parsed<Ident> {
        take_name(self, &[Category::U, Category::C])
    }

    fn qualified_name(&mut self) -> Parsed<ObjectName> {
        let first = self.name()?;
        self.rest_of_name(first)
    }

    fn rest_of_name(&mut self, first: Ident) -> Parsed<ObjectName> {
        let mut names = vec![first];
        while self.consume_token(&Token::Period) {
            // Behind a period any word is a name, reserved or not.
            names.push(self.label()?);
        }
        Ok(ObjectName::from(names))
    }

    fn name_on_table(&mut self) -> Parsed<(Ident, ObjectName)> {
        let name = self.name()?;
        self.need("on")?;
        Ok((name, self.qualified_name()?))
    }

    fn name_list(&mut self) -> Parsed<Vec<Ident>> {
        self.parenthesized(|parser| parser.list(Self::name))
    }

    fn label(&mut self) -> Parsed<Ident> {
        take_name(self, &[Category::U, Category::C, Category::T, Category::R])
    }

    fn bare_label(&mut self) -> Option<Ident> {
        let token = self.token_at(self.index());
        let Token::Word(word) = &token.token else { return None };
        if !is_bare_label(word) {
            return None;
        }
        let label = word.to_ident(token.span);
        self.advance_token();
        Some(label)
    }

    fn list<T>(&mut self, mut item: impl FnMut(&mut Self) -> Parsed<T>) -> Parsed<Vec<T>> {
        let mut items = vec![item(self)?];
        while *self.ahead(0) == Token::Comma {
            self.advance_token();
            items.push(item(self)?);
        }
        Ok(items)
    }

    fn parenthesized<T>(&mut self, inside: impl FnOnce(&mut Self) -> Parsed<T>) -> Parsed<T> {
        self.expect_token(&Token::LParen)?;
        let content = inside(self)?;
        self.expect_token(&Token::RParen)?;
        Ok(content)
    }
}

thread_local! {
    /// The last place at which only the first of several words stood, and the place behind them.
    static BEGUN: Cell<(usize, usize)> = const { Cell::new((0, 0)) };
}

fn note_begun(at: usize, count: usize) {
    if count > 0 {
        BEGUN.set(BEGUN.get().max((at, at + count)));
    }
}

/// Forgets what an earlier statement has begun.
pub(crate) fn begin() {
    BEGUN.set((0, 0));
}

/// The token that an error is about, if nothing can be made of this one: where GROUP stands without BY,
/// PostgreSQL points at what follows it.
pub(crate) fn culprit(at: usize) -> usize {
    match BEGUN.get() {
        (begun, behind) if begun == at && behind > at => behind,
        _ => at,
    }
}

/// Whether a token is this word, without quotes.
pub(crate) fn is_word(token: &Token, word: &str) -> bool {
    matches!(token, Token::Word(found)
        if found.quote_style.is_none() && found.value.eq_ignore_ascii_case(word))
}

/// Takes a word of one of these categories; something else is an error.
fn take_name(parser: &mut Parser<'_>, categories: &[Category]) -> Parsed<Ident> {
    let next = parser.token_at(parser.index());
    let Some(name) = name_of(next, categories) else { return parser.unexpected() };
    parser.advance_token();
    Ok(name)
}

fn name_of(token: &TokenWithSpan, categories: &[Category]) -> Option<Ident> {
    let Token::Word(word) = &token.token else { return None };
    categories.contains(&category(word)).then(|| word.to_ident(token.span))
}

/// Whether a word may be the name of a function or type.
pub(crate) fn names_function(word: &Word) -> bool {
    matches!(category(word), Category::U | Category::T)
}
