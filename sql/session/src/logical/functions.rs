//! The functions of SQL on replication slots and publications.

use super::{Reading, check_may_use_slots, create_slot, decode, drop_slot, message, take_slot};
use crate::access::refused;
use crate::common::missing::missing_object;
use crate::common::values::vector;
use crate::resolve::statement_context::StatementContext;
use crate::state::errors;
use base::Timestamp;
use jobs::JobResult;
use plan::catalog_view::HostFunction;
use replication::plugin::{PluginOption, as_text};
use replication::publication::{self, Membership};
use replication::slot::{self, HeldSlot, Holder};
use replication::{Decoded, Decoder, Lsn};
use types::{Datum, Oid, SqlError, SqlResult, SqlType, oid, sqlstate};

type Rows = Vec<Vec<Datum>>;

const CREATE: &str = "pg_create_logical_replication_slot";
const DROP: &str = "pg_drop_replication_slot";
const ADVANCE: &str = "pg_replication_slot_advance";
const GET: &str = "pg_logical_slot_get_binary_changes";
const PEEK: &str = "pg_logical_slot_peek_binary_changes";
const GET_TEXT: &str = "pg_logical_slot_get_changes";
const PEEK_TEXT: &str = "pg_logical_slot_peek_changes";
const RESET: &str = "pg_stat_reset_replication_slot";

/// What PostgreSQL asks before the first copy of a table.
const TABLES: &str = "pg_get_publication_tables";
const IDENTITY: &str = "pg_get_replica_identity_index";

/// Their declarations.
pub(crate) fn all() -> Vec<HostFunction> {
    let declare = |name: &str, args: &[(&str, Oid)], columns: &[(&str, Oid)]| HostFunction {
        names: args.iter().map(|(name, _)| (*name).to_owned()).collect(),
        columns: columns.iter().map(|(name, ty)| ((*name).to_owned(), SqlType::new(*ty))).collect(),
        ..HostFunction::new(
            "pg_catalog",
            name,
            &args.iter().map(|(_, ty)| *ty).collect::<Vec<_>>(),
            SqlType::new(oid::RECORD),
        )
    };
    let (slot, upto) = (("slot_name", oid::NAME), ("upto_lsn", oid::PG_LSN));

    let changes = |name, data| {
        let args = [slot, upto, ("upto_nchanges", oid::INT4), ("options", oid::TEXT)];
        let columns = [("lsn", oid::PG_LSN), ("xid", oid::XID), ("data", data)];
        HostFunction {
            variadic: true,
            defaults: vec!["'{}'::text[]".into()],
            strict: false,
            returns_set: true,
            ..declare(name, &args, &columns)
        }
    };
    let create = [
        slot,
        ("plugin", oid::NAME),
        ("temporary", oid::BOOL),
        ("twophase", oid::BOOL),
        ("failover", oid::BOOL),
    ];
    let published = [
        ("pubid", oid::OID),
        ("relid", oid::OID),
        ("attrs", oid::INT2VECTOR),
        ("qual", oid::PG_NODE_TREE),
    ];
    let listed = [
        HostFunction {
            defaults: vec!["false".into(); 2],
            ..declare(CREATE, &create[..4], &[slot, ("lsn", oid::PG_LSN)])
        },
        HostFunction {
            defaults: vec!["false".into(); 3],
            ..declare(CREATE, &create, &[slot, ("lsn", oid::PG_LSN)])
        },
        HostFunction::new("pg_catalog", DROP, &[oid::NAME], SqlType::new(oid::VOID)),
        declare(ADVANCE, &[slot, upto], &[slot, ("end_lsn", oid::PG_LSN)]),
        changes(GET, oid::BYTEA),
        changes(PEEK, oid::BYTEA),
        changes(GET_TEXT, oid::TEXT),
        changes(PEEK_TEXT, oid::TEXT),
        HostFunction {
            strict: false,
            ..HostFunction::new("pg_catalog", RESET, &[oid::TEXT], SqlType::new(oid::VOID))
        },
        HostFunction {
            returns_set: true,
            ..declare(TABLES, &[("pubname", oid::TEXT)], &published[1..])
        },
        HostFunction {
            returns_set: true,
            variadic: true,
            ..declare(TABLES, &[("pubname", oid::TEXT)], &published)
        },
        HostFunction::new("pg_catalog", IDENTITY, &[oid::REGCLASS], SqlType::new(oid::REGCLASS)),
    ];
    listed.into_iter().chain(message::declarations()).collect()
}

