//! JSON_TABLE.

use super::operand::Operand;
use super::query::{PathQuery, Variable};
use crate::deparse::tree::Source;
use crate::errors::syntax_error;
use crate::make::{columns_read, extended, int4};
use crate::query::Clause;
use crate::scope::{Item, Scope, ScopeColumn, fold};
use crate::syntax::{alias_columns, aliased, first_definition};
use crate::{Binder, unknown_text};
use functions::sql_json;
use grammar::ast::{self, JsonBehaviorKind as Behavior, JsonQueryKind as Kind};
use plan::expr::{Expr, ExprKind};
use plan::logical::{FunctionScan, FunctionSource, LogicalPlan};
use std::collections::BTreeSet;
use types::{SqlError, SqlResult, SqlType, oid, sqlstate};

#[derive(Clone, Debug)]
pub(crate) struct Table {
    pub(crate) document: Operand,
    pub(crate) passing: Vec<Variable>,
    pub(crate) root: RowPath,
    pub(crate) error_on_error: bool,
    pub(crate) is_lateral: bool,
}

/// A column without a query is FOR ORDINALITY.
type Column = (String, Option<PathQuery>);

#[derive(Clone, Debug)]
pub(crate) struct RowPath {
    pub(crate) path: Expr,
    pub(crate) name: String,
    pub(crate) columns: Vec<Column>,
    pub(crate) nested: Vec<RowPath>,
}

impl RowPath {
    /// Appends its arguments in a call of [`sql_json::TABLE`], and its columns.
    fn flatten<'p>(
        &'p self,
        binder: &Binder<'_>,
        args: &mut Vec<Expr>,
        columns: &mut Vec<&'p Column>,
    ) {
        args.extend([
            binder.path_with_locale(&self.path),
            int4(self.columns.len() as i32),
            int4(self.nested.len() as i32),
        ]);
        for (name, query) in &self.columns {
            match query {
                Some(query) => args.extend(query.args(binder, Some(name))),
                None => args.push(Expr::null(SqlType::INT4)),
            }
        }

        columns.extend(&self.columns);
        self.nested.iter().for_each(|nested| nested.flatten(binder, args, columns));
    }
}

/// The names of columns and paths so far, which must all differ.
#[derive(Default)]
struct Names {
    taken: BTreeSet<String>,
    unnamed_paths: usize,
}

