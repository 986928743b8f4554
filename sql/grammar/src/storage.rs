//! Operations of ALTER TABLE about how rows lie on disk. The tree of `sqlparser` has no place for them: they are
//! a property of the table.

use sqlparser::ast::{AlterTableOperation, Ident, NamedParenthesizedList, SqlOption};

/// What such an operation says.
#[derive(Clone, Debug, PartialEq)]
pub enum StorageChange<'a> {
    /// CLUSTER ON an index; without one SET WITHOUT CLUSTER.
    Cluster(Option<&'a Ident>),
    /// ALTER COLUMN … SET STATISTICS.
    Statistics(&'a Ident, i64),
    /// ALTER COLUMN … SET STORAGE.
    Storage(&'a Ident, &'a Ident),
    /// ALTER COLUMN … SET COMPRESSION.
    Compression(&'a Ident, &'a Ident),
    /// ALTER COLUMN … SET (n_distinct = 5).
    Options(&'a Ident, &'a [SqlOption]),
    /// ALTER COLUMN … RESET (n_distinct).
    ResetOptions(&'a Ident, &'a [SqlOption]),
}

/// The operation `what`, of a column or of the table.
pub(crate) fn operation(
    what: &str,
    column: Option<Ident>,
    value: Option<Ident>,
) -> AlterTableOperation {
    let table_properties = vec![property(what, column, value)];
    AlterTableOperation::SetTblProperties { table_properties }
}

/// SET and RESET of a column's options, which stand behind the property.
pub(crate) fn column_options(
    column: Ident,
    is_set: bool,
    options: Vec<SqlOption>,
) -> AlterTableOperation {
    let what = if is_set { "set" } else { "reset" };
    let mut table_properties = vec![property(what, Some(column), None)];
    table_properties.extend(options);
    AlterTableOperation::SetTblProperties { table_properties }
}

/// The property that tells which operation it is.
fn property(what: &str, column: Option<Ident>, value: Option<Ident>) -> SqlOption {
    let (key, values) = (Ident::new(what), value.into_iter().collect());
    SqlOption::NamedParenthesizedList(NamedParenthesizedList { key, name: column, values })
}

/// What the properties of an operation stand for; `None` for others.
pub fn storage_change(properties: &[SqlOption]) -> Option<StorageChange<'_>> {
    let [SqlOption::NamedParenthesizedList(property), options @ ..] = properties else {
        return None;
    };
    let value = property.values.first();
    Some(match (property.key.value.as_str(), &property.name, value) {
        ("cluster", None, index) => StorageChange::Cluster(index),
        ("statistics", Some(column), Some(target)) => {
            StorageChange::Statistics(column, target.value.parse().ok()?)
        }
        ("storage", Some(column), Some(value)) => StorageChange::Storage(column, value),
        ("compression", Some(column), Some(value)) => StorageChange::Compression(column, value),
        ("set", Some(column), None) => StorageChange::Options(column, options),
        ("reset", Some(column), None) => StorageChange::ResetOptions(column, options),
        _ => return None,
    })
}
