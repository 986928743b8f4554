//! Errors of the store and the catalog in the words of SQL: the one place where they become
//! SQLSTATEs.

use crate::resolve::statement_context::StatementContext;
use base::{Key, KvError, layout};
use catalog::acl::right;
use catalog::layout::read_key;
use catalog::{CatalogError, CatalogSnapshot, Index, NameKind, Relation, Table};
use types::{Datum, Settings, SqlError, SqlState, SqlType, sqlstate};

/// Translates an error of the catalog.
pub fn from_catalog(error: CatalogError, catalog: &CatalogSnapshot) -> SqlError {
    match error {
        CatalogError::Kv(error) => from_kv(error, catalog),
        CatalogError::Malformed(error) => {
            SqlError::new(sqlstate::DATA_CORRUPTED, error.to_string())
        }
        CatalogError::NameTaken(name) => name_taken(name.kind, &name.name),
    }
}

/// `relation "x" already exists` and its kin.
pub fn name_taken(kind: NameKind, name: &str) -> SqlError {
    let (code, what) = match kind {
        NameKind::Database => (sqlstate::DUPLICATE_DATABASE, "database"),
        NameKind::Schema => (sqlstate::DUPLICATE_SCHEMA, "schema"),
        NameKind::Relation => (sqlstate::DUPLICATE_TABLE, "relation"),
        NameKind::Role => (sqlstate::DUPLICATE_OBJECT, "role"),
        NameKind::Type => (sqlstate::DUPLICATE_OBJECT, "type"),
        NameKind::DbRoleSetting => (sqlstate::DUPLICATE_OBJECT, "settings of role"),
        NameKind::Extension | NameKind::StoredExtension => {
            (sqlstate::DUPLICATE_OBJECT, "extension")
        }
        NameKind::EventTrigger => (sqlstate::DUPLICATE_OBJECT, "event trigger"),
        NameKind::Operator => (sqlstate::DUPLICATE_FUNCTION, "operator"),
        NameKind::Statistics => (sqlstate::DUPLICATE_OBJECT, "statistics object"),
        NameKind::Publication => (sqlstate::DUPLICATE_OBJECT, "publication"),
        NameKind::Published => (sqlstate::DUPLICATE_OBJECT, "member of publication"),
        NameKind::Subscription => (sqlstate::DUPLICATE_OBJECT, "subscription"),
        NameKind::Collation => (sqlstate::DUPLICATE_OBJECT, "collation"),
        NameKind::SearchConfiguration => (sqlstate::DUPLICATE_OBJECT, "text search configuration"),
        NameKind::SearchDictionary => (sqlstate::DUPLICATE_OBJECT, "text search dictionary"),
        NameKind::Tablespace => (sqlstate::DUPLICATE_OBJECT, "tablespace"),
        NameKind::ForeignWrapper => (sqlstate::DUPLICATE_OBJECT, "foreign-data wrapper"),
        NameKind::ForeignServer => (sqlstate::DUPLICATE_OBJECT, "server"),
        NameKind::UserMapping => (sqlstate::DUPLICATE_OBJECT, "user mapping for role"),
        NameKind::Cast => (sqlstate::DUPLICATE_OBJECT, "cast"),
        NameKind::OperatorClass => (sqlstate::DUPLICATE_OBJECT, "operator class"),
        // Several functions may have this name, with other arguments.
        NameKind::Function => {
            let message = format!("function \"{name}\" already exists with same argument types");
            return SqlError::new(sqlstate::DUPLICATE_FUNCTION, message);
        }
    };

    SqlError::new(code, format!("{what} \"{name}\" already exists"))
}

pub(crate) fn concurrent_update() -> SqlError {
    let message = "could not serialize access due to concurrent update";
    SqlError::new(sqlstate::T_R_SERIALIZATION_FAILURE, message)
}

pub(crate) fn cancelled_by_user() -> SqlError {
    SqlError::new(sqlstate::QUERY_CANCELED, "canceling statement due to user request")
}