impl Binder<'_> {
    pub(crate) fn json_table(
        &mut self,
        written: &ast::JsonTable,
        scope: &Scope<'_>,
    ) -> SqlResult<(LogicalPlan, Vec<Item>)> {
        let table =
            self.in_level(Clause::CallInFrom, |binder| binder.json_table_parts(written, scope))?;
        let mut args = vec![
            self.json_document(&table.document, SqlType::JSONB)?,
            Expr::bool(table.error_on_error),
        ];
        let mut columns = Vec::new();
        table.root.flatten(self, &mut args, &mut columns);
        args.extend(self.json_variables(&table.passing)?);

        let alias = written.alias.as_ref();
        let (rel, item) = self.json_table_scan(args, &columns, alias)?;
        self.record_reference(|| Source::JsonTable(Box::new(table)), alias, &item, None);
        Ok((rel, vec![item]))
    }

    fn json_table_scan(
        &mut self,
        args: Vec<Expr>,
        all: &[&Column],
        alias: Option<&ast::TableAlias>,
    ) -> SqlResult<(LogicalPlan, Item)> {
        let aliases = alias_columns(alias);
        check_aliases(aliases, all.len())?;
        let alias = alias.map_or_else(|| "json_table".to_owned(), |alias| fold(&alias.name));

        let (mut columns, mut computed, mut visible) = (Vec::new(), Vec::new(), Vec::new());
        for (at, (name, query)) in all.iter().copied().enumerate() {
            let (name, ty) = (
                aliased(aliases, at, name),
                query.as_ref().map_or(SqlType::INT4, |query| query.returning),
            );
            let id = self.new_column_of(&alias, &name, ty);
            if let Some(query) = query.as_ref().filter(|query| query.options.is_deferred) {
                let outcome = self.new_column_of(&alias, &name, SqlType::RECORD);
                let field = |at, ty| {
                    Expr::new(
                        ExprKind::Field(Box::new(Expr::column(outcome, SqlType::RECORD)), at),
                        ty,
                    )
                };
                computed.push((id, query.completed(None, field)?));
                columns.push(outcome);
            } else {
                columns.push(id);
            }
            visible.push(ScopeColumn::new(name, id, ty));
        }

        let (source, item) = (
            FunctionSource::Set(sql_json::variant(&sql_json::TABLE, false)?),
            Item::new(alias.clone(), visible),
        );
        let scan = FunctionScan { source, args, alias, columns, ordinality: None, past: None };
        Ok((extended(LogicalPlan::Function(scan), computed), item))
    }

    fn json_table_parts(&mut self, written: &ast::JsonTable, left: &Scope<'_>) -> SqlResult<Table> {
        let error_on_error = match &written.on_error {
            Some(behavior) if !matches!(behavior.kind, Behavior::Error | Behavior::EmptyArray) => {
                let error = syntax_error("invalid ON ERROR behavior").with_detail(
                    "Only EMPTY [ ARRAY ] or ERROR is allowed in the top-level ON ERROR clause.",
                );
                return Err(self.place(error, behavior.keyword.0));
            }
            behavior => behavior.as_ref().is_some_and(|behavior| behavior.kind == Behavior::Error),
        };

        let scope = &Scope::inside(left);
        let document =
            self.json_operand(&written.document.value, written.document.format, scope)?;
        let passing = self.json_passing(&written.passing, scope)?;
        let root = self.json_row_path(&written.root, &mut Names::default(), scope)?;
        if self.levels.last().is_some_and(|level| !level.sets.is_empty()) {
            return Err(SqlError::not_supported(
                "set-valued function called in context that cannot accept a set",
            ));
        }

        let operands = passing.iter().map(|(_, operand)| &operand.value).chain([&document.value]);
        let is_lateral = left.has_any(&columns_read(operands)) || written.lateral;
        Ok(Table { document, passing, root, error_on_error, is_lateral })
    }

    fn json_row_path(
        &mut self,
        written: &ast::JsonTablePath,
        names: &mut Names,
        scope: &Scope<'_>,
    ) -> SqlResult<RowPath> {
        let generated = ast::Ident::new(format!("json_table_path_{}", names.unnamed_paths));
        names.unnamed_paths += usize::from(written.name.is_none());
        let name = self.unique_name(written.name.as_ref().unwrap_or(&generated), names)?;
        let path = self.json_path_literal(&written.path)?;
        if let Some(second) =
            written.columns.iter().filter(|column| column.returning.is_none()).nth(1)
        {
            return Err(self.error_at(
                second.name.span,
                sqlstate::SYNTAX_ERROR,
                "only one FOR ORDINALITY column is allowed",
            ));
        }

        let columns = written
            .columns
            .iter()
            .map(|column| self.json_column(column, names, scope))
            .collect::<SqlResult<_>>()?;
        let nested = written
            .nested
            .iter()
            .map(|path| plan::walk::deep(|| self.json_row_path(path, names, scope)));
        Ok(RowPath { path, name, columns, nested: nested.collect::<SqlResult<_>>()? })
    }

    fn unique_name(&self, written: &ast::Ident, names: &mut Names) -> SqlResult<String> {
        let name = fold(written);
        if names.taken.insert(name.clone()) {
            return Ok(name);
        }
        let message = format!("duplicate JSON_TABLE column or path name: {name}");
        Err(self.error_at(written.span, sqlstate::DUPLICATE_ALIAS, message))
    }

    fn json_path_literal(&mut self, literal: &ast::ValueWithSpan) -> SqlResult<Expr> {
        let text = unknown_text(literal.value.as_str().unwrap_or_default());
        self.json_path(text, literal.span).map_err(|error| self.place(error, literal.span))
    }

    fn json_column(
        &mut self,
        written: &ast::JsonTableColumn,
        names: &mut Names,
        scope: &Scope<'_>,
    ) -> SqlResult<Column> {
        let (name, span) = (self.unique_name(&written.name, names)?, written.name.span);
        let Some(returning) = &written.returning else { return Ok((name, None)) };
        let ty = self.json_query_returning(Kind::Query, returning)?;
        let is_formatted = returning.format.is_some()
            || written.clauses.wrapper.is_some()
            || written.clauses.omit_quotes.is_some();
        let kind = match written.exists {
            true => Kind::Exists,
            false if is_formatted || has_parts(ty) => Kind::Query,
            false => Kind::Value,
        };

        // Without PATH it is the member of its own name.
        let mut member = "$.".to_owned();
        types::jsonb::escape(&name, &mut member);
        let path = self.json_path_literal(
            written.path.as_ref().unwrap_or(&ast::Value::String(member).with_span(span)),
        )?;
        let mut query = PathQuery { returning: ty, ..PathQuery::new(kind, path) };
        self.json_clauses(&mut query, &written.clauses, (Some(&name), span), scope)?;
        Ok((name, Some(query)))
    }
}

fn has_parts(ty: SqlType) -> bool {
    let ty = types::base_oid(ty.oid);
    matches!(ty, oid::JSON | oid::JSONB)
        || types::element_of(ty).is_some()
        || types::is_row_type(ty)
}

fn check_aliases(aliases: &[ast::TableAliasColumnDef], available: usize) -> SqlResult<()> {
    if first_definition(aliases).is_some() {
        return Err(syntax_error("the alias of JSON_TABLE cannot define the types of columns"));
    }
    if aliases.len() <= available {
        return Ok(());
    }
    let message = format!(
        "JSON_TABLE function has {available} columns available but {} columns specified",
        aliases.len()
    );
    Err(SqlError::new(sqlstate::INVALID_COLUMN_REFERENCE, message))
}
