//! What stands behind the type in a column definition.

use super::ColumnPlan;
use super::beside::beside_column;
use crate::ddl::Ddl;
use crate::ddl::collation::collation_of;
use crate::ddl::messages::needs_integer_type;
use crate::ddl::place::placed;
use crate::ddl::type_kinds::is_integer_type;
use catalog::Identity;
use sqlparser::ast::{ColumnOption, Expr, GeneratedAs, SequenceOptions};
use types::{SqlError, SqlResult, sqlstate};

impl Ddl<'_> {
    pub(super) fn column_option(
        &mut self,
        table: &str,
        plan: &mut ColumnPlan,
        constraint_name: Option<&sqlparser::ast::Ident>,
        option: &ColumnOption,
    ) -> SqlResult<()> {
        match option {
            ColumnOption::Null => {}
            ColumnOption::NotNull => plan.column.is_not_null = true,
            ColumnOption::Default(expr) => {
                self.default_option(table, plan, expr)?;
            }
            ColumnOption::Generated { generated_as, sequence_options, generation_expr, .. } => {
                self.check_generated_once(table, plan, generation_expr.is_some())?;
                self.generated(plan, generated_as, sequence_options, generation_expr.as_ref())?;
            }
            ColumnOption::Collation(name) => {
                plan.column.collation = collation_of(name, plan.column.ty)?;
            }
            // All texts are in UTF-8.
            ColumnOption::CharacterSet(_) => {}
            ColumnOption::Comment(text) => plan.column.comment = Some(text.clone()),
            other => plan.constraints.push(beside_column(plan, constraint_name, other)?),
        }
        Ok(())
    }

    /// DEFAULT, with the collation that may stand behind it.
    fn default_option(&self, table: &str, plan: &mut ColumnPlan, expr: &Expr) -> SqlResult<()> {
        if plan.has_default() {
            let error = column_error("multiple default values specified", table, plan);
            // SERIAL's own default stands nowhere.
            return Err(placed(error, self.sql, |p| p.word(plan.span, "DEFAULT", 1)));
        }
        // What follows the default is the column's collation.
        plan.default = Some(match expr {
            Expr::Collate { expr, collation } => {
                plan.column.collation = collation_of(collation, plan.column.ty)?;
                (**expr).clone()
            }
            other => other.clone(),
        });
        Ok(())
    }

    /// A column is an identity once, and generated once. `has_expr`: this clause has an expression.
    fn check_generated_once(
        &self,
        table: &str,
        plan: &ColumnPlan,
        has_expr: bool,
    ) -> SqlResult<()> {
        let again = match has_expr {
            true if plan.generated.is_some() => Some("multiple generation clauses specified"),
            false if plan.column.identity.is_some() => Some("multiple identity specifications"),
            _ => None,
        };
        if let Some(again) = again {
            let error = column_error(again, table, plan);
            return Err(placed(error, self.sql, |p| p.word(plan.span, "GENERATED", 1)));
        }
        Ok(())
    }

    /// The values of a column come from a default, an identity's sequence or an expression.
    pub(super) fn check_one_source(
        &self,
        table: &str,
        plan: &ColumnPlan,
        option: &ColumnOption,
    ) -> SqlResult<()> {
        let is_identity = plan.column.identity.is_some();
        let sources = match (plan.has_default(), is_identity, plan.generated.is_some()) {
            (true, true, _) => "both default and identity specified",
            (true, _, true) => "both default and generation expression specified",
            (_, true, true) => "both identity and generation expression specified",
            _ => return Ok(()),
        };

        // The place is that of the last option, which has brought the second source.
        let word = if matches!(option, ColumnOption::Default(_)) { "DEFAULT" } else { "GENERATED" };
        let error = column_error(sources, table, plan);
        Err(placed(error, self.sql, |places| places.word(plan.span, word, 0)))
    }

    fn generated(
        &self,
        plan: &mut ColumnPlan,
        generated_as: &GeneratedAs,
        options: &Option<Vec<SequenceOptions>>,
        expr: Option<&sqlparser::ast::Expr>,
    ) -> SqlResult<()> {
        if let Some(expr) = expr {
            // Until its text is known, the column is marked as generated.
            plan.column.generated = Some(expr.to_string());
            plan.generated = Some(expr.clone());
            return Ok(());
        }

        if !is_integer_type(plan.column.ty.oid) {
            return Err(needs_integer_type("identity column"));
        }

        plan.column.identity = Some(match generated_as {
            GeneratedAs::Always => Identity::Always,
            GeneratedAs::ByDefault | GeneratedAs::ExpStored => Identity::ByDefault,
        });

        // The sequence gives a value to each row.
        plan.column.is_not_null = true;
        plan.sequence = Some(options.clone().unwrap_or_default());
        Ok(())
    }
}

/// What a definition says of a column that does not go together.
fn column_error(what: &str, table: &str, plan: &ColumnPlan) -> SqlError {
    let name = &plan.column.name;
    let message = format!("{what} for column \"{name}\" of table \"{table}\"");
    SqlError::new(sqlstate::SYNTAX_ERROR, message)
}
