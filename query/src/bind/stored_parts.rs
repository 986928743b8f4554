//! What does not stay as it is in the text of an expression that the catalog keeps.

use super::notes::Meaning;
use super::scope::Scope;
use super::{BindContext, Binder};
use catalog::Oid;
use catalog::descriptor::Table;
use std::ops::Range;
use types::{SqlResult, SqlType};

/// What stands at a place of an expression that is to be kept.
#[derive(Clone, Debug, PartialEq)]
pub enum StoredPart {
    /// A column of the expression's table, by its number. `row`: where there are several rows of the
    /// table, the one that it belongs to.
    Column { row: Option<String>, number: i16 },
    /// The text of a `regclass` constant.
    Relation(Oid),
    /// The name of a function of a user.
    Function(Oid, String),
    /// The name of a type that was made at run time.
    Type(Oid, String),
    /// A literal, as it reads under any settings.
    Literal(String),
    /// An operator of a user. It has no place: the text keeps its symbol.
    Operator(Oid),
}

/// What does not stay as it is in the text of an expression that was checked before, in order.
/// `target`: the type that a value of undecided type takes. The context's text is the expression's.
pub fn parts_of(
    table: Option<&Table>,
    target: Option<SqlType>,
    context: &BindContext<'_>,
) -> SqlResult<Vec<(Range<usize>, StoredPart)>> {
    let mut binder = Binder::new(context);
    let scope = binder.table_scope(table)?;
    binder.parts(&scope, target)
}

impl Binder<'_> {
    /// What does not stay as it is in the context's text, an expression over these rows.
    pub(super) fn parts(
        &mut self,
        scope: &Scope<'_>,
        target: Option<SqlType>,
    ) -> SqlResult<Vec<(Range<usize>, StoredPart)>> {
        let notes = self.noted(scope, target)?;
        let named = |(place, meaning)| match meaning {
            Meaning::Column(id) => {
                let column = self.meta(id);
                let row = (scope.items.len() > 1).then(|| column.relation.clone());
                let (_, number) = column.origin?;
                Some((place, StoredPart::Column { row, number }))
            }
            Meaning::Relation(oid) => Some((place, StoredPart::Relation(oid))),
            Meaning::Literal(text) => Some((place, StoredPart::Literal(text))),
            Meaning::Function(oid, name) => Some((place, StoredPart::Function(oid, name))),
            Meaning::Type(oid, name) => Some((place, StoredPart::Type(oid, name))),
            // Only queries have a FROM clause and a select list. Fields are kept by their names.
            Meaning::Source(_) | Meaning::Star(_) | Meaning::Field(..) => None,
        };
        let operators = notes.operators().into_iter().map(|oid| (0..0, StoredPart::Operator(oid)));
        Ok(notes.places().into_iter().filter_map(named).chain(operators).collect())
    }
}
