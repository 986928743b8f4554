//! Tables.

use super::object::kind_of;
use super::{
    Check, Column, ColumnId, ForeignKey, Header, Index, IndexColumn, Materialized, Object, Oid,
    PartitionBound, PartitionKey, Policy, Rule, StatisticsObject, Trigger,
};
use crate::names::{Name, NameKind};
use crate::record::{UnknownFields, record};
use crate::wire::wire_enum;
use base::codec::Direction;
use base::layout::PRIMARY_INDEX;
use std::borrow::Borrow;
use std::sync::Arc;
use types::SqlType;

/// OID of `pg_class`, which lists all relations.
pub(super) const PG_CLASS: Oid = 1259;

/// A table.
///
/// **Columns keep their place for ever**, dropped ones included, and ascend by id and by attnum;
/// only the hidden row id of a table without primary key has attnum 0 wherever it stands.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Table {
    pub header: Header,
    /// UNLOGGED, which is shown and changes nothing: all tables are kept alike.
    pub is_unlogged: bool,
    pub kind: TableKind,
    /// Names the table's data in keys. TRUNCATE and rewrites move the table to a new one.
    pub storage_id: u32,
    pub columns: Vec<Column>,
    /// Columns that make up the key of a row, in key order: the primary key's, or the hidden row
    /// id alone.
    pub key: Vec<IndexColumn>,
    /// The columns of a [dropped primary key](crate::former_key) follow the row id there. Since
    /// cluster version 8.
    pub has_former_key: bool,
    /// The primary key (if declared) and the secondary indexes.
    pub indexes: Vec<Index>,
    pub checks: Vec<Check>,
    pub foreign_keys: Vec<ForeignKey>,
    pub next_column: ColumnId,
    pub next_index: u16,
    /// Storage parameters, kept to be shown (`fillfactor=100`).
    pub options: Vec<String>,
    /// Those of the namespace `toast`. Since cluster version 8.
    pub toast_options: Vec<String>,
    /// Texts of COMMENT ON CONSTRAINT, by the constraint's OID.
    pub constraint_comments: Vec<PartComment>,
    /// For a partition: texts of COMMENT ON TRIGGER on triggers of the tables above it, by the OID that the
    /// catalog shows for the partition's copy.
    pub trigger_comments: Vec<PartComment>,
    /// OID of the type of its rows.
    pub row_type: Oid,
    /// OID of the type of arrays of its rows.
    pub array_type: Oid,
    /// For a typed table: the composite type that says what its columns are; else 0.
    pub of_type: Oid,
    /// For a materialised view: its query.
    pub materialized: Option<Materialized>,
    /// Tables that it inherits from, in their order. A partition has one: the partitioned table.
    pub parents: Vec<Oid>,
    /// Where [`crate::CatalogSnapshot::children`] looks for the tables that inherit from it. Dropped ones stay listed.
    pub children: Vec<Oid>,
    /// For a partitioned table: how its rows are divided. It has none itself.
    pub partition_key: Option<PartitionKey>,
    /// For a partition: which rows it holds.
    pub bound: Option<PartitionBound>,
    /// In the order of their names, which is that in which they run.
    pub triggers: Vec<Trigger>,
    /// In the order of their names.
    pub rules: Vec<Rule>,
    /// DISABLE TRIGGER ALL: writes to it look at no foreign keys.
    pub skips_foreign_keys: bool,
    /// ENABLE ROW LEVEL SECURITY: policies say which rows roles see.
    pub row_security: bool,
    /// FORCE ROW LEVEL SECURITY: its owner, too.
    pub force_row_security: bool,
    pub policies: Vec<Policy>,
    /// What a commit does to a temporary table.
    pub on_commit: OnCommit,
    pub statistics: Vec<StatisticsObject>,
    /// REPLICA IDENTITY: the letter of `relreplident`; 0 for the usual one.
    pub replica_identity: u8,
    /// Grows when logical replication has to send the rows anew: with TRUNCATE, and when a transaction has both
    /// changed rows and moved them to other storage.
    pub truncations: u64,
    /// No row expires before this time, in microseconds since 1970. Since cluster version 9.
    pub expires_from: u64,
    /// 0 for that of its database. Since cluster version 9.
    pub tablespace: Oid,
    /// For a foreign table. Since cluster version 9.
    pub foreign: Option<super::ForeignSource>,
    pub unknown: UnknownFields,
}
record!(Table {
    1: header,
    2: kind,
    3: storage_id,
    4: columns,
    5: key,
    6: indexes,
    7: checks,
    8: foreign_keys,
    9: next_column,
    10: next_index,
    11: options,
    12: constraint_comments,
    13: row_type,
    14: array_type,
    15: materialized,
    60: parents,
    61: children,
    62: partition_key,
    63: bound,
    16: on_commit,
    17: statistics,
    40: triggers,
    41: skips_foreign_keys,
    42: is_unlogged,
    43: rules,
    44: of_type,
    30: row_security,
    31: force_row_security,
    32: policies,
    80: replica_identity,
    81: trigger_comments,
    82: truncations,
    90: toast_options,
    91: expires_from,
    92: tablespace,
    93: foreign,
    50: has_former_key,
});

