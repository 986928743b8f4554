//! What COMMENT ON has said of an object or a part of one.

use crate::{not_null, own};
use catalog::{Descriptor, NotNull, Oid, Table, TypeBody};
use functions::postgres::recorded;
use rustc_hash::FxHashMap;
use sql::depend::RELATION;
use sql::resolve::statement_context::StatementContext;
use std::sync::LazyLock;

/// Catalogs of parts that have OIDs of their own.
const PG_CONSTRAINT: Oid = 2606;
const PG_REWRITE: Oid = 2618;
const PG_TRIGGER: Oid = 2620;
const PG_POLICY: Oid = 3256;
const PG_STATISTIC_EXT: Oid = 3381;
/// Relations of objects that all databases share, by name: `pg_database`, `pg_authid` and `pg_tablespace`.
const SHARED: [Oid; 3] = [1262, 1260, 1213];

/// A comment.
pub(crate) struct Comment {
    pub(crate) object: Oid,
    /// The relation of `pg_catalog` that lists the object.
    pub(crate) class: Oid,
    /// The number of a column; 0 for a whole object.
    pub(crate) column: i32,
    pub(crate) text: String,
}

impl Comment {
    /// One on a whole object, or on a part with an OID of its own.
    fn on_whole(object: Oid, class: Oid, text: &str) -> Comment {
        Comment { object, class, column: 0, text: text.to_owned() }
    }

    /// One on a column of a relation.
    fn on_column(relation: Oid, column: i32, text: &str) -> Comment {
        Comment { object: relation, class: RELATION, column, text: text.to_owned() }
    }
}

/// True for catalogs of objects that all databases share.
pub(crate) fn is_shared(class: Oid) -> bool {
    SHARED.contains(&class)
}

/// The comment on a whole object, an index or another part with an OID. OIDs are unique in a catalog only:
/// `is_meant` looks at its OID.
pub(crate) fn on_object(
    view: &StatementContext,
    object: Oid,
    is_meant: impl Fn(Oid) -> bool,
) -> Option<Comment> {
    let built_in = BUILT_IN.get(&object).into_iter().flatten();
    if let Some((class, text)) = built_in.copied().find(|(class, _)| is_meant(*class)) {
        return Some(Comment::on_whole(object, class, text));
    }
    let found = not_null::object_with(view, object)?;
    let mut comments = all_of(found).into_iter();
    comments
        .find(|comment| comment.object == object && comment.column == 0 && is_meant(comment.class))
}

/// What PostgreSQL says of its own objects: catalogs and texts by the object's OID.
static BUILT_IN: LazyLock<FxHashMap<Oid, Vec<(Oid, &'static str)>>> = LazyLock::new(|| {
    let mut out: FxHashMap<Oid, Vec<(Oid, &str)>> = FxHashMap::default();
    for row in ["pg_description", "pg_description_18"].into_iter().filter_map(recorded).flatten() {
        // The columns are `objoid`, `classoid`, `objsubid` and `description`.
        let [Some(object), Some(class), _, Some(text)] = row.as_slice() else { continue };
        let (Ok(object), Ok(class)) = (object.parse(), class.parse()) else { continue };
        let text: &'static str = match text {
            std::borrow::Cow::Borrowed(text) => text,
            std::borrow::Cow::Owned(text) => text.clone().leak(),
        };
        out.entry(object).or_default().push((class, text));
    }
    out
});

/// The comment on a column of a table or view.
pub(crate) fn on_column(view: &StatementContext, relation: Oid, column: i64) -> Option<String> {
    let comments = all_of(view.catalog.object_with(relation)?).into_iter();
    let mut comments = comments.filter(|comment| comment.object == relation && comment.column > 0);
    comments.find(|comment| i64::from(comment.column) == column).map(|comment| comment.text)
}

