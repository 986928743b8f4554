//! The place in the code up to which it was read, and what is known there.

use super::lexer::{self, Kind, Token};
use super::names::Names;
use super::tree::{Code, Conflict, Step, Variable, is_row};
use super::{Header, Host, Returning};
use crate::ParsedStatement;
use std::sync::Arc;
use types::{SqlResult, SqlType};

/// Code that is being read.
pub(super) struct Reader<'a> {
    pub text: &'a str,
    pub(super) tokens: Vec<Token>,
    /// Where lines end.
    pub(super) line_ends: Vec<usize>,
    pub at: usize,
    pub host: &'a dyn Host,
    pub result: Returning,
    pub variables: Vec<Variable>,
    /// What names mean here.
    pub names: Names,
    /// The trees of all SQL so far. After an error they are freed from here, by the host.
    pub(super) pieces: Vec<Arc<ParsedStatement>>,
    /// The same for the statements in front of an error.
    pub(super) abandoned: Vec<Vec<Step>>,
    /// Names that hide others; see [`Code::shadowing`].
    pub shadowing: Vec<(String, u32)>,
    /// How many lists of statements the reader is in.
    pub depth: usize,
}

/// Words that are never names.
const RESERVED: &[&str] = &[
    "all", "begin", "by", "case", "declare", "else", "end", "execute", "for", "foreach", "from",
    "if", "in", "into", "loop", "not", "null", "or", "strict", "then", "to", "using", "when",
    "while",
];

impl<'a> Reader<'a> {
    pub(super) fn new(text: &'a str, header: &Header, host: &'a dyn Host) -> SqlResult<Reader<'a>> {
        // The function's name is a label for its parameters: `f.a`.
        let mut names = Names::default().with_label(header.name.as_deref(), false);
        let mut variables = Vec::new();
        for (number, given) in header.variables.iter().enumerate() {
            for name in &given.names {
                names = names.with_variable(name, number, given.ty);
            }
            // The last name is the one that the user gave, behind `$1`.
            let name = given.names.last().cloned().unwrap_or_default();
            let is_constant = given.is_constant;
            variables.push(Variable { is_constant, ..Variable::new(name, 0, given.ty) });
        }