impl Object for Table {
    const CLASS: Oid = PG_CLASS;
    kind_of!(Table);

    /// Its own name is that of its row type too. Each index has a name.
    fn names(&self) -> Vec<Name> {
        let indexes = self.all_indexes().map(|index| &index.name);
        let relations = indexes.chain([&self.header.name]);
        let mut names: Vec<Name> =
            relations.map(|name| Name::new(NameKind::Relation, self.schema, name)).collect();
        names.push(Name::new(NameKind::Type, self.schema, &self.name));
        let statistics = self.statistics.iter();
        names.extend(statistics.map(|s| Name::new(NameKind::Statistics, s.schema, &s.name)));
        names
    }

    fn refers_to(&self) -> Vec<Oid> {
        // Built-in types can neither change nor go.
        let types = self.columns.iter().filter(|column| !column.is_dropped).map(|c| c.ty.oid);
        let types = types.filter(|oid| *oid > types::BUILT_IN_MAX);
        let keys = self.foreign_keys.iter().map(|key| key.references);
        let of = (self.of_type != 0).then_some(self.of_type);

        // Statistics objects may be in other schemas than their table.
        let schemas = self.statistics.iter().map(|object| object.schema);
        let all = keys.chain(self.parents.iter().copied()).chain(types).chain(of);
        let all = all.chain(Some(self.tablespace).filter(|oid| *oid > types::BUILT_IN_MAX));
        all.chain(schemas.filter(|schema| *schema != self.schema)).collect()
    }

    fn parts(&self) -> Vec<Oid> {
        let indexes = self.all_indexes().flat_map(|index| [index.oid, index.constraint_oid]);
        let checks = self.checks.iter().map(|check| check.oid);
        let foreign_keys = self.foreign_keys.iter().map(|key| key.oid);
        let defaults = self.columns.iter().map(|column| column.default_oid);
        let statistics = self.statistics.iter().map(|statistics| statistics.oid);
        let types = [self.row_type, self.array_type];
        let triggers = self.triggers.iter().flat_map(|trigger| [trigger.oid, trigger.constraint]);
        let triggers = triggers.chain(self.trigger_comments.iter().map(|comment| comment.part));
        let policies = self.policies.iter().map(|policy| policy.oid);
        let rules = self.rules.iter().map(|rule| rule.oid);
        let rules = rules.chain(self.materialized.iter().map(|materialized| materialized.rule_oid));

        // 0 stands for a part that is not there.
        let all = indexes.chain(checks).chain(foreign_keys).chain(defaults).chain(types);
        let all = all.chain(triggers).chain(policies).chain(rules).chain(statistics);
        all.filter(|oid| *oid != 0).collect()
    }

