//! Loops.

use super::lexer::Kind;
use super::pieces::tokens_of_names;
use super::reader::Reader;
use super::tree::{Action, Query, Rounds, Target, Variable};
use crate::plpgsql::Place;
use std::ops::Range;
use types::{SqlError, SqlResult, SqlType, oid, sqlstate};

/// What stands between FOR and IN.
struct LoopVariable {
    start: usize,
    line: u32,
    /// The name, for loops that make a variable of their own.
    name: String,
    /// Variables that are there already.
    known: Option<Target>,
    is_list: bool,
}

impl Reader<'_> {
    /// A loop, if one is next; its label was taken.
    pub(super) fn looping(&mut self, label: Option<&str>) -> SqlResult<Option<Action>> {
        if !self.is_next(&["loop", "while", "for", "foreach"]) {
            return Ok(None);
        }
        // The label and the loop's own variable are known inside of the loop alone.
        let around = self.names.clone();
        self.names = around.with_label(label, true);
        let rounds = if self.take("while") {
            Rounds::While(self.expression(&["loop"], "LOOP")?)
        } else if self.take("for") {
            self.rounds()?
        } else if self.take("foreach") {
            self.elements()?
        } else {
            Rounds::Forever
        };

        self.need("loop")?;
        let body = self.steps(&["end"])?;
        self.need("end loop")?;
        self.end_label(label)?;
        self.need(";")?;
        self.names = around;
        Ok(Some(Action::Loop { label: label.map(str::to_owned), rounds, body }))
    }

    fn loop_variable(&mut self) -> SqlResult<LoopVariable> {
        let (start, line, path) = (self.start(), self.line(), self.path_ahead());
        let is_known = self.names.find(&path).is_some();
        let is_list = self.is_ahead(tokens_of_names(path.len()), ",");
        let name = path.join(".");

        // The loop can declare one variable with a plain name; all others must exist.
        if !is_known && (path.len() != 1 || is_list) {
            return Err(self.unknown_variable(&path));
        }
        let known = match is_known {
            // A constant is fine for the name of a new variable.
            true if !is_list && self.is_constant(&path) => {
                self.skip_names(path.len());
                None
            }
            true => Some(self.target()?),
            false => {
                self.at += 1;
                None
            }
        };
        Ok(LoopVariable { start, line, name, known, is_list })
    }

    fn is_constant(&self, path: &[String]) -> bool {
        self.names.find(path).is_some_and(|(number, _)| self.variables[number].is_constant)
    }

    /// What stands behind FOR.
    fn rounds(&mut self) -> SqlResult<Rounds> {
        let variable = self.loop_variable()?;
        self.need("in")?;

        if self.take("execute") {
            // `FOR r IN EXECUTE 'SELECT …' USING a LOOP`
            let text = self.expression(&["using", "loop"], "LOOP or USING")?;
            let using = self.using_values(&["loop"], ", or LOOP")?;
            let target = self.row_target(variable, sqlstate::DATATYPE_MISMATCH)?;
            return Ok(Rounds::Rows { target, query: Query::Dynamic { text, using } });
        }
        if let Some(cursor) = self.cursor_ahead() {
            return self.cursor_rounds(variable, cursor);
        }

        let reverse_at = self.start();
        let is_reverse = self.take("reverse");
        // The first part is read before it is known what it is: only `..` tells numbers from a
        // query.
        let bytes = self.until(&["..", "loop"], "LOOP", "expression")?;
        if !self.is_next(&[".."]) {
            if is_reverse {
                let message = "cannot specify REVERSE in query FOR loop";
                return Err(self.error_at(reverse_at, message));
            }

            // `FOR r IN SELECT a FROM t LOOP`
            let query = self.parsed_statement(self.text[bytes.clone()].to_owned(), bytes.start)?;
            let target = self.row_target(variable, sqlstate::SYNTAX_ERROR)?;
            return Ok(Rounds::Rows { target, query: Query::Static(query) });
        }

        self.number_rounds(variable, bytes, is_reverse)
    }

    /// `1..10`, of which the first part was read.
    fn number_rounds(
        &mut self,
        variable: LoopVariable,
        first: Range<usize>,
        is_reverse: bool,
    ) -> SqlResult<Rounds> {
        let first = self.parsed_expression(first)?;
        self.need("..")?;
        let last = self.expression(&["loop", "by"], "LOOP")?;

        // `FOR i IN 1..10 BY 2 LOOP`
        let step = match self.take("by") {
            true => Some(self.expression(&["loop"], "LOOP")?),
            false => None,
        };

        if variable.is_list {
            let message = "integer FOR loop must have only one target variable";
            return Err(self.error_at(variable.start, message));
        }

        // The loop has a variable of its own, even where another one has the name.
        let number = Variable::new(variable.name, variable.line, SqlType::INT4);
        let variable = self.declare(number);
        Ok(Rounds::Numbers { variable, is_reverse, first, last, step })
    }

    /// Where rows of a loop go.
    fn row_target(&self, variable: LoopVariable, code: types::SqlState) -> SqlResult<Target> {
        variable.known.ok_or_else(|| {
            let message = "loop variable of loop over rows must be a record variable or list of \
                           scalar variables";
            self.place(SqlError::new(code, message), variable.start)
        })
    }

    /// The cursor variable that is next.
    fn cursor_ahead(&self) -> Option<usize> {
        let path = self.path_ahead();
        let (number, used) = self.names.find(&path)?;
        let is_cursor = self.variables[number].ty.oid == oid::REFCURSOR;
        (is_cursor && used == path.len()).then_some(number)
    }

    /// `FOR row IN cursor(…)`
    fn cursor_rounds(&mut self, variable: LoopVariable, cursor: usize) -> SqlResult<Rounds> {
        let start = self.start();
        self.skip_names(self.path_ahead().len());
        if variable.is_list {
            let message = "cursor FOR loop must have only one target variable";
            return Err(self.error_at(variable.start, message));
        }

        // The loop opens the cursor by itself, so the cursor must have been declared with its query.
        if self.variables[cursor].cursor.is_none() {
            let message = "cursor FOR loop must use a bound cursor variable";
            return Err(self.error_at(start, message));
        }

        let arguments = self.cursor_arguments(cursor)?;
        if !self.is_next(&["loop"]) {
            return Err(self.unexpected());
        }

        // Here too the loop has a variable of its own.
        let record = Variable::new(variable.name, variable.line, SqlType::RECORD);
        let record = self.declare(record);
        Ok(Rounds::Cursor { record, cursor, arguments })
    }

    /// What stands behind FOREACH.
    fn elements(&mut self) -> SqlResult<Rounds> {
        let variable = self.loop_variable()?;
        let mut slice = 0;

        // `FOREACH row SLICE 1 IN ARRAY matrix`
        if self.take("slice") {
            let number = self.next_text().parse().ok();
            slice = number.filter(|_| *self.kind(0) == Kind::Number).ok_or(self.unexpected())?;
            self.at += 1;
        }

        self.need("in array")?;
        let array = self.expression(&["loop"], "LOOP")?;

        // FOREACH declares no variable, unlike FOR.
        let target = variable.known.ok_or_else(|| {
            let message = "loop variable of FOREACH must be a known variable or list of variables";
            self.error_at(variable.start, message)
        })?;
        Ok(Rounds::Elements { target, slice, array })
    }
}

impl Target {
    /// The variables that change.
    pub fn variables(&self) -> impl Iterator<Item = usize> + '_ {
        let (row, places) = match self {
            Target::Row(number) => (Some(*number), &[][..]),
            Target::Places(places) => (None, places.as_slice()),
        };
        row.into_iter().chain(places.iter().map(Place::variable))
    }
}
