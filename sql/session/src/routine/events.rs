//! Event triggers: functions that run for commands that change the catalog, or at a login.
//!
//! ```text
//! ddl_command_start    the command    sql_drop, if something is gone    ddl_command_end
//! ```

use super::language;
use crate::audit::{self, DdlObject};
use crate::deparse::identity::{Identity, identify};
use crate::depend::{Address, Graph, RELATION, SCHEMA};
use crate::resolve::statement_context::{StatementContext, make_view};
use crate::state::session_state::{EventTriggerState, SessionState};
use crate::transaction::Transaction;
use catalog::{CatalogSnapshot, DdlEvent, Descriptor, EventTrigger, Object, Oid, Schema, Table};
use grammar::Utility;
use grammar::ast::Statement;
use grammar::utility::grant::{GrantKind, GrantTarget};
use std::sync::Arc;
use types::{Array, Datum, Record, RowType, SqlError, SqlResult, oid, sqlstate};

/// The tag that login triggers see.
const LOGIN: &str = "LOGIN";
const REINDEX: &str = "REINDEX";

/// True if [`fire_login`] has work.
pub(crate) fn has_login_triggers(view: &StatementContext) -> bool {
    triggers(view, LOGIN).iter().any(|trigger| trigger.event == DdlEvent::Login)
}

/// Runs the login triggers of the session's database.
pub(crate) async fn fire_login(shared: &Arc<SessionState>, tx: &mut Transaction) -> SqlResult<()> {
    let triggers = triggers(&make_view(shared, Some(tx)), LOGIN);
    fire(shared, tx, &triggers, LOGIN, EventTriggerState::default(), DdlEvent::Login).await
}

/// A command that event triggers wait for.
pub(crate) struct Watch {
    triggers: Vec<Arc<EventTrigger>>,
    before: StatementContext,
}

/// Runs the event triggers that come before a command; `None` when neither they nor the audit log wait for it.
pub(crate) async fn begin(
    shared: &Arc<SessionState>,
    tx: &mut Transaction,
    tag: &str,
) -> SqlResult<Option<Watch>> {
    // Commands such as SELECT have no event triggers, so they do without a view of the catalog.
    if !is_told(tag) {
        return Ok(None);
    }
    let before = make_view(shared, Some(tx));
    let triggers = triggers(&before, tag);
    if triggers.iter().all(|trigger| trigger.event == DdlEvent::Login)
        && !audit::needs_ddl_objects(shared)
    {
        return Ok(None);
    }
    fire(shared, tx, &triggers, tag, EventTriggerState::default(), DdlEvent::CommandStart).await?;

    // From here on, DROP notes what the statement has named.
    tx.named_drops = Some(Vec::new());
    Ok(Some(Watch { triggers, before }))
}

impl Watch {
    /// Runs those that come after it. Returns what the audit log names.
    pub(crate) async fn finish(
        self,
        shared: &Arc<SessionState>,
        tx: &mut Transaction,
        statement: &Statement,
        tag: &str,
    ) -> SqlResult<Vec<DdlObject>> {
        let Watch { triggers, before } = self;

        // What the command has done is the difference between the catalogs before and after it.
        let after = make_view(shared, Some(tx));
        let mut changed = match tag {
            REINDEX => Vec::new(),
            _ => tx.changes.changed_since(&before.catalog, &after.catalog),
        };
        changed.extend(std::mem::take(&mut tx.changed_apart));
        // The statements of a script have told of its objects.
        if matches!(tag, "CREATE EXTENSION" | "ALTER EXTENSION") {
            changed
                .retain(|oid| matches!(after.catalog.object(*oid), Some(Descriptor::Extension(_))));
        }

        let named = tx.named_drops.take().unwrap_or_default();
        let dropped = dropped(&before, &after, &changed, &named);
        let mut commands = commands(&before, &after, &changed, tag);
        commands.extend(privilege_rows(statement));
        let happened = |event| EventTriggerState {
            event,
            commands: commands.clone(),
            dropped: dropped.clone(),
        };

        // PostgreSQL runs `sql_drop` before `ddl_command_end`, and only if something is gone.
        let (gone, end) = (happened(DdlEvent::Drop), happened(DdlEvent::CommandEnd));
        if !gone.dropped.is_empty() {
            fire(shared, tx, &triggers, tag, gone, DdlEvent::Drop).await?;
        }
        let objects = audited_objects(&end, tag);
        fire(shared, tx, &triggers, tag, end, DdlEvent::CommandEnd).await?;
        Ok(objects)
    }
}

