//! Parts of CREATE TABLE: LIKE, OF, names of sequences, and what ON DELETE SET NULL sets.

use super::{call_part, name_expr, qualified_name_in};
use crate::parts::{argument_expr, folded, last_ident, plain_argument, word_expr};
use sqlparser::ast::{
    CreateTable, Expr, ForeignKeyConstraint, Ident, ObjectName, ObjectNamePart, SequenceOptions,
};

/// LIKE in CREATE TABLE.
#[derive(Clone, Debug, PartialEq)]
pub struct Like<'a> {
    /// How many columns stand in front of it.
    pub before: usize,
    /// The relation whose columns are taken over.
    pub source: ObjectName,
    /// What is taken over besides names and types of columns: "defaults", "indexes", ….
    pub included: Vec<&'a str>,
}

/// Every LIKE of a CREATE TABLE, in their order.
pub fn likes(create: &CreateTable) -> Vec<Like<'_>> {
    kept_parts(create).filter_map(like_in).collect()
}

/// Where LIKE and OF are kept: in the name behind CLONE, a clause of another database.
fn kept_parts(create: &CreateTable) -> impl Iterator<Item = &ObjectNamePart> {
    create.clone.iter().flat_map(|names| &names.0)
}

fn like_in(part: &ObjectNamePart) -> Option<Like<'_>> {
    let ObjectNamePart::Function(like) = part else { return None };

    // The first argument is the relation that LIKE names; the words behind INCLUDING follow it.
    let (source, words) = like.args.split_first()?;
    let source = qualified_name_in(argument_expr(source)?)?;
    let words = words.iter().filter_map(|word| match argument_expr(word)? {
        Expr::Identifier(word) => Some(word.value.as_str()),
        _ => None,
    });
    Some(Like {
        // The name of the function is a number: it tells how many columns stand in front of LIKE.
        before: like.name.value.parse().ok()?,
        source,
        included: words.collect(),
    })
}

pub(crate) fn add_like(create: &mut CreateTable, source: &ObjectName, included: Vec<&str>) {
    let words = included.into_iter().map(word_expr);
    let args = std::iter::once(name_expr(source)).chain(words).map(plain_argument).collect();
    let part = call_part(&create.columns.len().to_string(), args);
    create.clone.get_or_insert_with(|| ObjectName(Vec::new())).0.push(part);
}

/// The type of a typed table: `CREATE TABLE t OF type`.
pub fn row_type(create: &CreateTable) -> Option<ObjectName> {
    // LIKE and OF are kept at the same place, so the name of the function tells which one it is.
    kept_parts(create).find_map(|part| match part {
        ObjectNamePart::Function(of) if of.name.value == OF => {
            qualified_name_in(argument_expr(of.args.first()?)?)
        }
        _ => None,
    })
}

const OF: &str = "OF";

pub(crate) fn set_row_type(create: &mut CreateTable, name: &ObjectName) {
    let part = call_part(OF, vec![plain_argument(name_expr(name))]);
    create.clone = Some(ObjectName(vec![part]));
}

/// `SEQUENCE NAME s` among the options of an identity column, whose sequence has no other owner.
pub(crate) fn sequence_called(name: ObjectName) -> SequenceOptions {
    SequenceOptions::OwnedBy(Some(name))
}

/// The name that the sequence of an identity column is given.
pub fn sequence_name(options: &[SequenceOptions]) -> Option<&Ident> {
    options.iter().find_map(|option| match option {
        SequenceOptions::OwnedBy(Some(name)) => last_ident(name),
        _ => None,
    })
}

/// Between the names of columns where the tree has a place for one name.
const SEPARATOR: char = '\0';

/// Columns of `ON DELETE SET NULL (a, b)`. The tree has no place for them, and PostgreSQL's foreign
/// keys have no indexes with names.
pub(crate) fn set_on_delete(key: &mut ForeignKeyConstraint, columns: &[Ident]) {
    let names: Vec<String> = columns.iter().map(folded).collect();
    key.index_name = Some(Ident::new(names.join(&SEPARATOR.to_string())));
}

/// The columns that ON DELETE sets, if it names any.
pub fn columns_set_on_delete(key: &ForeignKeyConstraint) -> Vec<&str> {
    key.index_name.iter().flat_map(|names| names.value.split(SEPARATOR)).collect()
}

/// In place of the columns that ON DELETE sets.
const ON_UPDATE: &str = "\0ON UPDATE";

/// `ON UPDATE SET NULL (a)`, which PostgreSQL reads and refuses.
pub(crate) fn refuse_set_on_update(key: &mut ForeignKeyConstraint) {
    key.index_name = Some(Ident::new(ON_UPDATE));
}

/// Whether a foreign key has columns behind ON UPDATE.
pub fn sets_on_update(key: &ForeignKeyConstraint) -> bool {
    key.index_name.as_ref().is_some_and(|names| names.value == ON_UPDATE)
}
