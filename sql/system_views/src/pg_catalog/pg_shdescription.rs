//! `pg_shdescription`: comments on databases, roles and tablespaces.

use super::comments::{self, Comment};
use crate::cell::{id, text};
use crate::source::{Items, ScanRequest, source};
use catalog::Descriptor;
use sql::resolve::statement_context::StatementContext;

source! {
    "pg_shdescription", Items::Now(comments), |comment: Comment, view| {
        objoid => id(comment.object),
        classoid => id(comment.class),
        description => text(&comment.text),
    }
}

fn comments(view: &StatementContext, _wanted: &ScanRequest<'_>) -> Vec<Comment> {
    let databases = view.catalog.databases().cloned().map(Descriptor::Database);
    let roles = view.catalog.roles().cloned().map(Descriptor::Role);
    let tablespaces = view.catalog.tablespaces().map(Descriptor::Tablespace);
    databases.chain(roles).chain(tablespaces).flat_map(|object| comments::all_of(&object)).collect()
}
