//! What PostgreSQL refuses in CREATE TRIGGER.

use crate::ddl::messages::{system_catalog, unsupported_for};
use catalog::Relation;
use grammar::utility::trigger::{CreateTrigger, Event, Timing};
use types::{SqlError, SqlResult, sqlstate};

/// Which triggers a relation may have.
pub(super) fn check_relation(relation: &Relation, create: &CreateTrigger) -> SqlResult<()> {
    let name = relation.name();
    let is_instead = create.timing == Timing::InsteadOf;
    let (message, detail) = match relation {
        Relation::Table(table) if table.materialized.is_some() => {
            return Err(triggers_refused(name, "materialized views"));
        }
        Relation::Table(table) if table.kind == catalog::TableKind::Virtual => {
            return Err(system_catalog(name));
        }
        Relation::Table(_) if is_instead => {
            (format!("\"{name}\" is a table"), "Tables cannot have INSTEAD OF triggers.")
        }
        // A view stores no rows, so its triggers for rows act INSTEAD OF the statement.
        Relation::View(_) if !is_instead && create.is_for_rows => (
            format!("\"{name}\" is a view"),
            "Views cannot have row-level BEFORE or AFTER triggers.",
        ),
        Relation::View(_) if !create.tables.is_empty() => {
            (format!("\"{name}\" is a view"), "Triggers on views cannot have transition tables.")
        }
        Relation::View(_) if create.events.contains(&Event::Truncate) => {
            (format!("\"{name}\" is a view"), "Views cannot have TRUNCATE triggers.")
        }
        Relation::Table(_) | Relation::View(_) => return Ok(()),
        Relation::Sequence(_) => return Err(triggers_refused(name, "sequences")),
        Relation::Index(..) => return Err(triggers_refused(name, "indexes")),
    };

    Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message).with_detail(detail))
}

fn triggers_refused(relation: &str, kinds: &str) -> SqlError {
    unsupported_for(kinds, format!("relation \"{relation}\" cannot have triggers"))
}

/// Transition tables hold the rows of one table, of which a trigger for rows of a family would not know it.
pub(super) fn check_family(relation: &Relation, create: &CreateTrigger) -> SqlResult<()> {
    let Relation::Table(table) = relation else { return Ok(()) };
    if !create.is_for_rows || create.tables.is_empty() {
        return Ok(());
    }
    let what = "ROW triggers with transition tables are not supported on";
    if table.is_partitioned() {
        let message = format!("\"{}\" is a partitioned table", table.name);
        return Err(
            SqlError::not_supported(message).with_detail(format!("{what} partitioned tables."))
        );
    }
    match table.parents.is_empty() {
        true => Ok(()),
        false if table.is_partition() => Err(SqlError::not_supported(format!("{what} partitions"))),
        false => Err(SqlError::not_supported(format!("{what} inheritance children"))),
    }
}

/// What cannot stand together in one trigger.
pub(super) fn check_form(create: &CreateTrigger) -> SqlResult<()> {
    let has_columns =
        create.events.iter().any(|event| matches!(event, Event::Update(c) if !c.is_empty()));
    let is_instead = create.timing == Timing::InsteadOf;
    let problems = [
        (
            create.is_for_rows && create.events.contains(&Event::Truncate),
            "TRUNCATE FOR EACH ROW triggers are not supported",
        ),
        (is_instead && !create.is_for_rows, "INSTEAD OF triggers must be FOR EACH ROW"),
        (
            is_instead && create.condition.is_some(),
            "INSTEAD OF triggers cannot have WHEN conditions",
        ),
        (is_instead && has_columns, "INSTEAD OF triggers cannot have column lists"),
    ];

    if let Some((_, problem)) = problems.iter().find(|(applies, _)| *applies) {
        return Err(SqlError::not_supported(*problem));
    }

    // A constraint is about a row as it was written.
    if create.is_constraint && (create.timing != Timing::After || !create.is_for_rows) {
        return Err(SqlError::new(
            sqlstate::SYNTAX_ERROR,
            "constraint triggers must run AFTER each row",
        ));
    }
    check_transitions(create, has_columns)
}

/// REFERENCING.
fn check_transitions(create: &CreateTrigger, has_columns: bool) -> SqlResult<()> {
    if create.tables.is_empty() {
        return Ok(());
    }

    if create.tables.iter().any(|table| table.is_row) {
        let message = "ROW variable naming in the REFERENCING clause is not supported";
        return Err(SqlError::not_supported(message)
            .with_hint("Use OLD TABLE or NEW TABLE for naming transition tables."));
    }

    let invalid = sqlstate::INVALID_OBJECT_DEFINITION;

    // The tables are complete only after the statement.
    if create.timing != Timing::After {
        let message = "transition table name can only be specified for an AFTER trigger";
        return Err(SqlError::new(invalid, message));
    }

    // TRUNCATE gives no rows to its triggers.
    if create.events.contains(&Event::Truncate) {
        let message = "TRUNCATE triggers with transition tables are not supported";
        return Err(SqlError::not_supported(message));
    }

    // The events have different tables: an INSERT has no OLD TABLE.
    if create.events.len() > 1 {
        let message = "transition tables cannot be specified for triggers with more than one event";
        return Err(SqlError::not_supported(message));
    }

    if has_columns {
        let message = "transition tables cannot be specified for triggers with column lists";
        return Err(SqlError::not_supported(message));
    }

    check_table_kinds(create)
}

/// OLD TABLE and NEW TABLE stand once each, for events that have such rows.
fn check_table_kinds(create: &CreateTrigger) -> SqlResult<()> {
    let invalid = sqlstate::INVALID_OBJECT_DEFINITION;
    for is_new in [true, false] {
        // An INSERT has no old rows, and a DELETE has no new ones.
        let (name, wrong, event) = match is_new {
            true => ("NEW", Event::Delete, "an INSERT or UPDATE"),
            false => ("OLD", Event::Insert, "a DELETE or UPDATE"),
        };

        let count = create.tables.iter().filter(|table| table.is_new == is_new).count();
        if count > 0 && create.events.contains(&wrong) {
            let message = format!("{name} TABLE can only be specified for {event} trigger");
            return Err(SqlError::new(invalid, message));
        }
        if count > 1 {
            let message = format!("{name} TABLE cannot be specified multiple times");
            return Err(SqlError::new(invalid, message));
        }
    }
    Ok(())
}