/// All comments on these objects and their parts; without a list, on all objects that the session's
/// database shows.
pub(crate) fn on(view: &StatementContext, objects: Option<Vec<Oid>>) -> Vec<Comment> {
    let database = view.shared.database;

    // Casts, extensions and event triggers are in no schema, but they belong to a database.
    let is_own = |object: &&Descriptor| match object {
        Descriptor::Schema(schema) => schema.database == database,
        Descriptor::Cast(cast) => cast.database == database,
        Descriptor::Extension(extension) => extension.database == database,
        Descriptor::EventTrigger(trigger) => trigger.database == database,
        Descriptor::Publication(publication) => publication.database == database,
        Descriptor::Subscription(subscription) => subscription.database == database,
        other if other.is_foreign_object() => view.catalog.database_of(other) == Some(database),
        other => own::has(view, other),
    };
    let Some(objects) = objects else {
        return view.catalog.objects().filter(is_own).flat_map(all_of).collect();
    };

    // The OID of a part finds its whole object, whose other comments are left out below. Several OIDs may
    // find the same one.
    let found = objects.iter().filter_map(|oid| not_null::object_with(view, *oid));
    let mut found: Vec<&Descriptor> = found.filter(is_own).collect();
    found.sort_by_key(|object| object.oid());
    found.dedup_by_key(|object| object.oid());
    let comments = found.into_iter().flat_map(all_of);
    comments.filter(|comment| objects.binary_search(&comment.object).is_ok()).collect()
}

/// The comments on an object and its parts.
pub(crate) fn all_of(object: &Descriptor) -> Vec<Comment> {
    let mut out = Vec::from_iter(part(object.oid(), object.class(), &object.header().comment));

    match object {
        Descriptor::Table(table) => add_parts(table, &mut out),
        // The comments of a view's columns are kept by their numbers.
        Descriptor::View(view) => {
            for comment in &view.column_comments {
                out.push(Comment::on_column(view.oid, comment.part as i32, &comment.text));
            }
        }
        Descriptor::Type(ty) => match &ty.body {
            TypeBody::Domain(body) => {
                out.extend(part(NotNull::oid(ty.oid, 1), PG_CONSTRAINT, &body.not_null.comment));
                let checks = body.checks.iter().map(|check| (check.oid, &check.comment));
                out.extend(checks.filter_map(|(oid, text)| part(oid, PG_CONSTRAINT, text)));
            }
            // Its fields are columns of the relation that stands for it.
            TypeBody::Composite(body) => {
                out.extend(body.attributes.iter().filter_map(|field| {
                    let text = field.comment.as_ref()?;
                    Some(Comment::on_column(body.relation, field.attnum().into(), text))
                }));
            }
            _ => {}
        },
        _ => {}
    }
    out
}

fn add_parts(table: &Table, out: &mut Vec<Comment>) {
    for column in table.visible_columns() {
        out.extend(part(
            NotNull::oid(table.oid, column.attnum),
            PG_CONSTRAINT,
            &column.not_null.comment,
        ));
        let comment = column.comment.as_ref();
        out.extend(comment.map(|text| Comment::on_column(table.oid, column.attnum.into(), text)));
    }

    for index in table.all_indexes() {
        // An index is a relation, too.
        out.extend(part(index.oid, RELATION, &index.comment));
    }

    let triggers = table.triggers.iter().map(|trigger| (trigger.oid, &trigger.comment));
    out.extend(triggers.filter_map(|(oid, text)| part(oid, PG_TRIGGER, text)));
    let rules = table.rules.iter().map(|rule| (rule.oid, &rule.comment));
    out.extend(rules.filter_map(|(oid, text)| part(oid, PG_REWRITE, text)));
    let policies = table.policies.iter().map(|policy| (policy.oid, &policy.comment));
    out.extend(policies.filter_map(|(oid, text)| part(oid, PG_POLICY, text)));
    let statistics = table.statistics.iter().map(|object| (object.oid, &object.comment));
    out.extend(statistics.filter_map(|(oid, text)| part(oid, PG_STATISTIC_EXT, text)));

    // These comments are kept beside the parts, by their OIDs.
    let constraints = table.constraint_comments.iter().map(|comment| (PG_CONSTRAINT, comment));
    let triggers = table.trigger_comments.iter().map(|comment| (PG_TRIGGER, comment));
    for (class, comment) in constraints.chain(triggers) {
        out.push(Comment::on_whole(comment.part, class, &comment.text));
    }
}

/// The comment on an object, or on a part with an OID of its own, if there is one.
fn part(object: Oid, class: Oid, text: &Option<String>) -> Option<Comment> {
    text.as_ref().map(|text| Comment::on_whole(object, class, text))
}
