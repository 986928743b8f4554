//! `has_table_privilege` and its kin, `pg_has_role` and `row_security_active`.
//!
//! Their arguments are a role, which may be missing, an object and privileges. Roles and objects are given
//! by name or by OID.

use super::asked_object::{AskedObject, find};
use super::{EffectiveRole, built_in, columns};
use crate::common::missing::missing_object;
use crate::resolve::statement_context::StatementContext;
use catalog::acl::{self, AclKind, EVERYBODY, right, right_named};
use catalog::large_objects::LargeObject;
use catalog::{Descriptor, Oid, Through};
use types::{Datum, SqlError, SqlResult, sqlstate};

/// Answers a question about privileges; `None` when the function is none of these.
pub fn inquire(view: &StatementContext, name: &str, args: &[Datum]) -> Option<SqlResult<Datum>> {
    let kind = match name {
        "pg_has_role" => return Some(has_role(view, args)),
        "row_security_active" => return Some(is_filtered(view, args)),
        name => name.strip_prefix("has_")?.strip_suffix("_privilege")?,
    };
    Some(has_privilege(view, kind, args))
}

fn has_privilege(view: &StatementContext, kind: &str, args: &[Datum]) -> SqlResult<Datum> {
    // `has_column_privilege` has a column between the table and the privilege.
    let least = if kind == "column" { 3 } else { 2 };

    // Without a role the question is about the one of the session.
    let (role, args) = match args.split_first() {
        Some((role, rest)) if args.len() > least => (role_of(view, role, true)?, rest),
        _ => (view.role, args),
    };

    let (Some(object), Some(Datum::Text(privileges))) = (args.first(), args.last()) else {
        return Ok(Datum::Null);
    };

    let wanted = wanted(kind, privileges)?;
    let acting = match role {
        EVERYBODY => EffectiveRole::everybody(),
        role => view.acting(role),
    };

    // An OID that belongs to nothing gives NULL.
    let Some(found) = find(view, kind, object)? else { return Ok(Datum::Null) };
    let object = match found {
        AskedObject::Object(object) => object,
        AskedObject::BuiltIn(oid) => {
            return Ok(Datum::Bool(holds_built_in(view, &acting, kind, oid, &wanted)));
        }
    };

    if kind == "column" {
        let Some(at) = columns::position(object, &args[1])? else { return Ok(Datum::Null) };

        // A privilege for the table holds for each of its columns.
        return Ok(Datum::Bool(wanted.iter().any(|(right, is_option)| {
            has(view, &acting, object, *right, *is_option)
                || columns::has(view, &acting, object, at, *right, *is_option)
        })));
    }

    // For `has_any_column_privilege` a single column is enough.
    let of_any_column = |right: u32, is_option: bool| {
        kind == "any_column"
            && (0..columns::count(object))
                .any(|at| columns::has(view, &acting, object, at, right, is_option))
    };

    Ok(Datum::Bool(wanted.iter().any(|(right, is_option)| {
        has(view, &acting, object, *right, *is_option) || of_any_column(*right, *is_option)
    })))
}

/// `has_largeobject_privilege`, for the object that its arguments name.
pub(crate) fn has_large_object_privilege(
    view: &StatementContext,
    args: &[Datum],
    object: Option<LargeObject>,
) -> SqlResult<Datum> {
    let role = if let [role, _, _] = args { role_of(view, role, true)? } else { view.role };
    let Some(Datum::Text(privileges)) = args.last() else { return Ok(Datum::Null) };
    let wanted = wanted("largeobject", privileges)?;
    let Some(object) = object else { return Ok(Datum::Null) };

    let acting = if role == EVERYBODY { EffectiveRole::everybody() } else { view.acting(role) };
    let default = AclKind::LargeObject.default(object.owner);
    let (items, roles) = (object.acl.as_ref().unwrap_or(&default), |role: Oid| acting.has(role));
    let holds = |(right, is_option): (u32, bool)| match is_option {
        true => acl::options(items, object.owner, &roles, right) != 0,
        false => acl::held(items, &roles, right) != 0,
    };
    Ok(Datum::Bool(acting.is_superuser || wanted.into_iter().any(holds)))
}

/// Most of what is built in may be used by all roles; superusers alone may grant it.
fn holds_built_in(
    view: &StatementContext,
    acting: &EffectiveRole,
    kind: &str,
    oid: Oid,
    wanted: &[(u32, bool)],
) -> bool {
    let element = types::element_of(oid).unwrap_or(oid);
    if let Some(relation) = view.relation_of_row_type(element).filter(|_| kind == "type") {
        return wanted
            .iter()
            .any(|(_, option)| super::row_type::has_usage(acting, relation, *option));
    }

    let class = match kind {
        "function" => Some(built_in::FUNCTIONS),
        "type" => Some(built_in::TYPES),
        "language" => Some(built_in::LANGUAGES),
        _ => None,
    };

    // Nothing is granted for parameters, and for tablespaces without a descriptor.
    let may_use = class.is_some_and(|class| view.may_use_built_in(acting, class, oid));
    let holds =
        |(right, option): &(u32, bool)| *right != 0 && (acting.is_superuser || may_use && !option);
    wanted.iter().any(holds)
}

