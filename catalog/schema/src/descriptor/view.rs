//! Views.

use super::object::kind_of;
use super::{AclItem, ColumnId, Header, Object, Oid, PartComment, Rule, Trigger};
use crate::names::{Name, NameKind};
use crate::record::{UnknownFields, record};
use crate::wire::wire_enum;
use types::SqlType;

/// A named query.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct View {
    pub header: Header,
    /// The query, as SQL text. [`View::sources`] say what its names stand for.
    pub query: String,
    /// The search path (schema names) under which it was created.
    pub search_path: Vec<String>,
    /// What it returns.
    pub columns: Vec<ViewColumn>,
    /// The relations that the query names, as they were when the view was made.
    pub sources: Vec<ViewSource>,
    /// Texts of COMMENT ON COLUMN, by the column's place from 1.
    pub column_comments: Vec<PartComment>,
    /// WITH CHECK OPTION.
    pub check_option: Option<CheckOption>,
    /// OID of the type of its rows.
    pub row_type: Oid,
    /// OID of the type of arrays of its rows.
    pub array_type: Oid,
    /// OID of the rule that `pg_rewrite` lists for it.
    pub rule_oid: Oid,
    /// Further options, kept to be shown (`security_barrier=true`).
    pub options: Vec<String>,
    /// In the order of their names.
    pub triggers: Vec<Trigger>,
    /// For statements that write to it, in the order of their names.
    pub rules: Vec<Rule>,
    /// The operators of users that the query uses.
    pub operators: Vec<Oid>,
    /// Primary keys that the query cannot do without: further columns follow from those of its GROUP BY.
    pub keys: Vec<Oid>,
    pub unknown: UnknownFields,
}
record!(View {
    1: header,
    2: query,
    3: search_path,
    4: columns,
    5: sources,
    6: column_comments,
    7: check_option,
    8: row_type,
    9: array_type,
    10: rule_oid,
    11: options,
    40: triggers,
    41: operators,
    42: rules,
    43: keys,
});

impl Object for View {
    const CLASS: Oid = super::table::PG_CLASS;
    kind_of!(View);

    /// Its name is that of its row type too.
    fn names(&self) -> Vec<Name> {
        let kinds = [NameKind::Relation, NameKind::Type];
        kinds.map(|kind| Name::new(kind, self.schema, &self.name)).into()
    }

    fn parts(&self) -> Vec<Oid> {
        let parts = [self.row_type, self.array_type, self.rule_oid];
        let triggers = self.triggers.iter().map(|trigger| trigger.oid);
        let rules = self.rules.iter().map(|rule| rule.oid);
        let defaults = self.columns.iter().map(|column| column.default_oid);
        let all = parts.into_iter().chain(triggers).chain(rules).chain(defaults);
        all.filter(|oid| *oid != 0).collect()
    }

    fn unnumbered(&mut self) -> Vec<&mut Oid> {
        let places = [&mut self.row_type, &mut self.array_type, &mut self.rule_oid];
        let defaults = self.columns.iter_mut().filter(|column| column.default.is_some());
        let defaults = defaults.map(|column| &mut column.default_oid);
        places.into_iter().chain(defaults).filter(|oid| **oid == 0).collect()
    }
}

/// Which conditions a row that is written through a view has to satisfy.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CheckOption {
    /// The view's own, and what the views below ask for by themselves.
    Local,
    /// Those of the views below too.
    Cascaded,
}
wire_enum!(CheckOption { Local = 1, Cascaded = 2 });

impl View {
    /// Whether both have the same query, whichever release has printed it.
    pub fn has_same_query(&self, other: &View) -> bool {
        grammar::same_query(&self.query, &other.query)
    }

    /// True when the query reads a column of a table.
    pub fn reads(&self, table: Oid, column: ColumnId) -> bool {
        let of_table = self.sources.iter().filter(|source| source.oid == table);
        of_table.flat_map(|source| &source.columns).any(|c| c.id == column && c.is_used)
    }
}

/// A relation that the query of a view names. The query goes on to mean this relation and these
/// columns, whatever they are called later and whatever columns are added.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ViewSource {
    /// The schema that the query writes in front of the name.
    pub qualifier: Option<String>,
    /// The name.
    pub name: String,
    /// What it stands for.
    pub oid: Oid,
    /// Name of the schema in which it was.
    pub schema: String,
    /// Its columns at that time, in order.
    pub columns: Vec<SourceColumn>,
    pub unknown: UnknownFields,
}
record!(ViewSource { 1: qualifier, 2: name, 3: oid, 4: schema, 5: columns });

/// A column of a relation that a view reads.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SourceColumn {
    /// Id of a table's column; place of a view's column, from 1.
    pub id: ColumnId,
    /// Its name in the query.
    pub name: String,
    /// The query uses it: it cannot be dropped without the view.
    pub is_used: bool,
    pub unknown: UnknownFields,
}
record!(SourceColumn { 1: id, 2: name, 3: is_used });

/// A column of a view.
#[derive(Clone, Debug, PartialEq)]
pub struct ViewColumn {
    pub name: String,
    pub ty: SqlType,
    /// Privileges for the column alone; `None` before the first GRANT.
    pub acl: Option<Vec<AclItem>>,
    /// What INSERT through the view puts there without a value, before the table's own default.
    pub default: Option<String>,
    /// OID of that default, which `pg_attrdef` lists; 0 without one.
    pub default_oid: Oid,
    pub unknown: UnknownFields,
}
record!(ViewColumn { 1: name, 2: ty, 3: acl, 4: default, 5: default_oid });

impl ViewColumn {
    /// A column of this type.
    pub fn new(name: impl Into<String>, ty: SqlType) -> ViewColumn {
        let unknown = UnknownFields::default();
        ViewColumn { name: name.into(), ty, acl: None, default: None, default_oid: 0, unknown }
    }
}
