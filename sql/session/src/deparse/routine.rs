//! Functions as the catalog shows them, built in or a user's: their parameters, results and
//! definitions as text.

use super::sql_names::with_schema;
use crate::resolve::statement_context::StatementContext;
use crate::resolve::stored::{expression, unprinted, with_style};
use binder::{BindContext, Parameters, print_body_statement};
use catalog::{Function, FunctionKind, FunctionVolatility, Parallel, Setting};
use functions::Volatility;
use functions::postgres::{Proc, ProcKind, proc_by_oid, proc_in};
use grammar::body_parts;
use plan::CatalogView;
use plan::expr::{Expr, ExprKind};
use std::sync::Arc;
use types::{Oid, Settings, SqlError, SqlResult, SqlType, sqlstate};

/// A function of any origin.
pub struct Routine {
    pub(crate) name: String,
    /// The descriptor of a user's.
    pub(crate) written: Option<Arc<Function>>,
    /// What PostgreSQL says of one of its own.
    proc: Option<&'static Proc>,
    parameters: Vec<Parameter>,
    returns: Oid,
    returns_set: bool,
}

/// A parameter of any mode.
struct Parameter {
    name: String,
    /// As `proargmodes` has it: `i`, `o`, `b`, `v` or `t`.
    mode: char,
    ty: SqlType,
    default: Option<String>,
}

/// A function by its OID.
pub fn find(view: &StatementContext, oid: Oid) -> Option<Routine> {
    match view.catalog.function(oid) {
        Some(function) => Some(Routine::from(function)),
        None => proc_in(view.version, oid).map(Routine::from),
    }
}

impl From<&Arc<Function>> for Routine {
    fn from(function: &Arc<Function>) -> Routine {
        let parameters = function.parameters.iter().map(|parameter| Parameter {
            name: parameter.name.clone(),
            mode: parameter.mode.letter(),
            ty: parameter.ty,
            default: parameter.default.clone(),
        });
        Routine {
            name: function.name.to_string(),
            written: Some(function.clone()),
            proc: None,
            parameters: parameters.collect(),
            returns: function.returns,
            returns_set: function.returns_set,
        }
    }
}

impl From<&'static Proc> for Routine {
    fn from(proc: &'static Proc) -> Routine {
        // Defaults belong to the last parameters.
        let count = proc.arg_types.len();
        let first_default = count - proc.defaults.len().min(count);
        let input = |(at, ty): (usize, &Oid)| Parameter {
            name: proc.names.get(at).copied().unwrap_or_default().to_owned(),
            mode: if proc.variadic != 0 && at + 1 == count { 'v' } else { 'i' },
            ty: SqlType::new(*ty),
            // For a parameter before the first default this is a place behind the end of the list.
            default: proc.defaults.get(at.wrapping_sub(first_default)).cloned(),
        };

        // In PostgreSQL the columns of the result are OUT parameters.
        let output = |(name, ty): &(&str, Oid)| Parameter {
            name: (*name).to_owned(),
            mode: 'o',
            ty: SqlType::new(*ty),
            default: None,
        };
        let inputs = proc.arg_types.iter().enumerate().map(input);
        Routine {
            name: proc.name.to_owned(),
            written: None,
            proc: Some(proc),
            parameters: inputs.chain(proc.columns.iter().map(output)).collect(),
            returns: proc.returns,
            returns_set: proc.returns_set,
        }
    }
}

impl Routine {
    /// `a integer, OUT b text`, with defaults or without.
    pub fn arguments(&self, view: &StatementContext, defaults: bool) -> String {
        // `t` are the columns of RETURNS TABLE, which belong to the result.
        let shown = self.parameters.iter().filter(|p| p.mode != 't').map(|parameter| {
            let mode = match parameter.mode {
                'o' => "OUT ",
                'b' => "INOUT ",
                'v' => "VARIADIC ",
                'i' if self.is_procedure() => "IN ",
                _ => "",
            };
            let mut out = format!("{mode}{}", parameter.shown(view));
            if let Some(default) = parameter.default.as_ref().filter(|_| defaults) {
                out.push_str(&format!(" DEFAULT {}", self.printed(view, default)));
            }
            out
        });
        shown.collect::<Vec<_>>().join(", ")
    }