/// As in pgaudit, dropped types and dropped objects without a schema are left out.
fn audited_objects(happened: &EventTriggerState, tag: &str) -> Vec<DdlObject> {
    let string =
        |value: &Datum| if let Datum::Text(own) = value { own.to_string() } else { String::new() };
    let object = |command, kind: &Datum, identity: &Datum| DdlObject {
        command,
        kind: string(kind),
        identity: string(identity),
    };

    let dropped = happened.dropped.iter().filter_map(|row| match &row[..] {
        [.., kind, Datum::Text(_), _, identity, _, _] if string(kind) != "type" => {
            Some(object(tag.to_owned(), kind, identity))
        }
        _ => None,
    });
    let changed = happened.commands.iter().filter_map(|row| match &row[..] {
        [.., command, kind, _, identity, _, _] => Some(object(string(command), kind, identity)),
        _ => None,
    });
    dropped.chain(changed).collect()
}

/// The event triggers of the database that run for a command, by name.
fn triggers(view: &StatementContext, tag: &str) -> Vec<Arc<EventTrigger>> {
    if view.shared.guc.lock().get("event_triggers") == Some("off") {
        return Vec::new();
    }

    // A trigger for all commands that was written for PostgreSQL 15 does not expect REINDEX.
    let must_name = tag == REINDEX && !view.version.is_18() && !view.database_version().is_18();
    let is_replica = view.is_replica();
    let runs = |trigger: &&Arc<EventTrigger>| {
        trigger.firing.fires(is_replica)
            && is_for(trigger, tag)
            && !(must_name && trigger.tags.is_empty())
    };
    view.catalog.event_triggers(view.shared.database).filter(runs).cloned().collect()
}

/// A trigger without tags is for all commands.
fn is_for(trigger: &EventTrigger, tag: &str) -> bool {
    trigger.tags.is_empty() || trigger.tags.iter().any(|known| known == tag)
}

async fn fire(
    shared: &Arc<SessionState>,
    tx: &mut Transaction,
    triggers: &[Arc<EventTrigger>],
    tag: &str,
    happened: EventTriggerState,
    event: DdlEvent,
) -> SqlResult<()> {
    let happened = Arc::new(happened);
    for trigger in triggers.iter().filter(|trigger| trigger.event == event) {
        // A trigger may cause others by what it does.
        let outer = shared.happened.lock().replace(happened.clone());
        let result = language::fire_event(shared, tx, trigger.function, event.name(), tag).await;

        // After an error, too, the outer trigger may go on and ask again.
        *shared.happened.lock() = outer;
        result?;
    }
    Ok(())
}

/// The answer to the functions that ask what has happened, as an array of records.
pub fn told(shared: &SessionState, function: &str) -> Option<SqlResult<Datum>> {
    let happened = shared.happened.lock().clone();
    let refuse = |what: &str| {
        let message = format!("{function}() can only be called in {what} event trigger function");
        let code = sqlstate::E_R_I_E_EVENT_TRIGGER_PROTOCOL_VIOLATED;
        Some(Err(SqlError::new(code, message)))
    };
    match (function, happened) {
        ("pg_event_trigger_ddl_commands", Some(happened)) => Some(Ok(records(&happened.commands))),
        ("pg_event_trigger_ddl_commands", None) => refuse("an"),
        // Only the triggers for `sql_drop` may ask what was dropped.
        ("pg_event_trigger_dropped_objects", Some(happened))
            if happened.event == DdlEvent::Drop =>
        {
            Some(Ok(records(&happened.dropped)))
        }
        ("pg_event_trigger_dropped_objects", _) => refuse("a sql_drop"),
        _ => None,
    }
}