    fn unnumbered(&mut self) -> Vec<&mut Oid> {
        // `pg_attrdef` lists generated columns with the defaults.
        let defaults = self
            .columns
            .iter_mut()
            .filter(|column| column.default.is_some() || column.generated.is_some())
            .map(|column| &mut column.default_oid);
        let types = [&mut self.row_type, &mut self.array_type];
        let rule = self.materialized.iter_mut().map(|materialized| &mut materialized.rule_oid);
        types.into_iter().chain(defaults).chain(rule).filter(|oid| **oid == 0).collect()
    }
}

/// Text of COMMENT ON for a part of an object.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct PartComment {
    /// Which part.
    pub part: u32,
    pub text: String,
    pub unknown: UnknownFields,
}
record!(PartComment { 1: part, 2: text });

impl PartComment {
    /// The comment on a part.
    pub fn find(comments: &[PartComment], part: u32) -> Option<&str> {
        comments.iter().find(|comment| comment.part == part).map(|comment| comment.text.as_str())
    }

    /// Sets the comment on a part, or takes it away.
    pub fn set(comments: &mut Vec<PartComment>, part: u32, text: Option<String>) {
        comments.retain(|comment| comment.part != part);

        // `COMMENT ON … IS NULL` gives no text, and the comment is gone.
        comments.extend(text.map(|text| PartComment { part, text, ..PartComment::default() }));
    }
}

impl Table {
    /// A table without columns whose data lies under its own OID.
    pub fn new(header: Header, kind: TableKind) -> Table {
        Table {
            kind,
            storage_id: header.oid,
            header,
            next_column: 1,
            next_index: PRIMARY_INDEX + 1,
            ..Table::default()
        }
    }

    /// True when other tables hold the rows that it stands for.
    pub fn is_partitioned(&self) -> bool {
        self.partition_key.is_some()
    }

    /// True when another server holds its rows.
    pub fn is_foreign(&self) -> bool {
        self.foreign.is_some()
    }

    /// True for a partition of another table.
    pub fn is_partition(&self) -> bool {
        self.bound.is_some()
    }

    /// True for a foreign key that is there because another one of this table refers to a
    /// partitioned table: it stands for one of the partitions.
    pub fn is_copy_for_partition(&self, key: &ForeignKey) -> bool {
        key.parent != 0 && self.foreign_keys.iter().any(|other| other.oid == key.parent)
    }

    /// True for a foreign key by which rows of this table follow those that they refer to. Those of
    /// a partition do what the partitioned table's say.
    pub fn acts_by(&self, key: &ForeignKey) -> bool {
        key.parent == 0 || self.is_copy_for_partition(key)
    }

    /// The index by which a foreign key refers to this table, and which cannot be dropped without the key. That is the one
    /// which the key names, in whatever state. A key of an earlier release names none, and may rest on an unfinished one.
    pub fn index_for(&self, key: &ForeignKey) -> Option<&Index> {
        let is_candidate = |index: &&Index| index.oid == key.index || index.is_valid();
        let fitting = self.indexes.iter().filter(is_candidate).filter(|index| index.fits(key));
        fitting.min_by_key(|index| (index.oid != key.index, index.lacks_partitions))
    }

    /// The id and the columns of the index in which both ends of a foreign key lock the referenced values. That is the first one
    /// that fits, and need not be [`Table::index_for`]: nodes of all releases have to lock the same entry.
    pub fn locked_index(&self, referenced: &[ColumnId]) -> Option<(u16, &[IndexColumn])> {
        // A partial or invalid one lacks rows.
        let is_whole =
            |index: &&Index| index.is_unique && index.predicate.is_none() && index.is_valid();
        let others =
            self.secondary_indexes().filter(is_whole).map(|index| (index.id, &index.columns[..]));

        std::iter::once((PRIMARY_INDEX, &self.key[..])).chain(others).find(|(_, columns)| {
            columns.len() == referenced.len()
                && referenced.iter().all(|id| columns.iter().any(|key| key.column == *id))
                && columns.iter().all(|key| referenced.contains(&key.column))
        })
    }