pub(super) fn terminated_by_administrator() -> SqlError {
    SqlError::new(sqlstate::ADMIN_SHUTDOWN, "terminating connection due to administrator command")
}

/// The error for a function that the calling query cannot run.
pub(crate) fn not_callable(function: &str) -> SqlError {
    SqlError::not_supported(format!("{function} cannot be called here"))
}

/// Adds a line behind those that the CONTEXT of an error has.
pub(crate) fn with_context_line(mut error: SqlError, line: &str) -> SqlError {
    match error.context.take() {
        Some(inner) => error.with_context(format!("{inner}\n{line}")),
        None => error.with_context(line),
    }
}

/// True for failures that a fresh run of the statement under READ COMMITTED may avoid.
pub fn is_retryable(error: &SqlError) -> bool {
    let is_conflict =
        matches!(error.code, sqlstate::T_R_SERIALIZATION_FAILURE | sqlstate::SNAPSHOT_TOO_OLD);
    is_conflict && !error.is_raised
}

const ABORTED: &str = "could not serialize access: the transaction was aborted";

/// A serialization failure that no other attempt of the statement can avoid.
pub(crate) fn aborted(detail: String) -> SqlError {
    SqlError::new(sqlstate::T_R_SERIALIZATION_FAILURE, ABORTED).with_detail(detail)
}

/// True if only a new transaction can succeed.
pub(crate) fn is_aborted(error: &SqlError) -> bool {
    error.message == ABORTED
}

const NOT_UNDONE: &str =
    "The statement has run DDL, or the volatile calls of an older cursor, so it was not run again.";

/// Marks a conflict of an attempt that only a statement around it can undo.
pub(crate) fn not_undone(error: SqlError) -> SqlError {
    if is_retryable(&error) { error.with_hint(NOT_UNDONE) } else { error }
}

/// See [`not_undone`].
pub(crate) fn is_not_undone(error: &SqlError) -> bool {
    is_retryable(error) && error.hint.as_deref() == Some(NOT_UNDONE)
}

/// True if transactions wait for each other.
pub fn is_deadlock(error: &SqlError) -> bool {
    error.code == sqlstate::T_R_DEADLOCK_DETECTED && !error.is_raised
}

// Errors that name a key: the catalog tells which table and which index it belongs to.

/// The values are shown as the settings say: moments in the session's time zone.
fn key_exists(key: &Key, catalog: &CatalogSnapshot, settings: &Settings) -> SqlError {
    let Some((table, index, columns)) = find_index(key, catalog) else {
        let message = "duplicate key value violates unique constraint";
        return SqlError::new(sqlstate::UNIQUE_VIOLATION, message);
    };
    unique_violation(&table, &index, columns, catalog, settings)
}

/// `duplicate key value violates unique constraint`, with the key's columns spelt out.
fn unique_violation(
    table: &Table,
    index: &Index,
    encoded: &[u8],
    catalog: &CatalogSnapshot,
    settings: &Settings,
) -> SqlError {
    let error = SqlError::new(
        sqlstate::UNIQUE_VIOLATION,
        format!("duplicate key value violates unique constraint \"{}\"", index.name),
    )
    .with_table(catalog.schema(table.schema).map_or("", |s| &s.name), &table.name)
    .with_constraint(&index.name);

    // The store has the values only in the encoding of keys.
    match read_key(table, &index.columns, encoded) {
        Ok(values) => error.with_detail(key_detail(table, index, &values, settings)),
        Err(_) => error,
    }
}

fn key_detail(table: &Table, index: &Index, values: &[Datum], settings: &Settings) -> String {
    let columns: Vec<_> = index.columns.iter().filter_map(|c| table.column(c.column)).collect();
    let names: Vec<_> = columns.iter().map(|c| c.name.as_str()).collect();
    let values: Vec<_> = columns
        .iter()
        // The values stand in the order of the index, not in that of the table.
        .zip(values)
        .map(|(column, value)| match value {
            Datum::Null => "null".to_owned(),
            value => shown_value(value, column.ty, settings),
        })
        .collect();
    format!("Key ({})=({}) already exists.", names.join(", "), values.join(", "))
}