/// Rows as one value.
pub fn records(rows: &[Vec<Datum>]) -> Datum {
    let row_type = Arc::new(RowType { fields: Vec::new() });
    let record = |values: &Vec<Datum>| {
        Datum::Record(Arc::new(Record { row_type: row_type.clone(), values: values.clone() }))
    };
    Datum::Array(Arc::new(Array::one_dimensional(oid::RECORD, rows.iter().map(record).collect())))
}

/// True for the schema of any session's temporary objects.
fn is_temp_schema(schema: &Schema) -> bool {
    schema.name.starts_with("pg_temp")
}

fn text(text: impl AsRef<str>) -> Datum {
    Datum::Text(text.as_ref().into())
}

fn opt(value: Option<&String>) -> Datum {
    value.map_or(Datum::Null, text)
}

/// Names as an array.
pub fn texts(names: &[String]) -> Datum {
    let values = names.iter().map(text).collect();
    Datum::Array(Arc::new(Array::one_dimensional(oid::TEXT, values)))
}

// The rows of `pg_event_trigger_ddl_commands`: what a command has made and changed.

/// What a command has made and changed: a row for each object that it would take a command of its own to
/// make.
fn commands(
    before: &StatementContext,
    after: &StatementContext,
    changed: &[Oid],
    tag: &str,
) -> Vec<Vec<Datum>> {
    // Privileges are told without the objects.
    if ["GRANT", "REVOKE", "ALTER DEFAULT PRIVILEGES"].contains(&tag) {
        return Vec::new();
    }

    if tag == REINDEX {
        return changed
            .iter()
            .filter_map(|index| row_of(after, Address::new(RELATION, *index), tag))
            .collect();
    }

    // What a command drops is told apart.
    if tag.starts_with("DROP ") {
        return Vec::new();
    }

    // The schema of temporary objects is made with the first of them, and no command has named it.
    let is_temporary = |object: &&Descriptor| Schema::of(object).is_some_and(|s| is_temp_schema(s));
    let known = |oid: &Oid| after.catalog.object(*oid).filter(|object| !is_temporary(object));
    let is_new = |object: &Descriptor| before.catalog.object(object.oid()).is_none();
    let (new, old): (Vec<_>, Vec<_>) = changed.iter().filter_map(known).partition(|o| is_new(o));

    let mut out = creations(after, &new, tag);

    // Of what was changed, the first one is what the command is about: the others follow from that.
    if let (true, Some(object)) = (new.is_empty() || tag == "ALTER TABLE", old.first()) {
        let graph = Graph::new(&after.catalog);
        let part = match tag.starts_with("CREATE") {
            true => new_part(before, object).filter(|part| graph.owner(*part).is_some()),
            false => altered_part(before, object, tag),
        };
        out.extend(row_of(after, part.unwrap_or(address_of(object)), tag));
    }
    out
}

/// The column that was renamed or commented on, or the index that a command is about.
fn altered_part(before: &StatementContext, object: &Descriptor, tag: &str) -> Option<Address> {
    let (Descriptor::Table(new), old) = (object, before.catalog.table(object.oid())?) else {
        return None;
    };
    let column = new.visible_columns().find(|own| {
        old.column(own.id).is_some_and(|was| (&was.name, &was.comment) != (&own.name, &own.comment))
    });
    let index = new
        .indexes
        .iter()
        .find(|own| matches!(tag, "ALTER INDEX" | "COMMENT") && !old.indexes.contains(own));
    column
        .map(|own| Address::column(new.oid, own.attnum))
        .or(index.map(|own| Address::new(RELATION, own.oid)))
}

/// PostgreSQL tells the kind of the objects here, but not which ones they are.
fn privilege_rows(statement: &Statement) -> Vec<Vec<Datum>> {
    let commands = match statement.utility() {
        Some(Utility::CreateSchema { elements, .. }) => elements.as_slice(),
        other => other.map(std::slice::from_ref).unwrap_or_default(),
    };
    let row = |command: &Utility| {
        let Utility::Grant(grant) = command else { return None };
        let mut row = vec![Datum::Null; 3];
        row.extend([text(grant.tag()), text(granted_kind(&grant.on)?)]);
        row.extend([Datum::Null, Datum::Null, Datum::Bool(false), Datum::Null]);
        Some(row)
    };
    commands.iter().filter_map(row).collect()
}