    /// What stands behind RETURNS; `None` for procedures.
    pub fn result(&self, view: &StatementContext) -> Option<String> {
        if self.is_procedure() {
            return None;
        }

        // The columns of RETURNS TABLE are kept as parameters.
        let columns: Vec<String> =
            self.parameters.iter().filter(|p| p.mode == 't').map(|p| p.shown(view)).collect();
        if !columns.is_empty() {
            return Some(format!("TABLE({})", columns.join(", ")));
        }
        let set = if self.returns_set { "SETOF " } else { "" };
        Some(format!("{set}{}", type_text(view, self.returns)))
    }

    /// The default of an input parameter, by its place from 1.
    pub fn default(&self, view: &StatementContext, place: i64) -> Option<String> {
        let at = usize::try_from(place.checked_sub(1)?).ok()?;
        let default = self.parameters.get(at)?.default.as_ref();
        default.map(|default| self.printed(view, default))
    }

    /// A default as PostgreSQL prints it. Those of its own functions are kept so.
    fn printed(&self, view: &StatementContext, default: &str) -> String {
        match self.written {
            Some(_) => expression(view, default, None, false),
            None => default.to_owned(),
        }
    }

    fn is_procedure(&self) -> bool {
        self.written.as_ref().is_some_and(|f| f.kind == FunctionKind::Procedure)
    }

    /// `f(integer,text)`, with the schema in front where the search path leaves it out.
    pub fn signature(&self, view: &StatementContext) -> String {
        let schema = self.schema_prefix(view).unwrap_or_default();
        let inputs = self.parameters.iter().filter(|p| matches!(p.mode, 'i' | 'b' | 'v'));
        let types: Vec<String> = inputs.map(|p| type_text(view, p.ty.oid)).collect();
        format!("{schema}{}({})", view.quoted(&self.name), types.join(","))
    }

    /// `schema.` for a user's function that the search path leaves out.
    fn schema_prefix(&self, view: &StatementContext) -> Option<String> {
        let hidden =
            self.written.as_ref().filter(|function| !view.path.contains(&function.schema))?;
        Some(format!("{}.", view.quoted(&view.catalog.schema(hidden.schema)?.name)))
    }
}

impl Parameter {
    /// `name type`.
    fn shown(&self, view: &StatementContext) -> String {
        let ty = type_text(view, self.ty.oid);
        match self.name.as_str() {
            "" => ty,
            name => format!("{} {ty}", view.quoted(name)),
        }
    }
}

/// A type as it is written in this session: with its schema only where the search path leaves that out.
fn type_text(view: &StatementContext, ty: Oid) -> String {
    view.type_name(ty).unwrap_or_else(|| view.quoting().type_name(types::sql_name(ty)))
}

// The statements that would make PostgreSQL's own functions.

/// The languages by their OIDs.
const INTERNAL: u32 = 12;
const C: u32 = 13;

impl Routine {
    fn built_in_definition(&self, view: &StatementContext, proc: &Proc) -> String {
        let schema = view.catalog.schema(proc.schema).map_or("pg_catalog", |schema| &schema.name);
        let language = match proc.declared.language {
            INTERNAL => "internal",
            C => "c",
            _ => "sql",
        };

        let mut out = format!(
            "CREATE OR REPLACE FUNCTION {schema}.{}({})\n RETURNS {}\n LANGUAGE {language}\n",
            view.quoted(proc.name),
            self.arguments(view, true),
            self.result(view).unwrap_or_default()
        );
        out.push_str(&options_line(&built_in_options(proc)));

        let text = |text: &str| format!("$function${text}$function$");
        let body = match (&proc.sql, &proc.declared.library) {
            // The recorded text of such a body is a whole clause.
            (Some(sql), _) if proc.source.is_empty() => sql.to_string(),
            (Some(sql), _) => format!("AS {}", text(sql)),
            (None, Some(library)) => format!("AS '{library}', {}", text(&proc.source)),
            (None, None) => format!("AS {}", text(&proc.source)),
        };
        format!("{out}{body}\n")
    }
}

