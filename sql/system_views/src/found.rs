//! Functions that look a name up: `to_regclass` and its kin, and `pg_table_is_visible` and its kin,
//! which tell whether the name alone finds an object.

use super::own;
use catalog::acl::right;
use catalog::{Descriptor, Oid, Relation};
use grammar::utility::definition::DefinedKind;
use plan::CatalogView;
use sql::common::missing::{missing_column, missing_relation};
use sql::depend::is_visible_statistics;
use sql::resolve::reg;
use sql::resolve::statement_context::StatementContext;
use types::{Datum, SqlResult, oid};

/// The answer of such a function; `None` for other ones.
pub(super) fn ask(
    view: &StatementContext,
    function: &str,
    args: &[Datum],
) -> Option<SqlResult<Datum>> {
    match (function, args) {
        (function, [Datum::Text(text)]) if function.starts_with("to_reg") => {
            let reg_type = reg_type_of(function)?;

            // `to_regclass('t')` is NULL for a missing table, but a text that is no name is an error before version 16.
            if let Some(problem) = reg::syntax_problem(reg_type, text) {
                let is_soft = view.version.is_18()
                    && (problem.code != types::sqlstate::SYNTAX_ERROR || reg_type == oid::REGTYPE);
                return Some(if is_soft { Ok(Datum::Null) } else { Err(problem) });
            }

            // Only the name of a type goes through the parser.
            if reg_type == oid::REGTYPE {
                for (written, cut) in grammar::cut_names(text) {
                    view.shared.notice(sql::common::names::name_too_long(&written, &cut));
                }
            }
            let usable = view.check_reg_schemas(reg_type, text);
            Some(usable.map(|()| view.reg_oid(reg_type, text).map_or(Datum::Null, Datum::Oid)))
        }
        (function, [Datum::Oid(object)]) if function.ends_with("_is_visible") => {
            Some(Ok(is_visible(view, function, *object).map_or(Datum::Null, Datum::Bool)))
        }
        // The caller goes on with these when the names are right.
        ("pg_get_viewdef", [Datum::Text(text), ..]) => relation(view, text).err().map(Err),
        ("pg_get_serial_sequence", [Datum::Text(text), Datum::Text(column)]) => {
            relation(view, text).and_then(|table| check_column(view, table, column)).err().map(Err)
        }
        ("pg_sequence_parameters", [Datum::Oid(sequence)]) => {
            view.need_of(*sequence, right::SELECT | right::UPDATE | right::USAGE).err().map(Err)
        }
        _ => None,
    }
}

fn reg_type_of(function: &str) -> Option<Oid> {
    Some(match function {
        "to_regclass" => oid::REGCLASS,
        "to_regtype" => oid::REGTYPE,
        "to_regproc" => oid::REGPROC,
        "to_regprocedure" => oid::REGPROCEDURE,
        "to_regnamespace" => oid::REGNAMESPACE,
        "to_regrole" => oid::REGROLE,
        "to_regoper" => oid::REGOPER,
        "to_regoperator" => oid::REGOPERATOR,
        "to_regcollation" => oid::REGCOLLATION,
        _ => return None,
    })
}

/// The relation that a text names.
fn relation(view: &StatementContext, text: &str) -> SqlResult<Oid> {
    if let Some(problem) = reg::syntax_problem(oid::REGCLASS, text) {
        return Err(problem);
    }
    view.check_reg_schemas(oid::REGCLASS, text)?;
    view.reg_oid(oid::REGCLASS, text)
        .ok_or_else(|| missing_relation(None, &binder::folded_name(text)))
}

fn check_column(view: &StatementContext, relation: Oid, column: &str) -> SqlResult<()> {
    let Some(table) = view.catalog.table(relation) else { return Ok(()) };
    table.column_named(column).ok_or_else(|| missing_column(column, &table.name))?;
    Ok(())
}

/// `None` when there is no such object.
fn is_visible(view: &StatementContext, function: &str, object: Oid) -> Option<bool> {
    match function {
        "pg_table_is_visible" => return is_visible_relation(view, object),
        "pg_type_is_visible" => {
            return match types::is_defined(object) {
                true => view.is_visible_type(object),
                false => types::type_by_oid(object).map(|_| true),
            };
        }
        "pg_statistics_obj_is_visible" => return is_visible_statistics(view, object),
        "pg_collation_is_visible" | "pg_ts_config_is_visible" | "pg_ts_dict_is_visible" => {
            let kind = match function {
                "pg_collation_is_visible" => DefinedKind::Collation,
                "pg_ts_config_is_visible" => DefinedKind::Configuration,
                _ => DefinedKind::Dictionary,
            };
            return view
                .defined_name(kind, object)
                .map(|(_, name)| view.defined(kind, None, &name) == Some(object));
        }
        "pg_opclass_is_visible" | "pg_opfamily_is_visible"
            if let Some(class) = view.operator_class(object) =>
        {
            return Some(view.path.contains(&class.schema));
        }
        "pg_function_is_visible" => return is_visible_function(view, object),
        _ => {}
    }

    // What users have made is visible when its schema is on the path.
    if let Some(found) = view.catalog.object_with(object) {
        // The functions that are left are not about objects of these kinds.
        let is_other = matches!(
            found,
            Descriptor::Table(_) | Descriptor::View(_) | Descriptor::Type(_) | Descriptor::Role(_)
        );
        return (!is_other && found.header().schema != 0)
            .then(|| view.path.contains(&found.header().schema));
    }
    is_built_in(function, object)
}

fn is_visible_relation(view: &StatementContext, relation: Oid) -> Option<bool> {
    // An OID without a relation gives NULL. A composite type is a relation for PostgreSQL, too.
    let found = view.catalog.relation_by_oid(relation).or_else(|| {
        let composites = own::composites(view, Some(&[relation]));
        composites.into_iter().find(|composite| composite.oid == relation).map(Relation::Table)
    });
    Some(view.finds(&found?))
}

fn is_visible_function(view: &StatementContext, function: Oid) -> Option<bool> {
    let Some(found) = view.catalog.function(function) else {
        return functions::postgres::proc_by_oid(function).map(|own| {
            own.schema == catalog::PG_CATALOG || view.path.contains(&catalog::INFORMATION_SCHEMA)
        });
    };

    // The first schema with a function of this name and these arguments counts.
    let same = |schema: &Oid| {
        let mut named = view.catalog.functions_named(*schema, &found.name);
        named.find(|other| other.argument_types() == found.argument_types())
    };
    Some(view.path.iter().find_map(same).is_some_and(|found| found.oid == function))
}

/// The others are PostgreSQL's own, in the relation of the function's name.
fn is_built_in(function: &str, object: Oid) -> Option<bool> {
    if function == "pg_operator_is_visible" {
        return functions::all_operators().any(|op| op.oid == object).then_some(true);
    }
    let mut rows = functions::postgres::recorded(function.strip_suffix("_is_visible")?)?;
    let key = rows.column("oid")?;
    let wanted = object.to_string();
    rows.any(|row| row[key].as_deref() == Some(&wanted)).then_some(true)
}