/// A value of a key as its column shows it.
fn shown_value(value: &Datum, ty: SqlType, settings: &Settings) -> String {
    // Keys have no trailing zeros, but the values of a `numeric(10,2)` have.
    let whole = types::cast::cast(value.clone(), SqlType::new(ty.oid), ty, true, settings);
    types::text::to_string(whole.as_ref().unwrap_or(value), ty, settings)
}

fn lock_not_available(key: &Key, catalog: &CatalogSnapshot) -> SqlError {
    let message = match layout::table_of(key).and_then(|id| catalog.table_by_storage(id)) {
        Some(table) => format!("could not obtain lock on row in relation \"{}\"", table.name),
        None => "could not obtain lock".to_owned(),
    };
    SqlError::new(sqlstate::LOCK_NOT_AVAILABLE, message)
}

fn find_index<'k>(
    key: &'k Key,
    catalog: &CatalogSnapshot,
) -> Option<(std::sync::Arc<Table>, Index, &'k [u8])> {
    let (storage, index, columns) = layout::split_key(key)?;
    let table = catalog.table_by_storage(storage)?;
    let index = table.index(index)?;
    Some((table.clone(), index.clone(), columns))
}

// Errors about cursors, portals and prepared statements that several commands share.

pub(crate) fn duplicate_cursor(name: &str) -> SqlError {
    SqlError::new(sqlstate::DUPLICATE_CURSOR, format!("cursor \"{name}\" already exists"))
}

/// The error for a portal that has failed, or whose command has run already.
pub(crate) fn portal_cannot_run(name: &str) -> SqlError {
    let message = format!("portal \"{name}\" cannot be run");
    SqlError::new(sqlstate::OBJECT_NOT_IN_PREREQUISITE_STATE, message)
}

pub(crate) fn no_statement(name: &str) -> SqlError {
    let message = format!("prepared statement \"{name}\" does not exist");
    SqlError::new(sqlstate::UNDEFINED_PSTATEMENT, message)
}

pub(crate) fn duplicate_statement(name: &str) -> SqlError {
    let message = format!("prepared statement \"{name}\" already exists");
    SqlError::new(sqlstate::DUPLICATE_PSTATEMENT, message)
}

/// The error for EXECUTE with too few or too many arguments.
pub(crate) fn wrong_parameter_count(name: &str, wanted: usize, given: usize) -> SqlError {
    let message = format!("wrong number of parameters for prepared statement \"{name}\"");
    let detail = format!("Expected {wanted} parameters but got {given}.");
    SqlError::new(sqlstate::SYNTAX_ERROR, message).with_detail(detail)
}

// Errors of the store.

/// Translates an error of a write for the session that has asked for it.
pub(crate) fn from_write(error: KvError, view: &StatementContext) -> SqlError {
    match error {
        KvError::KeyExists { key } => key_exists(&key, &view.catalog, &view.shared.settings()),
        other => from_kv(other, &view.catalog),
    }
}

/// Translates an error of a job or a replication slot.
pub fn from_job(error: jobs::JobError) -> SqlError {
    match error {
        jobs::JobError::Sql(error) => error,
        jobs::JobError::Kv(error) => from_kv(error, &CatalogSnapshot::new([])),
        jobs::JobError::Lost => SqlError::new(sqlstate::OPERATOR_INTERVENTION, error.to_string()),
    }
}

