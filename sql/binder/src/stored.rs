//! What the catalog keeps as text: expressions of tables (defaults, checks, generated columns,
//! predicates of indexes, the USING of ALTER COLUMN … TYPE) and the queries of views.

use crate::notes::Meaning;
use crate::query::Clause;
use crate::scope::{Item, Scope};
use crate::{BindContext, Binder};
use functions::Volatility;
use functions::postgres::{is_immutable_cast, is_immutable_function, is_immutable_operator};
use grammar::ast;
use plan::CatalogView;
use plan::expr::{Callee, ColId, Expr, ExprKind};
use schema::descriptor::Table;
use schema::{Oid, View};
use std::ops::{ControlFlow, Range};
use types::{SqlError, SqlResult, SqlType, sqlstate};

/// What an expression is for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Stored {
    Default,
    Generated,
    Check,
    Predicate,
    Index,
    /// In a statistics object.
    Statistics,
    Transform,
    Policy,
    /// A value of a partition's bound.
    Bound,
    /// The row filter of a publication.
    Publication,
}

impl Stored {
    /// How PostgreSQL names it where something is not allowed in it.
    pub fn words(self) -> &'static str {
        match self {
            Stored::Default => "DEFAULT expressions",
            Stored::Generated => "column generation expressions",
            Stored::Check => "check constraints",
            Stored::Predicate => "index predicates",
            Stored::Publication => "WHERE",
            Stored::Index => "index expressions",
            Stored::Statistics => "statistics expressions",
            Stored::Transform => "transform expressions",
            Stored::Policy => "policy expressions",
            Stored::Bound => "partition bound",
        }
    }

    /// The same, of one.
    pub fn word(self) -> &'static str {
        match self {
            Stored::Default => "DEFAULT expression",
            Stored::Generated => "column generation expression",
            Stored::Check => "check constraint",
            Stored::Predicate => "index predicate",
            Stored::Publication => "publication WHERE expression",
            Stored::Index => "index expression",
            Stored::Statistics => "statistics expression",
            Stored::Transform => "transform expression",
            Stored::Policy => "policy expression",
            Stored::Bound => "partition bound",
        }
    }
}

/// Checks an expression before it is kept; answers its type. `table` is the one whose columns it may name, `target`
/// the type of the value.
pub fn check_stored(
    expr: &ast::Expr,
    table: Option<&Table>,
    stored: Stored,
    target: SqlType,
    context: &BindContext<'_>,
) -> SqlResult<SqlType> {
    let mut binder = Binder::new(context);
    let parameter = ast::visit_expressions(expr, |part| match part {
        ast::Expr::Value(ast::ValueWithSpan { value: ast::Value::Placeholder(name), span }) => {
            ControlFlow::Break(binder.no_parameter(name, *span))
        }
        _ => ControlFlow::Continue(()),
    });
    if let ControlFlow::Break(error) = parameter {
        return Err(error);
    }

    // What it reads is protected by policies of its own only once it runs.
    binder.is_definition = stored == Stored::Policy;
    binder.checks_immutability = matches!(
        stored,
        Stored::Generated | Stored::Predicate | Stored::Index | Stored::Publication
    );
    let scope = binder.table_scope(table)?;

    binder.push_level(Clause::Stored(stored));
    let bound = binder.stored_expr(expr, stored, target, &scope)?;

    check_immutable(&bound, stored)?;
    Ok(bound.ty)
}

/// Parses a text that has to be a query. `problem`: the internal error for another statement.
pub(crate) fn parse_query(sql: &str, problem: &str) -> SqlResult<Box<ast::Query>> {
    match grammar::parse_statement(sql)? {
        ast::Statement::Query(query) => Ok(query),
        _ => Err(SqlError::internal(problem)),
    }
}

/// Parses the query of a view.
pub(crate) fn view_query(view: &View) -> SqlResult<Box<ast::Query>> {
    match grammar::parse_statement(&view.query)? {
        ast::Statement::Query(query) => Ok(query),
        _ => Err(SqlError::internal(format!("view \"{}\" is not a query", view.name))),
    }
}

impl<'a> BindContext<'a> {
    /// The context of a text that the catalog keeps: it has the same settings, and no parameters.
    pub(crate) fn for_text(&self, sql: &'a str, catalog: &'a dyn CatalogView) -> BindContext<'a> {
        BindContext {
            targets: self.targets,
            runner: self.runner,
            ..BindContext::new(sql, catalog, self.settings)
        }
    }
}

impl Binder<'_> {
    fn stored_expr(
        &mut self,
        expr: &ast::Expr,
        stored: Stored,
        target: SqlType,
        scope: &Scope<'_>,
    ) -> SqlResult<Expr> {
        Ok(match stored {
            Stored::Check => self.condition(expr, "CHECK", scope)?,
            Stored::Predicate => self.condition(expr, "WHERE", scope)?,
            Stored::Policy => self.condition(expr, "POLICY", scope)?,
            Stored::Publication => self.condition(expr, "PUBLICATION WHERE", scope)?,
            Stored::Transform => self.expr(expr, scope)?,
            Stored::Index | Stored::Statistics => {
                let bound = self.expr(expr, scope)?;
                self.decided(bound)?
            }
            // The value gets the type of its column.
            Stored::Default | Stored::Generated | Stored::Bound => {
                let bound = self.expr(expr, scope)?;
                self.assign(bound, target, "")?
            }
        })
    }

    /// What an expression sees that is kept with a table, or with none.
    pub(crate) fn table_scope(&mut self, table: Option<&Table>) -> SqlResult<Scope<'static>> {
        let Some(table) = table else { return Ok(Scope::default()) };
        let (item, _) = self.table_item(table, &table.name, &[], None)?;
        let schema = self.context.catalog.schema_name(table.schema);
        Ok(Scope::of(vec![Item { schema, ..item }]))
    }
}

