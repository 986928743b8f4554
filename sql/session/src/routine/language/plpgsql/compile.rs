//! From the text of a function to a program: what the catalog says about its names and types.

use super::program::Program;
use crate::deparse::routine::Routine;
use crate::resolve::statement_context::StatementContext;
use crate::routine::language::is_pseudo;
use crate::state::offload::{self, Trees};
use catalog::{Function, FunctionKind, Oid};
use grammar::ParsedStatement;
use grammar::plpgsql::{self, Given, Header, Host, Misread, Returning};
use plan::{CatalogView, HostFunction};
use std::sync::Arc;
use types::{SqlError, SqlResult, SqlType, oid, sqlstate};

/// The variable that says whether the last statement had rows.
pub(super) const FOUND: &str = "found";

/// What a trigger function knows besides OLD and NEW, in this order behind them.
pub(super) const TRIGGER_VARIABLES: [(&str, SqlType); 10] = [
    ("tg_name", SqlType::new(oid::NAME)),
    ("tg_when", SqlType::TEXT),
    ("tg_level", SqlType::TEXT),
    ("tg_op", SqlType::TEXT),
    ("tg_relid", SqlType::new(oid::OID)),
    ("tg_relname", SqlType::new(oid::NAME)),
    ("tg_table_name", SqlType::new(oid::NAME)),
    ("tg_table_schema", SqlType::new(oid::NAME)),
    ("tg_nargs", SqlType::INT4),
    ("tg_argv", SqlType::new(oid::TEXT_ARRAY)),
];

/// The catalog as declarations ask it.
struct CatalogHost<'a>(&'a StatementContext);

impl Host for CatalogHost<'_> {
    fn named(&self, text: &str) -> SqlResult<SqlType> {
        binder::written_type(&grammar::parse_data_type(text)?, self.0)
    }

    fn copied(&self, names: &[String], is_row: bool) -> SqlResult<Option<(SqlType, Oid)>> {
        // `t.c%TYPE` is the type of a column, `t%ROWTYPE` that of a whole row.
        let (path, column) = match (names, is_row) {
            (path, true) => (path, None),
            ([path @ .., column], false) if !path.is_empty() => (path, Some(column)),
            _ => return Ok(None),
        };

        let (schema, name) = match path {
            [name] => (None, name),
            [schema, name] => (Some(schema.as_str()), name),
            _ => return Ok(None),
        };

        binder::check_schema_of(path, self.0)?;
        let relation = self.0.relation(schema, name);
        let Some(column) = column else {
            let row = match &relation {
                Some(relation) => Some(self.0.row_type(relation_oid(relation))),
                None => self.0.type_named(schema, name).map(Some),
            };
            let row = row.ok_or_else(|| {
                let message = format!("relation \"{}\" does not exist", path.join("."));
                SqlError::new(sqlstate::UNDEFINED_TABLE, message)
            })?;
            // The rows of relations that the server makes up have no type of their own.
            return Ok(Some((row.map_or(SqlType::RECORD, SqlType::new), 0)));
        };
        let own = relation.as_ref().and_then(|relation| column_type(relation, column));

        // A composite type has fields, but no table.
        let fields = || self.0.fields_of(self.0.type_named(schema, name)?);
        let field = || fields().and_then(|row| Some((row.fields[row.position(column)?].ty, 0)));
        let found = own.or_else(field);
        Ok(found.map(|(ty, collation)| (ty, self.0.effective_collation(collation, ty.oid))))
    }

    fn collation(&self, names: &[String]) -> SqlResult<Option<Oid>> {
        let Some((name, before)) = names.split_last() else { return Ok(None) };
        binder::check_schema_of(names, self.0)?;
        let found = CatalogView::collation_named(self.0, before.last().map(String::as_str), name);
        Ok(found.map(|found| found.oid))
    }

    fn interrupted(&self) -> Option<SqlError> {
        self.0.interrupted()
    }

    fn parse(&self, sql: &str) -> SqlResult<Vec<ParsedStatement>> {
        offload::read(&self.0.shared, sql, grammar::parse)
    }

    fn free(&self, bytes: usize, remains: Box<dyn Send>) {
        drop(Trees::new(&self.0.shared, bytes, remains));
    }
}

/// The type of a column by its name and that of its table.
pub fn type_of_column(view: &StatementContext, path: &[String]) -> SqlResult<Option<SqlType>> {
    Ok(CatalogHost(view).copied(path, false)?.map(|(ty, _)| ty))
}

fn relation_oid(relation: &plan::Relation) -> Oid {
    match relation {
        plan::Relation::Table(table) => table.oid,
        plan::Relation::View(view) => view.oid,
        plan::Relation::Sequence(sequence) => sequence.oid,
    }
}

