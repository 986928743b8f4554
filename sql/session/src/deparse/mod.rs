//! Objects of the catalog written back as SQL, for messages, DDL and the system views.

pub mod identity;
pub mod index_text;
pub mod partition_text;
pub mod routine;
pub mod sql_names;