/// `None` for objects that belong to no database.
fn granted_kind(target: &GrantTarget) -> Option<String> {
    let (kind, plural) = match target {
        GrantTarget::Objects(kind, _)
        | GrantTarget::Functions(kind, _)
        | GrantTarget::AllIn(kind, _) => (*kind, ""),
        GrantTarget::LargeObjects(_) => (GrantKind::LargeObject, ""),
        GrantTarget::Future { kind, .. } => (*kind, "S"),
    };

    let name = match kind {
        GrantKind::Table => "TABLE",
        GrantKind::Sequence => "SEQUENCE",
        GrantKind::Schema => "SCHEMA",
        GrantKind::Function => "FUNCTION",
        GrantKind::Procedure => "PROCEDURE",
        GrantKind::Routine => "ROUTINE",
        GrantKind::Type => "TYPE",
        GrantKind::Domain => "DOMAIN",
        GrantKind::Language => "LANGUAGE",
        GrantKind::ForeignDataWrapper => "FOREIGN DATA WRAPPER",
        GrantKind::ForeignServer => "FOREIGN SERVER",
        GrantKind::LargeObject => "LARGE OBJECT",
        GrantKind::Database | GrantKind::Tablespace | GrantKind::Parameter => return None,
    };
    Some(format!("{name}{plural}"))
}

fn row_of(view: &StatementContext, address: Address, tag: &str) -> Option<Vec<Datum>> {
    let found = identify(view, address)?;
    Some(command_row(view, address, tag, &found))
}

fn address_of(object: &Descriptor) -> Address {
    Address::new(object.class(), object.oid())
}

/// The rows of new objects. Sequences of columns come first, and are changed at last.
fn creations(after: &StatementContext, new: &[&Descriptor], tag: &str) -> Vec<Vec<Datum>> {
    let mut out = Vec::new();
    let mut tell = |address: Address, tag: &str| out.extend(row_of(after, address, tag));

    let is_owned =
        |object: &&&Descriptor| matches!(object, Descriptor::Sequence(s) if s.owned_by.is_some());
    let creates_table = new.iter().any(|object| matches!(object, Descriptor::Table(_)));
    let owned: Vec<_> = new.iter().filter(is_owned).filter(|_| creates_table).collect();
    for sequence in &owned {
        tell(address_of(sequence), "CREATE SEQUENCE");
    }
    for object in new.iter().filter(|object| !owned.iter().any(|other| other.oid() == object.oid()))
    {
        tell(address_of(object), &creation(object, tag));
        if let Descriptor::Table(table) = object {
            for index in &table.indexes {
                tell(Address::new(RELATION, index.oid), "CREATE INDEX");
            }
        }
    }
    for sequence in &owned {
        tell(address_of(sequence), "ALTER SEQUENCE");
    }
    out
}

/// The command that makes an object by itself.
fn creation(object: &Descriptor, tag: &str) -> String {
    match object {
        Descriptor::Table(table) if table.materialized.is_some() => tag.to_owned(),
        Descriptor::Table(_) if matches!(tag, "CREATE TABLE AS" | "SELECT INTO") => tag.to_owned(),
        Descriptor::Table(table) if table.is_foreign() => "CREATE FOREIGN TABLE".to_owned(),
        Descriptor::ForeignWrapper(_) => "CREATE FOREIGN DATA WRAPPER".to_owned(),
        Descriptor::Table(_) => "CREATE TABLE".to_owned(),
        Descriptor::View(_) => "CREATE VIEW".to_owned(),
        Descriptor::Sequence(_) => "CREATE SEQUENCE".to_owned(),
        _ => tag.to_owned(),
    }
}