/// True for one of them.
pub(crate) fn has(name: &str) -> bool {
    [CREATE, DROP, ADVANCE, GET, PEEK, GET_TEXT, PEEK_TEXT, RESET, TABLES, IDENTITY].contains(&name)
}

/// False for a declaration that belongs to the other version.
pub(crate) fn exists_in(function: &HostFunction, version: types::PostgresVersion) -> bool {
    match function.name.as_str() {
        CREATE => (function.args.len() == 5) == version.is_18(),
        message::NAME => (function.args.len() == 4) == version.is_18(),
        TABLES => function.variadic == version.is_18(),
        _ => true,
    }
}

/// A value of `pg_lsn`.
pub fn lsn(position: Lsn) -> Datum {
    Datum::Int8(types::lsn::from_bits(position.0))
}

pub(crate) async fn call(
    view: &StatementContext,
    declared: &HostFunction,
    args: &[Datum],
) -> SqlResult<Rows> {
    let function = declared.name.as_str();
    match (function, &args[0]) {
        (TABLES, Datum::Array(names)) => return published_tables(view, &names.values, true),
        (TABLES, _) => return published_tables(view, args, declared.variadic),
        (RESET, name) => return reset_statistics(view, name).await.map_err(errors::from_job),
        (IDENTITY, Datum::Oid(table)) => {
            let index =
                view.catalog.table(*table).and_then(|table| publication::identity_index(table));
            return Ok(vec![vec![index.map_or(Datum::Null, |index| Datum::Oid(index.oid))]]);
        }
        _ => check_may_use_slots(view)?,
    }

    let text = |value: &Datum| match value {
        Datum::Text(text) => Ok(text.to_string()),
        _ => Err(SqlError::new(
            sqlstate::NULL_VALUE_NOT_ALLOWED,
            "slot name and options must not be null",
        )),
    };
    let (name, is_on) =
        (text(&args[0])?, |at: usize| matches!(args.get(at), Some(Datum::Bool(true))));
    let upto = if let Some(Datum::Int8(position)) = args.get(1) {
        Lsn(types::lsn::to_bits(*position))
    } else {
        Lsn(u64::MAX)
    };

    match function {
        CREATE if is_on(3) => Err(replication::command::two_phase()),
        CREATE => {
            let at =
                create_slot(&view.shared, &name, &text(&args[1])?, (is_on(2), is_on(4))).await?;
            Ok(vec![vec![args[0].clone(), lsn(Lsn::behind(at))]])
        }
        DROP => {
            drop_slot(&view.shared, &name, false).await.map(|()| vec![vec![Datum::Text("".into())]])
        }
        ADVANCE => Ok(vec![vec![
            args[0].clone(),
            lsn(advance(view, &name, upto).await.map_err(errors::from_job)?),
        ]]),
        _ => {
            let given = match &args[3..] {
                [Datum::Array(variadic)] => &variadic.values[..],
                listed => listed,
            };
            let options = given.iter().map(text).collect::<SqlResult<Vec<_>>>()?;
            let (options, []) = options.as_chunks() else {
                return Err(SqlError::not_supported("array must have even number of elements"));
            };
            let options = Vec::from_iter(options.iter().map(|[name, value]| PluginOption {
                name: name.clone(),
                value: Some(value.clone()),
            }));
            let text_function = [GET_TEXT, PEEK_TEXT].contains(&function).then_some(function);
            let reading = Reading { from: Lsn(0), options: &options, text_function };
            let rows_max =
                if let Datum::Int4(count @ 1..) = args[2] { count as usize } else { usize::MAX };
            changes(view, &name, reading, (upto, rows_max), [GET, GET_TEXT].contains(&function))
                .await
                .map_err(errors::from_job)
        }
    }
}

