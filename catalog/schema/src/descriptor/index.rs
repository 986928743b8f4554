//! Indexes, the primary key among them.

use super::{Column, ColumnId, ForeignKey, Oid, Table, Timing};
use crate::record::{UnknownFields, plain_record, record};
use crate::wire::wire_enum;
use base::codec::Direction;
use types::SqlType;
use types::collation::{KEY_VERSION, Rules};

/// An index of a table. It is part of the table's descriptor but has an OID and a name among the
/// relations of the table's schema.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Index {
    /// Its number in keys: 1 is the primary key, later ones count up and are never used again.
    pub id: u16,
    pub oid: Oid,
    pub name: String,
    /// Key columns in order.
    pub columns: Vec<IndexColumn>,
    /// INCLUDE: stored in the entry, no part of the key.
    pub include: Vec<ColumnId>,
    pub is_unique: bool,
    pub is_primary: bool,
    /// Made by PRIMARY KEY or UNIQUE: the name is a constraint's too.
    pub is_constraint: bool,
    /// OID of that constraint, 0 for a plain index.
    pub constraint_oid: Oid,
    /// UNIQUE NULLS NOT DISTINCT.
    pub nulls_not_distinct: bool,
    /// WHERE of a partial index, SQL text.
    pub predicate: Option<String>,
    /// The hidden column in which each row stores the predicate's value; 0 if that can be computed again. Since
    /// cluster version 9.
    pub membership: ColumnId,
    pub state: IndexState,
    /// Text of COMMENT ON.
    pub comment: Option<String>,
    /// OID of the index of the partitioned table that this one belongs to; 0 without.
    pub parent: Oid,
    pub method: IndexMethod,
    /// Operator classes of the key columns, 0 for a type's default; empty when all are defaults.
    pub classes: Vec<Oid>,
    /// Kept to be shown. Since cluster version 9.
    pub class_options: Vec<ClassOptions>,
    /// Storage parameters, kept to be shown (`fillfactor=50`).
    pub options: Vec<String>,
    /// UNIQUE or PRIMARY KEY … DEFERRABLE. Its keys alone do not make it unique
    /// ([`Index::is_unique`] is false): that is checked once everything is written.
    pub is_deferrable: bool,
    pub initially_deferred: bool,
    /// EXCLUDE: an operator for each column. No two rows may have keys for which all of them hold.
    /// The index has entries whatever its method is: they lead to the rows that may conflict.
    pub exclusion: Vec<String>,
    /// What each of those symbols means: an operator of users, or 0 for a built-in one. Empty if that was not noted.
    pub exclusion_operators: Vec<Oid>,
    /// An OID drawn when PostgreSQL would have made it anew; 0 if never.
    pub renewed_oid: Oid,
    /// WITHOUT OVERLAPS: a primary or unique key that works as an exclusion constraint. Its last column is never empty.
    pub has_period: bool,
    /// An index of a partitioned table that was made for it alone: not all partitions have one that
    /// belongs to it.
    pub lacks_partitions: bool,
    /// Its entries are search keys. GIN, GiST and SP-GiST indexes of earlier programs are definitions only.
    pub has_search_keys: bool,
    /// A BRIN index that is kept as a btree. Others have search keys, or no entries if they are older than
    /// cluster version 8.
    pub is_ordered_brin: bool,
    /// For an index of vectors: the bytes of its [`types::extension::quantizer::Quantizer`].
    pub quantizer: bytes::Bytes,
    /// The number of its [hash buckets](crate::buckets); 0 without. Since cluster version 7.
    pub buckets: u8,
    /// CLUSTER ON, which is shown and changes nothing.
    pub is_clustered: bool,
    /// REPLICA IDENTITY USING INDEX.
    pub is_replica_identity: bool,
    /// Its trigrams have all letters, not only those of ASCII. Since cluster version 8.
    pub has_unicode_trigrams: bool,
    /// The keys of its shapes have [their sizes](types::gin::shape::KeyForm::Sized). Since cluster version 10.
    pub has_sized_keys: bool,
    /// An UPDATE of `pg_index` has cleared `indisvalid`, or `indisready`. The entries stay complete.
    pub is_marked_invalid: bool,
    pub is_marked_unready: bool,
    pub unknown: UnknownFields,
}
record!(Index {
    1: id,
    2: oid,
    3: name,
    4: columns,
    5: include,
    6: is_unique,
    7: is_primary,
    8: is_constraint,
    9: constraint_oid,
    10: nulls_not_distinct,
    11: predicate,
    12: state,
    13: comment,
    40: parent,
    14: method,
    15: classes,
    16: options,
    17: is_deferrable,
    18: initially_deferred,
    19: exclusion,
    20: has_period,
    41: lacks_partitions,
    42: has_search_keys,
    43: quantizer,
    44: buckets,
    60: is_ordered_brin,
    80: is_clustered,
    81: is_replica_identity,
    90: has_unicode_trigrams,
    91: is_marked_invalid,
    92: is_marked_unready,
    93: has_sized_keys,
    100: membership,
    101: class_options,
    102: exclusion_operators,
    103: renewed_oid,
});

