//! Names and texts in SQL, and names in the place of OIDs.

use crate::catalog::{Catalog, Name, Oid};
use crate::oids::FIRST_USER_OID;
use grammar::{Locator, Token, raw_tokens};

/// Format 1 had its own OIDs for these.
const BUILT_IN_SCHEMAS: [(Oid, &str); 2] = [(13_000, "information_schema"), (13_001, "sharddb")];

pub(super) fn identifier(name: &str) -> String {
    format!("\"{}\"", name.replace('"', "\"\""))
}

pub(super) fn identifiers<'a>(names: impl IntoIterator<Item = &'a String>) -> String {
    names.into_iter().map(|name| identifier(name)).collect::<Vec<_>>().join(", ")
}

/// Backslashes mean nothing, as `standard_conforming_strings` is on.
pub(super) fn literal(text: &str) -> String {
    format!("'{}'", text.replace('\'', "''"))
}

impl Catalog {
    pub(super) fn qualified(&self, name: &Name) -> String {
        self.in_schema(name.schema, &name.name)
    }

    pub(super) fn in_schema(&self, schema: Oid, name: &str) -> String {
        format!("{}.{}", identifier(&self.schemas[&schema].name), identifier(name))
    }

    /// The OID of each object that a row of the database may name, and a query for its new one.
    pub(super) fn look_ups(&self, database: Oid) -> Vec<(Oid, String)> {
        let query = |kind: &str, name: &str| {
            format!("SELECT pg_catalog.to_reg{kind}({})::pg_catalog.oid", literal(name))
        };
        let roles = self.roles.iter().map(|(oid, it)| (*oid, query("role", &identifier(&it.name))));
        let schemas = self.schemas.iter().filter(|(_, schema)| schema.database == database);
        let schemas = schemas.map(|(oid, schema)| (*oid, &schema.name[..])).chain(BUILT_IN_SCHEMAS);
        let schemas = schemas.map(|(oid, name)| (oid, query("namespace", &identifier(name))));

        let relations = self.relations().filter(|it| self.schemas[&it.1].database == database);
        let relations = relations
            .map(|(oid, schema, name)| (oid, query("class", &self.in_schema(schema, name))));
        roles.chain(schemas).chain(relations).collect()
    }

    /// OID, schema and name of all tables, views, sequences and indexes.
    fn relations(&self) -> impl Iterator<Item = (Oid, Oid, &String)> {
        let names = (self.tables.iter().map(|(oid, table)| (oid, &table.name)))
            .chain(self.views.iter().map(|(oid, view)| (oid, &view.name)))
            .chain(self.sequences.iter().map(|(oid, sequence)| (oid, &sequence.name)));
        let indexes = self.tables.values().flat_map(|table| {
            table.indexes.iter().map(|index| (index.oid, table.name.schema, &index.name))
        });
        names.map(|(oid, name)| (*oid, name.schema, &name.name)).chain(indexes)
    }

    /// Stored SQL with names for the OIDs in it, as in the default of a `serial` column:
    /// `nextval('16385'::regclass)`.
    pub(super) fn with_names(&self, sql: &str) -> String {
        let (tokens, locator) = (raw_tokens(sql).unwrap_or_default(), Locator::new(sql));
        let (mut out, mut done) = (String::new(), 0);
        for window in tokens.windows(3) {
            if let (Token::SingleQuotedString(text), Token::DoubleColon, Token::Word(ty)) =
                (&window[0].token, &window[1].token, &window[2].token)
                && ty.value.eq_ignore_ascii_case("regclass")
                && let Ok(oid @ FIRST_USER_OID..) = text.parse()
            {
                // The number of a dropped relation could be that of another one now.
                let found = self.relations().find(|it| it.0 == oid);
                let dropped = || identifier(&format!("dropped relation {oid}"));
                out += &sql[done..locator.byte(window[0].span.start)];
                out += &literal(&found.map_or_else(dropped, |it| self.in_schema(it.1, it.2)));
                done = locator.byte(window[0].span.end);
            }
        }

        out + &sql[done..]
    }
}
