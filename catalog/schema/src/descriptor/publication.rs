//! Publications: the changes that logical replication sends. Their tables and schemas are objects of their own, which
//! go when either side is dropped.

use super::object::kind_of;
use super::{ColumnId, Header, Object, Oid};
use crate::names::{Name, NameKind};
use crate::record::{UnknownFields, plain_record, record};

/// A publication of a database.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Publication {
    pub header: Header,
    pub database: Oid,
    /// FOR ALL TABLES.
    pub has_all_tables: bool,
    pub actions: Actions,
    /// Changes of partitions are sent as those of the topmost table that is published.
    pub is_via_root: bool,
    /// Tables without a column list are sent with their stored generated columns.
    pub has_generated_columns: bool,
    pub unknown: UnknownFields,
}
record!(Publication {
    1: header,
    2: database,
    3: has_all_tables,
    4: actions,
    5: is_via_root,
    6: has_generated_columns
});

/// The kinds of changes that are published.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Actions {
    pub insert: bool,
    pub update: bool,
    pub delete: bool,
    pub truncate: bool,
}
plain_record!(Actions { 1: insert, 2: update, 3: delete, 4: truncate });

/// A table of a publication.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct PublishedTable {
    pub header: Header,
    pub publication: Oid,
    pub table: Oid,
    /// The condition for rows, as a stored expression.
    pub filter: Option<String>,
    /// The column list, ascending; empty for all columns.
    pub columns: Vec<ColumnId>,
    pub unknown: UnknownFields,
}
record!(PublishedTable { 1: header, 2: publication, 3: table, 4: filter, 5: columns });

/// A schema whose tables a publication has.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct PublishedSchema {
    pub header: Header,
    pub publication: Oid,
    pub namespace: Oid,
    pub unknown: UnknownFields,
}
record!(PublishedSchema { 1: header, 2: publication, 3: namespace });

impl Object for Publication {
    const CLASS: Oid = 6104;
    kind_of!(Publication);

    fn names(&self) -> Vec<Name> {
        vec![Name::new(NameKind::Publication, self.database, &self.name)]
    }
}

impl Object for PublishedTable {
    const CLASS: Oid = 6106;
    kind_of!(PublishedTable);

    fn names(&self) -> Vec<Name> {
        vec![Name::new(NameKind::Published, self.publication, &self.table.to_string())]
    }

    fn refers_to(&self) -> Vec<Oid> {
        vec![self.publication, self.table]
    }
}

impl Object for PublishedSchema {
    const CLASS: Oid = 6237;
    kind_of!(PublishedSchema);

    fn names(&self) -> Vec<Name> {
        vec![Name::new(NameKind::Published, self.publication, &self.namespace.to_string())]
    }

    fn refers_to(&self) -> Vec<Oid> {
        vec![self.publication, self.namespace]
    }
}