/// The options of a key column's operator class: `siglen=32`.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct ClassOptions {
    /// The place of the column in the key.
    pub place: u32,
    pub options: Vec<String>,
    pub unknown: UnknownFields,
}
record!(ClassOptions { 1: place, 2: options });

/// `USING …` of CREATE INDEX.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum IndexMethod {
    #[default]
    Btree,
    /// Kept as a btree: it finds what a hash index finds.
    Hash,
    Gin,
    Gist,
    Spgist,
    Brin,
    /// Of `pgvector`. Both keep vectors in lists around centres.
    Hnsw,
    Ivfflat,
    /// Kept as a GIN index of plain values.
    Bloom,
}
wire_enum!(IndexMethod { Btree = 1, Hash = 2, Gin = 3, Gist = 4, Spgist = 5, Brin = 6, Hnsw = 7, Ivfflat = 8, Bloom = 9 });

impl IndexMethod {
    /// Those of extensions, each with the extension's name.
    pub const OF_EXTENSIONS: [(IndexMethod, &str); 3] = [
        (IndexMethod::Hnsw, "vector"),
        (IndexMethod::Ivfflat, "vector"),
        (IndexMethod::Bloom, "bloom"),
    ];

    pub fn is_tree(self) -> bool {
        matches!(self, IndexMethod::Gist | IndexMethod::Spgist)
    }

    pub fn is_of_vectors(self) -> bool {
        matches!(self, IndexMethod::Hnsw | IndexMethod::Ivfflat)
    }

    /// True for methods whose entries are the columns in their order. The others have search keys, except for
    /// [some BRIN indexes](Index::is_ordered_brin).
    pub fn is_stored(self) -> bool {
        matches!(self, IndexMethod::Btree | IndexMethod::Hash)
    }

    /// Its name in SQL.
    pub fn name(self) -> &'static str {
        match self {
            IndexMethod::Btree => "btree",
            IndexMethod::Hash => "hash",
            IndexMethod::Gin => "gin",
            IndexMethod::Gist => "gist",
            IndexMethod::Spgist => "spgist",
            IndexMethod::Brin => "brin",
            IndexMethod::Hnsw => "hnsw",
            IndexMethod::Ivfflat => "ivfflat",
            IndexMethod::Bloom => "bloom",
        }
    }

    /// Its OID in `pg_am`.
    pub fn oid(self) -> Oid {
        match self {
            IndexMethod::Btree => 403,
            IndexMethod::Hash => 405,
            IndexMethod::Gin => 2742,
            IndexMethod::Gist => 783,
            IndexMethod::Spgist => 4000,
            IndexMethod::Brin => 3580,
            IndexMethod::Hnsw => 13_591,
            IndexMethod::Ivfflat => 13_592,
            IndexMethod::Bloom => 13_593,
        }
    }
}

/// A column of an index. NULLs sort last ascending and first descending.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct IndexColumn {
    pub column: ColumnId,
    pub direction: Direction,
    /// OID of the collation that orders its texts; 0 is the type's own.
    pub collation: Oid,
    /// NULLS FIRST of an ascending column, NULLS LAST of a descending one: NULLs lie where they
    /// always do, and scans read them apart.
    pub has_nulls_apart: bool,
    /// The [`Rules`] of the sort keys that stand for its texts; 0 where keys hold the bytes.
    pub order: Oid,
    /// The version of these sort keys.
    pub key_version: u32,
}
plain_record!(IndexColumn {
    1: column,
    2: direction,
    3: collation,
    4: has_nulls_apart,
    5: order,
    6: key_version
});

