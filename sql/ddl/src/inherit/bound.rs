//! The bounds of partitions.

use crate::Ddl;
use crate::alter_column::type_text;
use crate::table_facts::is_default_partition;
use binder::Stored;
use catalog::{
    BoundKind, BoundValue, PartitionBound, PartitionKey, PartitionKeyPart, PartitionStrategy, Table,
};
use grammar::ast::{Expr, ForValues, PartitionBoundValue, Spanned, Value};
use plan::partition::Bound;
use sql::common::place::placed;
use sql::deparse::partition_text::condition_in;
use sql::execute::internal;
use std::sync::Arc;
use types::{Datum, SqlError, SqlResult, SqlType, sqlstate};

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
        let others: Vec<Arc<Table>> = view.catalog.children(parent).cloned().collect();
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
        let Some(condition) = condition_in(&view.catalog, parent, &partition, default) else {
            return Ok(());
        };

        let schema = self.schema_name(default);
        self.expect_none_in_leaves(default, &condition, |_, _| {
            row_in_default(&schema, &default.name)
        })
        .await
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

// The bound of a partition as FOR VALUES writes it.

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
    async fn read_bound(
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
            value => Ok(BoundValue::new(&value, ty)),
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
    BoundValue { kind, ..BoundValue::default() }
}

// Where in the statement the value of a bound is that does not go together with others.

/// The value that lies in another partition.
fn overlapping<'v>(
    values: &'v ForValues,
    (bound, other): (&PartitionBound, &PartitionBound),
    key: &PartitionKey,
) -> SqlResult<Option<&'v Expr>> {
    Ok(match values {
        // Values that are written twice are kept once, and have other places then.
        ForValues::In(list) if list.len() == bound.values.len() => {
            let mut both = list.iter().zip(&bound.values);
            both.find(|(_, value)| other.values.contains(value)).map(|(written, _)| written)
        }
        ForValues::From { from, to } => {
            // Nothing lies between the beginning of the new range and that of the other one when the new one begins
            // within the other.
            let (begin, end) = (bound.from.clone(), other.from.clone());
            let before = PartitionBound { from: begin, to: end, ..PartitionBound::default() };
            match Bound::new(&before, key)?.is_empty(key) {
                true => different(from, &bound.from, &other.from),
                false => different(to, &bound.to, &other.from),
            }
        }
        _ => None,
    })
}

/// The first value in which two edges differ; the first of all if they are the same.
fn different<'v>(
    written: &'v [PartitionBoundValue],
    edge: &[BoundValue],
    other: &[BoundValue],
) -> Option<&'v Expr> {
    let at = edge.iter().zip(other).position(|(one, other)| one != other);
    match written.get(at.unwrap_or(0))? {
        PartitionBoundValue::Expr(value) => Some(value),
        _ => None,
    }
}
