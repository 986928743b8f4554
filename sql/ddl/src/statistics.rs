//! CREATE, ALTER and DROP STATISTICS.

use super::alter_column::needs_column;
use super::columns::SYSTEM_COLUMNS;
use super::names::free_name;
use super::rename::missing_column;
use super::schema::{existing_schema, temporary_schema_oid};
use super::{Ddl, is_missing};
use binder::Stored;
use catalog::acl::right;
use catalog::{ColumnId, NameKind, Oid, StatisticsExpression, StatisticsObject, Table};
use grammar::ast::{Expr, Ident, ObjectName};
use grammar::utility::{CreateStatistics, StatisticsChange};
use plan::CatalogView;
use sql::access::not_owner;
use sql::common::missing::no_object;
use sql::common::names::fold;
use std::sync::Arc;
use types::{SqlError, SqlResult, SqlType, sqlstate};

impl Ddl<'_> {
    pub(super) async fn create_statistics(&mut self, create: &CreateStatistics) -> SqlResult<()> {
        let mut given = None;
        if let Some(name) = &create.name {
            let (schema, name) = self.schema_for(name, false).await?;
            if self.has_statistics(schema.oid, &name, create.if_not_exists)? {
                return Ok(());
            }
            given = Some((schema.oid, name));
        }

        let Some(relation) = &create.table else {
            let message = "CREATE STATISTICS only supports relation names in the FROM clause";
            return Err(SqlError::not_supported(message));
        };
        let found = self.find_owned_stored(relation)?;
        let old = self.lock_table(found.oid).await?;
        let (columns, expressions) = self.statistics_parts(&old, &create.elements)?;

        let kinds = kinds_of(&create.kinds, &columns, &expressions)?;
        let (schema, name) = match given {
            Some(given) => given,
            None => (old.schema, self.chosen_statistics_name(&old, &create.elements)?),
        };
        let oid = self.new_oid().await?;
        let mut table = (*old).clone();
        let object = StatisticsObject {
            oid,
            schema,
            name,
            columns,
            expressions,
            kinds,
            owner: self.view().role,
            ..Default::default()
        };
        table.statistics.push(object);
        self.replace_table(&old, table).await.map(|_| ())
    }

    /// Drops what is known of columns whose values were replaced.
    pub(super) fn forget_statistics(&mut self, table: Oid, columns: &[ColumnId]) {
        let view = self.view();
        let Some(described) = view.catalog.table(table) else { return };
        let reads_them = |joint: &catalog::JointStatistics| {
            let mut objects = described.statistics.iter().filter(|own| own.oid == joint.object);
            objects.any(|object| columns.iter().any(|id| needs_column(described, object, *id)))
        };
        let is_stale = |known: &catalog::Statistics| {
            columns.iter().any(|id| known.column(*id).is_some())
                || known.joint.iter().any(reads_them)
        };
        let Some(known) = view.statistics_of(table).filter(|known| is_stale(known)) else {
            return;
        };

        let mut kept = (*known).clone();
        kept.columns.retain(|own| !columns.contains(&own.column));
        kept.joint.retain(|own| !reads_them(own));
        kept.restored.retain(|own| own.column.is_none_or(|id| !columns.contains(&id)));
        catalog::statistics::put(&mut self.tx.txn, &mut self.tx.changes, table, kept);
        self.tx.changed();
    }

    /// For example `t_a_expr_stat`, in the schema of the table.
    fn chosen_statistics_name(&mut self, table: &Table, elements: &[Expr]) -> SqlResult<String> {
        let view = self.view();
        view.need_of(table.schema, right::CREATE)?;

        let name = |element: &Expr| {
            if let Expr::Identifier(name) = element { fold(name) } else { "expr".to_owned() }
        };
        let names = elements.iter().map(name).collect::<Vec<_>>().join("_");
        Ok(free_name((&table.name, &names, "stat"), |name| {
            view.catalog.named(NameKind::Statistics, table.schema, name).is_some()
        }))
    }

    /// True, with a notice, for an object that is there and that the statement names with IF NOT EXISTS.
    fn has_statistics(&mut self, schema: Oid, name: &str, if_not_exists: bool) -> SqlResult<bool> {
        if self.view().catalog.named(NameKind::Statistics, schema, name).is_some() {
            let message = format!("statistics object \"{name}\" already exists");
            if if_not_exists {
                self.skip(&message);
                return Ok(true);
            }
            return Err(SqlError::new(sqlstate::DUPLICATE_OBJECT, message));
        }
        Ok(false)
    }

    pub(super) async fn drop_statistics(
        &mut self,
        names: &[ObjectName],
        if_exists: bool,
    ) -> SqlResult<()> {
        for name in names {
            let (found, object) = match self.table_with_statistics(name) {
                Ok(found) => found,
                Err(error) if if_exists && is_missing(&error) => {
                    self.skip(&error.message);
                    continue;
                }
                Err(error) => return Err(error),
            };

            // The owner of the schema may drop what is in it, too.
            let view = self.view();
            let schema = view.catalog.schema(self.statistics_object(found, object)?.schema);
            if !schema.is_some_and(|schema| view.current().has(schema.owner)) {
                self.need_statistics_owner(found, object)?;
            }

            self.remove_statistics(found, object).await?;
        }

        Ok(())
    }

    /// A statistics object is a part of its table's descriptor.
    pub(super) async fn remove_statistics(&mut self, table: Oid, object: Oid) -> SqlResult<()> {
        let old = self.lock_table(table).await?;
        let mut table: Table = (*old).clone();
        table.statistics.retain(|known| known.oid != object);
        self.replace_table(&old, table).await.map(|_| ())
    }

    pub(super) async fn comment_on_statistics(
        &mut self,
        name: &ObjectName,
        text: Option<String>,
    ) -> SqlResult<()> {
        let (found, object) = self.table_with_statistics(name)?;
        self.need_statistics_owner(found, object)?;
        let old = self.lock_table(found).await?;
        let mut table: Table = (*old).clone();
        for known in table.statistics.iter_mut().filter(|known| known.oid == object) {
            known.comment.clone_from(&text);
        }
        self.replace_table(&old, table).await.map(|_| ())
    }
}

