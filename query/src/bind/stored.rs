//! What the catalog keeps as text: expressions of tables (defaults, checks, generated columns,
//! predicates of indexes, the USING of ALTER COLUMN … TYPE) and the queries of views.

use super::query::{Clause, Level};
use super::scope::Scope;
use super::{BindContext, Binder};
use crate::plan::expr::{Callee, Expr, ExprKind};
use catalog::descriptor::Table;
use functions::Volatility;
use functions::postgres::{is_immutable_cast, is_immutable_function, is_immutable_operator};
use sqlparser::ast;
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
}

impl Stored {
    /// How PostgreSQL names it where something is not allowed in it.
    pub fn words(self) -> &'static str {
        match self {
            Stored::Default => "DEFAULT expressions",
            Stored::Generated => "column generation expressions",
            Stored::Check => "check constraints",
            Stored::Predicate => "index predicates",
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
    // What it reads is protected by policies of its own only once it runs.
    binder.is_definition = stored == Stored::Policy;
    let mut scope = Scope::default();
    if let Some(table) = table {
        let (item, _) = binder.table_item(table, &table.name, &[], None)?;
        scope.items.push(item);
    }

    binder.levels.push(Level { clause: Clause::Stored(stored), ..Level::default() });
    let bound = binder.stored_expr(expr, stored, target, &scope)?;

    check_immutable(&bound, stored)?;
    Ok(bound.ty)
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
}

/// Fails if an expression whose value is kept may give another result later.
fn check_immutable(bound: &Expr, stored: Stored) -> SqlResult<()> {
    // A stored value or an index entry would be wrong as soon as the expression gave another
    // result.
    match stored {
        Stored::Generated if bound.any(&varies) => Err(SqlError::new(
            sqlstate::INVALID_OBJECT_DEFINITION,
            "generation expression is not immutable",
        )),
        Stored::Predicate if bound.any(&varies) => Err(SqlError::new(
            sqlstate::INVALID_OBJECT_DEFINITION,
            "functions in index predicate must be marked IMMUTABLE",
        )),
        Stored::Index if bound.any(&varies) => Err(SqlError::new(
            sqlstate::INVALID_OBJECT_DEFINITION,
            "functions in index expression must be marked IMMUTABLE",
        )),
        _ => Ok(()),
    }
}

/// True for calls and casts whose result may be another one at another time or under other settings.
fn varies(expr: &Expr) -> bool {
    let types = |args: &[Expr]| args.iter().map(|arg| arg.ty).collect::<Vec<SqlType>>();
    match &expr.kind {
        ExprKind::Host(function, _) => function.volatility != Volatility::Immutable,
        ExprKind::Call(Callee::Function(function), args) => {
            !is_immutable_function(function, &types(args))
        }
        ExprKind::Call(Callee::Operator(op), args) => !is_immutable_operator(op, &types(args)),
        ExprKind::Distinct { eq, args, .. } | ExprKind::NullIf(eq, args) => {
            !is_immutable_operator(eq, &types(&args[..]))
        }
        ExprKind::AnyAll { op, .. } | ExprKind::InList { eq: op, .. } => {
            !is_immutable_operator(op, &[SqlType::new(op.left), SqlType::new(op.right)])
        }
        ExprKind::Cast { arg, .. } => !is_immutable_cast(arg.ty, expr.ty),
        _ => false,
    }
}
