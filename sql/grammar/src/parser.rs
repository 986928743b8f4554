//! The cursor over the tokens of one statement, and the errors of the grammar.

use crate::DEPTH_MAX;
use crate::depth::with_stack;
use sqlparser::tokenizer::{Span, Token, TokenWithSpan};
use types::SqlError;
use types::memory::OutOfMemory;

/// Why the tokens cannot be read. Tokens are named by their index.
#[derive(Debug)]
pub(crate) enum ParseError {
    /// `syntax error at or near` this token.
    Unexpected(usize),
    /// A syntax error at this token, with a message of its own.
    Refused(usize, String),
    /// The same for a word that is none of the allowed values (22023).
    InvalidValue(usize, String),
    /// Valid syntax that is not supported.
    Unsupported(String),
    /// Any other error that has no place in the text.
    Other(Box<SqlError>),
    TooDeep,
    OutOfMemory(OutOfMemory),
}

/// What functions of the grammar give.
pub(crate) type Parsed<T> = Result<T, ParseError>;

static END: TokenWithSpan = TokenWithSpan { token: Token::EOF, span: Span::empty() };

/// Who has written a text.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Origin {
    /// A client, or the author of a function's quoted body.
    User,
    /// This release or an earlier one, which may have kept the spelling of another dialect.
    Catalog,
}

pub(crate) struct Parser<'t> {
    /// Without blanks and comments.
    tokens: &'t [TokenWithSpan],
    index: usize,
    depth: usize,
    origin: Origin,
    /// The last place at which only the first words of a phrase stood, and the place after them.
    partial_match: (usize, usize),
}

impl<'t> Parser<'t> {
    pub(crate) fn new(tokens: &'t [TokenWithSpan], origin: Origin) -> Self {
        Self { tokens, index: 0, depth: 0, origin, partial_match: (0, 0) }
    }

    /// Whether the spellings of other dialects that earlier releases have stored are valid.
    pub(crate) fn takes_old_spellings(&self) -> bool {
        self.origin == Origin::Catalog
    }

    /// The index of the next token.
    pub(crate) fn index(&self) -> usize {
        self.index
    }

    /// Past the last token there is `EOF`.
    pub(crate) fn token_at(&self, index: usize) -> &'t TokenWithSpan {
        self.tokens.get(index).unwrap_or(&END)
    }

    pub(crate) fn advance_token(&mut self) {
        self.index += 1;
    }

    /// Goes back to an earlier [`Self::index`].
    pub(crate) fn rewind(&mut self, index: usize) {
        self.index = index;
    }

    pub(crate) fn next_token(&mut self) -> &'t TokenWithSpan {
        self.index += 1;
        self.token_at(self.index - 1)
    }

    /// Takes this token if it is next.
    pub(crate) fn consume_token(&mut self, token: &Token) -> bool {
        let is_next = self.token_at(self.index).token == *token;
        self.index += usize::from(is_next);
        is_next
    }

    /// Takes this token; something else is an error.
    pub(crate) fn expect_token(&mut self, token: &Token) -> Parsed<&'t TokenWithSpan> {
        match self.consume_token(token) {
            true => Ok(self.token_at(self.index - 1)),
            false => Err(ParseError::Unexpected(self.index)),
        }
    }

    /// Tries a reader, and goes back if it meets a syntax error.
    pub(crate) fn maybe_parse<T>(
        &mut self,
        read: impl FnOnce(&mut Self) -> Parsed<T>,
    ) -> Parsed<Option<T>> {
        let start = self.index;
        match read(self) {
            Ok(found) => Ok(Some(found)),
            Err(error @ (ParseError::TooDeep | ParseError::OutOfMemory(_))) => Err(error),
            Err(_) => {
                self.rewind(start);
                Ok(None)
            }
        }
    }

    /// Runs a reader that may reach itself again without a parenthesis in between.
    pub(crate) fn nested<T>(&mut self, read: impl FnOnce(&mut Self) -> Parsed<T>) -> Parsed<T> {
        if self.depth == DEPTH_MAX {
            return Err(ParseError::TooDeep);
        }
        self.depth += 1;
        let found = with_stack(|| read(self));
        self.depth -= 1;
        found
    }

    /// Runs the reader of what stands in parentheses. It costs no level, because `depth::check` has counted those.
    pub(crate) fn at_same_level<T>(&mut self, read: impl FnOnce(&mut Self) -> T) -> T {
        let depth = self.depth;
        self.depth = depth.saturating_sub(1);
        let found = read(self);
        self.depth = depth;
        found
    }

    /// Runs a reader for which the statement ends at this index.
    pub(crate) fn up_to<T>(&mut self, end: usize, read: impl FnOnce(&mut Self) -> T) -> T {
        let all = self.tokens;
        self.tokens = all.get(..end).unwrap_or(all);
        let found = read(self);
        self.tokens = all;
        found
    }

    /// Notes that the next `count` words begin a phrase whose rest is missing.
    pub(crate) fn note_partial_match(&mut self, count: usize) {
        self.partial_match = self.partial_match.max((self.index, self.index + count));
    }

    /// The token that an error is about, if nothing can be made of this one: where GROUP stands without BY,
    /// PostgreSQL points at what follows it.
    pub(crate) fn culprit(&self, index: usize) -> &'t TokenWithSpan {
        let (start, after) = self.partial_match;
        self.token_at(if start == index { after } else { index })
    }
}