        Ok(Reader {
            text,
            tokens: lexer::tokens(text, &|| host.interrupted())?,
            line_ends: text.match_indices('\n').map(|(at, _)| at).collect(),
            at: 0,
            host,
            result: header.result,
            variables,
            names,
            pieces: Vec::new(),
            abandoned: Vec::new(),
            shadowing: Vec::new(),
            depth: 0,
        })
    }

    /// All of it.
    pub(super) fn code(&mut self) -> SqlResult<Code> {
        let (on_conflict, prints_strict_params) = self.compiler_options()?;

        let label = self.label()?;
        let body = self.block(label)?;
        // The last semicolon may be missing.
        self.take(";");

        match self.kind(0) {
            Kind::End => {
                let variables = std::mem::take(&mut self.variables);
                let shadowing = std::mem::take(&mut self.shadowing);
                let sql_count = self.pieces.len();
                Ok(Code {
                    variables,
                    body,
                    on_conflict,
                    prints_strict_params,
                    shadowing,
                    sql_count,
                })
            }
            _ => Err(self.unexpected()),
        }
    }

    /// Options for the compiler: `#variable_conflict use_column`.
    fn compiler_options(&mut self) -> SqlResult<(Option<Conflict>, Option<bool>)> {
        let (mut on_conflict, mut prints_strict_params) = (None, None);
        while self.take("#") {
            let option = self.word()?;
            let value = self.word()?;
            match (option.as_str(), value.as_str()) {
                ("variable_conflict", "error") => on_conflict = Some(Conflict::Error),
                ("variable_conflict", "use_variable") => on_conflict = Some(Conflict::Variable),
                ("variable_conflict", "use_column") => on_conflict = Some(Conflict::Column),
                ("print_strict_params", "on") => prints_strict_params = Some(true),
                ("print_strict_params", "off") => prints_strict_params = Some(false),
                // This prints PostgreSQL's own tree of the code, which does not exist here.
                ("option", "dump") => {}
                _ => return Err(self.unexpected()),
            }
        }
        Ok((on_conflict, prints_strict_params))
    }

    pub(super) fn token(&self, ahead: usize) -> &Token {
        // The last one is the end.
        &self.tokens[(self.at + ahead).min(self.tokens.len() - 1)]
    }

    pub(super) fn kind(&self, ahead: usize) -> &Kind {
        &self.token(ahead).kind
    }

    /// Whether a word or sign stands so many places ahead.
    pub(super) fn is_ahead(&self, ahead: usize, wanted: &str) -> bool {
        match self.kind(ahead) {
            Kind::Word { text, is_quoted: false } => text == wanted,
            Kind::Sign(sign) => *sign == wanted,
            _ => false,
        }
    }

    /// Whether a word was taken last.
    pub(super) fn is_before(&self, wanted: &str) -> bool {
        let before = self.at.checked_sub(1).map(|at| &self.tokens[at].kind);
        matches!(before, Some(Kind::Word { text, is_quoted: false }) if text == wanted)
    }

    pub(super) fn is_next(&self, choices: &[&str]) -> bool {
        choices.iter().any(|wanted| self.is_ahead(0, wanted))
    }

    /// Takes these words if they are next.
    pub(super) fn take(&mut self, words: &str) -> bool {
        let found = words.split(' ').enumerate().all(|(at, word)| self.is_ahead(at, word));
        self.at += if found { words.split(' ').count() } else { 0 };
        found
    }

    /// Takes one of these words.
    pub(super) fn take_one<T: Copy>(&mut self, choices: &[(&str, T)]) -> Option<T> {
        choices.iter().find(|(words, _)| self.take(words)).map(|(_, choice)| *choice)
    }

    /// Takes these words; something else is an error.
    pub(super) fn need(&mut self, words: &str) -> SqlResult<()> {
        words.split(' ').try_for_each(|word| match self.take(word) {
            true => Ok(()),
            false => Err(self.unexpected()),
        })
    }

    /// `=` or `:=`.
    pub(super) fn take_assignment(&mut self) -> bool {
        self.take("=") || self.take(":=")
    }

    /// A word that may be a name.
    pub(super) fn word(&mut self) -> SqlResult<String> {
        match self.kind(0) {
            Kind::Word { text, is_quoted } if *is_quoted || !RESERVED.contains(&text.as_str()) => {
                let text = text.clone();
                self.at += 1;
                Ok(text)
            }
            _ => Err(self.unexpected()),
        }
    }

    /// `a.b.c` without taking it.
    pub(super) fn path_ahead(&self) -> Vec<String> {
        let mut path = Vec::new();
        while let Kind::Word { text, is_quoted } = self.kind(2 * path.len()) {
            // Behind a period any word is a name.
            if path.is_empty() && !is_quoted && RESERVED.contains(&text.as_str()) {
                break;
            }
            path.push(text.clone());

            // No name has more parts than `schema.table.column`.
            if !self.is_ahead(2 * path.len() - 1, ".") || path.len() == 3 {
                break;
            }
        }
        path
    }

    /// `<<label>>`
    pub(super) fn label(&mut self) -> SqlResult<Option<String>> {
        if !self.take("<<") {
            return Ok(None);
        }
        let label = self.word()?;
        self.need(">>")?;
        Ok(Some(label))
    }

    /// The label that may stand behind the END of a block.
    pub(super) fn end_label(&mut self, label: Option<&str>) -> SqlResult<()> {
        let start = self.start();

        // The label may be missing here.
        if matches!(self.kind(0), Kind::End | Kind::Sign(";")) {
            return Ok(());
        }

        let end = self.word()?;
        if label != Some(end.as_str()) {
            return Err(self.error_at(start, wrong_end_label(&end, label)));
        }
        Ok(())
    }

    /// Adds a variable that is known from here on.
    pub(super) fn declare(&mut self, variable: Variable) -> usize {
        let number = self.add(variable);
        let Variable { name, ty, .. } = &self.variables[number];
        self.names = self.names.with_variable(name, number, *ty);
        number
    }

    /// Adds a variable without a name in sight.
    pub(super) fn add(&mut self, variable: Variable) -> usize {
        self.variables.push(variable);
        self.variables.len() - 1
    }
}

/// The message for a label behind END that is not the one of its block.
fn wrong_end_label(end: &str, label: Option<&str>) -> String {
    match label {
        Some(label) => format!("end label \"{end}\" differs from block's label \"{label}\""),
        None => format!("end label \"{end}\" specified for unlabeled block"),
    }
}

impl Variable {
    /// A variable without anything special.
    pub(super) fn new(name: String, line: u32, ty: SqlType) -> Variable {
        let (is_constant, is_not_null) = (false, false);
        Variable {
            name,
            line,
            ty,
            collation: 0,
            is_constant,
            is_not_null,
            value: None,
            cursor: None,
        }
    }

    /// Whether it holds a row.
    pub fn is_row(&self) -> bool {
        is_row(self.ty)
    }
}
