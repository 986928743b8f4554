//! EXCLUDE constraints.

use super::alter::shown_values;
use super::constraints::{IndexPlan, column_names, include_columns, named_in_key};
use super::index::method_lacks;
use super::table_facts::joined_names;
use super::{Ddl, storage_options};
use binder::Stored;
use catalog::{ColumnId, Index, IndexMethod, Table};
use grammar::ast::{Deferral, ExcludeConstraint, Expr, IndexElement};
use plan::UserOperator;
use sql::common::names::fold;
use sql::execute::violations::{conflicting_rows, overlapping_neighbours};
use sql::resolve::operator_class::named_method;
use sql::transaction::exclusion;
use std::collections::BTreeSet;
use std::sync::Arc;
use types::{Datum, Oid, SqlError, SqlResult, SqlType, oid, sqlstate};

/// Operators that hold for a pair of values in both orders.
const COMMUTATIVE: [&str; 5] = ["=", "<>", "&&", "-|-", "~="];

impl Ddl<'_> {
    /// Adds the constraint to the descriptor; checks no rows.
    pub(super) async fn add_exclusion(
        &mut self,
        table: &mut Table,
        constraint: &ExcludeConstraint,
        taken: &mut BTreeSet<String>,
    ) -> SqlResult<()> {
        let method = exclusion_method(constraint)?;
        self.check_index_tablespace(table, constraint.tablespace.as_ref())?;

        let keys = exclusion_keys(table, constraint)?;

        let (columns, classes) = self.index_columns(table, &keys, method)?;
        let (exclusion, exclusion_operators) =
            self.exclusion_operators(table, constraint, &columns, method)?;

        // `EXCLUDE … WHERE (is_active)`: other rows conflict with none.
        let predicate = self.stored_predicate(table, constraint.predicate.as_ref())?;

        // Without a name, the constraint is called after its columns: `t_during_excl`.
        let include = include_columns(table, &constraint.include)?;
        let names = column_names(table, &columns, &include);
        let Deferral { is_deferrable, initially_deferred } = constraint.deferral;
        let mut options = Vec::new();
        storage_options::set_of_index(&mut options, &constraint.options, method)?;
        let plan = IndexPlan {
            name: self.index_name(table, constraint.name.as_ref(), &names, "excl", taken)?,
            columns,
            include,
            is_constraint: true,
            predicate,
            method,
            classes,
            class_options: self.class_options(&keys, method)?,
            is_deferrable,
            initially_deferred,
            exclusion,
            exclusion_operators,
            options,
            ..IndexPlan::default()
        };
        self.add_index(table, plan).await.map(|_| ())
    }

    /// `EXCLUDE USING gist (room WITH =, during WITH &&)` has an operator for each column.
    fn exclusion_operators(
        &mut self,
        table: &Table,
        constraint: &ExcludeConstraint,
        columns: &[catalog::IndexColumn],
        method: IndexMethod,
    ) -> SqlResult<(Vec<String>, Vec<Oid>)> {
        let (mut exclusion, mut meanings) = (Vec::new(), Vec::new());
        for ((element, operator), column) in constraint.elements.iter().zip(columns) {
            let ty = table.column(column.column).map_or(SqlType::TEXT, |column| column.ty);

            let schema = operator.0.iter().nth_back(1).map(fold);
            let operator = match operator.last().value.as_str() {
                "!=" => "<>",
                symbol => symbol,
            };
            let own = exclusion::resolve(&self.view(), table, schema.as_deref(), operator, ty.oid);
            self.check_operator(table, method, (&element.expr, ty), (operator, own))?;
            exclusion.push(operator.to_owned());
            meanings.push(own.map_or(0, |own| own.oid));
        }
        Ok((exclusion, meanings))
    }

    /// The operator is there for the type, and an index of this method could answer it.
    pub(super) fn check_operator(
        &mut self,
        table: &Table,
        method: IndexMethod,
        (element, ty): (&Expr, SqlType),
        (operator, own): (&str, Option<UserOperator>),
    ) -> SqlResult<()> {
        let shown = types::format_type(ty.oid, -1);
        // The operator is looked up as in an expression that compares the element with itself.
        let named = exclusion::operator(&self.view(), operator, ty.oid, own);
        let pair = grammar::parse_expression(&format!("({element}) {named} ({element})"))?;
        self.check_expression(&pair, Some(table), Stored::Check, SqlType::BOOL)?;

        let shown = format!("{operator}({shown},{shown})");
        if !COMMUTATIVE.contains(&operator) {
            return Err(not_commutative(&shown));
        }

        // These methods can search for equal keys only.
        if matches!(method, IndexMethod::Btree | IndexMethod::Hash) && operator != "=" {
            return Err(not_in_family(&shown, &operator_family(ty.oid)));
        }
        Ok(())
    }
}

