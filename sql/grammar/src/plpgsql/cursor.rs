//! OPEN, FETCH, MOVE and CLOSE.

use super::lexer::Kind;
use super::reader::Reader;
use super::tree::{Action, Direction, Opened, Query, Sql, SqlKind};
use crate::ast::FetchDirection;
use types::{SqlError, SqlResult, oid};

impl Reader<'_> {
    /// OPEN, of which the word was taken.
    pub(super) fn open(&mut self) -> SqlResult<Action> {
        let cursor = self.cursor_variable()?;
        // A cursor that is declared with its query takes nothing but arguments.
        if self.variables[cursor].cursor.is_some() {
            let arguments = self.cursor_arguments(cursor)?;
            self.need(";")?;
            let opened = Opened::Declared(arguments);
            return Ok(Action::Open { cursor, opened, scroll: None });
        }

        let scroll = self.take_scroll();
        if !self.take("for") {
            return Err(self.near("syntax error, expected \"FOR\""));
        }

        // `OPEN c FOR EXECUTE 'SELECT …' USING a` has the query's text at run time only.
        let query = match self.take("execute") {
            false => Query::Static(self.sql_statement()?),
            true => self.dynamic_query("USING or ;")?,
        };
        Ok(Action::Open { cursor, opened: Opened::Query(query), scroll })
    }

    /// A variable of type refcursor.
    fn cursor_variable(&mut self) -> SqlResult<usize> {
        let (start, path) = (self.start(), self.path_ahead());
        let (number, used) = self.known_variable(&path)?;
        self.skip_names(path.len());
        let variable = &self.variables[number];

        // A field of a record or an element of an array cannot be a cursor.
        let problem = if used < path.len() || variable.is_row() || self.is_next(&["["]) {
            "cursor variable must be a simple variable".to_owned()
        } else if variable.ty.oid != oid::REFCURSOR {
            format!("variable \"{}\" must be of type cursor or refcursor", variable.name)
        } else {
            return Ok(number);
        };
        Err(self.mismatch_at(start, problem))
    }

    /// The arguments of a cursor that has a query, as a query with a column for each of them.
    pub(super) fn cursor_arguments(&mut self, cursor: usize) -> SqlResult<Option<Sql>> {
        let variable = &self.variables[cursor];
        let name = variable.name.clone();
        let parameters = variable.cursor.iter().flat_map(|cursor| &cursor.parameters);
        let wanted: Vec<String> =
            parameters.map(|number| self.variables[*number].name.clone()).collect();

        if !self.begins_arguments(&name, !wanted.is_empty())? {
            return Ok(None);
        }

        let mut values: Vec<Option<String>> = vec![None; wanted.len()];
        let mut has_names = false;
        for count in 1..=wanted.len() {
            let at = self.start();
            let place = self.argument_place(&name, &wanted, count, &mut has_names)?;

            if values[place].is_some() {
                let message = format!(
                    "value for parameter \"{}\" of cursor \"{name}\" specified more than once",
                    wanted[place]
                );
                return Err(self.error_at(at, message));
            }

            values[place] = Some(self.expression(&[",", ")"], ",\" or \")")?.text);
            self.argument_end(&name, count == wanted.len())?;
        }
        self.need(")")?;

        // Arguments with names may stand in any order, so errors at run time have to tell the
        // names.
        let shown = values.iter().flatten().zip(&wanted).map(|(value, name)| match has_names {
            true => format!("{value} AS \"{name}\""),
            false => value.clone(),
        });
        let text = shown.collect::<Vec<_>>().join(", ");
        let parsed = crate::parse(&format!("SELECT {text}"))?.pop();
        let parsed = parsed.ok_or_else(|| self.unexpected())?;
        Ok(Some(self.sql(text, SqlKind::Expression, parsed)))
    }

    /// What follows a value: a comma, unless it is the last one.
    fn argument_end(&mut self, cursor: &str, is_last: bool) -> SqlResult<()> {
        // Errors stand at the comma or the parenthesis, as PostgreSQL has them.
        let end = self.start();
        let more = self.take(",");
        if is_last && more {
            let message = format!("too many arguments for cursor \"{cursor}\"");
            return Err(self.error_at(end, message));
        }
        if !is_last && !more {
            let message = format!("not enough arguments for cursor \"{cursor}\"");
            return Err(self.error_at(end, message));
        }
        Ok(())
    }

    /// Takes the parenthesis in front of arguments, which stands there if the cursor has some.
    fn begins_arguments(&mut self, cursor: &str, is_wanted: bool) -> SqlResult<bool> {
        let start = self.start();
        match (is_wanted, self.is_next(&["("])) {
            (false, false) => Ok(false),
            (false, true) => {
                Err(self.error_at(start, format!("cursor \"{cursor}\" has no arguments")))
            }
            (true, false) => {
                Err(self.error_at(start, format!("cursor \"{cursor}\" has arguments")))
            }
            (true, true) => {
                self.at += 1;
                Ok(true)
            }
        }
    }

    /// Which parameter the next value is for. `count`: how many values there are with this one.
    fn argument_place(
        &mut self,
        cursor: &str,
        wanted: &[String],
        count: usize,
        has_names: &mut bool,
    ) -> SqlResult<usize> {
        let at = self.start();
        Ok(match self.kind(0) {
            // `OPEN c (b := 2)` names the parameter; values without names go by their order.
            Kind::Word { text, .. } if self.is_ahead(1, ":=") || self.is_ahead(1, "=>") => {
                let found = wanted.iter().position(|name| name == text);
                let message = format!("cursor \"{cursor}\" has no argument named \"{text}\"");
                let place = found.ok_or_else(|| self.error_at(at, message))?;
                *has_names = true;
                self.at += 2;
                place
            }
            _ => count - 1,
        })
    }

    /// FETCH or MOVE, of which the word was taken.
    pub(super) fn fetch(&mut self, is_move: bool) -> SqlResult<Action> {
        let start = self.start_before();
        let (direction, is_many) = self.direction()?;
        let cursor = self.cursor_variable()?;
        let into = match is_move {
            true => None,
            false => {
                self.need("into")?;
                Some(self.target()?)
            }
        };
        self.need(";")?;

        // FETCH reads one row at a time; MOVE may pass any number.
        if is_many && !is_move {
            let message = "FETCH statement cannot return multiple rows";
            return Err(self.place(SqlError::not_supported(message), start));
        }
        Ok(Action::Fetch { cursor, direction, into })
    }

    /// Where FETCH goes, up to the cursor's name, and whether it may pass several rows.
    fn direction(&mut self) -> SqlResult<(Direction, bool)> {
        let fixed = |direction: FetchDirection| Direction::Plain(direction);
        if let Some((direction, is_many)) = self.named_direction()? {
            return Ok((fixed(direction), is_many));
        }

        // Without a direction it is the next row: the cursor follows at once.
        if self.take_from() || self.is_variable_next() {
            return Ok((fixed(FetchDirection::Forward(1)), false));
        }

        let (make, is_many): (fn(Sql) -> Direction, bool) = if self.take("absolute") {
            (Direction::Absolute, false)
        } else if self.take("relative") {
            (Direction::Relative, false)
        } else if self.take("backward") {
            if self.take_from() {
                return Ok((fixed(FetchDirection::Backward(1)), false));
            }
            (Direction::Backward, true)
        } else {
            // A number alone goes forward: `FETCH 5 FROM c`.
            if self.take("forward") && self.take_from() {
                return Ok((fixed(FetchDirection::Forward(1)), false));
            }
            (Direction::Forward, true)
        };

        // The count is an expression, evaluated each time: `FETCH RELATIVE n FROM c`.
        let count = self.expression(&["from", "in"], "FROM or IN")?;
        self.from()?;
        Ok((make(count), is_many))
    }

    /// A direction that is a word without a count.
    fn named_direction(&mut self) -> SqlResult<Option<(FetchDirection, bool)>> {
        let choices = [
            ("next", FetchDirection::Forward(1)),
            ("prior", FetchDirection::Backward(1)),
            ("first", FetchDirection::Absolute(1)),
            ("last", FetchDirection::Absolute(-1)),
        ];
        for (word, direction) in choices {
            if self.take(word) {
                self.from()?;
                return Ok(Some((direction, false)));
            }
        }

        // These may pass several rows, which only MOVE can do.
        let many = [
            ("all", FetchDirection::ForwardAll),
            ("forward all", FetchDirection::ForwardAll),
            ("backward all", FetchDirection::BackwardAll),
        ];
        for (words, direction) in many {
            if self.take(words) {
                self.from()?;
                return Ok(Some((direction, true)));
            }
        }
        Ok(None)
    }

    fn from(&mut self) -> SqlResult<()> {
        match self.take_from() {
            true => Ok(()),
            false => Err(self.near("expected FROM or IN")),
        }
    }

    /// FROM and IN mean the same in front of a cursor.
    fn take_from(&mut self) -> bool {
        self.take("from") || self.take("in")
    }

    /// CLOSE, of which the word was taken.
    pub(super) fn close(&mut self) -> SqlResult<Action> {
        let cursor = self.cursor_variable()?;
        self.need(";")?;
        Ok(Action::Close { cursor })
    }
}
