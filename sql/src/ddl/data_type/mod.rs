//! CREATE, ALTER and DROP TYPE and DOMAIN.

mod alter;
mod announce;
mod attributes;
mod base;
mod create;
mod domain;
mod domain_check;
mod fields;
mod find;
mod former_labels;
mod labels;
mod layout;
mod range;
mod texts;
mod users;

pub(super) use find::Found;
pub(super) use layout::storage_letter;