fn exclusion_keys(table: &Table, constraint: &ExcludeConstraint) -> SqlResult<Vec<IndexElement>> {
    let keys: Vec<IndexElement> =
        constraint.elements.iter().map(|(element, _)| element.clone()).collect();
    // PostgreSQL's error for a missing column is that of keys here, not that of expressions.
    for key in &keys {
        if let Expr::Identifier(name) = &key.expr {
            named_in_key(table, name)?;
        }
    }
    Ok(keys)
}

/// The access method of the constraint's index.
fn exclusion_method(constraint: &ExcludeConstraint) -> SqlResult<IndexMethod> {
    let method = match &constraint.method {
        Some(name) => named_method(&fold(name))?,
        None => IndexMethod::Btree,
    };

    // Indexes of these methods cannot look for single rows.
    if !method.is_stored() && !method.is_tree() {
        return Err(method_lacks(method, "exclusion constraints"));
    }
    Ok(method)
}

/// The operator family that compares values of a type.
fn operator_family(ty: Oid) -> String {
    match ty {
        oid::INT2 | oid::INT4 | oid::INT8 => "integer_ops".to_owned(),
        oid::FLOAT4 | oid::FLOAT8 => "float_ops".to_owned(),
        oid::DATE | oid::TIMESTAMP | oid::TIMESTAMPTZ => "datetime_ops".to_owned(),
        _ => format!("{}_ops", types::sql_name(ty)),
    }
}

fn not_commutative(operator: &str) -> SqlError {
    SqlError::new(sqlstate::WRONG_OBJECT_TYPE, format!("operator {operator} is not commutative"))
        .with_detail("Only commutative operators can be used in exclusion constraints.")
}

fn not_in_family(operator: &str, family: &str) -> SqlError {
    let message = format!("operator {operator} is not a member of operator family \"{family}\"");
    SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message).with_detail(
        "The exclusion operator must be related to the index operator class for the constraint.",
    )
}

// EXCLUDE constraints of a table with rows: no two of these may conflict.

impl Ddl<'_> {
    /// ALTER TABLE … ADD EXCLUDE: the index, then the rows that are there.
    pub(super) async fn exclude_rows(&mut self, old: &Arc<Table>, table: Table) -> SqlResult<()> {
        let Some(index) = table.indexes.last().cloned() else { return Ok(()) };

        // An index on an expression adds a hidden column.
        if table.columns.len() > old.columns.len() {
            let before = self.lend_to(old.owner);
            let computed = self.compute_columns(old, table).await;
            self.take_back(&before);
            computed?;
        } else {
            let new = self.replace_table(old, table).await?;
            self.build_index(&new, index.id).await?;
        }

        // The query below needs the columns that the table has since the change.
        let table = self.lock_table(old.oid).await?;
        self.forbid_conflicts(&table, &index).await
    }

    /// Fails if the constraint forbids a pair of the rows.
    pub(super) async fn forbid_conflicts(&mut self, table: &Table, index: &Index) -> SqlResult<()> {
        if table.is_partitioned() {
            return Ok(());
        }
        self.validate_periods(table, index).await?;

        // The query computes the keys and the predicate, which is a part of building the index.
        let before = self.lend_to(table.owner);
        let checked = self.find_conflict(table, index).await;
        self.take_back(&before);
        checked
    }

    async fn find_conflict(&mut self, table: &Table, index: &Index) -> SqlResult<()> {
        // One sort mostly shows that there is none, and spares a search for each row.
        if let Some(sql) = overlapping_neighbours(&self.view(), table, index)
            && self.first_latest_row(&[table.oid], &(sql + " LIMIT 1")).await?.is_none()
        {
            return Ok(());
        }

        let sql = conflicting_rows(&self.view(), table, index) + " LIMIT 1";
        let shows_keys = self.view().shows_keys(table, index);
        let violation = |row: &[Datum]| match shows_keys {
            true => rows_in_conflict(table, index, row),
            false => rows_in_conflict(table, index, row).with_detail("Key conflicts exist."),
        };
        self.expect_no_rows(&[table.oid], &sql, violation).await
    }
}

/// The error for two rows of which the constraint excludes one. `row`: the key of each.
fn rows_in_conflict(table: &Table, index: &Index, row: &[Datum]) -> SqlError {
    let columns: Vec<ColumnId> = index.columns.iter().map(|key| key.column).collect();
    let columns = joined_names(table, &columns, ", ");

    // The query returns the values of one row, then those of the other.
    let (one, other) = row.split_at(row.len() / 2);
    let message = format!("could not create exclusion constraint \"{}\"", index.name);
    SqlError::new(sqlstate::EXCLUSION_VIOLATION, message)
        .with_detail(format!(
            "Key ({columns})=({}) conflicts with key ({columns})=({}).",
            shown_values(one),
            shown_values(other)
        ))
        .with_constraint(&index.name)
}
