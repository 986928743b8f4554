//! The bounds of partitions.

use super::bound_place::{different, overlapping};
use crate::ddl::Ddl;
use crate::ddl::place::placed;
use crate::ddl::related::children_of;
use crate::ddl::table_facts::is_default_partition;
use crate::views::partition_text::condition_in;
use catalog::{BoundKind, BoundValue, PartitionBound, PartitionKey, Table};
use plan::partition::Bound;
use sqlparser::ast::{Expr, ForValues, Spanned};
use std::sync::Arc;
use types::{SqlError, SqlResult, sqlstate};

/// `FROM (10) TO (10)` holds no row.
fn empty_range(bound: &PartitionBound, name: &str) -> SqlError {
    let list = |values: &[BoundValue]| values.iter().map(value_text).collect::<Vec<_>>().join(", ");
    let message = format!("empty range bound specified for partition \"{name}\"");
    let detail = format!(
        "Specified lower bound ({}) is greater than or equal to upper bound ({}).",
        list(&bound.from),
        list(&bound.to)
    );
    SqlError::new(sqlstate::INVALID_OBJECT_DEFINITION, message).with_detail(detail)
}

/// A value of a range bound as an error shows it.
fn value_text(value: &BoundValue) -> &str {
    match value.kind {
        BoundKind::MinValue => "MINVALUE",
        BoundKind::MaxValue => "MAXVALUE",
        _ => &value.text,
    }
}

/// A partition to which rows of a new one could belong as well, and its bound.
fn overlapped<'o>(
    new: &Bound,
    key: &PartitionKey,
    others: &'o [Arc<Table>],
) -> SqlResult<Option<(&'o Table, &'o PartitionBound)>> {
    for other in others {
        if let Some(known) = &other.bound
            && new.overlaps(&Bound::new(known, key)?, key)
        {
            return Ok(Some((&**other, known)));
        }
    }
    Ok(None)
}

/// A row belongs to one partition at most.
fn not_apart(bound: &PartitionBound, name: &str, other: &str) -> SqlError {
    let message = match bound.is_default {
        true => {
            format!("partition \"{name}\" conflicts with existing default partition \"{other}\"")
        }
        false => format!("partition \"{name}\" would overlap partition \"{other}\""),
    };
    SqlError::new(sqlstate::INVALID_OBJECT_DEFINITION, message)
}

impl Ddl<'_> {
    /// The bound of a new partition, which leaves those of the others alone. `name` is the partition's.
    pub(super) async fn new_bound(
        &mut self,
        parent: &Arc<Table>,
        name: &str,
        values: &ForValues,
    ) -> SqlResult<PartitionBound> {
        let Some(key) = &parent.partition_key else {
            return Err(SqlError::internal("a partition of a table without a partition key"));
        };

        let bound = self.read_bound(parent, key, values).await?;
        let new = Bound::new(&bound, key)?;

        // `FROM (10) TO (10)` holds no row.
        if new.is_empty(key) {
            let value = match values {
                ForValues::From { from, .. } => different(from, &bound.from, &bound.to),
                _ => None,
            };
            return Err(self.at_value(empty_range(&bound, name), value));
        }

        let view = self.view();
        let others: Vec<Arc<Table>> = children_of(&view.catalog, parent).cloned().collect();
        check_modulus(&bound, &others)?;

        if let Some((other, known)) = overlapped(&new, key, &others)? {
            let value = overlapping(values, (&bound, known), key)?;
            return Err(self.at_value(not_apart(&bound, name, &other.name), value));
        }

        // Rows that the default partition holds may belong to the new one.
        if let Some(default) = others.iter().find(|other| is_default_partition(other)) {
            self.keep_default_apart(parent, default, &bound).await?;
        }
        Ok(bound)
    }

    /// The error with the place of a value.
    fn at_value(&self, error: SqlError, value: Option<&Expr>) -> SqlError {
        match value {
            Some(value) => placed(error, self.sql, |places| places.value(value.span())),
            None => error,
        }
    }

    async fn keep_default_apart(
        &mut self,
        parent: &Arc<Table>,
        default: &Arc<Table>,
        bound: &PartitionBound,
    ) -> SqlResult<()> {
        // No session may add such rows while the query below looks for them.
        self.fence(default.oid).await?;

        let view = self.view();

        // The condition of the new partition, over the columns of the default one.
        let partition = Table { bound: Some(bound.clone()), ..(**default).clone() };
        let Some(stored) = condition_in(&view.catalog, parent, &partition, default) else {
            return Ok(());
        };

        let condition = crate::views::describe::expression(&view, &stored, Some(default), false);
        let name = view.display_name(default.oid);
        let sql = format!("SELECT 1 FROM {name} WHERE {condition} LIMIT 1");
        let schema = self.schema_name(default);
        self.expect_no_rows(&sql, |_| row_in_default(&schema, &default.name)).await
    }
}

/// Of any two moduli one must be a multiple of the other: else partitions would overlap in part.
fn check_modulus(bound: &PartitionBound, others: &[Arc<Table>]) -> SqlResult<()> {
    // Only hash partitions have a modulus.
    if bound.modulus == 0 {
        return Ok(());
    }

    for other in others {
        let Some(modulus) = other.bound.as_ref().map(|bound| bound.modulus) else { continue };

        // For example 4 and 8 go together, while 4 and 6 do not.
        let (high, low) = (modulus.max(bound.modulus), modulus.min(bound.modulus));
        if low == 0 || high % low == 0 {
            continue;
        }
        let message = "every hash partition modulus must be a factor of the next larger modulus";
        let detail = moduli_differ(bound.modulus, modulus, &other.name);
        return Err(SqlError::new(sqlstate::INVALID_OBJECT_DEFINITION, message).with_detail(detail));
    }
    Ok(())
}

/// The error for a row of the default partition that would belong to the new one.
fn row_in_default(schema: &str, name: &str) -> SqlError {
    let message = format!(
        "updated partition constraint for default partition \"{name}\" would be violated by some row"
    );
    SqlError::new(sqlstate::CHECK_VIOLATION, message).with_table(schema, name)
}

/// The detail of the error for a new modulus that does not go together with that of a partition.
fn moduli_differ(new: u32, known: u32, partition: &str) -> String {
    let how = if new < known { "a factor of" } else { "divisible by" };
    format!(
        "The new modulus {new} is not {how} {known}, the modulus of existing partition \"{partition}\"."
    )
}
