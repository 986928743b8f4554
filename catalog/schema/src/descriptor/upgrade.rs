//! Fills in what earlier programs left out of descriptors, so that no other code has to know of it.
//!
//! A copy of statistics that release 0.3.1 made by LIKE has the owner 0, which meant the owner of its table. The decoder writes
//! that role into the field. Starts, restores, standbys and slots all read through it.
//!
//! **A conversion depends on the descriptor alone**, since every node repeats it until DDL stores the result. What stored rows or
//! index entries rest on, such as a text without bindings or old stems, cannot be converted: the descriptor keeps a mark of it.

use super::{Descriptor, Oid, Table};
use std::sync::Arc;

/// Added to the OID of a materialized view, it gives one for its rule that no counter has handed out.
const TO_MISSING_RULE: Oid = 1 << 31;

/// Converts a descriptor that has just been decoded.
pub(super) fn upgrade(descriptor: &mut Descriptor) {
    match descriptor {
        Descriptor::Table(table) => upgrade_table(Arc::make_mut(table)),
        Descriptor::Function(function)
            if function.is_sql_body && function.written_body.is_empty() =>
        {
            let function = Arc::make_mut(function);
            function.written_body.clone_from(&function.body);
        }
        _ => {}
    }
}

fn upgrade_table(table: &mut Table) {
    let (oid, owner) = (table.oid, table.owner);
    for object in table.statistics.iter_mut().filter(|object| object.owner == 0) {
        object.owner = owner;
    }
    if let Some(materialized) = table.materialized.as_mut().filter(|own| own.rule_oid == 0) {
        materialized.rule_oid = oid | TO_MISSING_RULE;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::descriptor::{Function, Header, Materialized, StatisticsObject};

    fn reread(descriptor: impl Into<Descriptor>) -> Descriptor {
        Descriptor::decode(&descriptor.into().encode()).unwrap()
    }

    #[test]
    fn a_table_gets_the_owners_of_its_statistics_and_its_rule() {
        let table = |owners: [Oid; 2], rule_oid| Table {
            header: Header::new(20_000, 2_200, "t").owned_by(7),
            statistics: owners.map(|owner| StatisticsObject { owner, ..Default::default() }).into(),
            materialized: Some(Materialized { rule_oid, ..Default::default() }),
            ..Default::default()
        };
        assert_eq!(reread(table([0, 8], 0)), table([7, 8], 20_000 + TO_MISSING_RULE).into());
        assert_eq!(reread(table([9, 8], 20_001)), table([9, 8], 20_001).into());
    }

    #[test]
    fn only_a_body_in_sql_itself_gets_its_written_form() {
        let function = |is_sql_body, written: &str| Function {
            header: Header::new(20_000, 2_200, "f"),
            body: "RETURN 1".into(),
            is_sql_body,
            written_body: written.into(),
            ..Default::default()
        };
        assert_eq!(reread(function(true, "")), function(true, "RETURN 1").into());
        assert_eq!(reread(function(false, "")), function(false, "").into());
    }
}
