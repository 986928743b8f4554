//! `sharddb.ranges`: how the key space is divided, who holds what and who leads. A range has a row for each of its spans.

use crate::cell::{array, int8, opt_text, text};
use crate::pg_catalog::may_read;
use crate::source::{Items, ScanRequest, source};
use base::meta_api::{MetaRequest, MetaResponse, RangeStatus};
use base::range_listing::SpanDetail;
use base::regions::Survival;
use base::{BoxFuture, Key, KvError, KvResult, RangeId, ReplicaKind, Span, layout};
use catalog::{CatalogSnapshot, PG_READ_ALL_STATS, Table};
use sql::resolve::statement_context::StatementContext;
use sql::state::errors;
use std::collections::{BTreeMap, BTreeSet};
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
        storage_id => int8(u64::from(storage_of(&found.span().start))),
        tablespace_name => {
            let Span { start, end } = found.span();
            let first = if start[..] < [layout::TABLE_DATA][..] { 0 } else { storage_of(start) };
            let table = view.catalog.table_from_storage(first).filter(|own| layout::table_span(own.storage_id).start < *end);
            let tablespace = table.and_then(|table| view.catalog.tablespace(view.catalog.tablespace_of(table)));
            opt_text(tablespace.as_ref().map(|own| &own.name))
        },
        survives => text(found.survival.name()),
        last_storage_id => int8(u64::from(last_storage(found.span()))),
    }
}

/// The columns in which the rows of one range agree, and those in which the rows of one storage do.
const RANGE_COLUMNS: [&str; 7] =
    ["range_id", "survives", "leader", "replicas", "learners", "epoch", "non_voters"];
const STORAGE_COLUMNS: [&str; 3] = ["storage_id", "database_name", "table_name"];

/// A span of a range, by its position.
pub(crate) struct RangeSpan {
    range: Arc<RangeStatus>,
    at: usize,
    survival: Survival,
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
    let client = view.shared.engine.client();
    let requests = narrow_requests(wanted);
    let detail =
        if is_distinct_in(wanted, &RANGE_COLUMNS) { SpanDetail::First } else { SpanDetail::All };
    let needs_nodes = wanted.columns.iter().any(|at| wanted.table.columns[*at].name == "survives");

    Box::pin(async move {
        let nodes = if needs_nodes { client.nodes().await } else { Ok(Vec::new()) };
        let nodes = nodes.map_err(|error| errors::from_kv(error, &view.catalog))?;
        let places: BTreeMap<_, _> = nodes
            .iter()
            .filter(|node| node.is_live)
            .map(|node| (node.descriptor.node, (node.region(), &*node.condition.0.zone)))
            .collect();

        let listed = match requests {
            Some(requests) => fetch(view, requests).await,
            None => client.router().list(detail).await,
        };

        let mut spans = Vec::new();
        for range in listed.map_err(|error| errors::from_kv(error, &view.catalog))? {
            let voters = || range.descriptor.voters();
            let live: Vec<_> = voters().filter_map(|node| places.get(&node).copied()).collect();
            let survival = Survival::of_live(&live, voters().count());
            let range = Arc::new(range);
            spans.extend((0..range.descriptor.spans.len()).map(|at| RangeSpan {
                range: range.clone(),
                at,
                survival,
            }));
        }
        spans.sort_by(|one, other| one.span().start.cmp(&other.span().start));
        Ok(spans)
    })
}

/// True if one row will do for all that agree in these columns.
fn is_distinct_in(wanted: &ScanRequest<'_>, columns: &[&str]) -> bool {
    let mut used = wanted.columns.iter().chain(wanted.equal.iter().map(|(at, _)| at));
    wanted.ignores_duplicates && used.all(|at| columns.contains(&&*wanted.table.columns[*at].name))
}

/// The requests for just what the query needs, unless that is all ranges.
fn narrow_requests(wanted: &ScanRequest<'_>) -> Option<Vec<MetaRequest>> {
    let numbers = |column: &str| {
        let number = |value: &Datum| match value {
            Datum::Int4(number) => u32::try_from(*number).ok(),
            Datum::Int8(number) => u32::try_from(*number).ok(),
            _ => None,
        };
        wanted.values(column)?.iter().map(number).collect::<Option<BTreeSet<u32>>>()
    };
    if let Some(ids) = numbers("range_id") {
        let request = |id: u32| MetaRequest::RangePage {
            from: RangeId(id.into()),
            limit: 1,
            detail: SpanDetail::All,
        };
        return Some(ids.into_iter().map(request).collect());
    }

    let is_one_per_table = is_distinct_in(wanted, &STORAGE_COLUMNS);
    let request = |within| MetaRequest::SpanPage { within, is_one_per_table };
    let Some(ids) = numbers("storage_id") else {
        return is_one_per_table.then(|| vec![request(Span::all())]);
    };

    let keys = |id| Span::new(storage_start(id), layout::table_span(id).end);
    Some(ids.into_iter().map(keys).map(request).collect())
}

async fn fetch(
    view: &StatementContext,
    mut requests: Vec<MetaRequest>,
) -> KvResult<Vec<RangeStatus>> {
    let (client, mut found) = (view.shared.engine.client(), Vec::new());
    while let Some(mut request) = requests.pop() {
        match (client.meta(request.clone()).await?, &mut request) {
            (MetaResponse::RangePage { ranges, .. }, MetaRequest::RangePage { from, .. }) => {
                found.extend(ranges.into_iter().filter(|own| own.descriptor.range == *from));
            }

            (MetaResponse::SpanPage { spans, next, .. }, MetaRequest::SpanPage { within, .. }) => {
                found.extend(spans);
                if let Some(next) = next {
                    within.start = next;
                    requests.push(request);
                }
            }
            _ => return Err(KvError::Fatal("unexpected answer to a listing of spans".into())),
        }
    }
    Ok(found)
}

/// The storage in which a bound lies, or in front of which. The end of a storage may be shorter than an id.
fn storage_of(key: &Key) -> u32 {
    u32::from_be_bytes([1, 2, 3, 4].map(|at| key.get(at).copied().unwrap_or(0)))
}

/// The highest storage of which a span may hold rows.
fn last_storage(Span { start, end }: &Span) -> u32 {
    if end.first().is_some_and(|first| *first > layout::TABLE_DATA) {
        return u32::MAX;
    }
    let last = storage_of(end);
    let has_rows = end[..] > layout::index_prefix(last, layout::PRIMARY_INDEX)[..];
    last.saturating_sub(u32::from(!has_rows)).max(storage_of(start))
}

/// The lowest bound with that storage.
fn storage_start(id: u32) -> Key {
    id.checked_sub(1).map_or(Key::MIN, |before| layout::table_span(before).end)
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
