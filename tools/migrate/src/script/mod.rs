//! The statements that make the objects of a catalog again, in an order that works.

mod names;
mod sequences;
mod tables;

pub use tables::{Form, TableCopy};

use crate::catalog::{Name, Oid, Role, Table, Type};
use crate::oids::names_objects;
use crate::{Catalog, Cluster, Result};
use names::{identifier, identifiers, literal};
use std::collections::{BTreeMap, BTreeSet};

/// The superuser of a new cluster, and the database to which it connects first.
const FIRST: &str = "postgres";

/// One thing to do. `object` names what it is about, for messages.
pub enum Step<'a> {
    /// What follows happens in this database.
    Connect(&'a str),
    /// A statement without which the migration cannot go on.
    Require { object: String, sql: String },
    /// A definition that no row depends on. Format 1 kept some that are refused today.
    Define { object: String, sql: String },
    /// The same for a check or a foreign key. Format 1 did not record NOT VALID, so rows may violate it.
    Constrain { object: String, sql: String },
    /// A query for the new OID of an object, or NULL, to be kept in [`crate::NewOids`].
    LookUp { oid: u32, sql: String },
    /// Makes a table.
    Create(TableCopy<'a>),
    /// Fills it. No foreign key refers to it yet.
    Load(TableCopy<'a>),
    /// Something that the operator should know.
    Note(String),
}

/// What the new cluster says about itself.
pub struct Target {
    /// The databases that it begins with.
    pub databases: BTreeSet<String>,
    /// Its `format_type` of each of [`Catalog::types`].
    pub type_names: BTreeMap<Type, String>,
}

struct Script<'a> {
    cluster: &'a Cluster,
    catalog: &'a Catalog,
    target: &'a Target,
    steps: Vec<Step<'a>>,
}

/// The steps for a new cluster. They begin in its database `postgres`, as its superuser.
pub fn script<'a>(
    cluster: &'a Cluster,
    catalog: &'a Catalog,
    target: &'a Target,
) -> Result<Vec<Step<'a>>> {
    let mut script = Script { cluster, catalog, target, steps: Vec::new() };
    script.roles();
    script.databases();
    for (oid, database) in &catalog.databases {
        script.steps.push(Step::Connect(&database.name));
        script.contents(*oid)?;
    }

    // Last: old versions are kept as the operator said, and the superuser may lose its rights.
    for (name, value) in cluster.settings()? {
        let sql = format!("SELECT sharddb.set_setting({}, {})", literal(name), literal(&value));
        script.define(format!("cluster setting {name}"), sql);
    }
    script.first_role();
    Ok(script.steps)
}

impl<'a> Script<'a> {
    fn roles(&mut self) {
        for role in self.catalog.roles.values().filter(|role| role.name != FIRST) {
            let name = identifier(&role.name);
            self.define(format!("role {name}"), format!("CREATE ROLE {name} {}", options(role)));
            if role.can_login && !role.is_superuser {
                self.steps.push(Step::Note(format!(
                    "format 1 kept no privileges: grant role {name} what it needs"
                )));
            }
        }
    }

    fn first_role(&mut self) {
        match self.catalog.roles.values().find(|role| role.name == FIRST) {
            Some(role) => {
                self.define(
                    format!("role {FIRST}"),
                    format!("ALTER ROLE {FIRST} {}", options(role)),
                );
            }
            None => self.steps.push(Step::Note(format!(
                "the superuser {FIRST}, which owns everything, is new and has no password"
            ))),
        }
    }

    /// All of them before anything is put into one that others are copied from.
    fn databases(&mut self) {
        for database in self.catalog.databases.values() {
            let name = identifier(&database.name);
            if !self.target.databases.contains(&database.name) {
                self.require(format!("database {name}"), format!("CREATE DATABASE {name}"));
            }
            self.comment("DATABASE", &name, &database.comment);
        }
    }