/// An index, trigger, policy or rule that an object did not have before.
fn new_part(before: &StatementContext, object: &Descriptor) -> Option<Address> {
    use crate::depend::{POLICY, RULE, TRIGGER};
    let Descriptor::Table(table) = object else { return None };
    let indexes = table.indexes.iter().map(|index| Address::new(RELATION, index.oid));
    let triggers = table.triggers.iter().map(|trigger| Address::new(TRIGGER, trigger.oid));
    let policies = table.policies.iter().map(|policy| Address::new(POLICY, policy.oid));
    let rules = table.rules.iter().map(|rule| Address::new(RULE, rule.oid));
    let mut parts = indexes.chain(triggers).chain(policies).chain(rules);
    parts.find(|part| before.catalog.object_with(part.oid).is_none())
}

fn command_row(
    view: &StatementContext,
    address: Address,
    tag: &str,
    found: &Identity,
) -> Vec<Datum> {
    let in_extension = view.shared.running_script().is_some();
    // Parts of a relation have no schema of their own.
    let has_schema = !matches!(found.kind, "trigger" | "policy" | "rule");
    vec![
        Datum::Oid(address.class),
        Datum::Oid(address.oid),
        Datum::Int4(i32::from(address.part)),
        text(tag),
        text(found.kind),
        opt(found.schema.as_ref().filter(|_| has_schema)),
        text(&found.identity),
        Datum::Bool(in_extension),
        // PostgreSQL has the command itself here, in a form that SQL cannot read.
        Datum::Null,
    ]
}

// The rows of `pg_event_trigger_dropped_objects`.

/// What is gone, with all that belonged to it. The objects that the command has named are `original`,
/// and the others go because of them.
fn dropped(
    before: &StatementContext,
    after: &StatementContext,
    changed: &[Oid],
    named: &[Address],
) -> Vec<Vec<Datum>> {
    // Only the catalog from before the command knows the objects that are gone.
    let graph = Graph::new(&before.catalog);
    let mut all = Vec::new();
    for object in changed.iter().filter_map(|oid| before.catalog.object(*oid)) {
        let is_gone = after.catalog.object(object.oid()).is_none();
        let gone = match is_gone {
            true => graph.parts_of(object),
            false => lost_parts(&graph, object, &after.catalog),
        };
        let known =
            gone.into_iter().filter_map(|address| Some((address, identify(before, address)?)));
        all.extend(known);
    }

    // Where no name is known, the first object counts as the one that the command is about.
    let is_named = |address: &Address| named.contains(address);
    let has_names = all.iter().any(|(address, _)| is_named(address));
    let rows = all.iter().enumerate().map(|(at, (address, found))| {
        let is_original = if has_names { is_named(address) } else { at == 0 };
        dropped_row(before, *address, found, is_original)
    });
    rows.collect()
}

/// Parts that an object has no more.
fn lost_parts(graph: &Graph, object: &Descriptor, after: &CatalogSnapshot) -> Vec<Address> {
    let columns = match (object, after.object(object.oid())) {
        (Descriptor::Table(old), Some(Descriptor::Table(new))) => lost_columns(old, new),
        _ => Vec::new(),
    };
    let parts = graph.parts_of(object).into_iter();
    let parts =
        parts.filter(|part| part.oid != object.oid() && after.object_with(part.oid).is_none());
    columns.into_iter().chain(parts).collect()
}

fn lost_columns(old: &Table, new: &Table) -> Vec<Address> {
    // A dropped column keeps its place in the table, because stored rows may still have its value.
    let is_kept = |attnum| new.columns.iter().any(|c| c.attnum == attnum && !c.is_dropped);
    let lost = old.columns.iter().filter(|column| column.is_visible() && !is_kept(column.attnum));
    lost.map(|column| Address::column(old.oid, column.attnum)).collect()
}

fn dropped_row(
    view: &StatementContext,
    address: Address,
    found: &Identity,
    is_original: bool,
) -> Vec<Datum> {
    let object = view.catalog.object_with(address.oid);
    let schema = object.and_then(|object| view.catalog.schema(object.header().schema));
    let is_temporary = schema.is_some_and(|schema| is_temp_schema(schema));
    // A part goes because its object goes, so PostgreSQL does not count it as a normal dependent.
    let is_whole = object.is_some_and(|object| object.oid() == address.oid);

    vec![
        Datum::Oid(address.class),
        Datum::Oid(address.oid),
        Datum::Int4(i32::from(address.part)),
        Datum::Bool(is_original),
        Datum::Bool(!is_original && is_whole && address.class != SCHEMA),
        Datum::Bool(is_temporary),
        text(found.kind),
        opt(found.schema.as_ref()),
        opt(found.name.as_ref().filter(|_| address.part == 0)),
        text(&found.identity),
        texts(&found.names),
        texts(&found.arguments),
    ]
}

