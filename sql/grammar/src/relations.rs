//! Which relations a query reads by a plain name, before any of them is looked up.
//!
//! WITH RECURSIVE asks this: its queries may name later ones, and one that names itself is
//! recursive.

use crate::parts::folded;
use sqlparser::ast::{
    Delete, FromTable, Ident, ObjectName, Statement, TableFactor, Visit, Visitor,
};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::ControlFlow;

/// The names, without a schema, that stand where a query reads relations.
///
/// `SELECT a FROM b JOIN (SELECT * FROM s.c, d) e ON f IN (SELECT 1 FROM g)` reads b, d and g.
pub fn relations_read(query: &impl Visit) -> BTreeSet<String> {
    let mut relations = Relations::default();
    let _ = query.visit(&mut relations);
    relations.0.into_iter().filter(|(_, times)| *times > 0).map(|(name, _)| name).collect()
}

/// How often each name was met.
#[derive(Default)]
struct Relations(BTreeMap<String, i32>);

impl Relations {
    fn count(&mut self, relation: &TableFactor, by: i32) {
        if let TableFactor::Table { name, args: None, .. } = relation
            && let Some(name) = plain(name)
        {
            *self.0.entry(folded(name)).or_default() += by;
        }
    }
}

impl Visitor for Relations {
    type Break = ();

    fn pre_visit_table_factor(&mut self, relation: &TableFactor) -> ControlFlow<()> {
        self.count(relation, 1);
        ControlFlow::Continue(())
    }

    /// The relation that a statement writes to is visited with the others, but it is not read by
    /// name.
    fn pre_visit_statement(&mut self, statement: &Statement) -> ControlFlow<()> {
        match statement {
            // The visitor reaches the target later and counts it too, so minus one makes zero.
            Statement::Update(update) => self.count(&update.table.relation, -1),
            Statement::Merge(merge) => self.count(&merge.table, -1),
            Statement::Delete(Delete { from, .. }) => {
                let (FromTable::WithFromKeyword(targets) | FromTable::WithoutKeyword(targets)) =
                    from;
                targets.iter().for_each(|target| self.count(&target.relation, -1));
            }
            _ => {}
        }
        ControlFlow::Continue(())
    }
}

fn plain(name: &ObjectName) -> Option<&Ident> {
    match name.0.as_slice() {
        [part] => part.as_ident(),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::relations_read;

    #[test]
    fn names_are_relations_only_where_relations_stand() {
        let read = |query: &str| {
            let statement = crate::parse_statement(query).unwrap();
            relations_read(&statement).into_iter().collect::<Vec<_>>().join(" ")
        };
        assert_eq!(
            read("SELECT a, b AS c FROM t a, ONLY u WHERE a.d = f(e, g) ORDER BY h, i"),
            "t u"
        );
        assert_eq!(read("SELECT extract(year FROM a), b IS DISTINCT FROM c FROM \"T\""), "T");
        assert_eq!(
            read("SELECT 1 FROM a JOIN b USING (c, d), f(g, h) i, LATERAL (SELECT j FROM k) l"),
            "a b k"
        );
        assert_eq!(
            read("SELECT 1 FROM (a CROSS JOIN (b JOIN c ON d = e)), s.t UNION ALL TABLE u"),
            "a b c u"
        );
        assert_eq!(read("DELETE FROM a USING b, c WHERE d IN (SELECT e FROM f)"), "b c f");
        assert_eq!(read("UPDATE a SET b = c FROM d RETURNING e, g"), "d");
        assert_eq!(read("UPDATE a SET b = (SELECT max(c) FROM a)"), "a");
        assert_eq!(read("WITH x AS (SELECT 1 FROM y) SELECT 2 AS z"), "y");
    }
}