// ALTER STATISTICS.

impl Ddl<'_> {
    pub(super) async fn alter_statistics(
        &mut self,
        name: &ObjectName,
        if_exists: bool,
        change: &StatisticsChange,
    ) -> SqlResult<()> {
        let (found, object) = match self.table_with_statistics(name) {
            Ok(found) => found,
            Err(error) if if_exists && is_missing(&error) => {
                // Other than DROP, ALTER does not say which part of the name is missing.
                self.skip(&format!("statistics object \"{name}\" does not exist"));
                return Ok(());
            }
            Err(error) => return Err(error),
        };
        self.need_statistics_owner(found, object)?;
        let old = self.lock_table(found).await?;
        let mut table: Table = (*old).clone();
        let Some(object) = table.statistics.iter_mut().find(|known| known.oid == object) else {
            return Err(SqlError::internal("a statistics object without its table"));
        };

        self.change_object(object, change)?;
        self.replace_table(&old, table).await.map(|_| ())
    }

    /// Changes a statistics object; its table is written by the caller.
    fn change_object(
        &mut self,
        object: &mut StatisticsObject,
        change: &StatisticsChange,
    ) -> SqlResult<()> {
        match change {
            StatisticsChange::Owner(to) => {
                let to = self.role_named(to)?;
                if object.owner != to.oid {
                    // A role can give the object only to roles that it is a member of.
                    self.view().need_membership(to.oid)?;
                    self.check_may_create_in(object.schema, &to)?;
                }
                object.owner = to.oid;
            }
            StatisticsChange::Target(target) => {
                // -1 stands for the default target.
                object.target = Some(self.target(*target)?).filter(|target| *target >= 0);
            }
            StatisticsChange::Rename(to) => {
                self.view().need_of(object.schema, right::CREATE)?;
                object.name = fold(to);
                self.check_statistics_are_new(object.schema, &object.name)?;
            }
            StatisticsChange::Schema(to) => {
                let schema = self.new_schema_of(object.schema, &fold(to))?;
                if schema != object.schema {
                    self.check_statistics_are_new(schema, &object.name)?;
                }
                object.schema = schema;
            }
        }
        Ok(())
    }

    fn check_statistics_are_new(&mut self, schema: Oid, name: &str) -> SqlResult<()> {
        let view = self.view();
        if view.catalog.named(NameKind::Statistics, schema, name).is_none() {
            return Ok(());
        }
        let schema = view.catalog.schema(schema).map_or("", |schema| &schema.name);
        let message = format!("statistics object \"{name}\" already exists in schema \"{schema}\"");
        Err(SqlError::new(sqlstate::DUPLICATE_OBJECT, message))
    }
}

// Existing statistics objects and their owners.

impl Ddl<'_> {
    /// A statistics object has an owner of its own.
    fn need_statistics_owner(&mut self, table: Oid, object: Oid) -> SqlResult<()> {
        let view = self.view();
        let object = self.statistics_object(table, object)?;
        match view.is_superuser || view.current().has(object.owner) {
            true => Ok(()),
            false => Err(not_owner("statistics object", &object.name)),
        }
    }

    fn statistics_object(&mut self, table: Oid, object: Oid) -> SqlResult<StatisticsObject> {
        let view = self.view();
        let mut objects = view.catalog.table(table).into_iter().flat_map(|table| &table.statistics);
        let found = objects.find(|known| known.oid == object).cloned();
        found.ok_or_else(|| SqlError::internal("a statistics object without its table"))
    }

    /// The table that a statistics object is a part of, and the object.
    fn table_with_statistics(&mut self, name: &ObjectName) -> SqlResult<(Oid, Oid)> {
        let (schema, plain) = self.qualified(name)?;
        let view = self.view();
        let schemas: Vec<Oid> = match &schema {
            Some(schema) => {
                let found = existing_schema(&view, schema)?;
                view.check_schema(schema)?;
                vec![found.oid]
            }
            // Plain names are not looked for among temporary objects.
            None => {
                let temporary = temporary_schema_oid(&view);
                view.path.iter().copied().filter(|schema| Some(*schema) != temporary).collect()
            }
        };

        // The table may have objects of this name in other schemas as well.
        let named = |schema| {
            let table = view.catalog.named(NameKind::Statistics, schema, &plain)?;
            let mut objects = view.catalog.table(table)?.statistics.iter();
            let found = objects.find(|known| known.schema == schema && known.name == plain)?;
            Some((table, found.oid))
        };
        let found = schemas.into_iter().find_map(named);
        found.ok_or_else(|| no_object("statistics object", &name.to_string()))
    }
}

