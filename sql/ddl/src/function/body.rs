//! The body of a function and its language.

use super::invalid;
use crate::Ddl;
use crate::type_kinds::is_pseudo_type;
use crate::view::kept_as;
use binder::Uses;
use binder::notes::spliced;
use catalog::{Function, Oid, ViewSource};
use grammar::ast::Statement;
use grammar::utility::function::{Body, CreateFunction};
use grammar::{Locator, ParsedStatement};
use sql::access::{built_in, refused};
use sql::common::missing::no_object;
use sql::routine::language::{EXTENSION, INTERNAL, internal_function, is_language};
use types::{SqlError, SqlResult, oid, sqlstate};

impl Ddl<'_> {
    /// The language that the statement names, or that the form of the body tells.
    fn set_language(&mut self, function: &mut Function, body: Option<&Body>) -> SqlResult<()> {
        if function.language.is_empty() {
            match body {
                // A body that is no string can only be SQL.
                Some(Body::Sql(_)) => function.language = "sql".to_owned(),
                _ => return Err(invalid("no language specified")),
            }
        }

        // This language can call any built-in function, so PostgreSQL keeps it for superusers.
        if function.language == INTERNAL && !self.view().is_superuser {
            return Err(refused("permission denied for language internal"));
        }

        if !is_language(&function.language) && function.language != EXTENSION {
            return Err(no_object("language", &function.language));
        }

        // REVOKE USAGE ON LANGUAGE can have taken this right away.
        if let Some(language) = built_in::language(&function.language) {
            self.view().need_built_in(built_in::LANGUAGES, language)?;
        }
        Ok(())
    }

    pub(super) fn set_body(
        &mut self,
        function: &mut Function,
        create: &CreateFunction,
    ) -> SqlResult<()> {
        self.set_language(function, create.body.as_ref())?;
        if create.has_two_bodies {
            return Err(invalid("duplicate function body specified"));
        }

        // Only the scripts of built-in extensions name the code of this program directly.
        let is_symbol = function.language == EXTENSION && !self.is_built_in_script();
        function.body = match &create.body {
            None => return Err(invalid("no function body specified")),
            Some(Body::Text(file)) if is_symbol => {
                return self.set_symbol(function, file, &function.name.clone());
            }
            Some(Body::Symbol(file, symbol)) if is_symbol => {
                return self.set_symbol(function, file, symbol);
            }
            Some(Body::Text(text)) => text.clone(),
            // `AS 'file', 'symbol'` is the form for functions in C.
            Some(Body::Symbol(..)) => {
                let message =
                    format!("only one AS item needed for language \"{}\"", function.language);
                return Err(invalid(message));
            }
            Some(Body::Sql(_)) if function.language != "sql" => {
                return Err(invalid("inline SQL function body only valid for language SQL"));
            }
            Some(Body::Sql(span)) => {
                function.is_sql_body = true;

                // Names in such a body mean what they meant when it was written.
                function.search_path = self.view().stored_path();
                let locator = Locator::new(self.sql);
                let text = self.sql.get(locator.byte(span.start)..locator.byte(span.end));
                text.unwrap_or_default().to_owned()
            }
        };
        if function.language == INTERNAL && internal_function(function).is_none() {
            let message = format!("there is no built-in function named \"{}\"", function.body);
            return Err(SqlError::new(sqlstate::UNDEFINED_FUNCTION, message));
        }
        Ok(())
    }
}

/// A body that is bound when it is written needs to know the types of its parameters.
pub(super) fn check_not_polymorphic(function: &Function) -> SqlResult<()> {
    let is_polymorphic = |ty: Oid| is_pseudo_type(ty) && !matches!(ty, oid::RECORD | oid::VOID);
    match function.argument_types().into_iter().any(is_polymorphic) {
        true => Err(invalid(
            "SQL function with unquoted function body cannot have polymorphic arguments",
        )),
        false => Ok(()),
    }
}

/// The body goes on to mean the same when anything that it names gets another name. `uses`: what it names, by statement.
pub(super) fn keep_names(function: &mut Function, statements: &[ParsedStatement], uses: Vec<Uses>) {
    // Only these statements are printed from what they mean. Others show their text, which has to read well.
    let printed = statements.iter().zip(&uses).filter(|(parsed, _)| is_printed(parsed));

    let body = &function.body;
    let places = printed.flat_map(|(_, uses)| &uses.places);
    let edits: Vec<_> = places.filter_map(|(place, what)| kept_as(body, place, what)).collect();
    let bindings = uses.iter().map(|uses| uses.bindings.clone()).reduce(grammar::Bindings::union);
    let bindings = bindings.filter(|_| statements.iter().all(is_printed));
    let kept = grammar::with_bindings(spliced(body, &edits), bindings.as_ref());
    function.written_body = std::mem::replace(&mut function.body, kept);

    // Several statements may name the same relation.
    for source in uses.into_iter().flat_map(|uses| uses.sources) {
        let is_same = |known: &ViewSource| {
            (&known.qualifier, &known.name) == (&source.qualifier, &source.name)
        };
        if !source.name.is_empty() && !function.sources.iter().any(is_same) {
            function.sources.push(source);
        }
    }
}

/// True for a statement of a body that is printed from what it means.
fn is_printed(parsed: &ParsedStatement) -> bool {
    matches!(parsed.ast, Statement::Dml(_) | Statement::Query(_))
}
