//! WITH queries.

use super::Printer;
use super::layout::CLAUSE;
use super::tree::{Behind, Cte, Query};

impl Printer<'_> {
    pub(super) fn ctes(&mut self, query: &Query) {
        if query.ctes.is_empty() {
            return;
        }
        self.indent += CLAUSE;
        self.out.push_str(if query.is_recursive { " WITH RECURSIVE " } else { " WITH " });
        self.list(&query.ctes, |printer, cte| printer.cte(cte));
        self.indent -= CLAUSE;

        self.line("", 0);
    }

    fn cte(&mut self, cte: &Cte) {
        self.identifier(&cte.name);
        self.names(&cte.columns);

        self.out.push_str(match cte.is_materialized {
            None => " AS (",
            Some(true) => " AS MATERIALIZED (",
            Some(false) => " AS NOT MATERIALIZED (",
        });
        self.line("", 0);
        self.query(&cte.query, None, true);
        self.line("", 0);
        self.out.push(')');

        // SEARCH and CYCLE stand behind the query.
        for part in &cte.behind {
            match part {
                Behind::Words(words) => self.out.push_str(words),
                Behind::Value(value) => self.expr(value, false),
            }
        }
    }
}
