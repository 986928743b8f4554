//! What stands behind FROM.

use super::Query;
use crate::plan::expr::{ColId, Expr};
use crate::plan::rel::JoinKind;
use types::{Oid, SqlType};

/// An item of FROM.
#[derive(Clone, Debug)]
pub(crate) enum FromItem {
    Reference(Reference),
    Join(Box<Join>),
}

/// A table reference.
#[derive(Clone, Debug)]
pub(crate) struct Reference {
    pub(crate) source: Source,
    /// The name by which the query refers to it.
    pub(crate) name: String,
    /// The query gives it that name.
    pub(crate) is_aliased: bool,
    /// It gives names to the columns.
    pub(crate) has_column_names: bool,
    pub(crate) columns: Vec<(ColId, String)>,
    pub(crate) sample: Option<Sample>,
    /// `ONLY t`.
    pub(crate) is_only: bool,
}

impl Reference {
    /// Its first column, by which the printer knows the reference.
    pub(crate) fn first_column(&self) -> Option<ColId> {
        self.columns.first().map(|(id, _)| *id)
    }
}

/// TABLESAMPLE.
#[derive(Clone, Debug)]
pub(crate) struct Sample {
    pub(crate) method: String,
    pub(crate) percent: Expr,
    /// REPEATABLE.
    pub(crate) seed: Option<Expr>,
}

/// Where the rows of a table reference come from.
#[derive(Clone, Debug)]
pub(crate) enum Source {
    /// A table or view, and its columns as they are now.
    Relation(Oid, Vec<OwnColumn>),
    /// A WITH query.
    Cte(String),
    Query {
        query: Box<Query>,
        is_lateral: bool,
    },
    Function {
        /// One call; or the arguments of `unnest(a, b)`.
        calls: Vec<Expr>,
        has_ordinality: bool,
        /// `AS t(a int, b text)`.
        definitions: Vec<(String, SqlType)>,
    },
    /// ROWS FROM.
    Functions {
        functions: Vec<RowSource>,
        has_ordinality: bool,
    },
}

/// A function of ROWS FROM. The fields are as in [`Source::Function`].
#[derive(Clone, Debug)]
pub(crate) struct RowSource {
    pub(crate) calls: Vec<Expr>,
    pub(crate) definitions: Vec<(String, SqlType)>,
}

#[derive(Clone, Debug)]
pub(crate) struct Join {
    pub(crate) kind: JoinKind,
    pub(crate) left: FromItem,
    pub(crate) right: FromItem,
    pub(crate) on: Option<Expr>,
    pub(crate) using: Vec<Using>,
    /// `USING (…) AS alias`.
    pub(crate) using_alias: Option<String>,
    pub(crate) alias: Option<JoinAlias>,
}

/// A column of a relation.
#[derive(Clone, Debug)]
pub(crate) struct OwnColumn {
    pub(crate) id: ColId,
    pub(crate) name: String,
    /// The relation has got it after the query was written.
    pub(crate) is_new: bool,
}

/// A name of `USING (a, b)`.
#[derive(Clone, Debug)]
pub(crate) struct Using {
    pub(crate) name: String,
    pub(crate) left: ColId,
    pub(crate) right: ColId,
    /// The column that the join makes of the two.
    pub(crate) column: ColId,
}

/// `(a JOIN b …) AS alias (c, d)`.
#[derive(Clone, Debug)]
pub(crate) struct JoinAlias {
    pub(crate) name: String,
    /// How many columns it names.
    pub(crate) named: usize,
    pub(crate) columns: Vec<(ColId, String)>,
}