/// Fails if an expression whose value is kept may give another result later.
fn check_immutable(bound: &Expr, stored: Stored) -> SqlResult<()> {
    // A stored value or an index entry would be wrong as soon as the expression gave another
    // result.
    if stored == Stored::Publication && bound.any(&varies) {
        return Err(SqlError::not_supported("invalid publication WHERE expression")
            .with_detail("User-defined or built-in mutable functions are not allowed."));
    }
    let message = match stored {
        Stored::Generated => "generation expression is not immutable",
        Stored::Predicate => "functions in index predicate must be marked IMMUTABLE",
        Stored::Index => "functions in index expression must be marked IMMUTABLE",
        _ => return Ok(()),
    };
    match bound.any(&varies) {
        true => Err(SqlError::new(sqlstate::INVALID_OBJECT_DEFINITION, message)),
        false => Ok(()),
    }
}

/// True for calls and casts whose result may be another one at another time or under other settings.
fn varies(expr: &Expr) -> bool {
    let types = |args: &[Expr]| args.iter().map(|arg| arg.ty).collect::<Vec<SqlType>>();
    match &expr.kind {
        ExprKind::Host(function, _) => function.volatility != Volatility::Immutable,
        ExprKind::Call(Callee::Function(function), args) => {
            // COLLATE is a call that must not be folded, but it gives its argument. The constructors of a user's range type
            // count as stable only because shards lack them.
            ![&functions::COLLATED, &functions::RANGE, &functions::MULTIRANGE]
                .into_iter()
                .any(|own| std::ptr::eq(*function, own))
                && !is_immutable_function(function, &types(args))
        }
        ExprKind::Call(Callee::Operator(op), args) => !is_immutable_operator(op, &types(args)),
        ExprKind::Distinct { eq, args, .. } | ExprKind::NullIf(eq, args) => {
            !is_immutable_operator(eq, &types(&args[..]))
        }
        ExprKind::AnyAll { op, .. } | ExprKind::InList { eq: op, .. } => {
            !is_immutable_operator(op, &[SqlType::new(op.left), SqlType::new(op.right)])
        }
        ExprKind::Cast { arg, .. } => !is_immutable_cast(arg.ty, expr.ty),
        // It stands for a call of a function that is not declared immutable.
        ExprKind::Subquery(_) => true,
        _ => false,
    }
}

// What does not stay as it is in the text of an expression that the catalog keeps.

/// What stands at a place of an expression that is to be kept.
#[derive(Clone, Debug, PartialEq)]
pub enum StoredPart {
    /// Columns of the expression's table, by their numbers. `row`: where there are several rows of the
    /// table, the one that they belong to.
    Columns {
        row: Option<String>,
        numbers: Vec<i16>,
    },
    /// The text of a `regclass` constant.
    Relation(Oid),
    /// The name of a function of a user.
    Function(Oid, String),
    /// See [`Meaning::BuiltIn`].
    BuiltIn(&'static str),
    Unquoted(&'static str),
    /// The name of a type that was made at run time.
    Type(Oid, String),
    /// A literal, as it reads under any settings.
    Literal(String),
    /// An operator of a user. It has no place: the text keeps its symbol.
    Operator(Oid),
    /// They have no place either.
    Bindings(grammar::Bindings),
}

/// What does not stay as it is in the text of an expression that was checked before, in order.
/// `target`: the type that a value of undecided type takes. The context's text is the expression's.
pub fn parts_of(
    table: Option<&Table>,
    target: Option<SqlType>,
    context: &BindContext<'_>,
) -> SqlResult<Vec<(Range<usize>, StoredPart)>> {
    let mut binder = Binder::new(context);
    let scope = binder.table_scope(table)?;
    binder.parts(&scope, target)
}

impl Binder<'_> {
    /// What does not stay as it is in the context's text, an expression over these rows.
    pub(crate) fn parts(
        &mut self,
        scope: &Scope<'_>,
        target: Option<SqlType>,
    ) -> SqlResult<Vec<(Range<usize>, StoredPart)>> {
        let notes = self.noted(scope, target)?;
        let columns = |ids: &[ColId]| {
            let first = self.meta(*ids.first()?);
            let row = (scope.items.len() > 1).then(|| first.relation.clone());
            let numbers = ids.iter().map(|id| Some(self.meta(*id).origin?.1));
            Some(StoredPart::Columns { row, numbers: numbers.collect::<Option<_>>()? })
        };

        let named = |(place, meaning)| match meaning {
            Meaning::Column(id) => Some((place, columns(&[id])?)),
            Meaning::Columns(ids) => Some((place, columns(&ids)?)),
            Meaning::Relation(oid) => Some((place, StoredPart::Relation(oid))),
            Meaning::Literal(text) => Some((place, StoredPart::Literal(text))),
            Meaning::Function(oid, name) => Some((place, StoredPart::Function(oid, name))),
            Meaning::BuiltIn(name) => Some((place, StoredPart::BuiltIn(name))),
            Meaning::Unquoted(name) => Some((place, StoredPart::Unquoted(name))),
            Meaning::Type(oid, name) => Some((place, StoredPart::Type(oid, name))),
            // Only queries have a FROM clause and a select list. Fields are kept by their names.
            Meaning::Source(_) | Meaning::Star(_) | Meaning::Field(..) => None,
        };
        let operators = notes.operators().into_iter().map(|oid| (0..0, StoredPart::Operator(oid)));
        let bindings = [(0..0, StoredPart::Bindings(notes.bindings()))];
        Ok(notes.places().into_iter().filter_map(named).chain(operators).chain(bindings).collect())
    }
}
