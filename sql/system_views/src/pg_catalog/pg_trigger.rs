//! `pg_trigger`.

use crate::cell::{id, int2, letter, opt_text, text, yes};
use crate::source::{Items, ScanRequest, source};
use crate::trigger::{TriggerRow, triggers};
use sql::common::values::vector;
use sql::resolve::statement_context::StatementContext;
use types::{Datum, oid};

source! {
    "pg_trigger", Items::Now(wanted_triggers), |found: TriggerRow, view| {
        oid => id(found.trigger.oid),
        tgrelid => id(found.table.oid),
        tgparentid => id(found.parent),
        tgname => text(&found.trigger.name),
        tgfoid => id(found.trigger.function),
        tgtype => int2(found.bits()),
        tgenabled => letter(found.trigger.firing.letter()),
        tgconstrrelid => id(found.trigger.references),
        tgconstraint => id(found.trigger.constraint),
        tgdeferrable => yes(found.trigger.is_deferrable),
        tginitdeferred => yes(found.trigger.initially_deferred),
        tgnargs => int2(found.trigger.arguments.len() as i16),
        tgattr => vector(oid::INT2, found.numbers().into_iter().map(Datum::Int2).collect()),
        tgargs => {
            let bytes = found.trigger.arguments.iter().flat_map(|argument| {
                argument.bytes().chain(std::iter::once(0)).collect::<Vec<u8>>()
            });
            Datum::Bytea(bytes.collect::<Vec<u8>>().into())
        },
        tgqual => opt_text(found.condition(view, false)),
        tgoldtable => opt_text(found.trigger.old_table.as_deref()),
        tgnewtable => opt_text(found.trigger.new_table.as_deref()),
    }
}

fn wanted_triggers(view: &StatementContext, wanted: &ScanRequest<'_>) -> Vec<TriggerRow> {
    let oids = wanted.oids_of_either("tgrelid", "oid");
    triggers(view, oids.as_deref())
}