// The columns, expressions and kinds of a statistics object.

/// Most columns of a statistics object.
const COLUMNS_MAX: usize = 8;
/// Letters of the kinds, in the order of `stxkind`.
const ALL_KINDS: &str = "dfm";

impl Ddl<'_> {
    /// The columns and expressions of a new object.
    fn statistics_parts(
        &mut self,
        table: &Arc<Table>,
        elements: &[Expr],
    ) -> SqlResult<(Vec<ColumnId>, Vec<StatisticsExpression>)> {
        if elements.len() > COLUMNS_MAX {
            let message = format!("cannot have more than {COLUMNS_MAX} columns in statistics");
            return Err(SqlError::new(sqlstate::TOO_MANY_COLUMNS, message));
        }

        let mut columns: Vec<ColumnId> = Vec::new();
        let mut expressions = Vec::new();
        for element in elements {
            if let Expr::Identifier(name) = element {
                let column = column_of(table, &fold(name))?;
                if columns.contains(&column) {
                    return Err(listed_twice("column name"));
                }
                columns.push(column);
                continue;
            }

            let expression = self.statistics_expression(table, element)?;

            // The kept texts are compared: `a+b` and `(a + b)` are the same expression.
            if expressions.iter().any(|known: &StatisticsExpression| known.text == expression.text)
            {
                return Err(listed_twice("expression"));
            }
            expressions.push(expression);
        }

        // The statistics of a single column are there already, but not those of an expression.
        if columns.len() + expressions.len() < 2 && expressions.is_empty() {
            let message = "extended statistics require at least 2 columns";
            return Err(SqlError::new(sqlstate::INVALID_OBJECT_DEFINITION, message));
        }

        // PostgreSQL keeps the columns in the order of the table.
        columns.sort_unstable();
        Ok((columns, expressions))
    }

    pub(super) fn statistics_expression(
        &mut self,
        table: &Table,
        element: &Expr,
    ) -> SqlResult<StatisticsExpression> {
        let (stored, none) = (Stored::Statistics, SqlType::UNKNOWN);
        let ty = self.check_expression(element, Some(table), stored, none)?;
        let text = self.stored_text(element, Some(table), ty)?;
        Ok(StatisticsExpression { text, ty, unknown: Default::default() })
    }
}

/// The letters of the kinds that a new object has.
fn kinds_of(
    names: &[Ident],
    columns: &[ColumnId],
    expressions: &[StatisticsExpression],
) -> SqlResult<String> {
    // `CREATE STATISTICS s ON (a + b) FROM t`: kinds are about several columns.
    let is_single = columns.is_empty() && expressions.len() == 1;
    if is_single && !names.is_empty() {
        return Err(SqlError::new(
            sqlstate::INVALID_PARAMETER_VALUE,
            "when building statistics on a single expression, statistics kinds may not be \
             specified",
        ));
    }

    // The values of expressions are looked at in any case, and alone they have nothing else.
    let mut kinds = if is_single { String::new() } else { named_kinds(names)? };
    if !expressions.is_empty() {
        kinds.push('e');
    }
    Ok(kinds)
}

fn column_of(table: &Table, name: &str) -> SqlResult<ColumnId> {
    if let Some(column) = table.column_named(name) {
        return Ok(column.id);
    }
    if SYSTEM_COLUMNS.contains(&name) {
        let message = "statistics creation on system columns is not supported";
        return Err(SqlError::not_supported(message));
    }
    Err(missing_column(name))
}

fn named_kinds(names: &[Ident]) -> SqlResult<String> {
    if names.is_empty() {
        return Ok(ALL_KINDS.to_owned());
    }
    let mut wanted = Vec::with_capacity(names.len());
    for name in names {
        wanted.push(match fold(name).as_str() {
            "ndistinct" => 'd',
            "dependencies" => 'f',
            "mcv" => 'm',
            other => {
                let message = format!("unrecognized statistics kind \"{other}\"");
                return Err(SqlError::new(sqlstate::SYNTAX_ERROR, message));
            }
        });
    }

    // The catalog lists the kinds in this order, whatever the order of the statement.
    Ok(ALL_KINDS.chars().filter(|kind| wanted.contains(kind)).collect())
}

fn listed_twice(what: &str) -> SqlError {
    SqlError::new(sqlstate::DUPLICATE_COLUMN, format!("duplicate {what} in statistics definition"))
}
