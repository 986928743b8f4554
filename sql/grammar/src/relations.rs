//! Which relations a query reads by a plain name, before any of them is looked up.
//!
//! WITH RECURSIVE asks this: its queries may name later ones, and one that names itself is
//! recursive.

use crate::ast::{Ident, Node, TableFactor, Visit, Walk};
use std::collections::BTreeSet;

/// The names, without a schema, that stand where a query reads relations.
///
/// `SELECT a FROM b JOIN (SELECT * FROM s.c, d) e ON f IN (SELECT 1 FROM g)` reads b, d and g.
pub fn relations_read(query: &impl Visit) -> BTreeSet<String> {
    let mut names = BTreeSet::new();
    let _ = query.walk(&mut |node| {
        if let Node::Table(TableFactor::Table { table, .. }) = node {
            names.extend(table.name.unqualified().map(Ident::folded));
        }
        Walk::Descend
    });
    names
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
