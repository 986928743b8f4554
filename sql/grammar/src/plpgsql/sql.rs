//! SQL inside of the code: where it ends, and whether it is well formed.

use super::lexer::Kind;
use super::reader::Reader;
use super::tree::{Into, Place, Sql, SqlKind, Target};
use crate::ParsedStatement;
use crate::locate::chars_before;
use std::ops::Range;
use std::sync::Arc;
use types::{SqlError, SqlResult, sqlstate};

/// In front of an expression, so that it is a query.
const SELECT: &str = "SELECT ";

impl Reader<'_> {
    /// An expression up to one of these words or signs, which stays. `missing`: what an error says
    /// that there should be.
    pub(super) fn expression(&mut self, ends: &[&str], missing: &str) -> SqlResult<Sql> {
        let bytes = self.until(ends, missing, "expression")?;
        self.parsed_expression(bytes)
    }

    /// An expression up to a semicolon, which goes.
    pub(super) fn last_expression(&mut self) -> SqlResult<Sql> {
        let sql = self.expression(&[";"], ";")?;
        self.need(";")?;
        Ok(sql)
    }

    /// `a, b` up to one of these words or signs.
    pub(super) fn expressions(&mut self, ends: &[&str], missing: &str) -> SqlResult<Vec<Sql>> {
        let ends: Vec<&str> = [","].iter().chain(ends).copied().collect();
        self.separated(",", |reader| reader.expression(&ends, missing))
    }

    /// A statement up to its semicolon, which goes.
    pub(super) fn sql_statement(&mut self) -> SqlResult<Sql> {
        let bytes = self.until(&[";"], ";", "statement")?;
        self.need(";")?;
        self.parsed_statement(self.text[bytes.clone()].to_owned(), bytes.start)
    }

    /// The bytes up to one of these words or signs, outside of parentheses.
    pub(super) fn until(
        &mut self,
        ends: &[&str],
        missing: &str,
        what: &str,
    ) -> SqlResult<Range<usize>> {
        let (start, first, mut depth) = (self.start(), self.at, 0usize);
        loop {
            if depth == 0 && self.is_next(ends) {
                break;
            }
            match self.kind(0) {
                Kind::Sign("(" | "[") => depth += 1,
                Kind::Sign(")" | "]") if depth == 0 => {
                    return Err(self.near("mismatched parentheses"));
                }
                Kind::Sign(")" | "]") => depth -= 1,
                // PostgreSQL reports the open parenthesis, not the missing end.
                Kind::End | Kind::Sign(";") if depth > 0 => {
                    return Err(self.near("mismatched parentheses"));
                }
                // Nothing at all is told below.
                Kind::End if first == self.at => break,
                Kind::End => return Err(self.near("syntax error")),
                Kind::Sign(";") => {
                    let message = format!("missing \"{missing}\" at end of SQL {what}");
                    return Err(self.error_here(message));
                }
                _ => {}
            }
            self.at += 1;
        }

        // `IF THEN` has no condition.
        if first == self.at {
            let what = if what == "expression" { what } else { "SQL statement" };
            return Err(self.near(&format!("missing {what}")));
        }
        Ok(start..self.last_end())
    }

    pub(super) fn parsed_expression(&mut self, bytes: Range<usize>) -> SqlResult<Sql> {
        let text = self.text[bytes.clone()].to_owned();
        let parsed = self.parse(&format!("{SELECT}{text}"), bytes.start, SELECT.len())?;
        Ok(self.sql(text, SqlKind::Expression, parsed))
    }

    /// The value of an assignment that begins at `start`, up to its semicolon, which goes. It may
    /// be missing: that is an error for its caller.
    pub(super) fn assigned_value(&mut self, start: usize) -> SqlResult<Sql> {
        let value = match self.is_next(&[";"]) {
            true => self.last_end()..self.last_end(),
            false => self.until(&[";"], ";", "statement")?,
        };
        self.need(";")?;

        // The value may go on like a query: `a := b FROM t`.
        let query = format!("{SELECT}{}", &self.text[value.clone()]);
        let parsed = self.parse(&query, value.start, SELECT.len())?;
        let text = self.text[start..value.end].to_owned();
        Ok(self.sql(text, SqlKind::Assignment(value.start - start), parsed))
    }

    /// A statement whose text stands at this place, or did before INTO was taken out.
    pub(super) fn parsed_statement(&mut self, text: String, start: usize) -> SqlResult<Sql> {
        let parsed = self.parse(&text, start, 0)?;
        Ok(self.sql(text, SqlKind::Statement, parsed))
    }

    /// `added`: characters in front of the text that the code does not have.
    fn parse(&self, text: &str, start: usize, added: usize) -> SqlResult<ParsedStatement> {
        // Code may have any length, and most of the time goes into its SQL.
        if let Some(error) = self.host.interrupted() {
            return Err(error);
        }

        let mut parsed = self.host.parse(text).map_err(|mut error| {
            if error.code == sqlstate::QUERY_CANCELED {
                return error;
            }

            // The error tells a place in this piece of SQL, but users count from the beginning of the code.
            let before = chars_before(self.text, start);
            let position = error.position.map_or(1, |at| at.saturating_sub(added as u32).max(1));
            error.position = Some(before + position);
            error
        })?;
        match (parsed.pop(), parsed.pop()) {
            (Some(parsed), None) => Ok(parsed),
            _ => Err(self.error_at(start, "a single statement was expected")),
        }
    }

    pub(super) fn sql(&mut self, text: String, kind: SqlKind, parsed: ParsedStatement) -> Sql {
        let (number, parsed) = (self.pieces.len(), Arc::new(parsed));
        self.pieces.push(parsed.clone());
        Sql { number, text, kind, parsed, names: self.names.clone() }
    }

    /// `INTO [STRICT] a, b`, of which INTO was taken.
    pub(super) fn into(&mut self) -> SqlResult<Into> {
        let is_strict = self.take("strict");
        Ok(Into { target: self.target()?, is_strict })
    }

    /// A record, or a list of other variables and fields.
    pub(super) fn target(&mut self) -> SqlResult<Target> {
        let place = self.place_ahead()?;
        // A record takes the whole row, so it stands alone.
        if self.is_whole_row(&place) {
            if self.is_next(&[","]) {
                let message = "record variable cannot be part of multiple-item INTO list";
                return Err(self.error_here(message));
            }
            return Ok(Target::Row(place.variable()));
        }

        let mut places = vec![place];
        while self.take(",") {
            let (start, path) = (self.start(), self.path_ahead());
            let place = self.place_ahead()?;
            if self.is_whole_row(&place) {
                return Err(self.not_scalar(start, &path));
            }
            places.push(place);
        }
        Ok(Target::Places(places))
    }

    /// A variable, or a field of one, that may change.
    pub(super) fn place_ahead(&mut self) -> SqlResult<Place> {
        let (start, path) = (self.start(), self.path_ahead());
        let (number, used) = self.known_variable(&path)?;

        // A name may be one variable, or a record and its field.
        let variable = &self.variables[number];
        if variable.is_constant {
            let message = format!("variable \"{}\" is declared CONSTANT", variable.name);
            let error = SqlError::new(sqlstate::ERROR_IN_ASSIGNMENT, message);
            return Err(self.place(error, start));
        }

        // Only records have fields.
        let is_field = variable.is_row() && path.len() > used;
        if !is_field && path.len() > used {
            return Err(self.unknown_variable(&path));
        }
        self.skip_names(used + usize::from(is_field));
        Ok(match is_field {
            true => Place::Field(number, path[used].clone()),
            false => Place::Variable(number),
        })
    }

    /// Says that names are no variable; other things are plain syntax errors.
    pub(super) fn unknown_variable(&self, path: &[String]) -> SqlError {
        if path.is_empty() {
            return self.unexpected();
        }
        self.error_here(format!("\"{}\" is not a known variable", path.join(".")))
    }
}
