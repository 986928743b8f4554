//! DECLARE: variables, other names of variables, and cursors.

use super::lexer::Kind;
use super::reader::Reader;
use super::tree::{Cursor, Variable};
use crate::locate::chars_before;
use types::{Oid, SqlError, SqlResult, SqlType, oid, sqlstate};

/// What may stand behind a type.
const TYPE_ENDS: &[&str] = &["collate", "not", "=", ":=", "default", ";"];

impl Reader<'_> {
    /// The declarations of a block; the variables that they make.
    pub(super) fn declarations(&mut self) -> SqlResult<Vec<usize>> {
        let mut declared = Vec::new();

        // PostgreSQL lets DECLARE stand there more than once.
        while self.take("declare") {
            while !self.is_next(&["begin", "declare"]) {
                if self.is_next(&["<<"]) {
                    let message = "block label must be placed before DECLARE, not after";
                    return Err(self.error_here(message));
                }
                declared.extend(self.declaration()?);
            }
        }
        Ok(declared)
    }

    fn declaration(&mut self) -> SqlResult<Option<usize>> {
        let line = self.line();
        let name = self.word()?;
        if self.names.in_block(&name).is_some() {
            // The error is about the name, which was taken already.
            self.at -= 1;
            return Err(self.near("duplicate declaration"));
        }

        self.note_shadowing(&name);
        if self.take("alias for") {
            return self.alias(&name).map(|()| None);
        }

        let scroll = self.take_scroll();
        if self.take("cursor") {
            return self.cursor(name, line, scroll).map(Some);
        }

        // `a CONSTANT int NOT NULL := 1` has its parts in this order.
        let is_constant = self.take("constant");
        let (ty, mut collation) = self.declared_type(TYPE_ENDS)?;
        if self.take("collate") {
            collation = self.collation(ty)?;
        }

        let null_at = self.start();
        let is_not_null = self.take("not null");
        let has_value = self.take_assignment() || self.take("default");
        let value = self.last_expression_if(has_value)?;

        // A variable without a value begins as NULL.
        if is_not_null && value.is_none() {
            let error = lacks_default(&name);
            return Err(self.place(error, null_at));
        }

        check_type(&name, ty)?;
        let variable = Variable {
            collation,
            is_constant,
            is_not_null,
            value,
            ..Variable::new(name, line, ty)
        };
        Ok(Some(self.declare(variable)))
    }

    /// Remembers the name that was taken last if a variable in sight has it.
    fn note_shadowing(&mut self, name: &str) {
        if self.names.find(&[name.to_owned()]).is_some() {
            let place = chars_before(self.text, self.start_before()) + 1;
            self.shadowing.push((name.to_owned(), place));
        }
    }

    /// `name ALIAS FOR variable`
    fn alias(&mut self, name: &str) -> SqlResult<()> {
        let path = self.path_ahead();

        // Only a whole variable can get another name, not a field of a record.
        let Some((number, used)) = self.names.find(&path).filter(|(_, used)| *used == path.len())
        else {
            let message = format!("variable \"{}\" does not exist", path.join("."));
            let error = SqlError::new(sqlstate::UNDEFINED_OBJECT, message);
            return Err(self.place(error, self.start()));
        };
        self.skip_names(used);
        self.names = self.names.with_variable(name, number, self.variables[number].ty);
        self.need(";")
    }

    /// `name CURSOR (a int, b text) FOR query`
    fn cursor(&mut self, name: String, line: u32, scroll: Option<bool>) -> SqlResult<usize> {
        // The query may name a parameter behind the cursor's name: `c.a`.
        let around = self.names.clone();
        self.names = around.with_label(Some(&name), false);
        let mut parameters = Vec::new();
        if self.take("(") {
            parameters = self.separated(",", Self::cursor_parameter)?;
            self.need(")")?;
        }

        // IS in place of FOR is the spelling of Oracle.
        if !self.take("is") {
            self.need("for")?;
        }
        let query = self.sql_statement()?;
        self.names = around;

        let cursor = Some(Cursor { parameters, query, scroll });
        let ty = SqlType::new(oid::REFCURSOR);
        Ok(self.declare(Variable { cursor, ..Variable::new(name, line, ty) }))
    }

    /// Declares a parameter of a cursor: `a int`.
    fn cursor_parameter(&mut self) -> SqlResult<usize> {
        let (line, name) = (self.line(), self.word()?);
        self.note_shadowing(&name);
        let (ty, collation) = self.declared_type(&[",", ")"])?;
        check_type(&name, ty)?;
        Ok(self.declare(Variable { collation, ..Variable::new(name, line, ty) }))
    }

    /// A type as declarations write it, and the collation that comes with `%TYPE`.
    fn declared_type(&mut self, ends: &[&str]) -> SqlResult<(SqlType, Oid)> {
        let (start, first, path) = (self.start(), self.at, self.path_ahead());

        // `t.a%TYPE`, `t%ROWTYPE`
        if !path.is_empty() {
            self.skip_names(path.len());
            let copied = self.take_one(&[("% type", false), ("% rowtype", true)]);
            if let Some(is_row) = copied {
                // Variables hide tables and columns of the same name.
                let found = match self.variable_type(&path, is_row) {
                    Some(ty) => Some(ty),
                    None => self.host.copied(&path, is_row)?,
                };
                if let Some((ty, collation)) = found {
                    return Ok((self.with_array_bounds(ty)?, collation));
                }
            }

            // Without `%TYPE` the names belong to a type, which is read again from its first word on.
            self.at = first;
        }

        self.skip_type(ends)?;

        if self.at == first {
            return Err(self.near("missing data type declaration"));
        }

        let text = &self.text[start..self.last_end()];
        self.host.named(text).map(|ty| (ty, 0)).map_err(|mut error| {
            // The error tells a place in the type; here it has to be one in the code.
            let before = chars_before(self.text, start);
            error.position = Some(before + error.position.unwrap_or(1));
            error
        })
    }

    /// The array type if `[]`, `[3]` or ARRAY follows `%TYPE` or `%ROWTYPE`.
    fn with_array_bounds(&mut self, ty: SqlType) -> SqlResult<SqlType> {
        let mut is_array = self.take("array");
        while self.take("[") {
            self.at +=
                usize::from(self.text[self.start()..].starts_with(|c: char| c.is_ascii_digit()));
            self.need("]")?;
            is_array = true;
        }

        match types::array_of(ty.oid) {
            Some(array) if is_array => Ok(SqlType::with_typmod(array, ty.typmod)),
            None if is_array && types::element_of(ty.oid).is_none() => {
                let message = format!("could not find array type for data type {ty}");
                Err(SqlError::new(sqlstate::UNDEFINED_OBJECT, message))
            }
            _ => Ok(ty),
        }
    }

    fn skip_type(&mut self, ends: &[&str]) -> SqlResult<()> {
        // Only the end of the type is looked for here, outside of parentheses: the catalog reads it.
        let mut depth = 0usize;
        while depth > 0 || !self.is_next(ends) {
            if self.is_next(&[";"]) {
                break;
            }
            match self.kind(0) {
                Kind::End if depth > 0 => {
                    return Err(self.near("mismatched parentheses"));
                }
                Kind::End => {
                    return Err(self.near("incomplete data type declaration"));
                }
                Kind::Sign("(" | "[") => depth += 1,
                Kind::Sign(")" | "]") => depth = depth.saturating_sub(1),
                _ => {}
            }
            self.at += 1;
        }
        Ok(())
    }

    /// The type of another variable.
    fn variable_type(&self, path: &[String], is_row: bool) -> Option<(SqlType, Oid)> {
        let (number, used) = self.names.find(path)?;
        let variable = &self.variables[number];
        if path.len() == used {
            return (!is_row || variable.is_row()).then_some((variable.ty, variable.collation));
        }
        let fields = types::fields_of(types::base_oid(variable.ty.oid))?;
        Some((fields.fields[fields.position(path.get(used)?)?].ty, 0))
    }

    fn collation(&mut self, ty: SqlType) -> SqlResult<Oid> {
        let start = self.start();
        let name = self.path_ahead();
        self.skip_names(name.len());

        // Only types of strings have a collation.
        let own = types::base_oid(ty.oid);
        if !has_category(types::element_of(own).map_or(own, types::base_oid), 'S') {
            let message = format!("collations are not supported by type {ty}");
            return Err(self.mismatch_at(start, message));
        }

        self.host.collation(&name)?.ok_or_else(|| {
            let message =
                format!("collation \"{}\" for encoding \"UTF8\" does not exist", name.join("."));
            self.place(SqlError::new(sqlstate::UNDEFINED_OBJECT, message), start)
        })
    }
}

fn lacks_default(name: &str) -> SqlError {
    let message =
        format!("variable \"{name}\" must have a default value, since it's declared NOT NULL");
    SqlError::new(sqlstate::NULL_VALUE_NOT_ALLOWED, message)
}

/// A variable holds values; of the pseudo-types only `record` has some.
fn check_type(name: &str, ty: SqlType) -> SqlResult<()> {
    let is_pseudo = has_category(ty.oid, 'P');
    if (is_pseudo && ty.oid != oid::RECORD) || ty.oid == oid::UNKNOWN {
        return Err(SqlError::not_supported(format!("variable \"{name}\" has pseudo-type {ty}")));
    }
    Ok(())
}

/// Whether a type has this letter in `pg_type.typcategory`.
fn has_category(oid: u32, category: char) -> bool {
    types::type_by_oid(oid).is_some_and(|info| info.category == category)
}