/// Has the role a privilege for an object as a whole, or the right to grant it?
fn has(
    view: &StatementContext,
    acting: &EffectiveRole,
    object: &Descriptor,
    right: u32,
    is_option: bool,
) -> bool {
    match is_option {
        false => view.held(acting, object, right) != 0,
        true => acting.may_grant(&view.acl_of(object), object, right),
    }
}

/// `SELECT, UPDATE WITH GRANT OPTION`: any of them is enough.
fn wanted(kind: &str, text: &str) -> SqlResult<Vec<(u32, bool)>> {
    let possible = match kind {
        "table" => AclKind::Table.grantable(),
        "column" | "any_column" => AclKind::Column.all(),
        "sequence" => AclKind::Sequence.all(),
        "database" => AclKind::Database.all(),
        "schema" => AclKind::Schema.all(),
        "function" => AclKind::Function.all(),
        "largeobject" => AclKind::LargeObject.all(),
        "tablespace" => AclKind::Tablespace.all(),
        "parameter" => right::SET | right::ALTER_SYSTEM,
        _ => right::USAGE,
    };
    let one = |written: &str| {
        let name = written.trim().to_uppercase();
        let option = name.strip_suffix(" WITH GRANT OPTION");
        let plain = option.unwrap_or(&name);

        // RULE was a privilege of tables once; it can still be asked for, and no role has it.
        let right = match plain {
            "RULE" if kind == "table" => Some(0),
            plain => right_named(plain).filter(|right| right & possible != 0),
        };
        right.map(|right| (right, option.is_some())).ok_or_else(|| unrecognized(written.trim()))
    };
    text.split(',').map(one).collect()
}

fn unrecognized(privilege: &str) -> SqlError {
    let message = format!("unrecognized privilege type: \"{privilege}\"");
    SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message)
}

/// A role by name or OID; `public` stands for all roles where that is allowed.
fn role_of(view: &StatementContext, role: &Datum, may_be_public: bool) -> SqlResult<Oid> {
    let name = match role {
        Datum::Oid(oid) => return Ok(*oid),
        Datum::Text(name) => name,
        _ => return Ok(EVERYBODY),
    };
    if may_be_public && &**name == "public" {
        return Ok(EVERYBODY);
    }
    let found = view.catalog.role_named(name).map(|role| role.oid);
    found.ok_or_else(|| missing_object("role", name))
}

/// `pg_has_role([user,] role, 'USAGE' | 'SET' | 'MEMBER' [WITH ADMIN OPTION])`.
fn has_role(view: &StatementContext, args: &[Datum]) -> SqlResult<Datum> {
    // Without a user, the question is about the role of the session.
    let (user, args) = match args {
        [user, rest @ ..] if rest.len() == 2 => (role_of(view, user, false)?, rest),
        args => (view.role, args),
    };
    let [role, Datum::Text(privileges)] = args else { return Ok(Datum::Null) };
    let role = role_of(view, role, false)?;
    let acting = view.acting(user);
    let mut holds = false;

    for name in privileges.split(',') {
        let name = name.trim().to_uppercase();

        // PostgreSQL accepts both words for the right to grant the role to others.
        let plain = name.strip_suffix(" WITH ADMIN OPTION");
        let plain = plain.or_else(|| name.strip_suffix(" WITH GRANT OPTION"));
        // USAGE: the role has the privileges at once. SET: it has them after SET ROLE.
        holds |= match (plain.unwrap_or(&name), plain.is_some()) {
            ("USAGE" | "MEMBER" | "SET", true) => {
                acting.is_superuser || view.catalog.is_admin_of(user, role)
            }
            ("USAGE", false) => acting.has(role),
            ("SET", false) => acting.is_superuser || view.is_member(user, role, Through::SetRole),
            ("MEMBER", false) => acting.is_superuser || view.is_member(user, role, Through::Any),
            _ => return Err(unrecognized(privileges)),
        };
    }
    Ok(Datum::Bool(holds))
}

/// `row_security_active(table)`: do policies filter its rows for the session's role?
fn is_filtered(view: &StatementContext, args: &[Datum]) -> SqlResult<Datum> {
    let Some(table) = args.first() else { return Ok(Datum::Null) };
    let active = match find(view, "table", table)? {
        Some(AskedObject::Object(Descriptor::Table(table))) => {
            view.is_filtered(table, view.current())
        }
        _ => false,
    };
    Ok(Datum::Bool(active))
}
