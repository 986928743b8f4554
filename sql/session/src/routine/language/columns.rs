//! Columns by their names and types, and the other forms that they come in.

use crate::common::sink::Field;
use std::ops::{Deref, DerefMut};
use std::sync::{Arc, OnceLock};
use types::{Oid, RowType, SqlType};

/// Names and types. Copies are cheap.
#[derive(Clone, Default)]
pub(super) struct Columns {
    list: Arc<List>,
    pub collations: Collations,
}

#[derive(Clone, Default)]
struct List {
    columns: Vec<(String, SqlType)>,
    row_type: OnceLock<Arc<RowType>>,
}

impl Columns {
    /// [`row_type`] of these, made once for all rows of a query.
    pub(super) fn row_type(&self) -> Arc<RowType> {
        self.list.row_type.get_or_init(|| Arc::new(row_type(self))).clone()
    }
}

/// Those of some columns. Mostly none has one.
#[derive(Clone, Default)]
pub(super) struct Collations(Option<Arc<[Oid]>>);

impl Collations {
    pub(super) fn new(all: &[Oid]) -> Collations {
        Collations(all.iter().any(|own| *own != 0).then(|| all.into()))
    }

    pub(super) fn to_vec(&self) -> Vec<Oid> {
        self.0.as_deref().unwrap_or_default().to_vec()
    }

    /// 0 for the type's own.
    pub(super) fn of(&self, at: usize) -> Oid {
        self.0.as_ref().and_then(|all| all.get(at)).copied().unwrap_or(0)
    }
}

impl Deref for Columns {
    type Target = Vec<(String, SqlType)>;

    fn deref(&self) -> &Self::Target {
        &self.list.columns
    }
}

impl DerefMut for Columns {
    fn deref_mut(&mut self) -> &mut Self::Target {
        let list = Arc::make_mut(&mut self.list);
        list.row_type.take();
        &mut list.columns
    }
}

impl FromIterator<(String, SqlType)> for Columns {
    fn from_iter<I: IntoIterator<Item = (String, SqlType)>>(columns: I) -> Columns {
        let list =
            Arc::new(List { columns: columns.into_iter().collect(), row_type: OnceLock::new() });
        Columns { list, collations: Collations::default() }
    }
}

/// The columns of a result.
pub(super) fn of_fields(fields: &[Field]) -> Columns {
    let collations = fields.iter().map(|field| field.collation);
    Columns {
        list: Columns::from_iter(fields.iter().map(|field| (field.name.clone(), field.ty))).list,
        collations: Collations(
            collations.clone().any(|own| own != 0).then(|| collations.collect()),
        ),
    }
}

/// The fields of a record as columns.
pub(super) fn of_row(row_type: &RowType) -> Columns {
    row_type.fields.iter().map(|field| (field.name.to_string(), field.ty)).collect()
}

/// The type of records that have these columns as their fields.
pub(super) fn row_type(columns: &[(String, SqlType)]) -> RowType {
    let field =
        |(name, ty): &(String, SqlType)| types::Field { name: name.as_str().into(), ty: *ty };
    RowType { fields: columns.iter().map(field).collect() }
}