/// What differs from the defaults, in PostgreSQL's order.
fn built_in_options(proc: &Proc) -> Vec<String> {
    let declared = &proc.declared;
    let is_fast = matches!(declared.language, INTERNAL | C);
    let (usual_cost, usual_rows) =
        (if is_fast { "1" } else { "100" }, if proc.returns_set { "1000" } else { "0" });
    let flags = [
        (proc.kind == ProcKind::Window, "WINDOW"),
        (proc.volatility == Volatility::Immutable, "IMMUTABLE"),
        (proc.volatility == Volatility::Stable, "STABLE"),
        (declared.parallel == "s", "PARALLEL SAFE"),
        (declared.parallel == "r", "PARALLEL RESTRICTED"),
        (proc.strict, "STRICT"),
        (declared.is_security_definer, "SECURITY DEFINER"),
        (declared.is_leakproof, "LEAKPROOF"),
    ];
    let flags = flags.into_iter().filter(|(on, _)| *on).map(|(_, word)| word.to_owned());
    let mut out: Vec<String> = flags.collect();

    if declared.cost != usual_cost {
        out.push(format!("COST {}", declared.cost));
    }
    if declared.rows != usual_rows {
        out.push(format!("ROWS {}", declared.rows));
    }
    let support = proc_by_oid(declared.support);
    out.extend(support.map(|support| format!("SUPPORT {}", support.name)));
    out
}

// `pg_get_functiondef`: the statement that makes a function.

impl Routine {
    /// The statement that makes it again.
    pub fn definition(&self, view: &StatementContext) -> SqlResult<String> {
        if self.is_aggregate() {
            let message = format!("\"{}\" is an aggregate function", self.name);
            return Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message));
        }
        Ok(match (&self.written, self.proc) {
            (Some(function), _) => self.written_definition(view, function),
            (None, Some(proc)) => self.built_in_definition(view, proc),
            (None, None) => String::new(),
        })
    }

    fn is_aggregate(&self) -> bool {
        match &self.written {
            Some(function) => function.kind == FunctionKind::Aggregate,
            None => self.proc.is_some_and(|proc| proc.kind == ProcKind::Aggregate),
        }
    }

    fn written_definition(&self, view: &StatementContext, function: &Function) -> String {
        let (kind, tag) = match self.is_procedure() {
            true => ("PROCEDURE", "procedure"),
            false => ("FUNCTION", "function"),
        };

        let mut out = format!(
            "CREATE OR REPLACE {kind} {}({})\n",
            with_schema(view, function.schema, &self.name),
            self.arguments(view, true)
        );

        // Procedures have no result.
        if let Some(result) = self.result(view) {
            out.push_str(&format!(" RETURNS {result}\n"));
        }
        let language = if function.symbol.is_empty() { &function.language } else { "c" };
        out.push_str(&format!(" LANGUAGE {}\n", view.quoted(language)));

        out.push_str(&options_line(&options(function)));
        for setting in &function.settings {
            let name = view.quoted(&setting.name);
            out.push_str(&format!(
                " SET {name} TO {}\n",
                setting_value(setting, &view.shared.settings())
            ));
        }
        match function.is_sql_body {
            true => out.push_str(&shown_body(view, function)),
            false if !function.symbol.is_empty() => {
                let library = crate::common::quote::literal(&function.library);
                out.push_str(&format!("AS {library}, {}", dollar_quoted(&function.symbol, tag)));
            }
            false => out.push_str(&format!("AS {}", dollar_quoted(&function.body, tag))),
        }
        out.push('\n');
        out
    }
}

/// A body between dollar quotes with this tag, or with a longer one.
fn dollar_quoted(body: &str, tag: &str) -> String {
    // The body may hold the tag itself, or end with all of it but the last dollar sign.
    let mut tag = tag.to_owned();
    while body.contains(&format!("${tag}")) {
        tag.push('x');
    }
    format!("${tag}${body}${tag}$")
}

/// The line of a definition that has the options; empty without any.
fn options_line(options: &[String]) -> String {
    if options.is_empty() { String::new() } else { format!(" {}\n", options.join(" ")) }
}