/// With the collation that COLLATE has given it.
fn column_type(relation: &plan::Relation, name: &str) -> Option<(SqlType, Oid)> {
    match relation {
        plan::Relation::Table(table) => table
            .visible_columns()
            .find(|column| column.name == name)
            .map(|column| (column.ty, column.collation)),
        plan::Relation::View(view) => {
            view.columns.iter().find(|column| column.name == name).map(|column| (column.ty, 0))
        }
        plan::Relation::Sequence(_) => None,
    }
}

/// Makes the program of a function for the types of a call.
pub(super) fn function(
    view: &StatementContext,
    called: &HostFunction,
    function: &Arc<Function>,
) -> Result<Program, Misread> {
    // The notes tell later whether the program still holds.
    let noting = view.noting();
    let (header, inputs, outputs) = header(called, function);
    let mut code = read(&function.body, &header, &noting)?;
    for variable in code.variables.iter_mut().filter(|variable| variable.collation == 0) {
        variable.collation = called.collation;
    }

    let name = Routine::from(function).signature(view);
    let mut program = Program::new(code, Some(name), Some(function.clone()), &noting);
    (program.inputs, program.outputs) = (inputs, outputs);
    Ok(program)
}

fn read(code: &str, header: &Header, view: &StatementContext) -> Result<plpgsql::Code, Misread> {
    view.shared.check_code_strings(code).map_err(|error| Misread { error, line: 1 })?;
    plpgsql::read(code, header, &CatalogHost(view))
}

/// Makes the program of DO.
pub(super) fn block(view: &StatementContext, code: &str) -> Result<Program, Misread> {
    let noting = view.noting();
    let header = Header {
        name: Some("inline_code_block".to_owned()),
        variables: vec![given(FOUND, SqlType::BOOL)],
        result: Returning::Nothing,
    };
    let code = read(code, &header, &noting)?;
    Ok(Program::new(code, None, None, &noting))
}

fn given(name: &str, ty: SqlType) -> Given {
    Given { names: vec![name.to_owned()], ty, is_constant: false }
}

/// The variables that a function begins with; the first is `found`. Also which of them take the
/// arguments, and which hold the result.
fn header(called: &HostFunction, function: &Function) -> (Header, Vec<usize>, Vec<usize>) {
    let mut variables = vec![given(FOUND, SqlType::BOOL)];
    let (mut inputs, mut outputs) = (Vec::new(), Vec::new());
    let output_count = function.outputs().count();
    for (at, parameter) in function.parameters.iter().enumerate() {
        // Polymorphic parameters have the types of the call.
        let mut ty = parameter.ty;
        if parameter.mode.is_output() {
            let column = called.columns.get(outputs.len()).map(|(_, ty)| *ty);
            // The result of a procedure is a row, also of one field.
            let is_result = output_count == 1 && function.kind != FunctionKind::Procedure;
            ty = if is_result { called.returns } else { column.unwrap_or(ty) };
            outputs.push(variables.len());
        }
        if parameter.mode.is_input() {
            ty = called.args.get(inputs.len()).map_or(ty, |ty| SqlType::new(*ty));
            inputs.push(variables.len());
        }

        // Code may name each parameter by its number, too.
        let mut names = vec![format!("${}", at + 1)];
        if !parameter.name.is_empty() {
            names.push(parameter.name.clone());
        }

        variables.push(Given { names, ty, is_constant: false });
    }

    variables.extend(further(called, function));

    let result = returning(function, !outputs.is_empty());
    (Header { name: Some(function.name.clone()), variables, result }, inputs, outputs)
}

/// The variables that come from the kind of the function.
fn further(called: &HostFunction, function: &Function) -> Vec<Given> {
    let mut variables = Vec::new();
    if function.returns == oid::TRIGGER {
        variables.push(given("new", SqlType::RECORD));
        variables.push(given("old", SqlType::RECORD));
        variables.extend(TRIGGER_VARIABLES.iter().map(|(name, ty)| given(name, *ty)));
    } else if function.returns == oid::EVENT_TRIGGER {
        variables.extend(["tg_event", "tg_tag"].map(|name| given(name, SqlType::TEXT)));
    } else if is_pseudo(function.returns) {
        // `$0` has the type that the result has in this call.
        variables.push(given("$0", called.returns));
    }
    variables
}

fn returning(function: &Function, has_outputs: bool) -> Returning {
    match (function.returns_set, has_outputs) {
        (true, true) => Returning::SetOfParameters,
        (true, false) => Returning::Set,
        (false, true) => Returning::Parameters,
        _ if function.kind == FunctionKind::Procedure => Returning::Procedure,
        _ if matches!(function.returns, oid::VOID | oid::EVENT_TRIGGER) => Returning::Nothing,
        _ => Returning::Value,
    }
}