    /// Its partitions, or the tables that inherit from it. Its list only says where to look: a dropped child stays there, and
    /// another table may get the OID of a temporary one.
    pub fn children_by<T: Borrow<Arc<Table>>>(
        &self,
        find: impl Fn(Oid) -> Option<T>,
    ) -> impl Iterator<Item = T> {
        let listed = self.children.iter().filter_map(move |oid| find(*oid));
        listed.filter(|child| child.borrow().parents.contains(&self.oid))
    }

    /// The index of this partition that belongs to an index of the table above.
    pub fn part_of(&self, whole: Oid) -> Option<&Index> {
        self.indexes.iter().find(|index| index.parent == whole)
    }

    /// Its constraints but for the not-null ones, each with its name and OID.
    pub fn constraints(&self) -> impl Iterator<Item = (&String, Oid)> {
        let checks = self.checks.iter().map(|check| (&check.name, check.oid));
        let keys = self.foreign_keys.iter().map(|key| (&key.name, key.oid));
        let indexes = self.indexes.iter().filter(|index| index.is_constraint);
        checks.chain(keys).chain(indexes.map(|index| (&index.name, index.constraint_oid)))
    }

    /// The foreign keys that writes have to keep.
    pub fn enforced_keys(&self) -> impl Iterator<Item = &ForeignKey> {
        self.foreign_keys.iter().filter(|key| !key.is_not_enforced)
    }

    /// The oldest index first, as PostgreSQL copies and rebuilds them.
    pub fn indexes_by_age(&self) -> Vec<&Index> {
        let mut indexes: Vec<&Index> = self.indexes.iter().collect();
        indexes.sort_by_key(|index| index.creation_order());
        indexes
    }

    /// All indexes, those without entries included.
    pub fn all_indexes(&self) -> impl Iterator<Item = &Index> {
        self.indexes.iter()
    }

    /// The same, to be changed.
    pub fn all_indexes_mut(&mut self) -> impl Iterator<Item = &mut Index> {
        self.indexes.iter_mut()
    }

    /// Indexes with entries besides the primary key, those that are being built included.
    pub fn secondary_indexes(&self) -> impl Iterator<Item = &Index> {
        self.indexes.iter().filter(|i| i.id != PRIMARY_INDEX && i.is_stored())
    }

    /// The secondary indexes whose entries lie in the order of the columns, one for each row.
    pub fn ordered_indexes(&self) -> impl Iterator<Item = &Index> {
        self.secondary_indexes().filter(|index| !index.has_search_keys)
    }

    /// An index by its number in keys.
    pub fn index(&self, id: u16) -> Option<&Index> {
        self.indexes.iter().find(|i| i.id == id)
    }

    /// An index by OID.
    pub fn index_by_oid(&self, oid: Oid) -> Option<&Index> {
        self.all_indexes().find(|i| i.oid == oid)
    }
}

// What stands behind a table.

/// What stands behind a table.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum TableKind {
    /// Rows in the replicated key space.
    #[default]
    Ordinary,
    /// Rows in the replicated key space, dropped with the session that made it.
    Temporary,
    /// Rows made up when asked for: `pg_catalog`, `information_schema`, `sharddb`.
    Virtual,
    /// None: a composite type, which `pg_class` lists too. No table of the catalog is of this kind.
    Composite,
}
wire_enum!(TableKind { Ordinary = 1, Temporary = 2, Virtual = 3, Composite = 4 });

/// ON COMMIT of a temporary table.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum OnCommit {
    #[default]
    PreserveRows,
    DeleteRows,
    Drop,
}
wire_enum!(OnCommit { PreserveRows = 1, DeleteRows = 2, Drop = 3 });

// The columns of a table.

