//! `sharddb.ranges`: how the key space is divided, who holds what and who leads. A range has a row for each of its spans.

use crate::cell::{array, int8, opt_text, text};
use crate::pg_catalog::may_read;
use crate::source::{Items, ScanRequest, source};
use base::meta_api::RangeStatus;
use base::range_listing::SpanDetail;
use base::{BoxFuture, Key, ReplicaKind, Span, layout};
use catalog::{CatalogSnapshot, PG_READ_ALL_STATS, Table};
use sql::resolve::statement_context::StatementContext;
use sql::state::errors;
use std::sync::Arc;
use types::{Datum, SqlResult, oid};

source! {
    "ranges", Items::Later(ranges), |found: RangeSpan, view| {
        range_id => int8(found.range.descriptor.range.0),
        start_key => text(shown_key(view, &found.span().start)),
        end_key => text(shown_key(view, &found.span().end)),
        database_name => {
            let table = layout::table_of(&found.span().start).and_then(|id| view.catalog.table_by_storage(id));
            let schema = table.and_then(|table| view.catalog.schema(table.schema));
            let database = schema.and_then(|schema| view.catalog.database(schema.database));
            opt_text(database.map(|database| &database.name))
        },
        table_name => opt_text(table_of(view, found).map(|table| &table.name)),
        index_name => opt_text(table_of(view, found).and_then(|table| {
            let (_, index, _) = layout::split_key(&found.span().start)?;
            Some(&table.index(index)?.name)
        })),
        leader => found.range.leader.map_or(Datum::Null, |node| int8(node.0)),
        replicas => nodes(found, ReplicaKind::Voter),
        learners => nodes(found, ReplicaKind::Learner),
        epoch => int8(found.range.descriptor.epoch),
        bytes => int8(found.range.bytes_of_span(found.at)),
        non_voters => nodes(found, ReplicaKind::NON_VOTER),
    }
}

/// The columns in which the rows of one range differ.
const SPAN_COLUMNS: [&str; 6] =
    ["start_key", "end_key", "database_name", "table_name", "index_name", "bytes"];

/// A span of a range, by its position.
pub(crate) struct RangeSpan {
    range: Arc<RangeStatus>,
    at: usize,
}

impl RangeSpan {
    fn span(&self) -> &Span {
        &self.range.descriptor.spans[self.at]
    }
}

fn ranges<'a>(
    view: &'a StatementContext,
    wanted: &ScanRequest<'_>,
) -> BoxFuture<'a, SqlResult<Vec<RangeSpan>>> {
    let needs_spans = !wanted.ignores_duplicates
        || SPAN_COLUMNS
            .iter()
            .any(|column| wanted.reads(column) || wanted.values(column).is_some());
    let detail = if needs_spans { SpanDetail::All } else { SpanDetail::First };

    Box::pin(async move {
        let listed = view.shared.engine.client().router().list(detail).await;
        let mut spans = Vec::new();
        for range in listed.map_err(|error| errors::from_kv(error, &view.catalog))? {
            let range = Arc::new(range);
            spans.extend(
                (0..range.descriptor.spans.len()).map(|at| RangeSpan { range: range.clone(), at }),
            );
        }
        spans.sort_by(|one, other| one.span().start.cmp(&other.span().start));
        Ok(spans)
    })
}

/// The table that a span begins in.
fn table_of<'v>(view: &'v StatementContext, found: &RangeSpan) -> Option<&'v Arc<Table>> {
    named_table(view, layout::table_of(&found.span().start)?)
}

/// The tables of other databases have names only for those who monitor the cluster.
pub(super) fn named_table(view: &StatementContext, storage: u32) -> Option<&Arc<Table>> {
    let table = view.catalog.table_by_storage(storage)?;
    (view.current().has(PG_READ_ALL_STATS) || !view.is_in_other_database(table.oid))
        .then_some(table)
}

fn nodes(found: &RangeSpan, kind: ReplicaKind) -> Datum {
    let replicas = found.range.descriptor.replicas.iter().filter(|replica| replica.kind == kind);
    array(oid::INT8, replicas.map(|replica| int8(replica.node.0)).collect())
}

/// A bound as people read it: `/table/index/values`; hexadecimal where it is not a row's key. Values are for roles that
/// may read the table.
fn shown_key(view: &StatementContext, key: &Key) -> String {
    if *key == Key::MIN {
        return "/min".to_owned();
    }
    if *key == Key::max() {
        return "/max".to_owned();
    }
    readable(view, key).unwrap_or_else(|| match layout::split_key(key) {
        // The table may be gone, but not its values.
        Some((storage, index, _)) if !view.is_superuser => format!("/{storage}/{index}"),
        _ => format!("/{key}"),
    })
}

fn readable(view: &StatementContext, key: &Key) -> Option<String> {
    // Some keys belong to no table, such as those of the catalog.
    let table = named_table(view, layout::table_of(key)?)?;
    let is_out_of_reach = view.is_in_other_database(table.oid)
        || !view.may_use(table.schema)
        || view.shared.is_in_past();
    key_text(table, key, view.is_superuser || (!is_out_of_reach && may_read(view, table)))
}

/// A range bound as a superuser sees it; `None` if it is no key of a known index.
pub fn describe_key(catalog: &CatalogSnapshot, key: &Key) -> Option<String> {
    key_text(catalog.table_by_storage(layout::table_of(key)?)?, key, true)
}

fn key_text(table: &Table, key: &Key, with_values: bool) -> Option<String> {
    let (_, id, rest) = layout::split_key(key)?;
    let columns = match table.index(id) {
        Some(index) => &index.columns,
        // The primary index has no descriptor.
        None if [layout::PRIMARY_INDEX, layout::CHUNK_INDEX].contains(&id) => &table.key,
        None => return None,
    };

    let mut shown = format!("/{}/{id}", table.name);
    if !with_values {
        return Some(shown);
    }

    let (bucket, rest) = layout::split_bucket(rest);
    shown.extend(bucket.map(|bucket| format!("/#{bucket}")));
    let (columns, rest) = table.encoded_columns(columns, rest);
    let mut reader = base::codec::KeyReader::new(rest);
    let settings = types::Settings::default();
    for column in columns {
        // A range may begin in front of a key of which only the first columns are given.
        if reader.rest().is_empty() {
            break;
        }
        let ty = table.column(column.column)?.ty;
        let value = types::key::read(column.key_type(ty), column.direction, &mut reader).ok()?;
        let value = match value {
            types::Datum::Null => "NULL".to_owned(),
            value => types::text::to_string(&value, ty, &settings),
        };
        shown.push('/');
        shown.push_str(&value);
    }
    Some(shown)
}
