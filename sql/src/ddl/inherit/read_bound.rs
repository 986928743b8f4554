//! The bound of a partition as FOR VALUES writes it.

use crate::ddl::Ddl;
use crate::ddl::alter_column::type_text;
use crate::session::internal;
use binder::Stored;
use catalog::{
    BoundKind, BoundValue, PartitionBound, PartitionKey, PartitionKeyPart, PartitionStrategy, Table,
};
use sqlparser::ast::{Expr, ForValues, PartitionBoundValue, Value};
use types::{Datum, Settings, SqlError, SqlResult, SqlType, sqlstate};

/// Behind MINVALUE or MAXVALUE no value could count.
fn check_open_ends(edges: &[BoundValue]) -> SqlResult<()> {
    for pair in edges.windows(2) {
        let word = match pair[0].kind {
            BoundKind::MinValue => "MINVALUE",
            BoundKind::MaxValue => "MAXVALUE",
            _ => continue,
        };

        // `FROM (MINVALUE, 5)`: nothing is below the first part, so the 5 would say nothing.
        if pair[1].kind != pair[0].kind {
            let message = format!("every bound following {word} must also be {word}");
            return Err(SqlError::new(sqlstate::DATATYPE_MISMATCH, message));
        }
    }
    Ok(())
}

fn invalid(message: &str) -> SqlError {
    SqlError::new(sqlstate::INVALID_TABLE_DEFINITION, message)
}

fn hash_bound(modulus: u64, remainder: u64) -> SqlResult<PartitionBound> {
    if modulus == 0 {
        let message = "modulus for hash partition must be an integer value greater than zero";
        return Err(invalid(message));
    }

    // With MODULUS 4 the remainders are 0 to 3.
    if remainder >= modulus {
        let message = "remainder for hash partition must be less than modulus";
        return Err(invalid(message));
    }
    let number = |value: u64| u32::try_from(value).map_err(|_| invalid("the modulus is too large"));
    let (modulus, remainder) = (number(modulus)?, number(remainder)?);
    Ok(PartitionBound { modulus, remainder, ..PartitionBound::default() })
}

fn name_in<'t>(table: &'t Table, part: &PartitionKeyPart) -> &'t str {
    table.column(part.column).map_or("?column?", |column| &column.name)
}

impl Ddl<'_> {
    pub(super) async fn read_bound(
        &mut self,
        parent: &Table,
        key: &PartitionKey,
        values: &ForValues,
    ) -> SqlResult<PartitionBound> {
        match (values, key.strategy) {
            // Hash partitions can cover all rows, so a default one would stay empty.
            (ForValues::Default, PartitionStrategy::Hash) => {
                Err(invalid("a hash-partitioned table may not have a default partition"))
            }
            (ForValues::Default, _) => {
                Ok(PartitionBound { is_default: true, ..PartitionBound::default() })
            }
            (ForValues::In(list), PartitionStrategy::List) => {
                self.list_bound(parent, key, list).await
            }
            (ForValues::From { from, to }, PartitionStrategy::Range) => {
                self.range_bound(parent, key, from, to).await
            }
            (ForValues::With { modulus, remainder }, PartitionStrategy::Hash) => {
                hash_bound(*modulus, *remainder)
            }
            // For example `FOR VALUES IN (1)` for a table by RANGE.
            (_, strategy) => {
                let word = match strategy {
                    PartitionStrategy::Range => "range",
                    PartitionStrategy::List => "list",
                    PartitionStrategy::Hash => "hash",
                };
                Err(invalid(&format!("invalid bound specification for a {word} partition")))
            }
        }
    }

    async fn list_bound(
        &mut self,
        parent: &Table,
        key: &PartitionKey,
        list: &[Expr],
    ) -> SqlResult<PartitionBound> {
        let mut bound = PartitionBound::default();

        // A table by LIST has one key column, and all values are of its type.
        let target =
            key.parts.first().map_or(("", SqlType::TEXT), |part| (name_in(parent, part), part.ty));
        for value in list {
            let value = self.bound_value(value, target).await?;

            // A value that is written twice counts once, as in PostgreSQL.
            if !bound.values.contains(&value) {
                bound.values.push(value);
            }
        }
        Ok(bound)
    }

    async fn range_bound(
        &mut self,
        parent: &Table,
        key: &PartitionKey,
        from: &[PartitionBoundValue],
        to: &[PartitionBoundValue],
    ) -> SqlResult<PartitionBound> {
        let mut bound = PartitionBound::default();

        // Both lists are checked before a value is computed.
        for (edges, word) in [(from, "FROM"), (to, "TO")] {
            if edges.len() != key.parts.len() {
                let message =
                    format!("{word} must specify exactly one value per partitioning column");
                return Err(invalid(&message));
            }
        }

        for (edges, out) in [(from, &mut bound.from), (to, &mut bound.to)] {
            for (edge, part) in edges.iter().zip(&key.parts) {
                out.push(self.edge(edge, (name_in(parent, part), part.ty)).await?);
            }
            check_open_ends(out)?;
        }
        Ok(bound)
    }

    async fn edge(
        &mut self,
        edge: &PartitionBoundValue,
        target: (&str, SqlType),
    ) -> SqlResult<BoundValue> {
        match edge {
            PartitionBoundValue::MinValue => Ok(without_text(BoundKind::MinValue)),
            PartitionBoundValue::MaxValue => Ok(without_text(BoundKind::MaxValue)),
            PartitionBoundValue::Expr(value) => {
                let value = self.bound_value(value, target).await?;

                // NULL has no place in an order.
                if value.kind == BoundKind::Null {
                    let message = "cannot specify NULL in range bound";
                    return Err(SqlError::new(sqlstate::INVALID_OBJECT_DEFINITION, message));
                }
                Ok(value)
            }
        }
    }

    /// The value of an expression, computed once.
    async fn bound_value(
        &mut self,
        value: &Expr,
        (column, ty): (&str, SqlType),
    ) -> SqlResult<BoundValue> {
        // `FOR VALUES IN (NULL)` is a valid bound: a partition by LIST can hold these rows.
        if matches!(value, Expr::Value(value) if value.value == Value::Null) {
            return Ok(without_text(BoundKind::Null));
        }

        self.check_expression(value, None, Stored::Bound, ty)
            .map_err(|error| wrong_type(error, column, ty))?;

        let (text, view) = (value.to_string(), self.view());
        match internal::value_in_column(self.shared, self.tx, &view, &text, ty).await? {
            Datum::Null => Ok(without_text(BoundKind::Null)),
            value => {
                // Default settings: every session must read the stored text in the same way.
                let text = types::text::to_string(&value, ty, &Settings::default());
                Ok(BoundValue { kind: BoundKind::Value, text })
            }
        }
    }
}

/// PostgreSQL has an error of its own for a bound of the wrong type.
fn wrong_type(error: SqlError, column: &str, ty: SqlType) -> SqlError {
    if error.code != sqlstate::DATATYPE_MISMATCH || !error.message.starts_with("column ") {
        return error;
    }
    let message =
        format!("specified value cannot be cast to type {} for column \"{column}\"", type_text(ty));
    let place = error.position;
    let error = SqlError::new(sqlstate::DATATYPE_MISMATCH, message);
    place.into_iter().fold(error, SqlError::with_position)
}

/// NULL, MINVALUE or MAXVALUE.
fn without_text(kind: BoundKind) -> BoundValue {
    BoundValue { kind, text: String::new() }
}
