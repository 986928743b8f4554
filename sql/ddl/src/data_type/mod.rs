//! CREATE, ALTER and DROP TYPE and DOMAIN.

mod alter;
mod announce;
mod attributes;
mod base;
mod create;
mod domain;
mod fields;
mod find;
mod labels;
mod layout;
mod range;
pub(super) mod texts;
mod users;

pub(super) use find::TypeLookup;
pub(super) use layout::storage_letter;
