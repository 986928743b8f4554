//! The source's roles. **No role can do more here than there**: what has no exact equivalent is left out, and named.

use super::{Import, NAME, RELATIONS, database, globals};
use crate::remote::literal;
use std::collections::BTreeSet;
use types::SqlResult;

/// The attributes that give rights, and the others: by the end of their column's name.
const POWERS: [(&str, &str); 5] = [
    ("super", "SUPERUSER"),
    ("createrole", "CREATEROLE"),
    ("createdb", "CREATEDB"),
    ("replication", "REPLICATION"),
    ("bypassrls", "BYPASSRLS"),
];
const OTHERS: [(&str, &str); 2] = [("inherit", "INHERIT"), ("canlogin", "LOGIN")];

/// What the source's roles need here.
#[derive(Default)]
pub(super) struct Roles {
    /// The statements before the schema, and after it.
    pub(super) before: Vec<String>,
    pub(super) after: Vec<String>,
    pub(super) unsupported: Vec<String>,
}

fn array<'a>(names: impl IntoIterator<Item = &'a String>) -> String {
    let names: Vec<String> = names.into_iter().map(|name| literal(name)).collect();
    format!("(ARRAY[{}]::name[])", names.join(", "))
}

fn comments(is_new: &str) -> String {
    format!(
        "SELECT format('COMMENT ON ROLE %I IS %L', rolname, remark), rolname \
         FROM pg_roles r, shobj_description(r.oid, 'pg_authid') remark WHERE {is_new} AND remark IS NOT NULL"
    )
}

impl Import {
    /// The roles that the target lacks, with their memberships, and the properties of the database.
    pub(super) async fn roles(&mut self) -> SqlResult<Roles> {
        let known = array(&self.target.column("SELECT rolname FROM pg_roles").await?);
        let is_new = format!("r.rolname <> ALL {known} AND r.rolname NOT LIKE 'pg\\_%'");
        let (mut roles, stronger) = (Roles::default(), array(&self.stronger_roles().await?));
        let name = self.target.value("SELECT quote_ident(current_database())").await?;

        // Each query answers a statement, a remark, or both.
        let queries =
            [self.creations(&is_new).await?, self.memberships(&is_new, &stronger)].join("; ");
        for (query, statements) in
            [(queries, &mut roles.before), (definers(&stronger), &mut roles.after)]
        {
            for [statement, remark] in self.source.rows(&query).await? {
                statements.extend(Some(statement).filter(|text| !text.is_empty()));
                roles.unsupported.extend(Some(remark).filter(|text| !text.is_empty()));
            }
        }
        roles.before.extend(self.source.column(&comments(&is_new)).await?);
        roles.before.extend(database::properties(&mut self.source, &name).await?);
        Ok(roles)
    }

    /// The roles that exist on both sides, and here have attributes or memberships which they lack there.
    pub(super) async fn stronger_roles(&mut self) -> SqlResult<BTreeSet<String>> {
        let powers = POWERS
            .map(|(column, word)| format!("CASE WHEN g.rol{column} THEN ' {word}' END"))
            .join(", ");
        let query = |mode: &str| {
            format!(
                "SELECT DISTINCT r.rolname, power FROM pg_roles r JOIN pg_roles g ON pg_has_role(r.oid, g.oid, '{mode}'), \
             unnest(ARRAY[g.rolname::text, {powers}]) power \
             WHERE power IS NOT NULL AND g.rolname <> 'pg_database_owner' AND r.rolname NOT LIKE 'pg\\_%' ORDER BY 1"
            )
        };
        let there =
            self.source.rows(&query(if self.version >= 16 { "SET" } else { "MEMBER" })).await?;
        let there: BTreeSet<[String; 2]> = there.into_iter().collect();

        let mut here: Vec<[String; 2]> = self.target.rows(&query("MEMBER")).await?;
        here.retain(|own| {
            !there.contains(own) && !there.contains(&[own[0].clone(), " SUPERUSER".to_owned()])
        });
        Ok(here.into_iter().map(|[name, _]| name).collect())
    }

    /// Since PostgreSQL 16, CREATEROLE reaches only the roles that its holder administers. Here that takes version 18.
    pub(super) fn widens_createrole(&self) -> bool {
        self.version >= 16 && self.target_version < 16
    }

    async fn creations(&mut self, is_new: &str) -> SqlResult<String> {
        let would_widen = self.widens_createrole();
        let is_limited = format!("({would_widen} AND NOT rolsuper)");
        let flag = |(column, word): &(&str, &str)| {
            let unless = if *column == "createrole" { is_limited.as_str() } else { "false" };
            format!("CASE WHEN rol{column} AND NOT {unless} THEN '{word}' ELSE 'NO{word}' END")
        };
        let flags = POWERS.iter().chain(&OTHERS).map(flag).collect::<Vec<_>>().join(", ");

        // Only superusers read passwords.
        let reads_passwords = globals::reads_passwords(&mut self.source).await?;
        let (table, password) =
            if reads_passwords { ("pg_authid", "rolpassword") } else { ("pg_roles", "NULL::text") };
        Ok(format!(
            "SELECT concat_ws(' ', 'CREATE ROLE', quote_ident(rolname), {flags}, 'CONNECTION LIMIT', rolconnlimit, \
               'PASSWORD ' || quote_literal({password}), 'VALID UNTIL ' || quote_literal(rolvaliduntil)), \
               CASE WHEN rolcreaterole AND {is_limited} THEN format('CREATEROLE of %I: here it would reach all roles but superusers', rolname) END \
             FROM {table} r WHERE {is_new} ORDER BY oid"
        ))
    }

