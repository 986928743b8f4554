//! RETURN, RETURN NEXT and RETURN QUERY.

use super::Returning;
use super::reader::Reader;
use super::tree::Action;
use types::{SqlError, SqlResult, SqlState, sqlstate};

impl Reader<'_> {
    /// RETURN, of which the word was taken.
    pub(super) fn returning(&mut self) -> SqlResult<Action> {
        let start = self.start_before();
        let returns_set = matches!(self.result, Returning::Set | Returning::SetOfParameters);
        if let Some(action) = self.returned_rows(start, returns_set)? {
            return Ok(action);
        }

        // Only functions that return a single value name it here.
        let mismatch = sqlstate::DATATYPE_MISMATCH;
        let (code, what) = match self.result {
            Returning::Value => {
                return self.last_expression().map(|value| Action::Return(Some(value)));
            }
            Returning::Set | Returning::SetOfParameters => (mismatch, "function returning set"),
            Returning::Procedure => (sqlstate::SYNTAX_ERROR, "a procedure"),
            Returning::Nothing => (mismatch, "function returning void"),
            Returning::Parameters => (mismatch, "function with OUT parameters"),
        };

        // `RETURN;` alone may still end these functions early.
        let what = format!("RETURN cannot have a parameter in {what}");
        self.nothing_more(code, what).map(|()| Action::Return(None)).map_err(|error| {
            match returns_set {
                true => error.with_hint("Use RETURN NEXT or RETURN QUERY."),
                false => error,
            }
        })
    }

    /// RETURN NEXT and RETURN QUERY.
    fn returned_rows(&mut self, start: usize, returns_set: bool) -> SqlResult<Option<Action>> {
        for (word, name) in [("next", "RETURN NEXT"), ("query", "RETURN QUERY")] {
            if !self.is_next(&[word]) {
                continue;
            }

            if !returns_set {
                let message = format!("cannot use {name} in a non-SETOF function");
                return Err(self.mismatch_at(start, message));
            }
            self.at += 1;

            // RETURN NEXT adds one row, RETURN QUERY all rows of a query.
            return match word {
                "next" => self.next_row().map(Some),
                _ => self.query().map(|query| Some(Action::ReturnQuery(query))),
            };
        }
        Ok(None)
    }

    fn next_row(&mut self) -> SqlResult<Action> {
        if self.result == Returning::SetOfParameters {
            let what = "RETURN NEXT cannot have a parameter in function with OUT parameters";
            self.nothing_more(sqlstate::DATATYPE_MISMATCH, what.to_owned())?;
            return Ok(Action::ReturnNext(None));
        }
        self.last_expression().map(|value| Action::ReturnNext(Some(value)))
    }

    /// Takes the semicolon; anything else is an error.
    fn nothing_more(&mut self, code: SqlState, problem: String) -> SqlResult<()> {
        match self.take(";") {
            true => Ok(()),
            false => Err(self.place(SqlError::new(code, problem), self.start())),
        }
    }
}