/// Translates an error of the store. The catalog names tables and constraints.
pub fn from_kv(error: KvError, catalog: &CatalogSnapshot) -> SqlError {
    let message = error.to_string();

    match error {
        // In all these cases the request was not carried out, so clients may repeat it.
        KvError::NotLeader { .. }
        | KvError::StaleEpoch { .. }
        | KvError::RangeNotFound(_)
        | KvError::MetaNotLeader { .. }
        | KvError::Unreachable { maybe_sent: false, .. }
        | KvError::RecordUnavailable { .. }
        | KvError::Unavailable(_) => unavailable(message),
        // The answer to a request was lost. Clients must look whether its changes are there.
        KvError::Ambiguous(_)
        | KvError::Unreachable { maybe_sent: true, .. }
        | KvError::TicketRefused { is_used: true, .. }
        | KvError::TxnForgotten { .. } => ambiguous(message),
        // Another attempt with the same ticket would fail too.
        KvError::TicketRefused { .. } => {
            let mut error = SqlError::new(sqlstate::T_R_SERIALIZATION_FAILURE, message);
            error.is_raised = true;
            error
        }
        // Clients repeat a transaction when the error is of class 40.
        error @ (KvError::WriteConflict { .. }
        | KvError::ReadConflict { .. }
        | KvError::LeaseRevoked
        | KvError::TxnAborted { .. }) => not_serializable(&error),
        // The key tells which index it is in, so the error can name the constraint.
        KvError::KeyExists { key } => key_exists(&key, catalog, &Settings::default()),
        KvError::LockNotAvailable { key } => lock_not_available(&key, catalog),
        KvError::LockTimeout { .. } => {
            SqlError::new(sqlstate::LOCK_NOT_AVAILABLE, "canceling statement due to lock timeout")
        }
        KvError::Deadlock { detail } => deadlock(detail),
        KvError::SnapshotTooOld { .. } => {
            SqlError::new(sqlstate::SNAPSHOT_TOO_OLD, "snapshot too old").with_detail(message)
        }
        KvError::DiskFull => {
            SqlError::new(sqlstate::DISK_FULL, "could not write: no space left on device")
        }
        KvError::NodeDiskFull { node, .. } => {
            let message = format!("could not write: no space left on device of node {}", node.0);
            SqlError::new(sqlstate::DISK_FULL, message)
                .with_hint("Free space there, or add a node.")
        }
        KvError::TooLarge { .. } => {
            SqlError::new(sqlstate::PROGRAM_LIMIT_EXCEEDED, "row is too big").with_detail(message)
        }
        KvError::Sql { code, message } => of_shard(&code, message),
        KvError::Cancelled => cancelled_by_user(),
        KvError::Shutdown => terminated_by_administrator(),
        KvError::Fatal(message) => SqlError::internal(message),
    }
}

fn unavailable(detail: String) -> SqlError {
    SqlError::new(sqlstate::CANNOT_CONNECT_NOW, "the data is temporarily unavailable")
        .with_detail(detail)
        .with_hint("Nothing was changed. Try again once a majority of the nodes is up.")
}

fn ambiguous(detail: String) -> SqlError {
    let message = "the outcome of the transaction is unknown";
    SqlError::new(sqlstate::T_R_STATEMENT_COMPLETION_UNKNOWN, message)
        .with_detail(detail)
        .with_hint("The transaction may or may not have been committed.")
}

fn not_serializable(error: &KvError) -> SqlError {
    let failed = |message: &str| SqlError::new(sqlstate::T_R_SERIALIZATION_FAILURE, message);
    match error {
        KvError::ReadConflict { .. } => {
            failed("could not serialize access due to read/write dependencies among transactions")
                .with_detail(
                    "Reason code: Canceled on identification as a pivot, during commit attempt.",
                )
                .with_hint("The transaction might succeed if retried.")
        }
        KvError::TxnAborted { .. } => aborted(error.to_string()),
        KvError::LeaseRevoked => {
            failed("could not serialize access: a lease was revoked").with_detail(error.to_string())
        }
        _ => concurrent_update(),
    }
}