    fn memberships(&self, is_new: &str, stronger: &str) -> String {
        // A grantor that exists here may lack the ADMIN OPTION.
        let (options, order) = match self.version >= 16 {
            true => (
                format!(
                    "' WITH ADMIN ' || admin_option || ', INHERIT ' || inherit_option || ', SET ' || set_option \
                     || coalesce((SELECT format(' GRANTED BY %I', r.rolname) FROM pg_roles r WHERE r.oid = grantor AND r.oid <> 10 AND {is_new}), '')"
                ),
                "ORDER BY grantor <> 10, admin_option DESC, m.oid",
            ),
            false => {
                ("CASE WHEN admin_option THEN ' WITH ADMIN OPTION' ELSE '' END".to_owned(), "")
            }
        };

        format!(
            "SELECT CASE WHEN NOT is_stronger THEN head || {options} END, \
               CASE WHEN is_stronger THEN head || ': the granted role exists here with more rights' END \
             FROM pg_auth_members m JOIN pg_roles g ON g.oid = roleid JOIN pg_roles r ON r.oid = member, \
               LATERAL (SELECT format('GRANT %I TO %I', g.rolname, r.rolname) AS head, \
                 NOT r.rolsuper AND g.rolname = ANY {stronger} AS is_stronger) parts \
             WHERE {is_new} {order}"
        )
    }
}

/// Functions and views lend the rights of their owner. For a view that matters with row-level security.
fn definers(stronger: &str) -> String {
    let remark =
        "'%s runs as %I, which exists here with more rights; without that it runs as its caller'";
    format!(
        "SELECT format('ALTER ROUTINE %s SECURITY INVOKER', oid::regprocedure), format({remark}, oid::regprocedure, pg_get_userbyid(proowner)) \
         FROM pg_proc WHERE prosecdef AND pg_get_userbyid(proowner) = ANY {stronger}; \
         SELECT format('ALTER VIEW %s SET (security_invoker = true)', {NAME}), format({remark}, {NAME}, pg_get_userbyid(relowner)) \
         FROM {RELATIONS} AND relkind = 'v' AND pg_get_userbyid(relowner) = ANY {stronger} \
           AND NOT EXISTS (SELECT FROM pg_options_to_table(reloptions) WHERE CASE option_name WHEN 'security_invoker' THEN option_value::bool END) \
           AND NOT (SELECT rolbypassrls FROM pg_roles WHERE oid = c.relowner) \
           AND EXISTS (SELECT FROM pg_rewrite w JOIN pg_depend d ON classid = 'pg_rewrite'::regclass AND objid = w.oid JOIN pg_class t ON t.oid = refobjid \
             WHERE ev_class = c.oid AND t.relrowsecurity AND (t.relforcerowsecurity OR t.relowner <> c.relowner))"
    )
}

/// The queries for roles and memberships as definitions: kind, role, name and statement. A statement is the same in each
/// version, and has the password last.
pub(super) fn listing(has_passwords: bool) -> String {
    let flag = |(column, word): &(&str, &str)| {
        format!("CASE WHEN rol{column} THEN '{word}' ELSE 'NO{word}' END")
    };
    let flags = POWERS.iter().chain(&OTHERS).map(flag).collect::<Vec<_>>().join(", ");
    let (table, password) = match has_passwords {
        true => ("pg_authid", "'PASSWORD ' || quote_nullable(rolpassword)"),
        false => ("pg_roles", "NULL::text"),
    };

    let is_own = "r.rolname NOT LIKE 'pg\\_%'";
    format!(
        "SELECT 'ROLE', rolname, rolname, concat_ws(' ', 'CREATE ROLE', quote_ident(rolname), {flags}, 'CONNECTION LIMIT', rolconnlimit, \
           'VALID UNTIL', quote_literal(coalesce(rolvaliduntil, 'infinity')), {password}) FROM {table} r WHERE {is_own} ORDER BY oid; \
         SELECT 'ROLE', rolname, rolname, statement FROM ({}) own (statement, rolname); \
         SELECT DISTINCT 'MEMBERSHIP', r.rolname, format('of %s in %s', r.rolname, g.rolname), format('GRANT %I TO %I', g.rolname, r.rolname) || \
           coalesce(' WITH ' || nullif(concat_ws(', ', CASE WHEN admin_option THEN 'ADMIN OPTION' END, \
             'INHERIT ' || nullif(row_to_json(m) ->> 'inherit_option', r.rolinherit::text), 'SET ' || nullif(row_to_json(m) ->> 'set_option', 'true')), ''), '') \
         FROM pg_auth_members m JOIN pg_roles g ON g.oid = roleid JOIN pg_roles r ON r.oid = member WHERE {is_own}",
        comments(is_own)
    )
}
