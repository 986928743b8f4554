//! The FROM clause: its items, and the names that they have.

use super::join::cross;
use super::relation::too_many_names;
use crate::Binder;
use crate::scope::{Item, Scope, ScopeColumn, fold};
use crate::suggest::with_hidden;
use crate::syntax::{alias_columns, aliased};
use grammar::ast::{self, TableFactor};
use plan::OutputColumn;
use plan::expr::{ColId, Expr};
use plan::logical::LogicalPlan;
use types::{SqlError, SqlResult, sqlstate};

impl Binder<'_> {
    /// Binds a FROM list. Items end up in `scope`.
    pub fn from(
        &mut self,
        from: &[ast::TableWithJoins],
        scope: &mut Scope<'_>,
    ) -> SqlResult<LogicalPlan> {
        let mut rel = LogicalPlan::Unit;
        for item in from {
            // The items before this one are in scope already, so LATERAL may use them.
            let (right, items) = self.table_with_joins(item, scope)?;
            self.check_aliases(&scope.items, &items)?;
            rel = match rel {
                LogicalPlan::Unit => right,
                left => cross(left, right),
            };
            scope.items.extend(items);
        }
        Ok(rel)
    }

    /// Two table references of a query need names of their own.
    pub(crate) fn check_aliases(&self, known: &[Item], new: &[Item]) -> SqlResult<()> {
        // Columns that JOIN USING has merged stand in an item without a name.
        let mut named = new.iter().filter(|item| !item.name.is_empty());
        let twice = named.find(|item| known.iter().any(|other| clashes(other, item)));
        let Some(Item { name, .. }) = twice else { return Ok(()) };
        let message = format!("table name \"{name}\" specified more than once");
        Err(SqlError::new(sqlstate::DUPLICATE_ALIAS, message))
    }

    pub fn table_with_joins(
        &mut self,
        item: &ast::TableWithJoins,
        scope: &Scope<'_>,
    ) -> SqlResult<(LogicalPlan, Vec<Item>)> {
        let (mut rel, mut items) = self.table_factor(&item.relation, scope)?;
        for join in &item.joins {
            // A lateral item may use what stands to the left of it in the join.
            let mut visible = scope.clone();
            visible.items.extend(items.iter().cloned());
            let (right, right_items) = self.table_factor(&join.relation, &visible)?;
            self.check_aliases(&items, &right_items)?;
            (rel, items) = self.join((rel, items), (right, right_items), join, scope)?;
        }
        Ok((rel, items))
    }

    fn table_factor(
        &mut self,
        factor: &TableFactor,
        scope: &Scope<'_>,
    ) -> SqlResult<(LogicalPlan, Vec<Item>)> {
        let unlockable = match factor {
            TableFactor::Function(_) => Some("a function"),
            TableFactor::XmlTable(_) | TableFactor::JsonTable(_) => Some("a table function"),
            TableFactor::NestedJoin { alias: Some(_), .. } => Some("a join"),
            _ => None,
        };
        let (rel, mut items) = match factor {
            TableFactor::Table { table, sample } => {
                self.relation_item(table, sample.as_deref(), scope)
            }
            TableFactor::Function(functions) => self.function_table(functions, scope),
            TableFactor::XmlTable(table) => self.function_table(&table.to_call(), scope),
            TableFactor::JsonTable(table) => self.json_table(table, scope),

            TableFactor::Derived { lateral, subquery, alias } => {
                self.derived_table(*lateral, subquery, alias.as_ref(), scope)
            }
            TableFactor::NestedJoin { table_with_joins, alias } => {
                plan::walk::deep(|| self.nested_join(table_with_joins, alias.as_ref(), scope))
            }
        }?;
        if unlockable.is_some() {
            items.iter_mut().for_each(|item| item.unlockable = unlockable);
        }
        Ok((rel, items))
    }

    /// A relation by name, or some of its rows.
    fn relation_item(
        &mut self,
        table: &ast::TableRef,
        sample: Option<&ast::Sample>,
        scope: &Scope<'_>,
    ) -> SqlResult<(LogicalPlan, Vec<Item>)> {
        // `FROM ONLY t` leaves out the tables that inherit from t.
        let (mut rel, item) = self.named_relation(&table.name, table.alias.as_ref(), table.only)?;
        if let Some(sample) = sample {
            rel = self.sampled(rel, &item, sample, scope)?;
        }
        Ok((rel, vec![item]))
    }

    /// `(a JOIN b …)`, with or without an alias.
    fn nested_join(
        &mut self,
        joined: &ast::TableWithJoins,
        alias: Option<&ast::TableAlias>,
        scope: &Scope<'_>,
    ) -> SqlResult<(LogicalPlan, Vec<Item>)> {
        let (rel, items) = self.table_with_joins(joined, scope)?;
        let Some(alias) = alias else { return Ok((rel, items)) };
        let item = self.renamed_join(items, alias)?;
        self.record_join_alias(alias, &item);
        Ok((rel, vec![item]))
    }

    /// `(a JOIN b …) AS alias`: one item with all columns.
    fn renamed_join(&self, mut items: Vec<Item>, alias: &ast::TableAlias) -> SqlResult<Item> {
        // The alias hides the names of the joined tables.
        let count = items.iter().flat_map(|item| item.star_columns(false)).count();
        if count < alias.columns.len() && self.bindings.is_none() {
            let (name, wanted) = (fold(&alias.name), alias.columns.len());
            let message = format!(
                "join expression \"{name}\" has {count} columns available but \
                 {wanted} columns specified"
            );
            return Err(self.error_at(
                alias.name.span,
                sqlstate::INVALID_COLUMN_REFERENCE,
                message,
            ));
        }

        let mut aliases = alias.columns.iter();
        for item in &mut items {
            if !item.name.is_empty() {
                self.apply_aliases(&mut item.columns, &mut aliases);
                continue;
            }

            // The columns of USING have left their places beside dropped ones.
            let shown = item.columns.iter_mut().filter(|column| !column.merged);
            shown.zip(&mut aliases).for_each(|(column, new)| column.name = fold(&new.name));
        }
        let columns = items.into_iter().flat_map(|i| i.columns).filter(|c| !c.merged).collect();
        Ok(Item::new(fold(&alias.name), columns))
    }

    fn derived_table(
        &mut self,
        lateral: bool,
        subquery: &ast::Query,
        alias: Option<&ast::TableAlias>,
        scope: &Scope<'_>,
    ) -> SqlResult<(LogicalPlan, Vec<Item>)> {
        // Without LATERAL, the subquery sees the queries around it, but no other item of this FROM.
        let rows = scope.items.iter().filter(|item| is_row_of_rule(item)).cloned().collect();
        let rows = Scope { items: rows, ..*scope };
        let inner = match (lateral, rows.items.is_empty()) {
            (true, _) => Scope::inside(scope),
            (false, true) => Scope { items: Vec::new(), ..*scope },
            // In a rule it sees the rows that the rule is about.
            (false, false) => Scope::inside(&rows),
        };
        let bound = self.query(subquery, &inner);
        let bound = bound.map_err(|error| with_hidden(error, &scope.items))?;
        let name = alias.map(|alias| fold(&alias.name)).unwrap_or_default();
        let item = output_item(&name, alias_columns(alias), &bound.output)?;
        self.record_derived(lateral, alias, &item);
        Ok((bound.rel, vec![item]))
    }
}