impl IndexColumn {
    /// A column in the order of its type.
    pub fn new(column: ColumnId, direction: Direction) -> IndexColumn {
        IndexColumn {
            column,
            direction,
            collation: 0,
            has_nulls_apart: false,
            order: 0,
            key_version: 0,
        }
    }

    pub fn rules(&self) -> Option<Rules> {
        Rules::of(self.order)
    }

    /// The same column with sort keys of these rules.
    pub fn ordered_by(self, rules: Option<Rules>) -> IndexColumn {
        IndexColumn {
            order: rules.map_or(0, Rules::oid),
            key_version: rules.map_or(0, |_| KEY_VERSION),
            ..self
        }
    }

    /// False for sort keys that this program cannot make.
    pub fn is_current(&self) -> bool {
        self.order == 0 || self.key_version == KEY_VERSION
    }

    /// The type as which values of this one are put into keys.
    pub fn key_type(&self, own: SqlType) -> SqlType {
        self.rules().map_or(own, Rules::sql_type)
    }
}

/// Who uses an index. The primary key always is `Public`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum IndexState {
    /// In use.
    #[default]
    Public,
    /// In use, but not for the reads of a transaction whose snapshot is older.
    WriteOnly,
    /// Invalid. Writes remove the entries of their rows, and add none.
    DeleteOnly,
    /// Invalid. Every write maintains it and checks it, but older rows may lack entries.
    Incomplete,
    /// Invalid, and without entries: its build has failed.
    Failed,
}
wire_enum!(IndexState { Public = 1, WriteOnly = 2, DeleteOnly = 3, Incomplete = 4, Failed = 5 });

impl Index {
    /// May reads use it?
    pub fn is_readable(&self) -> bool {
        // Constraints are checked through their indexes, whatever the mark says.
        self.state == IndexState::Public
            && (!self.is_marked_invalid || self.is_key() || self.is_exclusion())
    }

    /// False while it is built or dropped concurrently, and after that has failed: nothing may rely on it.
    pub fn is_valid(&self) -> bool {
        matches!(self.state, IndexState::Public | IndexState::WriteOnly)
    }

    /// True when writes add entries to it.
    pub fn takes_entries(&self) -> bool {
        self.is_valid() || self.state == IndexState::Incomplete
    }

    /// True when the index has entries.
    pub fn is_stored(&self) -> bool {
        (self.method.is_stored()
            || self.is_exclusion()
            || self.has_search_keys
            || self.is_ordered_brin)
            && self.state != IndexState::Failed
    }

    pub fn has_trigrams(&self) -> bool {
        self.classes.iter().copied().any(types::gin::is_of_trigrams)
    }

    /// The operator class of a key column by its place; 0 for the type's default.
    pub fn class(&self, place: usize) -> Oid {
        self.classes.get(place).copied().unwrap_or(0)
    }

    /// The options of that class.
    pub fn options_of_class(&self, place: usize) -> &[String] {
        let found = self.class_options.iter().find(|own| own.place as usize == place);
        found.map_or(&[], |own| &own.options)
    }

    /// True when no two rows may have the same key, at least at the end of a transaction.
    pub fn promises_unique(&self) -> bool {
        self.is_unique || (self.is_deferrable && !self.is_exclusion())
    }

    /// The same, or a temporal key: `indisunique`.
    pub fn is_key(&self) -> bool {
        self.promises_unique() || self.has_period
    }

    /// True for a primary key by which rows can be stored.
    pub fn can_store_rows(&self) -> bool {
        self.is_primary && self.is_unique
    }

    /// True if it is valid, and so is a part of it in each partition.
    pub fn is_finished(&self) -> bool {
        self.is_valid() && !self.lacks_partitions
    }

    /// True if a foreign key can refer to it once it is finished.
    pub fn fits(&self, key: &ForeignKey) -> bool {
        !self.is_deferrable && self.has_period == key.has_period && self.is_key_over(key)
    }

    /// True if it is a key of all rows over exactly the referenced columns, in any order but with a period last.
    pub fn is_key_over(&self, key: &ForeignKey) -> bool {
        let columns = &key.referenced_columns;
        self.is_key()
            && self.predicate.is_none()
            && self.columns.len() == columns.len()
            && columns.iter().all(|column| self.has_column(*column))
            && (!key.has_period || self.columns.last().map(|own| &own.column) == columns.last())
    }

