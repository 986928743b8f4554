//! `information_schema`: a file for each relation that clients ask for often. All others get their rows by
//! PostgreSQL's queries.

mod column_privileges;
mod columns;
mod constraint_column_usage;
mod grants;
mod key_column_usage;
mod parts;
mod referential_constraints;
mod role_column_grants;
mod role_table_grants;
mod schemata;
mod sequences;
mod table_constraints;
mod table_privileges;
mod tables;
mod triggers;
mod views;

use super::source::Source;

/// The relations with a file.
pub(super) const SOURCES: &[&dyn Source] = &[
    &column_privileges::SOURCE,
    &columns::SOURCE,
    &constraint_column_usage::SOURCE,
    &key_column_usage::SOURCE,
    &referential_constraints::SOURCE,
    &role_column_grants::SOURCE,
    &role_table_grants::SOURCE,
    &schemata::SOURCE,
    &sequences::SOURCE,
    &table_constraints::SOURCE,
    &table_privileges::SOURCE,
    &tables::SOURCE,
    &triggers::SOURCE,
    &views::SOURCE,
];
