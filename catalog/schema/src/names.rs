//! Names: what makes two objects refuse to share one.

use crate::descriptor::Oid;
use base::codec::{Direction, put_bytes, put_i64, put_present};
use std::sync::Arc;

/// The namespaces: within one of them and one parent a name is unique.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum NameKind {
    /// Parent 0.
    Database = 1,
    /// Parent: the database.
    Schema = 2,
    /// Tables, views, sequences, indexes. Parent: the schema.
    Relation = 3,
    /// Parent 0.
    Role = 4,
    /// Types, the row types of tables and views among them. Parent: the schema.
    Type = 5,
    /// Functions, procedures and aggregates, each with the types of its arguments. Parent: the
    /// schema.
    Function = 6,
    /// Settings of new sessions, by role. Parent: the database, 0 for all.
    DbRoleSetting = 7,
    /// Parent: the database.
    Extension = 8,
    /// Each with the types of its operands. Parent: the schema.
    Operator = 9,
    /// No names, but the types that it is from and to. Parent: the database.
    Cast = 10,
    /// Parent: the schema.
    Statistics = 11,
    /// Each with the OID of its access method. Parent: the schema.
    OperatorClass = 12,
    /// Parent: the database.
    EventTrigger = 13,
    /// Parent: the database.
    Publication = 14,
    /// No names, but the OIDs of tables and schemas. Parent: the publication.
    Published = 15,
    /// Parent: the database.
    Subscription = 16,
    /// Parent: the schema, as for the next two.
    Collation = 17,
    SearchConfiguration = 18,
    SearchDictionary = 19,
    /// Parent 0.
    Tablespace = 20,
    /// Parent: the database, as for the next one.
    ForeignWrapper = 21,
    ForeignServer = 22,
    /// No names, but the OIDs of roles. Parent: the server.
    UserMapping = 23,
    /// Parent 0.
    StoredExtension = 24,
}

/// A name that is taken. Names of one parent stand side by side in their order.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Name {
    pub kind: NameKind,
    pub parent: Oid,
    pub name: Arc<str>,
    /// Types of the arguments: functions and operators of one name differ in them. Empty for
    /// everything else.
    pub arguments: Vec<Oid>,
}

impl Name {
    /// The name of anything without arguments.
    pub fn new(kind: NameKind, parent: Oid, name: &str) -> Name {
        Name { kind, parent, name: name.into(), arguments: Vec::new() }
    }

    /// The name of a function.
    pub fn of_function(schema: Oid, name: &str, arguments: &[Oid]) -> Name {
        let arguments = arguments.to_vec();
        Name { kind: NameKind::Function, parent: schema, name: name.into(), arguments }
    }

    /// What a database has one of for each pair of types.
    pub fn of_cast(database: Oid, source: Oid, target: Oid) -> Name {
        Name { arguments: vec![source, target], ..Name::new(NameKind::Cast, database, "") }
    }

    /// The columns of its key in the system table of names.
    pub fn put_key(&self, out: &mut Vec<u8>) {
        put_present(out, Direction::Asc, |out| out.push(self.kind as u8));
        put_present(out, Direction::Asc, |out| put_i64(out, i64::from(self.parent)));
        put_present(out, Direction::Asc, |out| put_bytes(out, self.name.as_bytes()));

        // `f(int)` and `f(text)` are two functions, so they need two keys.
        let has_arguments = matches!(
            self.kind,
            NameKind::Function | NameKind::Operator | NameKind::Cast | NameKind::OperatorClass
        );
        if has_arguments {
            let arguments: Vec<u8> =
                self.arguments.iter().flat_map(|oid| oid.to_be_bytes()).collect();
            put_present(out, Direction::Asc, |out| put_bytes(out, &arguments));
        }
    }
}