/// `is_newer`: since PostgreSQL 16 the rows name their publications, and always list their columns.
fn published_tables(view: &StatementContext, names: &[Datum], is_newer: bool) -> SqlResult<Rows> {
    let mut tables = Vec::new();
    for name in names {
        let Datum::Text(name) = name else { continue };
        let found = publication::of_database(&view.catalog, view.shared.database)
            .find(|own| own.name == **name);
        let found = found.ok_or_else(|| missing_object("publication", name))?;
        tables.extend(
            publication::tables(&view.catalog, found).into_iter().map(|own| (found.oid, own)),
        );
    }

    // A partition is sent as the topmost table that any of the publications has.
    let listed: std::collections::BTreeSet<Oid> =
        tables.iter().map(|(_, own)| own.sent_as.oid).collect();
    tables.retain(|(_, own)| {
        publication::with_ancestors(&view.catalog, &own.sent_as)
            .skip(1)
            .all(|above| !listed.contains(&above.oid))
    });

    let row = |(publication, own): (Oid, Membership)| -> Vec<Datum> {
        let numbers: Vec<_> = own.columns().map(|column| Datum::Int2(column.attnum)).collect();
        let is_listed = is_newer && !numbers.is_empty()
            || own.entry.as_ref().is_some_and(|entry| !entry.columns.is_empty());
        let values = [
            Datum::Oid(own.sent_as.oid),
            if is_listed { vector(oid::INT2, numbers) } else { Datum::Null },
            own.filter().map_or(Datum::Null, |filter| Datum::Text(filter.into())),
        ];
        is_newer.then_some(Datum::Oid(publication)).into_iter().chain(values).collect()
    };
    Ok(tables.into_iter().map(row).collect())
}

/// Of one slot, or of all for NULL.
async fn reset_statistics(view: &StatementContext, name: &Datum) -> JobResult<Rows> {
    if !view.is_superuser {
        return Err(refused(format!("permission denied for function {RESET}")).into());
    }

    let client = view.shared.engine.client();
    if let Datum::Text(name) = name {
        if !slot::reset_statistics(client, name).await? {
            let message = format!("replication slot \"{name}\" does not exist");
            return Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message).into());
        }
    } else {
        for slot in slot::list(client).await? {
            slot::reset_statistics(client, &slot.name).await?;
        }
    }
    Ok(vec![vec![Datum::Text("".into())]])
}

async fn advance(view: &StatementContext, name: &str, to: Lsn) -> JobResult<Lsn> {
    let to = to.min(Lsn::behind(view.shared.engine.client().now().await?));
    let mut slot = take_slot(&view.shared, name, Holder::default()).await?;
    let minimum = slot.confirmed();
    slot.confirm(to);
    slot.release().await?;

    let message = format!("cannot advance replication slot to {to}, minimum is {minimum}");
    if to < minimum {
        Err(SqlError::new(sqlstate::OBJECT_NOT_IN_PREREQUISITE_STATE, message).into())
    } else {
        Ok(to)
    }
}

async fn changes(
    view: &StatementContext,
    name: &str,
    reading: Reading<'_>,
    (upto, rows_max): (Lsn, usize),
    consumes: bool,
) -> JobResult<Rows> {
    let upto = upto.timestamp().min(view.shared.engine.client().now().await?);
    let is_text = reading.text_function.is_some();
    let (mut slot, mut decoder) = decode(&view.shared, name, reading, Holder::default()).await?;
    let read = read(&mut slot, &mut decoder, (upto, rows_max), is_text).await;
    slot.count(&decoder.take_statistics());
    if let (Ok((_, end)), true) = (&read, consumes) {
        slot.confirm(*end);
        slot.note_publications(decoder.met_publications());
    }
    slot.release().await?;
    Ok(read?.0)
}

/// Whole transactions, until there are enough rows; and the position behind them.
async fn read(
    slot: &mut HeldSlot,
    decoder: &mut Decoder,
    (upto, rows_max): (Timestamp, usize),
    is_text: bool,
) -> JobResult<(Rows, Lsn)> {
    let (mut rows, mut bytes) = (Vec::new(), 0);
    while decoder.position() < Lsn::behind(upto) {
        slot.renew_if_due().await?;
        for decoded in decoder.step(upto).await? {
            match decoded {
                Decoded::Message { at, xid, data } => {
                    bytes += data.len();
                    let data = match is_text {
                        true => Datum::Text(as_text(&data).into_owned().into()),
                        false => Datum::Bytea(data),
                    };
                    rows.push(vec![lsn(at), Datum::Oid(xid), data]);
                }
                Decoded::End(end) if rows.len() >= rows_max => return Ok((rows, end)),
                Decoded::End(_) => {}
            }
        }

        types::memory::need(bytes).map_err(SqlError::from)?;
    }
    Ok((rows, decoder.position()))
}