    fn contents(&mut self, database: Oid) -> Result<()> {
        let catalog = self.catalog;
        let is_here = |name: &Name| catalog.schemas[&name.schema].database == database;
        let tables: Vec<&Table> = catalog.tables.values().filter(|it| is_here(&it.name)).collect();
        let sequences: Vec<_> = catalog.sequences.iter().filter(|it| is_here(&it.1.name)).collect();
        self.schemas(database);
        for (oid, sequence) in &sequences {
            self.create_sequence(**oid, sequence);
        }
        tables.iter().for_each(|table| self.create_table(table));

        // Indexes are built faster from rows that are there. But rows may name indexes and views.
        let names_any = |table: &&Table| table.columns.iter().any(|c| names_objects(c.ty.oid));
        let (late, early): (Vec<&Table>, Vec<&Table>) = tables.iter().copied().partition(names_any);
        early.iter().for_each(|table| self.load(table));
        tables.iter().try_for_each(|table| self.indexes(table))?;
        let mut made = BTreeSet::new();
        for (oid, _) in catalog.views.iter().filter(|(_, view)| is_here(&view.name)) {
            self.view(*oid, &mut made);
        }
        if !late.is_empty() {
            let look_ups = catalog.look_ups(database).into_iter();
            self.steps.extend(look_ups.map(|(oid, sql)| Step::LookUp { oid, sql }));
        }
        late.iter().for_each(|table| self.load(table));

        tables.iter().try_for_each(|table| self.finish_table(table))?;
        sequences.iter().for_each(|(oid, sequence)| self.finish_sequence(**oid, sequence));
        Ok(())
    }

    fn schemas(&mut self, database: Oid) {
        let mut has_public = false;
        for schema in self.catalog.schemas.values().filter(|it| it.database == database) {
            let name = identifier(&schema.name);
            if schema.name == "public" {
                has_public = true;
            } else {
                self.require(format!("schema {name}"), format!("CREATE SCHEMA {name}"));
            }
            self.comment("SCHEMA", &name, &schema.comment);
        }

        if !has_public {
            self.require("schema public".into(), "DROP SCHEMA public".into());
        }
    }

    /// Makes a view, after those that it reads.
    fn view(&mut self, oid: Oid, made: &mut BTreeSet<Oid>) {
        let Some(view) = self.catalog.views.get(&oid).filter(|_| made.insert(oid)) else { return };
        view.depends_on.iter().for_each(|oid| self.view(*oid, made));

        let name = self.catalog.qualified(&view.name);
        let (columns, query) = (list(&view.columns), self.catalog.with_names(&view.query));
        self.search_path(&view.search_path);
        self.define(format!("view {name}"), format!("CREATE VIEW {name}{columns} AS {query}"));
        self.comment("VIEW", &name, &view.comment);
    }

    fn search_path<'s>(&mut self, schemas: impl IntoIterator<Item = &'s String>) {
        let path = literal(&identifiers(schemas));
        let sql = format!("SELECT pg_catalog.set_config('search_path', {path}, false)");
        self.require("the search path".into(), sql);
    }

    fn comment(&mut self, kind: &str, name: &str, comment: &Option<String>) {
        if let Some(text) = comment {
            let sql = format!("COMMENT ON {kind} {name} IS {}", literal(text));
            self.define(format!("the comment on {} {name}", kind.to_lowercase()), sql);
        }
    }

    fn require(&mut self, object: String, sql: String) {
        self.steps.push(Step::Require { object, sql });
    }

    fn define(&mut self, object: String, sql: String) {
        self.steps.push(Step::Define { object, sql });
    }
}

/// Names in parentheses, or nothing if there are none.
fn list<'s>(names: impl IntoIterator<Item = &'s String>) -> String {
    let names = identifiers(names);
    if names.is_empty() { names } else { format!(" ({names})") }
}

fn options(role: &Role) -> String {
    let attributes = [
        (role.is_superuser, "SUPERUSER"),
        (role.can_login, "LOGIN"),
        (role.can_create_db, "CREATEDB"),
        (role.can_create_role, "CREATEROLE"),
        (role.inherits, "INHERIT"),
    ];
    let words = attributes.map(|(is_on, word)| format!("{}{word}", if is_on { "" } else { "NO" }));
    let password = role.password.as_deref().map_or("NULL".to_owned(), literal);
    format!("{} PASSWORD {password}", words.join(" "))
}