/// What differs from a function's defaults, in PostgreSQL's order.
fn options(function: &Function) -> Vec<String> {
    let volatility = match function.volatility {
        FunctionVolatility::Immutable => Some("IMMUTABLE"),
        FunctionVolatility::Stable => Some("STABLE"),
        FunctionVolatility::Volatile => None,
    };
    let parallel = match function.parallel {
        Parallel::Safe => Some("PARALLEL SAFE"),
        Parallel::Restricted => Some("PARALLEL RESTRICTED"),
        Parallel::Unsafe => None,
    };

    let flags = [
        (function.is_strict, "STRICT"),
        (function.is_security_definer, "SECURITY DEFINER"),
        (function.is_leakproof, "LEAKPROOF"),
    ];
    let flags = flags.into_iter().filter(|(on, _)| *on).map(|(_, word)| word);
    let words = volatility.into_iter().chain(parallel).chain(flags);
    let mut out: Vec<String> = words.map(str::to_owned).collect();

    // These numbers are PostgreSQL's defaults.
    let is_fast = function.language == "internal" || !function.symbol.is_empty();
    let usual_cost = if is_fast { "1" } else { "100" };
    out.extend(
        function.cost.iter().filter(|cost| *cost != usual_cost).map(|c| format!("COST {c}")),
    );
    out.extend(function.rows.iter().filter(|rows| *rows != "1000").map(|r| format!("ROWS {r}")));
    out
}

/// The value of a setting as SET takes it. A list of names has quotes around each: one text would be one name.
fn setting_value(setting: &Setting, settings: &types::Settings) -> String {
    let values = match crate::state::guc::has_names(&setting.name) {
        true => listed_names(&setting.value),
        false => vec![setting.value.clone()],
    };
    values
        .iter()
        .map(|value| binder::string_literal(value, settings))
        .collect::<Vec<_>>()
        .join(", ")
}

/// The names of a list such as `a, "B c", ""`.
fn listed_names(list: &str) -> Vec<String> {
    let (mut names, mut name) = (Vec::new(), String::new());
    let mut is_quoted = false;
    let mut rest = list.chars().peekable();
    while let Some(letter) = rest.next() {
        match letter {
            // Two quotes stand for one within quotes.
            '"' if is_quoted && rest.next_if_eq(&'"').is_some() => name.push('"'),
            '"' => is_quoted = !is_quoted,
            ',' if !is_quoted => names.push(std::mem::take(&mut name)),
            ' ' if !is_quoted => {}
            letter => name.push(letter),
        }
    }
    names.push(name);
    names
}

// Bodies of functions in SQL itself, as PostgreSQL prints them: with the names that everything has now.

/// The body of a function; as it was written, if it has a form that cannot be printed.
pub fn shown_body(view: &StatementContext, function: &Function) -> String {
    printed(view, function).unwrap_or_else(|_| match view.stored_path() == function.search_path {
        true => function.written_body.clone(),
        false => unprinted(view, &function.body, &function.sources),
    })
}

fn printed(view: &StatementContext, function: &Function) -> SqlResult<String> {
    // A body is a block, BEGIN ATOMIC … END, or a single RETURN.
    let is_block =
        function.body.trim_start().get(..5).is_some_and(|word| word.eq_ignore_ascii_case("begin"));

    let mut lines = Vec::new();
    for (statement, is_return) in body_parts(&function.body)? {
        let types = function.argument_types();

        // The body is bound with parameters in place of values, which are printed by their names.
        let parameters = placeholders(function, &types);

        // Names mean what they meant when the function was made.
        let catalog = CatalogView::with_search_path(view, &function.search_path);
        let settings = Settings::default();
        let context = BindContext {
            param_types: &types,
            ..BindContext::new(&function.body, &*catalog, &settings)
        };
        let form = (is_return, !is_block);
        lines.push(with_style(view, false, 0, |style| {
            let sources = &function.sources;
            print_body_statement(&statement.ast, parameters, sources, form, &context, style)
        })?);
    }

    Ok(match is_block {
        true => {
            let lines: String = lines.iter().map(|line| format!("{line};\n")).collect();
            format!("BEGIN ATOMIC\n{lines}END")
        }
        false => lines.concat(),
    })
}

/// The parameters of a function, each of which stands for itself.
fn placeholders(function: &Function, types: &[u32]) -> Parameters {
    let value = |(at, ty): (usize, &u32)| Expr::new(ExprKind::Param(at), SqlType::new(*ty));
    let names = function.inputs().map(|parameter| parameter.name.clone()).collect();
    let values = types.iter().enumerate().map(value).collect();
    let is_immutable = function.volatility == catalog::FunctionVolatility::Immutable;
    Parameters {
        function: function.name.clone(),
        names,
        values,
        collation: 0,
        is_immutable,
        result: None,
    }
}
