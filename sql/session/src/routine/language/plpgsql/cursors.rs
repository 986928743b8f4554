//! Cursors: OPEN, FETCH, MOVE, CLOSE, and loops over them.

use super::rows::{Consumer, Rows};
use super::{Interpreter, null_not_allowed};
use crate::common::sink::Field;
use crate::portal::Portal;
use crate::portal::cursors::missing;
use crate::portal::movement::{Movement, move_cursor};
use crate::portal::suspended::{Progress, Suspended};
use crate::prepare::prepared::Statement;
use crate::routine::language::columns;
use crate::state::listed_cursors::ListedCursor;
use executor::spill::CursorRows;
use grammar::ParsedStatement;
use grammar::plpgsql::{Direction, Opened, Place, Query, Sql, Target};
use std::ops::Range;
use std::sync::Arc;
use types::{Datum, SqlError, SqlResult, SqlType, sqlstate};

impl Interpreter<'_> {
    /// OPEN.
    pub(super) async fn open(
        &mut self,
        cursor: usize,
        opened: &Opened,
        scroll: Option<bool>,
    ) -> SqlResult<()> {
        // The code may have named the cursor: `c := 'mine'`.
        let name = match self.frame.value(cursor) {
            Datum::Text(name) => Some(name.to_string()),
            _ => None,
        };
        self.check_not_open(name.as_deref())?;
        let (parsed, rows, scroll) = self.opened_rows(cursor, opened, scroll).await?;

        // A constant variable cannot take the name that the cursor gets here.
        let variable = &self.program.variables[cursor];
        if name.is_none() && variable.is_constant {
            let message = format!("variable \"{}\" is declared CONSTANT", variable.name);
            return Err(SqlError::new(sqlstate::ERROR_IN_ASSIGNMENT, message));
        }

        // The variable holds the name from now on: the code may pass it to its caller.
        let name = name.unwrap_or_else(|| self.shared.portals.new_name());
        self.frame.set_text(cursor, &name);

        self.put_cursor(&name, parsed, rows, scroll);
        Ok(())
    }

    fn check_not_open(&self, name: Option<&str>) -> SqlResult<()> {
        match name {
            Some(name) if self.shared.portals.contains(name) => {
                let message = format!("cursor \"{name}\" already in use");
                Err(SqlError::new(sqlstate::DUPLICATE_CURSOR, message))
            }
            _ => Ok(()),
        }
    }

    /// The query that OPEN is about with its rows, and whether the cursor can go back.
    async fn opened_rows(
        &mut self,
        cursor: usize,
        opened: &Opened,
        scroll: Option<bool>,
    ) -> SqlResult<(ParsedStatement, Rows, Option<bool>)> {
        let program = self.program;
        Ok(match opened {
            Opened::Query(Query::Static(sql)) => {
                ((*sql.parsed).clone(), self.start_cursor(sql, Consumer::Cursor).await?, scroll)
            }
            Opened::Query(Query::Dynamic { text, using }) => {
                let (text, types, params) = self.dynamic(text, using).await?;
                let (parsed, rows) =
                    self.start_text(&text, &types, params, Consumer::Cursor).await?;
                (parsed, rows, scroll)
            }
            Opened::Declared(arguments) => {
                let declared = program.cursor(cursor)?;

                // The query reads the arguments as variables.
                self.cursor_parameters(&declared.parameters, arguments.as_ref()).await?;
                let rows = self.start_cursor(&declared.query, Consumer::Cursor).await?;
                ((*declared.query.parsed).clone(), rows, declared.scroll)
            }
        })
    }

    /// Keeps an open cursor as a portal of the session.
    fn put_cursor(
        &mut self,
        name: &str,
        parsed: ParsedStatement,
        rows: Rows,
        scroll: Option<bool>,
    ) {
        let fields = rows.columns.iter().enumerate().map(|(at, (name, ty))| Field {
            collation: rows.columns.collations.of(at),
            ..Field::computed(name, *ty)
        });
        let fields = fields.collect();

        let Rows { mut reading, waiting, current, tables, .. } = rows;
        if let Some(reading) = reading.as_mut().filter(|_| scroll != Some(false)) {
            reading.allow_scrolling();
        }

        // WHERE CURRENT OF finds the cursor by its name.
        if let Some(current) = &current {
            self.shared.current_rows.lock().add(name, current);
        }

        let tag = "SELECT 0".to_owned();
        let number = self.shared.portals.next();

        // `pg_cursors` shows the cursors of functions, too.
        let listed = ListedCursor {
            name: name.to_owned(),
            statement: "".into(),
            is_holdable: false,
            is_binary: false,
            is_scrollable: scroll != Some(false),
            created: self.shared.now_micros(),
        };

        let tables = reading.as_ref().map_or(tables, |own| own.run.planned.read_tables());
        let portal = Portal {
            tables,
            statement: Arc::new(Statement::new("".into(), parsed, Vec::new())),
            params: Arc::new([]),
            formats: Arc::new([]),
            fields: Some(fields),
            progress: Progress::Suspended(Box::new(Suspended { reading, waiting, tag })),
            number,
            is_declared: true,
            listing: Some(self.shared.cursors.add(number, listed)),
            is_held: false,
            wants_hold: false,
            // Unless NO SCROLL forbids it, the code may go back to rows that it has read.
            kept: (scroll != Some(false)).then(|| CursorRows::new(self.shared.limits())),
            keeps_all: scroll == Some(true),
            is_one_way: scroll == Some(false),
            undo: Default::default(),
            has_failed: false,
            current,
            position: 0,
        };
        self.shared.portals.put(name, portal);
    }

    /// Gives the parameters of a cursor their values.
    async fn cursor_parameters(
        &mut self,
        parameters: &[usize],
        arguments: Option<&Sql>,
    ) -> SqlResult<()> {
        // A cursor without parameters is opened without a list.
        let Some(arguments) = arguments else { return Ok(()) };

        // One query computes all arguments.
        let answer = self.run_sql(arguments, 1).await?;
        for (parameter, (value, from)) in parameters.iter().zip(answer.into_first_row()) {
            self.cast_and_assign(&Place::Variable(*parameter), value, from).await?;
        }
        Ok(())
    }

    /// The cursor that a variable names, taken out of the session.
    fn take_cursor(&self, cursor: usize) -> SqlResult<(String, Portal)> {
        let Datum::Text(name) = self.frame.value(cursor) else {
            let name = &self.program.variables[cursor].name;
            return Err(null_not_allowed(format!("cursor variable \"{name}\" is null")));
        };
        let portal = self.shared.portals.take(name).ok_or_else(|| missing(name))?;
        Ok((name.to_string(), portal))
    }

    /// FETCH, and MOVE without a target.
    pub(super) async fn fetch(
        &mut self,
        cursor: usize,
        direction: &Direction,
        into: Option<&Target>,
    ) -> SqlResult<()> {
        let movement = self.movement(direction).await?;
        let (name, mut portal) = self.take_cursor(cursor)?;
        let moved = move_cursor(&mut self.in_code(), &mut portal, movement, into.is_none()).await;

        // Without SCROLL the way back is kept for short results only.
        let fields = portal.fields.clone();
        self.shared.portals.put(&name, portal);
        let moved = moved?;
        if let Some(target) = into {
            let columns = columns::of_fields(fields.as_deref().unwrap_or_default());
            let mut row = moved.rows.into_iter().next();

            // The keys for WHERE CURRENT OF are not for the target.
            row.iter_mut().for_each(|row| row.truncate(columns.len()));
            self.put(target, &columns, row).await?;
        }
        self.note_count(moved.count);
        Ok(())
    }

    async fn movement(&mut self, direction: &Direction) -> SqlResult<Movement> {
        let (sql, make): (_, fn(i64) -> Movement) = match direction {
            Direction::Plain(direction) => return Ok(Movement::of(*direction)),
            Direction::Forward(sql) => (sql, Movement::by),
            // The smallest number has no positive counterpart.
            Direction::Backward(sql) => (sql, |count| Movement::by(count.saturating_neg())),
            Direction::Absolute(sql) => (sql, Movement::Absolute),
            Direction::Relative(sql) => (sql, Movement::Relative),
        };
        match self.value_as(sql, SqlType::INT4).await? {
            Datum::Int4(count) => Ok(make(i64::from(count))),
            _ => Err(null_not_allowed("relative or absolute cursor position is null")),
        }
    }

    /// CLOSE.
    pub(super) fn close(&mut self, cursor: usize) -> SqlResult<()> {
        let (name, portal) = self.take_cursor(cursor)?;
        crate::portal::marks::discard(self.shared, &name, portal);
        Ok(())
    }

    /// A loop over the query of a cursor, which is open meanwhile.
    pub(super) async fn each_of_cursor(
        &mut self,
        record: usize,
        cursor: usize,
        arguments: Option<&Sql>,
        body: &Range<usize>,
    ) -> SqlResult<usize> {
        let before = self.frame.value(cursor).clone();
        let program = self.program;
        let declared = program.cursor(cursor)?;

        if let Datum::Text(name) = &before {
            self.check_not_open(Some(name))?;
        }

        self.cursor_parameters(&declared.parameters, arguments).await?;
        let rows = self.start_cursor(&declared.query, Consumer::CursorLoop).await?;

        // Without a name it has a new one for as long as the loop runs.
        let is_unnamed = matches!(before, Datum::Null);
        if is_unnamed {
            let name = self.shared.portals.new_name();
            self.frame.set_text(cursor, &name);
        }

        // WHERE CURRENT OF in the body finds the row by this name.
        if let (Some(current), Datum::Text(name)) = (&rows.current, self.frame.value(cursor)) {
            self.shared.current_rows.lock().add(name, current);
        }
        let next = self.each(&Target::Row(record), rows, body).await?;

        // The next loop gives the cursor a new name.
        if is_unnamed {
            self.frame.values[cursor] = before;
        }
        Ok(next)
    }
}
