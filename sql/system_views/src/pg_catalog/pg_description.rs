//! `pg_description`: comments on the objects of users. What PostgreSQL says of its own is in `recorded`.

use super::comments::{self, Comment};
use crate::cell::{id, int4, text};
use crate::source::{Items, ScanRequest, source};
use sql::resolve::statement_context::StatementContext;

source! {
    "pg_description", Items::Now(comments), |comment: Comment, view| {
        objoid => id(comment.object),
        classoid => id(comment.class),
        objsubid => int4(comment.column),
        description => text(&comment.text),
    }
}

fn comments(view: &StatementContext, wanted: &ScanRequest<'_>) -> Vec<Comment> {
    let mut found = comments::on(view, wanted.oids("objoid"));
    found.retain(|comment| !comments::is_shared(comment.class));
    found
}