fn deadlock(detail: String) -> SqlError {
    let error = SqlError::new(sqlstate::T_R_DEADLOCK_DETECTED, "deadlock detected");
    if detail.is_empty() { error } else { error.with_detail(detail) }
}

/// A shard has evaluated SQL, and its error is one of SQL already.
fn of_shard(code: &str, message: String) -> SqlError {
    SqlError::new(SqlState::from_code(code).unwrap_or(sqlstate::INTERNAL_ERROR), message)
}

// What an error does not tell to a role that may not read the table.

/// What a broken constraint says of a row is told only to roles that may read all of the table.
pub(crate) fn without_values(mut error: SqlError, view: &StatementContext) -> SqlError {
    const CODES: [SqlState; 7] = [
        sqlstate::FOREIGN_KEY_VIOLATION,
        sqlstate::RESTRICT_VIOLATION,
        sqlstate::WITH_CHECK_OPTION_VIOLATION,
        sqlstate::NOT_NULL_VIOLATION,
        sqlstate::CHECK_VIOLATION,
        sqlstate::UNIQUE_VIOLATION,
        sqlstate::EXCLUSION_VIOLATION,
    ];

    // The detail of an error from RAISE is what the code says, not the values of a row.
    let tells = error.detail.is_some() && !error.is_raised && CODES.contains(&error.code);
    if tells && !view.is_superuser && !reads_all(&error, view) {
        let is_of_key =
            [sqlstate::FOREIGN_KEY_VIOLATION, sqlstate::RESTRICT_VIOLATION].contains(&error.code);
        error.detail = error.detail.take().filter(|_| is_of_key).map(without_key);
    }

    // This one has named the table under the view only for the question above.
    if tells && error.code == sqlstate::WITH_CHECK_OPTION_VIOLATION {
        (error.schema, error.table) = (None, None);
    }
    error
}

/// `Key is not present in table "t".`
fn without_key(detail: String) -> String {
    match detail.rsplit_once(") is ") {
        Some((_, rest)) => format!("Key is {rest}"),
        None => detail,
    }
}

/// Whether the role may read all of the table that an error is about.
fn reads_all(error: &SqlError, view: &StatementContext) -> bool {
    // An error that names no table tells nothing of its rows.
    let (Some(schema), Some(table)) = (&error.schema, &error.table) else { return true };
    let schema = view.schema_named(schema);
    let mut next = schema.and_then(|schema| view.catalog.relation(schema.oid, table)).cloned();

    // The error of a foreign key names the referencing table, also where it shows a key of the referenced one.
    if let Some(Relation::Table(child)) = &next
        && error.message.starts_with("update or delete")
    {
        let key =
            child.foreign_keys.iter().find(|key| Some(&key.name) == error.constraint.as_ref());
        next = key.and_then(|key| view.catalog.relation_by_oid(key.references));
    }

    // Who may read a partitioned table reads the partition's rows through it.
    while let Some(Relation::Table(table)) = next {
        if may_read(view, &table) {
            return true;
        }
        let above = table.parents.first().filter(|_| table.is_partition());
        next = above.and_then(|above| view.catalog.relation_by_oid(*above));
    }
    false
}

/// Whether the role may read every row of this very table.
fn may_read(view: &StatementContext, table: &Table) -> bool {
    let object = view.catalog.object(table.oid);
    let held = object.is_some_and(|object| view.held(view.current(), object, right::SELECT) != 0);

    // A policy may hide the row from the role.
    held && !view.is_filtered(table, view.current())
}

const CATALOG_CHANGED: &str = "could not serialize access due to a concurrent change of the schema";

/// The catalog changed between planning and running; the statement is planned again.
pub fn catalog_changed() -> SqlError {
    SqlError::new(sqlstate::T_R_SERIALIZATION_FAILURE, CATALOG_CHANGED)
}

pub fn is_catalog_changed(error: &SqlError) -> bool {
    error.message == CATALOG_CHANGED
}
