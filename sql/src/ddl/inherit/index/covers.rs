//! Unique keys of a partitioned table hold its partition key.

use catalog::{IndexColumn, Table};
use types::{SqlError, SqlResult};

/// Rows are unique within their partition. So a unique key of the whole table has to hold what tells the
/// partition. `word`: PRIMARY KEY or UNIQUE.
pub(in crate::ddl) fn check_covers_partition_key(
    table: &Table,
    columns: &[IndexColumn],
    word: &str,
) -> SqlResult<()> {
    for part in table.partition_key.iter().flat_map(|key| &key.parts) {
        // An expression in the partition key has no column.
        let Some(column) = table.column(part.column) else {
            return Err(key_has_expression(word));
        };
        if columns.iter().any(|key| key.column == column.id) {
            continue;
        }
        let message =
            "unique constraint on partitioned table must include all partitioning columns";
        let detail = format!(
            "{word} constraint on table \"{}\" lacks column \"{}\" which is part of the partition key.",
            table.name, column.name
        );
        return Err(SqlError::not_supported(message).with_detail(detail));
    }
    Ok(())
}

fn key_has_expression(word: &str) -> SqlError {
    let message = format!("unsupported {word} constraint with partition key definition");
    let detail =
        format!("{word} constraints cannot be used when partition keys include expressions.");
    SqlError::not_supported(message).with_detail(detail)
}
