//! The catalog as one statement sees it: names are resolved through the session's search path.

mod catalog_view;
pub(crate) mod defined;
mod object_names;
mod other_databases;
pub(crate) mod plan_dependencies;
pub(crate) mod reg;
mod search_path;
pub(crate) mod snapshot_catalog;
pub(crate) mod statement_context;
pub(crate) mod stored;
pub(crate) mod type_names;
mod type_order;
