//! DROP with what depends on the dropped objects: PostgreSQL's errors, notices and order.
//!
//! * `remove`: how objects and parts of them are removed.

mod remove;

use super::Ddl;
use crate::depend::{Address, Edge, Graph, Kind, PartOf, RELATION, Target, describe};
use rustc_hash::FxHashSet;
use types::{Severity, SqlError, SqlResult, sqlstate};

/// Most objects that a detail lists.
const LISTED_MAX: usize = 100;

impl Ddl<'_> {
    /// Drops objects and what goes with them; without CASCADE it fails if anything else needs them.
    pub(super) async fn drop_with_dependents(
        &mut self,
        named: &[Address],
        cascade: bool,
    ) -> SqlResult<()> {
        let graph = Graph::new(&self.view().catalog);
        let targets =
            graph.dropped_with(named).map_err(|whole| self.is_part(named, &whole, &graph))?;
        self.report(named, &targets, &graph, cascade)?;
        if let Some(known) = &mut self.tx.named_drops {
            known.extend(named);
        }
        self.remove_targets(&targets, &graph).await
    }

    /// Drops what reads a field of a composite type, before the field goes. `field` describes that.
    pub(super) async fn drop_readers(
        &mut self,
        readers: &[Address],
        field: &str,
        cascade: bool,
    ) -> SqlResult<()> {
        let graph = Graph::new(&self.view().catalog);
        let targets =
            graph.dropped_with(readers).map_err(|whole| self.is_part(readers, &whole, &graph))?;

        let mut lines = Vec::new();
        for target in targets.iter().rev() {
            let name = self.name(target.address, &graph);
            let on = match target.on {
                _ if readers.contains(&target.address) => field.to_owned(),
                Some(on) if !target.is_silent => self.name(on, &graph),
                _ => continue,
            };
            lines.push(match cascade {
                true => format!("drop cascades to {name}"),
                false => format!("{name} depends on {on}"),
            });
        }

        if !cascade && !lines.is_empty() {
            return Err(still_needed(cannot_drop(field), &lines));
        }
        self.announce_cascade(&lines);
        self.remove_targets(&targets, &graph).await
    }

    async fn remove_targets(&mut self, targets: &[Target], graph: &Graph) -> SqlResult<()> {
        let dropped: FxHashSet<Address> = targets.iter().map(|target| target.address).collect();

        // What goes away with its table needs no step of its own.
        for target in targets {
            if !goes_with_another(target.address, &dropped, graph) {
                self.remove_target(target.address, graph).await?;
            }
        }
        Ok(())
    }

    /// `cannot drop sequence s because column a of table t requires it`.
    fn is_part(&mut self, named: &[Address], PartOf(whole): &PartOf, graph: &Graph) -> SqlError {
        let is_inside =
            |address: &&Address| graph.needed_by(**address).any(|edge| edge.on == *whole);
        let part = named.iter().find(is_inside).map_or_else(String::new, |a| self.name(*a, graph));
        let whole = self.name(*whole, graph);
        SqlError::new(
            sqlstate::DEPENDENT_OBJECTS_STILL_EXIST,
            format!("cannot drop {part} because {whole} requires it"),
        )
        .with_hint(format!("You can drop {whole} instead."))
    }

    fn name(&mut self, address: Address, graph: &Graph) -> String {
        describe(&self.view(), graph, address).unwrap_or_default()
    }

    fn report(
        &mut self,
        named: &[Address],
        targets: &[Target],
        graph: &Graph,
        cascade: bool,
    ) -> SqlResult<()> {
        let mut lines = Vec::new();

        // Targets are in the order in which they are dropped. PostgreSQL lists them from the other
        // end.
        for target in targets.iter().rev().filter(|target| !target.is_silent) {
            let name = self.name(target.address, graph);

            // Without CASCADE these lines explain an error, with it they are a notice.
            lines.push(match (cascade, target.on) {
                (false, Some(on)) => format!("{name} depends on {}", self.name(on, graph)),
                _ => format!("drop cascades to {name}"),
            });
        }

        if cascade {
            self.announce_cascade(&lines);
            return Ok(());
        }
        if lines.is_empty() {
            return Ok(());
        }

        let message = match named {
            [one] => cannot_drop(&self.name(*one, graph)),
            _ => "cannot drop desired object(s) because other objects depend on them".to_owned(),
        };
        Err(still_needed(message, &lines))
    }

    fn announce_cascade(&mut self, lines: &[String]) {
        let code = sqlstate::SUCCESSFUL_COMPLETION;
        match lines {
            [] => {}
            [one] => self.notice(code, one),
            many => {
                let message = format!("drop cascades to {} other objects", many.len());
                self.tell(Severity::Notice, SqlError::new(code, message).with_detail(listed(many)));
            }
        }
    }
}

/// True if dropping another target removes this one: a part of a table goes with the table, and with
/// what it is a part of there.
fn goes_with_another(address: Address, dropped: &FxHashSet<Address>, graph: &Graph) -> bool {
    let owner = graph.owner(address);
    let table = Address::new(RELATION, owner.map_or(address.oid, |owner| owner.oid));
    if table != address && dropped.contains(&table) {
        return true;
    }
    // The descriptor of a partition is another one than that of the table above.
    let is_inside = |edge: &Edge| !matches!(edge.kind, Kind::Normal | Kind::Partition);
    let mut wholes = graph.needed_by(address).filter(is_inside);
    owner.is_some() && wholes.any(|edge| dropped.contains(&edge.on))
}

fn cannot_drop(object: &str) -> String {
    format!("cannot drop {object} because other objects depend on it")
}

/// The error of a DROP without CASCADE. `lines`: what depends on what.
fn still_needed(message: String, lines: &[String]) -> SqlError {
    SqlError::new(sqlstate::DEPENDENT_OBJECTS_STILL_EXIST, message)
        .with_detail(listed(lines))
        .with_hint("Use DROP ... CASCADE to drop the dependent objects too.")
}

/// Lines of a detail; too many are cut short.
fn listed(lines: &[String]) -> String {
    let more = lines.len().saturating_sub(LISTED_MAX);
    let mut out = lines[..lines.len() - more].join("\n");
    match more {
        0 => {}
        1 => out.push_str("\nand 1 other object (see server log for list)"),
        more => out.push_str(&format!("\nand {more} other objects (see server log for list)")),
    }
    out
}