// Which commands event triggers hear of.

/// What CREATE, ALTER and DROP may make, change and drop within one database.
const KINDS: &[&str] = &[
    "ACCESS METHOD",
    "AGGREGATE",
    "CAST",
    "COLLATION",
    "CONSTRAINT",
    "CONVERSION",
    "DOMAIN",
    "EXTENSION",
    "FOREIGN DATA WRAPPER",
    "FOREIGN TABLE",
    "FUNCTION",
    "INDEX",
    "LANGUAGE",
    "MATERIALIZED VIEW",
    "OPERATOR",
    "OPERATOR CLASS",
    "OPERATOR FAMILY",
    "POLICY",
    "PROCEDURE",
    "PUBLICATION",
    "ROUTINE",
    "RULE",
    "SCHEMA",
    "SEQUENCE",
    "SERVER",
    "STATISTICS",
    "SUBSCRIPTION",
    "TABLE",
    "TEXT SEARCH CONFIGURATION",
    "TEXT SEARCH DICTIONARY",
    "TEXT SEARCH PARSER",
    "TEXT SEARCH TEMPLATE",
    "TRANSFORM",
    "TRIGGER",
    "TYPE",
    "USER MAPPING",
    "VIEW",
];

/// Other commands with event triggers.
const OTHERS: &[&str] = &[
    "ALTER DEFAULT PRIVILEGES",
    "ALTER LARGE OBJECT",
    "COMMENT",
    "CREATE TABLE AS",
    "DROP OWNED",
    "GRANT",
    "IMPORT FOREIGN SCHEMA",
    "REFRESH MATERIALIZED VIEW",
    REINDEX,
    "REVOKE",
    "SECURITY LABEL",
    "SELECT INTO",
];

/// What CREATE, ALTER and DROP do for all databases, or for event triggers themselves.
const SILENT: &[&str] = &["DATABASE", "EVENT TRIGGER", "ROLE", "TABLESPACE"];

/// Commands that concern no event trigger.
const SILENT_OTHERS: &[&str] = &[
    "ALTER SYSTEM",
    "ANALYZE",
    "BEGIN",
    "CALL",
    "CHECKPOINT",
    "CLOSE",
    "CLUSTER",
    "COMMIT",
    "COPY",
    "DEALLOCATE",
    "DECLARE CURSOR",
    "DELETE",
    "DISCARD ALL",
    "DO",
    "EXECUTE",
    "EXPLAIN",
    "FETCH",
    "GRANT ROLE",
    "INSERT",
    "LISTEN",
    "LOAD",
    "LOCK TABLE",
    "MERGE",
    "MOVE",
    "NOTIFY",
    "PREPARE",
    "REASSIGN OWNED",
    "RELEASE",
    "RESET",
    "REVOKE ROLE",
    "ROLLBACK",
    "SAVEPOINT",
    "SELECT",
    "SET",
    "SHOW",
    "START TRANSACTION",
    "TRUNCATE TABLE",
    "UNLISTEN",
    "UPDATE",
    "VACUUM",
];

fn concerns(tag: &str, kinds: &[&str]) -> bool {
    let verbs = ["CREATE ", "ALTER ", "DROP "];
    verbs.iter().any(|verb| tag.strip_prefix(verb).is_some_and(|kind| kinds.contains(&kind)))
}

/// Whether event triggers run for a command.
pub fn is_told(tag: &str) -> bool {
    concerns(tag, KINDS) || OTHERS.contains(&tag)
}

/// Whether there is a command with this tag.
pub fn is_command(tag: &str) -> bool {
    is_told(tag) || concerns(tag, SILENT) || SILENT_OTHERS.contains(&tag)
}
