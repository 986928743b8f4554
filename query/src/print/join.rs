//! Joins.

use super::Printer;
use super::layout::PART;
use super::tree::{FromItem, Join, JoinAlias};
use crate::plan::rel::JoinKind;
use functions::quote_identifier as quoted;

impl Printer<'_> {
    pub(super) fn join(&mut self, join: &Join) {
        let has_alias = join.alias.is_some();

        // Unless the text is pretty, PostgreSQL puts each join into parentheses.
        let is_enclosed = !self.style.is_pretty || has_alias;
        if is_enclosed {
            self.out.push('(');
        }
        let outer = join.alias.as_ref().map_or(&[][..], |alias| alias.columns.as_slice());

        // Inside the join, the columns still have the names that its alias replaces outside.
        self.turn(outer);
        self.item_of_from(&join.left);

        let is_cross = join.on.is_none() && join.using.is_empty();
        let words = match join.kind {
            JoinKind::Left => " LEFT JOIN ",
            JoinKind::Right => " RIGHT JOIN ",
            JoinKind::Full => " FULL JOIN ",
            _ if is_cross => " CROSS JOIN ",
            _ => " JOIN ",
        };
        self.clause(words, PART);

        // A join on the right would be read as the next one on the left if it had no parentheses.
        let right_is_open = self.style.is_pretty
            && matches!(&join.right, FromItem::Join(right) if right.alias.is_none());
        if right_is_open {
            self.out.push('(');
        }
        self.item_of_from(&join.right);
        if right_is_open {
            self.out.push(')');
        }

        self.join_condition(join);

        self.turn(outer);
        if is_enclosed {
            self.out.push(')');
        }

        if let Some(alias) = &join.alias {
            self.join_alias(alias);
        }
    }

    fn join_alias(&mut self, alias: &JoinAlias) {
        let first = alias.columns.first().map(|(id, _)| self.shown(*id));
        let name = first.and_then(|id| self.columns.get(&id)?.0.clone());
        let name = name.unwrap_or_else(|| alias.name.clone());
        self.alias(&name, true);
        let names = self.join_lists.get(&name).cloned().unwrap_or_default();
        self.names(&names);
    }

    fn join_condition(&mut self, join: &Join) {
        if !join.using.is_empty() {
            self.out.push_str(" USING (");
            self.list(&join.using, |printer, using| {
                printer.identifier(&printer.own_name(using.left));
            });
            self.out.push(')');

            // `USING (id) AS u`: `u` stands for the merged columns alone.
            if let Some(alias) = &join.using_alias {
                let alias = quoted(alias);
                self.out.push_str(&format!(" AS {alias}"));
            }
        } else if let Some(on) = &join.on {
            self.out.push_str(" ON ");
            self.enclosed(|printer| printer.expr(on, false));

        // The syntax asks for a condition here, even if there is none.
        } else if !matches!(join.kind, JoinKind::Inner) {
            self.out.push_str(" ON TRUE");
        }
    }
}
