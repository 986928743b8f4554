//! Defaults of columns and the expressions of generated ones, as the catalog keeps them. A constant is
//! kept as the value that it has now: it does not depend on later settings.

use super::Ddl;
use super::schema::split_schema;
use catalog::{Oid, Table};
use grammar::ast::{Expr, Function, ObjectName, UnaryOperator, Value};
use grammar::{Binding, Bindings, type_reference, with_bindings};
use plan::CatalogView;
use sql::common::names::parts;
use sql::resolve::statement_context::StatementContext;
use sql::resolve::stored::columns_in;
use std::sync::Arc;
use types::{Settings, SqlError, SqlResult, SqlType, oid, sqlstate};

impl Ddl<'_> {
    /// Checks defaults and generation expressions now that the table has all its columns, and
    /// stores their text.
    pub(super) fn check_defaults(
        &mut self,
        table: &mut Table,
        position: usize,
        default: Option<&Expr>,
        generated: Option<&Expr>,
    ) -> SqlResult<()> {
        let (name, ty) = (table.columns[position].name.clone(), table.columns[position].ty);

        // A default cannot read columns, so it is checked without the table.
        if let Some(expr) = default {
            self.check_expression(expr, None, binder::Stored::Default, ty)
                .map_err(|e| default_error(e, &name, "default"))?;
            table.columns[position].default = self.default_text(expr, ty)?;
        }

        if let Some(expr) = generated {
            self.check_expression(expr, Some(table), binder::Stored::Generated, ty)
                .map_err(|e| default_error(e, &name, "generation"))?;
            let text = self.stored_text(expr, Some(table), ty)?;
            check_generation(table, &text)?;
            table.columns[position].generated = Some(text);
        }
        Ok(())
    }

    /// The text under which a default is kept that was checked before; none for NULL,
    /// unless the type has a default.
    pub(super) fn default_text(&mut self, expr: &Expr, ty: SqlType) -> SqlResult<Option<String>> {
        Ok(match constant(expr, ty, &self.view())? {
            // It stands in the way of the domain's default.
            Some(Constant::Null) => types::domain_of(ty.oid).map(|_| "NULL".to_owned()),
            Some(Constant::Objects(text)) => {
                Some(self.stored_text(&grammar::parse_expression(&text)?, None, ty)?)
            }
            Some(Constant::Text(text)) => {
                // Reading the literal again fails for a domain whose condition needs the session. It was checked before.
                Some(with_casts(text, &self.stored_text(expr, None, ty).unwrap_or_default()))
            }
            None => {
                // A literal that has stayed as it was needs its type, or it would be printed as `text`.
                let text = self.stored_text(expr, None, ty)?;
                let is_bare =
                    types::is_reg(ty.oid) && matches!(expr, Expr::Value(_)) && text.ends_with('\'');
                Some(if is_bare { format!("{text}::{ty}") } else { text })
            }
        })
    }
}

/// Gives a constant the casts of users that a stored text is bound to, so that they outlast DROP CAST.
fn with_casts(constant: String, stored: &str) -> String {
    let bindings = Bindings::of(stored).unwrap_or_default();
    let is_cast = |binding: &&Binding| matches!(binding, Binding::Cast { .. });
    bindings.iter().filter(is_cast).fold(constant, |constant, cast| {
        let (text, own) = Bindings::split(&constant);
        let mut own = own.unwrap_or_default();
        own.add(cast.clone());
        with_bindings(text.to_owned(), Some(&own))
    })
}

/// A generated column is computed from columns that are stored.
fn check_generation(table: &Table, text: &str) -> SqlResult<()> {
    for id in columns_in(text, table) {
        if let Some(column) = table.column(id).filter(|column| column.generated.is_some()) {
            return Err(reads_generated(&column.name));
        }
    }
    Ok(())
}

/// A default that names nothing of the catalog.
enum Constant {
    Null,
    /// The value, as PostgreSQL writes it.
    Text(String),
    /// The same for an array of `regclass` or its kin, whose elements are yet to be bound.
    Objects(String),
}

/// The value of a default that is a literal, the cast of one, or a call without arguments. `column`: the type that a literal of
/// undecided type takes.
fn constant(
    expr: &Expr,
    column: SqlType,
    view: &Arc<StatementContext>,
) -> SqlResult<Option<Constant>> {
    match expr {
        Expr::Nested(inner) => constant(inner, column, view),
        Expr::Function(call) => Ok(constant_call(call, view)),
        // CURRENT_DATE and its kin.
        Expr::ValueFunction { name, precision: None } => {
            Ok(Some(Constant::Text(name.value.to_uppercase())))
        }
        Expr::Value(value) => match &value.value {
            Value::Null => Ok(Some(Constant::Null)),
            Value::Number(text) => Ok(Some(number(text))),
            Value::String(text) => {
                // The literal has the base type of a domain. Only an interval is read by its modifier.
                let base = types::plain_type(column);
                let needs_modifier = base.oid == oid::INTERVAL && base.typmod >= 0;
                literal(text, if needs_modifier { column } else { SqlType::new(base.oid) }, view)
            }
            _ => Ok(None),
        },
        // The parser reads `-1` as a minus sign before a number.
        Expr::UnaryOp { op: UnaryOperator::Minus, expr } => match &**expr {
            Expr::Value(value) => match &value.value {
                Value::Number(text) => Ok(Some(number(&format!("-{text}")))),
                _ => Ok(None),
            },
            _ => Ok(None),
        },
        // For example `'a'::varchar`. A cast of anything else is kept as an expression.
        Expr::Cast { expr, data_type, .. } => match &**expr {
            Expr::Value(value) => match &value.value {
                Value::String(text) => {
                    literal(text, binder::written_type(data_type, &**view)?, view)
                }
                _ => Ok(None),
            },
            _ => Ok(None),
        },
        _ => Ok(None),
    }
}

