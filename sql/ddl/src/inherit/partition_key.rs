//! PARTITION BY.

use crate::Ddl;
use crate::alter_column::type_text;
use crate::collation::BYTEWISE;
use crate::columns::is_system_column;
use crate::index::collated;
use binder::Stored;
use catalog::{
    IndexMethod, PartitionKey, PartitionKeyPart, PartitionStrategy, Table, UnknownFields,
};
use grammar::ast::{Expr, Ident, IndexElement, ObjectName, PartitionBy};
use sql::common::names::fold;
use sql::resolve::operator_class::default_class;
use types::{SqlError, SqlResult, SqlType, sqlstate};

/// Most parts of a partition key.
const PARTS_MAX: usize = 32;

impl Ddl<'_> {
    /// `RANGE (a, lower(b))` behind PARTITION BY.
    pub(crate) fn partition_key_of(
        &mut self,
        table: &Table,
        written: &PartitionBy,
    ) -> SqlResult<PartitionKey> {
        let (strategy, elements) = (strategy_of(&written.strategy)?, &written.elements);
        if elements.len() > PARTS_MAX {
            let message = format!("cannot partition using more than {PARTS_MAX} columns");
            return Err(SqlError::new(sqlstate::TOO_MANY_COLUMNS, message));
        }
        if strategy == PartitionStrategy::List && elements.len() > 1 {
            return Err(invalid(
                "cannot use \"list\" partition strategy with more than one column",
            ));
        }

        let mut parts = Vec::with_capacity(elements.len());
        for (at, element) in elements.iter().enumerate() {
            let mut part = self.key_part(table, element)?;
            check_pseudo_type(&part, &element.expr, at + 1)?;

            // Only ranges need an order. Texts with equal sort keys would have to get one hash.
            let is_deterministic = types::collation::Rules::of(part.order)
                .is_none_or(|rules| rules.is_deterministic());
            match strategy {
                PartitionStrategy::Hash if !is_deterministic => {
                    return Err(SqlError::not_supported(
                        "nondeterministic collations are not supported for hash partitions",
                    ));
                }
                PartitionStrategy::Hash | PartitionStrategy::List if is_deterministic => {
                    part.order = 0
                }
                _ => {}
            }

            // The strategy decides what the type needs: a hash function, or an order.
            let method = match strategy {
                PartitionStrategy::Hash => IndexMethod::Hash,
                _ => IndexMethod::Btree,
            };
            self.set_class(&mut part, method, element.operator_class.as_ref())?;

            // "C" orders as the classes for patterns do.
            if part.order != 0 && part.pattern_class != 0 {
                (part.collation, part.order) = (BYTEWISE, 0);
            }

            parts.push(part);
        }
        Ok(PartitionKey { strategy, parts, ..PartitionKey::default() })
    }

    /// A class made by CREATE OPERATOR CLASS has a hash function of its own; a built-in one only
    /// has to exist.
    fn set_class(
        &mut self,
        part: &mut PartitionKeyPart,
        method: IndexMethod,
        class: Option<&ObjectName>,
    ) -> SqlResult<()> {
        if let Some(name) = class {
            match self.written_class(method, name)? {
                Some(written) => part.hash = written.hash,
                None => {
                    let name = sql::common::names::parts(name).pop();
                    let class = self.class_of(method, part.ty, name.as_deref())?;
                    if name.is_some_and(|name| name.ends_with("_pattern_ops")) {
                        part.pattern_class = class;
                    }
                }
            }
        }

        let is_hashed = method == IndexMethod::Hash && part.hash == 0;
        if is_hashed && !functions::has_partition_hash(part.ty) {
            return Err(no_operator_class(part.ty, "hash"));
        }
        if method == IndexMethod::Btree && default_class(method, part.ty) == 0 {
            return Err(no_operator_class(part.ty, "btree"));
        }
        Ok(())
    }

    fn key_part(&mut self, table: &Table, element: &IndexElement) -> SqlResult<PartitionKeyPart> {
        let (element, named) = collated(element);
        let part = self.key_value(table, element)?;

        let collation = named.map(|name| self.collation_of(name, part.ty)).transpose()?;
        let counted = match collation {
            Some(collation) => collation,
            None => self.collation_of_expression(element, table, "partition")?,
        };
        let order = self.view().order_of(counted, part.ty).map_or(0, |rules| rules.oid());
        Ok(PartitionKeyPart { collation: collation.unwrap_or(0), order, ..part })
    }

    fn key_value(&mut self, table: &Table, element: &Expr) -> SqlResult<PartitionKeyPart> {
        if let Expr::Identifier(ident) = element {
            return key_column(table, &fold(ident));
        }

        let ty = self.check_expression(element, Some(table), Stored::Index, SqlType::UNKNOWN);

        // The expression is checked like that of an index, but the error names the partition key.
        let ty = ty.map_err(|error| match error.message.contains("must be marked IMMUTABLE") {
            true => invalid("functions in partition key expression must be marked IMMUTABLE"),
            false => error,
        })?;
        let text = self.stored_text(element, Some(table), ty)?;
        // A text constant has another error of its own.
        let is_text = matches!(element, Expr::Value(_)) && ty == SqlType::TEXT;
        let read = grammar::referenced_columns(&text);
        for column in table.visible_columns().filter(|own| read.contains(&own.attnum)) {
            key_column(table, &column.name)?;
        }
        if read.is_empty() && !is_text {
            return Err(invalid("cannot use constant expression as partition key"));
        }
        let unknown = UnknownFields::default();
        Ok(PartitionKeyPart {
            column: 0,
            expression: Some(text),
            ty,
            hash: 0,
            pattern_class: 0,
            collation: 0,
            order: 0,
            unknown,
        })
    }
}

