//! The syntax tree, shaped after PostgreSQL's grammar.
//!
//! Equality ignores where nodes stand in the text. Expressions, types, queries and [`Dml`] print as SQL with
//! `Display`, and that text is what the catalog stores.

mod call;
mod command;
mod data_type;
mod dml;
mod expr;
mod from;
mod json;
mod name;
mod object;
mod query;
mod statement;
mod table;
mod value;
mod visit;
mod xml;

pub use call::*;
pub use command::*;
pub use data_type::*;
pub use dml::*;
pub use expr::*;
pub use from::*;
pub use json::*;
pub use name::*;
pub use object::*;
pub use query::*;
pub use sqlparser::tokenizer::{Location, Span};
pub use statement::*;
pub use table::*;
pub use value::*;
pub use visit::{Node, Spanned, Visit, Walk, visit_expressions, visit_expressions_mut};
pub use xml::*;