impl Table {
    /// Columns that `SELECT *` shows, in order.
    pub fn visible_columns(&self) -> impl Iterator<Item = &Column> {
        self.columns.iter().filter(|c| c.is_visible())
    }

    /// Columns that rows store: all but the dropped, the hidden row id included.
    pub fn stored_columns(&self) -> impl Iterator<Item = &Column> {
        self.columns.iter().filter(|c| !c.is_dropped)
    }

    /// A visible column by name.
    pub fn column_named(&self, name: &str) -> Option<&Column> {
        self.visible_columns().find(|c| c.name == name)
    }

    /// A column of a partition with the identity that it has in a table above, unless it has a default of its own.
    pub fn with_inherited_identity(
        &self,
        column: &Column,
        table_of: impl Fn(Oid) -> Option<Arc<Table>>,
    ) -> Option<Column> {
        if !column.is_not_null || column.identity.is_some() || column.default.is_some() {
            return None;
        }

        let above =
            |table: &Table| table_of(*table.parents.first().filter(|_| table.is_partition())?);
        std::iter::successors(above(self), |table| above(table)).find_map(|table| {
            let source = table.column_named(&column.name).filter(|own| own.identity.is_some())?;
            Some(Column { identity: source.identity, sequence: source.sequence, ..column.clone() })
        })
    }

    /// A column by id, dropped ones included.
    pub fn column(&self, id: ColumnId) -> Option<&Column> {
        self.columns.iter().find(|c| c.id == id)
    }

    /// Position in [`Table::columns`] of a column.
    pub fn position(&self, id: ColumnId) -> Option<usize> {
        self.columns.iter().position(|c| c.id == id)
    }

    /// The primary key, unless it is deferrable. Rows are stored by [`Table::key`]: after ADD PRIMARY KEY
    /// USING INDEX that may be the hidden row id, and the primary key a secondary index.
    pub fn primary_key(&self) -> Option<&Index> {
        self.indexes.iter().find(|i| i.is_primary && !i.is_deferrable)
    }

    /// The hidden row id of a table whose rows are not stored by a primary key.
    pub fn row_id(&self) -> Option<&Column> {
        self.columns.iter().find(|c| c.is_hidden && c.generated.is_none() && !c.is_dropped)
    }

    /// Columns that hold the values of expressions with an index.
    pub fn computed_columns(&self) -> impl Iterator<Item = &Column> {
        self.columns.iter().filter(|c| c.is_hidden && c.generated.is_some() && !c.is_dropped)
    }

    /// Adds a column for an expression with an index. `shown` is how messages name it.
    pub fn add_computed(&mut self, shown: &str, ty: SqlType, expression: String) -> ColumnId {
        let mut column = Column::new(self.next_column, 0, shown, ty);
        column.is_hidden = true;
        column.generated = Some(expression);
        self.next_column += 1;
        let id = column.id;
        self.columns.push(column);
        id
    }

    /// Drops columns of expressions that no index holds any more.
    pub fn drop_unused_computed(&mut self) {
        let indexes = self.indexes.iter();
        let is_used = |id: ColumnId| indexes.clone().any(|index| index.needs(id));
        for column in self.columns.iter_mut().filter(|c| c.is_hidden && c.generated.is_some()) {
            if !is_used(column.id) {
                // The column keeps its place: rows may still store values for it.
                column.is_dropped = true;
                column.generated = None;
            }
        }
    }

    /// True when the column is part of the row's key.
    pub fn is_key_column(&self, id: ColumnId) -> bool {
        self.key.iter().any(|k| k.column == id)
    }

    /// Adds the hidden row id and makes it the key.
    pub fn add_row_id(&mut self) {
        // Rows are stored under their key, so a table without a primary key needs one too.
        let mut column = Column::new(self.next_column, 0, "_rowid", SqlType::INT8);
        column.is_not_null = true;
        column.is_hidden = true;
        self.next_column += 1;
        self.key = vec![IndexColumn::new(column.id, Direction::Asc)];
        self.columns.push(column);
    }
}