/// The columns of a subquery under an alias, which may name them.
fn output_item(
    name: &str,
    aliases: &[ast::TableAliasColumnDef],
    output: &[(ColId, OutputColumn)],
) -> SqlResult<Item> {
    // For example `FROM (SELECT 1) AS t (a, b)`.
    if aliases.len() > output.len() {
        return Err(too_many_names(name, output.len(), aliases.len()));
    }

    // Aliases may name only the first columns.
    let columns = output
        .iter()
        .enumerate()
        .map(|(i, (id, column))| {
            ScopeColumn::new(aliased(aliases, i, &column.name), *id, column.ty)
        })
        .collect();

    Ok(Item::new(name.to_owned(), columns))
}

/// `old` and `new` of a rule.
fn is_row_of_rule(item: &Item) -> bool {
    item.qualified_only && item.table.is_none() && matches!(item.name.as_str(), "old" | "new")
}

/// Whether a name could mean both table references.
fn clashes(a: &Item, b: &Item) -> bool {
    // Tables of one name in different schemas are told apart: `FROM a.t, b.t`.
    a.name == b.name && (a.schema == b.schema || a.schema.is_none() || b.schema.is_none())
}

/// The input's columns and computed ones.
pub(crate) fn with_columns(input: LogicalPlan, computed: Vec<(ColId, Expr)>) -> LogicalPlan {
    LogicalPlan::Extend { input: Box::new(input), exprs: computed }
}
