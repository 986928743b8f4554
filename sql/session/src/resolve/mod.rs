//! The catalog as one statement sees it: names are resolved through the session's search path.

pub mod case_folding;
mod catalog_view;
pub mod defined;
pub mod definitions;
mod dumping;
mod object_names;
pub mod operator_class;
mod other_databases;
pub(crate) mod plan_dependencies;
pub mod reg;
mod search_path;
pub mod statement_context;
pub mod stored;
pub mod toast;
pub mod type_names;
mod type_order;
pub(crate) mod young_storage;
