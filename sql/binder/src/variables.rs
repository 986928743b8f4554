//! Variables of the code around a statement: PL/pgSQL names them like columns.
//!
//! Each use is a parameter of the statement, so plans are kept, and sent to other nodes, like those of a
//! client's statements.

use crate::errors::{ambiguous_column, syntax_error};
use crate::expr::only_value;
use crate::query::Clause;
use crate::scope::{Scope, fold};
use crate::{BindContext, Binder};
use grammar::ast::{self, Ident, Statement};
use plan::expr::{Expr, ExprKind};
use plan::logical::LogicalPlan;
use plan::{Access, BoundStatement, Command, OutputColumn};
use std::sync::Arc;
use types::{Oid, RowType, SqlError, SqlResult, SqlType, oid};

/// The variables that a statement may name.
pub trait Variables: Send + Sync {
    /// What names begin with: `x`, `record.field`, `label.x`, `$1`. An error is about a variable that
    /// has no such field; it counts only where the names are no column either.
    fn find(&self, names: &[String]) -> SqlResult<Option<Variable>>;

    /// What counts where a name is a variable and a column; `None`: it is ambiguous.
    fn prefers_variables(&self) -> Option<bool>;
}

/// A variable, or a field of one.
#[derive(Clone)]
pub struct Variable {
    /// The parameter that brings its value.
    pub parameter: usize,
    pub ty: SqlType,
    /// The fields of a record.
    pub row_type: Option<Arc<RowType>>,
    /// How many of the names it takes; fields are left.
    pub names: usize,
    /// 0 leaves it that of its type, or of its column.
    pub collation: Oid,
    /// For a record: the same for each of its fields. Mostly empty.
    pub field_collations: Vec<Oid>,
    /// For a field: the type of its row, and its place there.
    pub field_of: Option<(Oid, usize)>,
}

/// Binds a statement in which variables may stand.
pub fn bind_in_code(
    statement: &Statement,
    variables: &dyn Variables,
    context: &BindContext<'_>,
) -> SqlResult<BoundStatement> {
    let mut binder = Binder::new(context);
    binder.variables = Some(variables);
    binder.statement(statement)
}

/// Binds the value of a variable after `target[…].field = value`: the whole of it, with another part.
/// `target` begins with its name; `value` is a query with one column.
pub fn bind_part(
    names: &[String],
    steps: &[ast::AccessExpr],
    value: &Statement,
    variables: &dyn Variables,
    context: &BindContext<'_>,
) -> SqlResult<BoundStatement> {
    let mut binder = Binder::new(context);
    binder.variables = Some(variables);
    let Assignment { rel: below, value, mut accesses, mut functions } =
        binder.assigned_value(value)?;

    // The other parts of the variable keep their values.
    let Some(before) = binder.variables.map(|all| all.find(names)).transpose()?.flatten() else {
        return Err(SqlError::internal("the target of an assignment is no variable"));
    };
    let before = binder.use_variable(before);

    let name = Ident::new(names.join("."));
    binder.facts.assigns_variable = true;
    let whole = binder.in_level(Clause::Select, |b| {
        b.with_part(before, steps, value, &name, &Scope::default())
    })?;

    let ty = whole.ty;
    let column = binder.new_column("value", ty);
    let mut rel = LogicalPlan::Project { input: Box::new(below), exprs: vec![(column, whole)] };
    binder.finish_plan(&mut rel)?;
    let meta = OutputColumn::computed("value".to_owned(), ty);

    // Expressions in the target, such as subscripts, may need privileges too.
    let (more, called) = binder.accesses.get_mut().take();
    accesses.extend(more);
    functions.extend(called);

    Ok(BoundStatement {
        is_cursor: false,
        options: None,
        rel,
        output: vec![(column, meta)],
        params: std::mem::take(&mut binder.params),
        command: Command::Select,
        columns: std::mem::take(&mut binder.columns),
        explain: None,
        accesses,
        functions,
    })
}

/// A value with the rows that it stands over, and what it needs privileges for.
struct Assignment {
    rel: LogicalPlan,
    value: Expr,
    accesses: Vec<Access>,
    functions: Vec<Oid>,
}

impl Binder<'_> {
    /// The value of a query with one column, and the rows that it stands over. A plain value keeps its
    /// type open, as a literal has it.
    fn assigned_value(&mut self, value: &Statement) -> SqlResult<Assignment> {
        if let Statement::Query(query) = value
            && let Some(plain) = only_value(query)
            && let Some(value) = self.plain_value(plain)?
        {
            let (accesses, functions) = (Vec::new(), Vec::new());
            return Ok(Assignment { rel: LogicalPlan::Unit, value, accesses, functions });
        }

        // Any other value is the column of a query.
        let mut bound = self.statement(value)?;
        let [(column, meta)] = bound.output.as_slice() else {
            let message = format!("assignment source returned {} columns", bound.output.len());
            return Err(syntax_error(message));
        };

        let value = Expr::column(*column, meta.ty);

        // The value reads a column of the query, which the binder has to know further on.
        self.columns = std::mem::take(&mut bound.columns);
        self.params = std::mem::take(&mut bound.params);
        let BoundStatement { rel, accesses, functions, .. } = bound;
        Ok(Assignment { rel, value, accesses, functions })
    }

    /// A variable that names stand for, with the fields behind it.
    pub(crate) fn variable(&mut self, idents: &[Ident]) -> SqlResult<Option<Expr>> {
        let Some(variables) = self.variables else { return Ok(None) };
        let names: Vec<String> = idents.iter().map(fold).collect();
        let Some(found) = variables.find(&names)? else { return Ok(None) };

        // In `r.a.b`, fields follow the name of the variable.
        let fields = &idents[found.names..];
        if names.last().is_some_and(|name| name != "xmax") {
            self.note_xmin_param(found.parameter, found.ty);
        }
        let mut value = self.use_variable(found);
        for field in fields {
            value = self.field(value, field)?;
        }
        Ok(Some(value))
    }

    fn use_variable(&mut self, found: Variable) -> Expr {
        let ty = match found.row_type {
            Some(row_type) if found.ty.oid == oid::RECORD => {
                self.record_type(RowType::clone(&row_type))
            }
            _ => found.ty,
        };
        self.param(found.parameter);
        self.params[found.parameter] = found.ty;

        let of_column = found.field_of.and_then(|(row, at)| self.field_collation(row, at));
        self.collate_param(found.parameter, ty, of_column.unwrap_or(found.collation));
        self.collate_param_fields(found.parameter, found.field_collations);
        Expr::new(ExprKind::Param(found.parameter), ty)
    }

    /// A column, or the variable of the same name if the code says that it counts.
    pub(crate) fn or_variable(&mut self, column: Expr, idents: &[Ident]) -> SqlResult<Expr> {
        let prefers = self.variables.map(|variables| variables.prefers_variables());
        if matches!(prefers, None | Some(Some(false))) {
            return Ok(column);
        }
        // A variable without such a field is not what is meant.
        let Ok(Some(variable)) = self.variable(idents) else { return Ok(column) };
        if prefers == Some(Some(true)) {
            return Ok(variable);
        }
        let name = idents.iter().map(fold).collect::<Vec<_>>().join(".");
        Err(self
            .place(ambiguous_column(&name), idents[0].span)
            .with_detail("It could refer to either a PL/pgSQL variable or a table column."))
    }
}