/// A number, of the type that its digits need.
fn number(text: &str) -> Constant {
    Constant::Text(labelled(text, number_type(text)))
}

/// A literal of a type.
fn literal(text: &str, ty: SqlType, view: &Arc<StatementContext>) -> SqlResult<Option<Constant>> {
    // The binder knows how the name of an object is kept.
    if types::is_reg(types::base_oid(ty.oid)) {
        return Ok(None);
    }
    let base = if ty.oid == oid::INTERVAL { ty } else { SqlType::new(ty.oid) };
    let names = Some(types::Names(view.clone()));
    let value = types::text::parse(base, text, &Settings { names, ..view.shared.settings() })?;
    let shown = view.qualified_text(&value, base);
    if types::element_of(ty.oid).is_some_and(types::is_reg) && ty.oid <= types::BUILT_IN_MAX {
        return Ok(Some(Constant::Objects(labelled(&shown, ty))));
    }

    let bindings = Some(binder::literal_bindings(ty.oid)).filter(|own| !own.is_empty());
    Ok(Some(Constant::Text(grammar::with_bindings(labelled(&shown, ty), bindings.as_ref()))))
}

/// A call without arguments, such as `now()`, which is computed for each new row.
fn constant_call(call: &Function, view: &StatementContext) -> Option<Constant> {
    let text = call.args.is_empty().then(|| call.to_string())?;

    // A function of a user is kept by its OID instead: renaming it changes nothing then.
    // One that PostgreSQL 15 lacks is kept with its schema.
    let named = functions::lookup(&call.name.last().folded());
    let is_older = named.iter().any(|own| own.args.is_empty() && !own.is_newer());
    let is_plain = is_older && !text.contains('"') && !is_written(&call.name, view);
    is_plain.then(|| Constant::Text(text.to_ascii_lowercase()))
}

/// The type of a number as it is written.
fn number_type(text: &str) -> SqlType {
    if text.parse::<i32>().is_ok() {
        SqlType::INT4
    } else if text.parse::<i64>().is_ok() {
        SqlType::INT8
    } else {
        SqlType::NUMERIC
    }
}

/// A value with its type, unless the value alone says it.
fn labelled(value: &str, ty: SqlType) -> String {
    let is_plain = match ty.oid {
        oid::BOOL => return if value.starts_with('t') { "true" } else { "false" }.to_owned(),
        // PostgreSQL writes a negative number as `'-1'::integer`.
        oid::INT4 => !value.starts_with('-'),
        // `1.5` is a numeric by itself, while `15` would be an integer.
        oid::NUMERIC => {
            value.starts_with(|c: char| c.is_ascii_digit()) && value.contains(['.', 'e', 'E'])
        }
        _ => false,
    };
    match is_plain {
        true => value.to_owned(),
        false => {
            let name = match ty {
                // Without quotes it is bit(1).
                SqlType { oid: oid::BIT, typmod: ..0 } => "\"bit\"".to_owned(),
                SqlType { oid, .. } if oid > types::BUILT_IN_MAX => type_name(oid),
                _ => types::format_type(ty.oid, ty.typmod),
            };
            format!("'{}'::{name}", value.replace('\'', "''"))
        }
    }
}

/// A type that was made at run time, or arrays of one.
fn type_name(ty: Oid) -> String {
    match types::element_of(ty) {
        Some(element) => format!("{}[]", type_name(element)),
        None => {
            type_reference(ty, types::type_by_oid(ty).as_deref().map_or("", |info| &*info.name))
        }
    }
}

/// True when users have written functions of this name.
fn is_written(name: &ObjectName, view: &StatementContext) -> bool {
    let names = parts(name);
    let Ok((schema, name)) = split_schema(&names) else { return false };
    view.host_functions(schema, name).iter().any(|function| function.code.is_some())
}

fn default_error(error: SqlError, column: &str, what: &str) -> SqlError {
    if error.code != sqlstate::DATATYPE_MISMATCH {
        return error;
    }

    // The check does not know the column, so it leaves an empty name in the message.
    let message = error.message.replace("column \"\"", &format!("column \"{column}\""));
    let mut error = error;
    error.message = match what {
        "default" => message.replace("but expression is", "but default expression is"),
        _ => message.replace("but expression is", "but generation expression is"),
    };
    error
}

fn reads_generated(column: &str) -> SqlError {
    let message =
        format!("cannot use generated column \"{column}\" in column generation expression");
    SqlError::new(sqlstate::INVALID_OBJECT_DEFINITION, message)
        .with_detail("A generated column cannot reference another generated column.")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_carry_their_types() {
        assert_eq!(labelled("5", number_type("5")), "5");
        assert_eq!(labelled("-5", number_type("-5")), "'-5'::integer");
        assert_eq!(labelled("1.50", number_type("1.50")), "1.50");
        assert_eq!(labelled("5000000000", number_type("5000000000")), "'5000000000'::bigint");
        assert_eq!(labelled("it's", SqlType::TEXT), "'it''s'::text");
    }
}