    /// Lower for the older of two indexes of a table.
    pub fn creation_order(&self) -> Oid {
        self.oid.max(self.renewed_oid)
    }

    /// True when ON CONFLICT DO NOTHING looks here for rows in the way.
    pub fn arbitrates(&self) -> bool {
        (self.is_unique || self.is_exclusion()) && self.takes_entries()
    }

    /// True for the index of an EXCLUDE constraint.
    pub fn is_exclusion(&self) -> bool {
        !self.exclusion.is_empty()
    }

    /// When the constraint that it is made for is checked.
    pub fn timing(&self) -> Timing {
        Timing {
            constraint: self.constraint_oid,
            is_deferrable: self.is_deferrable,
            initially_deferred: self.initially_deferred,
        }
    }

    /// True when the column is part of the key.
    pub fn has_column(&self, column: ColumnId) -> bool {
        self.columns.iter().any(|c| c.column == column)
    }

    /// The same, or the column stores its predicate.
    pub fn needs(&self, column: ColumnId) -> bool {
        self.has_column(column) || self.membership == column
    }
}

// The hidden columns of indexes.

impl Table {
    /// True for the column of an expression that only invalid indexes hold: rows may lack its values.
    pub fn is_unfilled(&self, column: &Column) -> bool {
        self.is_held_only_by(column, |index| !index.is_valid())
    }

    /// True for the column of an expression that writes do not compute: it may be why its index has failed.
    pub fn is_given_up(&self, column: &Column) -> bool {
        self.is_held_only_by(column, |index| index.state == IndexState::Failed)
    }

    /// The columns of expressions whose values all rows have.
    pub fn filled_columns(&self) -> impl Iterator<Item = &Column> {
        self.computed_columns().filter(|column| !self.is_unfilled(column))
    }

    /// True for the column that stores the predicate of an index.
    pub fn is_membership(&self, column: &Column) -> bool {
        self.indexes.iter().any(|index| index.membership == column.id)
    }

    /// True if the keys of an index have to be computed from its rows.
    pub fn has_unstored_key(&self, index: &Index) -> bool {
        self.computed_columns().any(|own| own.is_unstored && index.has_column(own.id))
    }

    /// The columns of a row from which its key in an index follows.
    pub fn key_sources(&self, index: &Index) -> Vec<ColumnId> {
        let mut sources = Vec::new();
        for column in index.columns.iter().filter_map(|key| self.column(key.column)) {
            match column.generated.as_deref().filter(|_| column.is_unstored) {
                Some(text) => {
                    let numbers = grammar::referenced_columns(text);
                    let read = self.visible_columns().filter(|own| numbers.contains(&own.attnum));
                    sources.extend(read.map(|own| own.id));
                }
                None => sources.push(column.id),
            }
        }
        sources
    }

    /// The predicate of the rows for which a partial column is computed.
    pub fn predicate_of(&self, column: &Column) -> Option<&str> {
        let holder =
            self.indexes.iter().find(|index| column.is_partial && index.has_column(column.id));
        holder?.predicate.as_deref()
    }

    /// Several columns may hold one expression. The first stands for all where definitions are compared.
    pub fn canonical_column(&self, id: ColumnId) -> ColumnId {
        let own = self.computed_columns().find(|column| column.id == id);
        let first = own.and_then(|own| {
            self.computed_columns().find(|column| column.generated == own.generated)
        });
        first.map_or(id, |column| column.id)
    }

    /// True if two keys are defined alike.
    pub fn is_same_key(&self, a: &[IndexColumn], b: &[IndexColumn]) -> bool {
        let canonical =
            |key: &IndexColumn| IndexColumn { column: self.canonical_column(key.column), ..*key };
        a.iter().map(canonical).eq(b.iter().map(canonical))
    }

    /// False if there is nothing to index: the table is partitioned, or a materialised view without data.
    pub fn has_rows(&self) -> bool {
        !self.is_partitioned() && self.materialized.as_ref().is_none_or(|view| view.is_populated)
    }

    fn is_held_only_by(&self, column: &Column, is_such: impl Fn(&Index) -> bool) -> bool {
        let mut holders = self.indexes.iter().filter(|index| index.needs(column.id)).peekable();
        column.is_hidden
            && column.generated.is_some()
            && holders.peek().is_some()
            && holders.all(is_such)
    }
}