fn strategy_of(name: &Ident) -> SqlResult<PartitionStrategy> {
    let name = name.value.to_ascii_lowercase();
    match name.as_str() {
        "range" => Ok(PartitionStrategy::Range),
        "list" => Ok(PartitionStrategy::List),
        "hash" => Ok(PartitionStrategy::Hash),
        _ => {
            let message = format!("unrecognized partitioning strategy \"{name}\"");
            Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message))
        }
    }
}

/// PostgreSQL gives a text constant without a type the pseudo-type unknown.
fn check_pseudo_type(part: &PartitionKeyPart, element: &Expr, number: usize) -> SqlResult<()> {
    let is_constant = part.column == 0 && matches!(element, Expr::Value(_) | Expr::Nested(_));
    let pseudo = match part.ty.oid {
        types::oid::RECORD => Some("record"),
        types::oid::TEXT if is_constant && names_no_column(part) => Some("unknown"),
        _ => None,
    };
    if let Some(pseudo) = pseudo {
        let message = format!("partition key column {number} has pseudo-type {pseudo}");
        return Err(SqlError::new(sqlstate::INVALID_TABLE_DEFINITION, message));
    }
    Ok(())
}

/// A part of the key that is a column.
fn key_column(table: &Table, name: &str) -> SqlResult<PartitionKeyPart> {
    if is_system_column(name) && table.column_named(name).is_none() {
        return Err(invalid(format!("cannot use system column \"{name}\" in partition key")));
    }
    let column = table.column_named(name).ok_or_else(|| {
        let message = format!("column \"{name}\" named in partition key does not exist");
        SqlError::new(sqlstate::UNDEFINED_COLUMN, message)
    })?;

    // PostgreSQL chooses the partition before it computes generated columns.
    if column.generated.is_some() {
        let detail = format!("Column \"{name}\" is a generated column.");
        return Err(invalid("cannot use generated column in partition key").with_detail(detail));
    }
    let unknown = UnknownFields::default();
    Ok(PartitionKeyPart {
        column: column.id,
        expression: None,
        ty: column.ty,
        hash: 0,
        pattern_class: 0,
        collation: 0,
        order: 0,
        unknown,
    })
}

fn names_no_column(part: &PartitionKeyPart) -> bool {
    part.expression.as_ref().is_some_and(|stored| grammar::referenced_columns(stored).is_empty())
}

fn no_operator_class(ty: SqlType, method: &str) -> SqlError {
    let message = format!(
        "data type {} has no default operator class for access method \"{method}\"",
        type_text(ty)
    );
    SqlError::new(sqlstate::UNDEFINED_OBJECT, message).with_hint(format!(
        "You must specify a {method} operator class or define a default {method} operator class for the \
         data type."
    ))
}

fn invalid(message: impl Into<String>) -> SqlError {
    SqlError::new(sqlstate::INVALID_OBJECT_DEFINITION, message)
}
