//! Functions about access control lists.

use super::catalog::ask;
use super::errors::invalid_parameter;
use super::{EvalContext, Function, SetRows};
use types::aclitem::{self, AclItem, RIGHTS};
use types::oid::*;
use types::{Datum, SqlError, SqlResult};

const EXPLODED: &[(&str, u32)] =
    &[("grantor", OID), ("grantee", OID), ("privilege_type", TEXT), ("is_grantable", BOOL)];

pub(super) const SETS: &[Function] =
    &[Function::set("aclexplode", &[ACLITEM_ARRAY], RECORD, explode).columns(EXPLODED).stable()];

pub(super) const FUNCTIONS: &[Function] = &[
    Function::new("acldefault", &[CHAR, OID], ACLITEM_ARRAY, |args, context| {
        ask("acldefault", args, context)
    })
    .stable(),
    Function::new("makeaclitem", &[OID, OID, TEXT, BOOL], ACLITEM, make).stable(),
    Function::new("aclcontains", &[ACLITEM_ARRAY, ACLITEM], BOOL, contains),
];

fn items(list: &Datum) -> SqlResult<Vec<AclItem>> {
    let Datum::Array(array) = list else { return Ok(Vec::new()) };
    let texts = array.values.iter().filter_map(|element| match element {
        Datum::Text(text) => Some(text),
        _ => None,
    });
    texts.map(|text| aclitem::parse(text)).collect()
}

/// A row for each privilege of each role.
fn explode(args: &[Datum], context: &EvalContext<'_>) -> SqlResult<SetRows> {
    let role = |name: &str| -> SqlResult<Datum> {
        // An item without a name is for PUBLIC, whose OID is 0.
        if name.is_empty() {
            return Ok(Datum::Oid(0));
        }

        // Names are looked up as SQL writes them: without quotes they would lose their upper case.
        let quoted = format!("\"{}\"", name.replace('"', "\"\""));
        let found = context.env.reg_lookup(REGROLE, &quoted)?;
        // The OID of a role that is gone stands for its name.
        Ok(Datum::Oid(found.or_else(|| name.parse().ok()).unwrap_or(0)))
    };

    let mut rows = Vec::new();
    for item in items(&args[0])? {
        let (grantor, grantee) = (role(&item.grantor)?, role(&item.grantee)?);

        // The list of the rights has the order of their bits.
        for (bit, (_, name)) in RIGHTS.iter().enumerate() {
            if item.privileges & 1 << bit != 0 {
                let is_grantable = item.grant_options & 1 << bit != 0;
                rows.push(Ok(vec![
                    grantor.clone(),
                    grantee.clone(),
                    Datum::Text((*name).into()),
                    Datum::Bool(is_grantable),
                ]));
            }
        }
    }

    Ok(Box::new(rows.into_iter()))
}

fn make(args: &[Datum], context: &EvalContext<'_>) -> SqlResult<Datum> {
    let (Datum::Text(names), Datum::Bool(is_grantable)) = (&args[2], &args[3]) else {
        return Ok(Datum::Null);
    };

    // One text may name several privileges: `'SELECT, INSERT'`.
    let mut privileges = 0;
    for name in names.split(',') {
        privileges |=
            aclitem::right_named(name.trim()).ok_or_else(|| unknown_privilege(name.trim()))?;
    }

    let role = |at: usize| match &args[at] {
        // PUBLIC has no name.
        Datum::Oid(0) => String::new(),
        Datum::Oid(role) => {
            let name = context.env.reg_name(REGROLE, *role);

            // A role that is gone is shown by its OID. Other names may come in quotes.
            name.map_or_else(
                || role.to_string(),
                |name| name.trim_matches('"').replace("\"\"", "\""),
            )
        }
        _ => String::new(),
    };

    // With the option the role may grant all of these privileges to others, else none of them.
    let grant_options = if *is_grantable { privileges } else { 0 };
    let item = AclItem { grantee: role(0), grantor: role(1), privileges, grant_options };
    Ok(Datum::Text(item.to_string().into()))
}

fn unknown_privilege(name: &str) -> SqlError {
    invalid_parameter(format!("unrecognized privilege type: \"{name}\""))
}

/// Has one of the items all that another one has?
fn contains(args: &[Datum], _: &EvalContext<'_>) -> SqlResult<Datum> {
    let Datum::Text(text) = &args[1] else { return Ok(Datum::Null) };
    let wanted = aclitem::parse(text)?;
    Ok(Datum::Bool(items(&args[0])?.iter().any(|item| grants_all_of(item, &wanted))))
}

fn grants_all_of(item: &AclItem, wanted: &AclItem) -> bool {
    // A grant by another role is another item, even if it gives the same.
    (&item.grantee, &item.grantor) == (&wanted.grantee, &wanted.grantor)
        && item.privileges & wanted.privileges == wanted.privileges
        && item.grant_options & wanted.grant_options == wanted.grant_options
}
