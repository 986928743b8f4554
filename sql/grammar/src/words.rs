//! Reading words: keywords by their spelling, and names, which may be some keywords and not others.

use crate::ast::{Ident, ObjectName};
use crate::keywords::{Category, category, is_bare_label};
use crate::parser::{ParseError, Parser};
use sqlparser::tokenizer::{Span, Token, TokenWithSpan, Word};

pub(crate) use crate::parser::Parsed;

/// Words of a statement.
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
    /// The same for a function, which may also be called IS, LEFT, LIKE, ….
    fn function_name(&mut self) -> Parsed<ObjectName>;
    /// The name of a parameter or of a column of RETURNS TABLE.
    fn parameter_name(&mut self) -> Parsed<Ident>;
    /// A qualified name, of which the first word was taken.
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
        // Most attempts fail at the first letter.
        let initial = |text: &str| text.as_bytes().first().map(u8::to_ascii_lowercase);
        if !matches!(self.ahead(0), Token::Word(next) if initial(&next.value) == initial(words)) {
            return false;
        }

        let mut count = 0;
        for word in words.split(' ') {
            if !self.is_ahead(count, word) {
                // PostgreSQL looks one word further at these two before it takes them for what they begin.
                if count > 0 && !matches!(words, "nulls first" | "nulls last" | "with ordinality") {
                    self.note_partial_match(count);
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
        Err(ParseError::Unexpected(self.index()))
    }

    fn refuse<T>(&self, index: usize, message: &str) -> Parsed<T> {
        Err(ParseError::Refused(index, message.to_owned()))
    }

    fn not_supported<T>(&self, message: &str) -> Parsed<T> {
        Err(ParseError::Unsupported(message.to_owned()))
    }

    fn name(&mut self) -> Parsed<Ident> {
        take_name(self, &[Category::U, Category::C])
    }

    fn qualified_name(&mut self) -> Parsed<ObjectName> {
        let first = self.name()?;
        self.rest_of_name(first)
    }

    fn function_name(&mut self) -> Parsed<ObjectName> {
        let first = take_name(self, &[Category::U, Category::C, Category::T])?;
        self.rest_of_name(first)
    }

    fn parameter_name(&mut self) -> Parsed<Ident> {
        take_name(self, &[Category::U, Category::T])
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
        if !is_bare_label(word) || (self.is_ahead(0, "format") && self.is_ahead(1, "json")) {
            return None;
        }
        let label = ident(word, token.span);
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

impl Parser<'_> {
    /// Any word, or a string in its place.
    pub(crate) fn word_or_string(&mut self) -> Parsed<Ident> {
        let Token::SingleQuotedString(text) = &self.token_at(self.index()).token else {
            return self.label();
        };
        Ok(Ident::with_quote_and_span('\'', self.next_token().span, text))
    }
}

fn ident(word: &Word, span: Span) -> Ident {
    Ident { value: word.value.clone(), quote_style: word.quote_style, span }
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
    categories.contains(&category(word)).then(|| ident(word, token.span))
}

/// Whether a word may be the name of a function or type.
pub(crate) fn names_function(word: &Word) -> bool {
    matches!(category(word), Category::U | Category::T)
}
