//! DROP with what depends on the dropped objects: PostgreSQL's errors, notices and order.

use super::Ddl;
use super::inherit::drop_with_copies;
use catalog::{Descriptor, Oid, Relation, TableLock, Type, TypeBody, View};
use rustc_hash::FxHashSet;
use sql::depend::{
    Address, CAST, COLLATION, CONFIGURATION, CONSTRAINT, DEFAULT, DICTIONARY, EVENT_TRIGGER,
    EXTENSION, Edge, FOREIGN_SERVER, FOREIGN_WRAPPER, FUNCTION, Graph, Kind, OPERATOR,
    OPERATOR_CLASS, POLICY, PUBLICATION, PUBLISHED_SCHEMA, PUBLISHED_TABLE, PartOf, RELATION, RULE,
    SCHEMA, STATISTICS, SUBSCRIPTION, TRIGGER, TYPE, Target, UNKNOWN, USER_MAPPING, describe,
};
use std::sync::Arc;
use types::{Severity, SqlError, SqlResult, sqlstate};

/// Most objects that a detail lists.
const LISTED_MAX: usize = 100;

impl Ddl<'_> {
    /// Drops objects and what goes with them; without CASCADE it fails if anything else needs them.
    pub(crate) async fn drop_with_dependents(
        &mut self,
        named: &[Address],
        cascade: bool,
    ) -> SqlResult<()> {
        let objects = self.dropped_from(named.iter().copied());
        self.fence_dropped(&objects).await?;

        let graph = self.graph();
        let targets =
            graph.dropped_with(named).map_err(|whole| self.is_part(named, &whole, &graph))?;

        // Another session may be dropping a dependent.
        for oid in self.dropped_from(targets.iter().rev().map(|target| target.address)) {
            self.await_fence(oid, TableLock::AccessShare).await?;
        }
        self.check_extension_stays(&targets)?;
        self.report(named, &targets, &graph, cascade)?;
        if let Some(known) = &mut self.tx.named_drops {
            known.extend(named);
        }
        self.remove_targets(&targets, &graph).await
    }

    fn graph(&mut self) -> Graph {
        Graph::new(&self.view().catalog).within(self.script.map(|script| script.extension))
    }

    /// Fails as DROP without CASCADE would, and drops nothing.
    pub(super) fn check_unneeded(&mut self, address: Address) -> SqlResult<()> {
        let (named, graph) = ([address], self.graph());
        let targets =
            graph.dropped_with(&named).map_err(|whole| self.is_part(&named, &whole, &graph))?;
        self.report(&named, &targets, &graph, false)
    }

    /// Drops what reads a field of a composite type, before the field goes. `field` describes that.
    pub(super) async fn drop_readers(
        &mut self,
        readers: &[Address],
        field: &str,
        cascade: bool,
    ) -> SqlResult<()> {
        let graph = self.graph();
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
        let objects = self.dropped_from(targets.iter().rev().map(|target| target.address));
        self.fence_dropped(&objects).await?;
        let dropped: FxHashSet<Address> = targets.iter().map(|target| target.address).collect();

        // PostgreSQL drops the triggers of a foreign key from the referenced table, which it locks for that.
        let view = self.view();
        let mut referenced = Vec::new();
        for table in objects.iter().filter_map(|oid| view.catalog.table(*oid)) {
            let is_dropped = |oid| dropped.contains(&Address::new(CONSTRAINT, oid));
            let keys =
                table.enforced_keys().filter(|key| table.acts_by(key) && is_dropped(key.oid));
            referenced.extend(keys.map(|key| key.references));
        }
        referenced.retain(|oid| self.is_shared(*oid));
        self.fence_dropped(&referenced).await?;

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

    // The table in FROM of a constraint trigger does not hold the trigger.
    if address.class == TRIGGER {
        return false;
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

// Removal of objects and of parts that have no descriptor of their own.

impl Ddl<'_> {
    async fn remove_target(&mut self, address: Address, graph: &Graph) -> SqlResult<()> {
        let view = self.view();
        match address.class {
            // The only parts of a relation with an address of this class are its columns.
            RELATION if address.part > 0 => {
                let table = view.catalog.table(address.oid);
                let column =
                    table.and_then(|t| t.columns.iter().find(|c| c.attnum == address.part));
                match column.map(|column| column.id) {
                    Some(column) => self.remove_column(address.oid, column).await,
                    None => Ok(()),
                }
            }
            RELATION => match view.catalog.relation_by_oid(address.oid) {
                Some(Relation::Index(table, index)) => self.remove_index(table.oid, index).await,
                Some(_) => self.remove_object(address.oid).await,
                None => Ok(()),
            },
            CONSTRAINT | DEFAULT | TRIGGER | RULE | POLICY | STATISTICS => {
                match graph.owner(address) {
                    Some(owner) => self.remove_part(address, owner).await,
                    None => Ok(()),
                }
            }
            // Other than the parts above, these have descriptors of their own.
            SCHEMA | FUNCTION | OPERATOR | OPERATOR_CLASS | CAST | EVENT_TRIGGER | EXTENSION
            | PUBLICATION | PUBLISHED_TABLE | PUBLISHED_SCHEMA | SUBSCRIPTION | UNKNOWN
            | COLLATION | CONFIGURATION | DICTIONARY | FOREIGN_WRAPPER | FOREIGN_SERVER
            | USER_MAPPING => self.remove_object(address.oid).await,
            TYPE => match view.catalog.get::<Type>(address.oid) {
                Some(ty) if address.part > 0 => self.remove_attribute(ty, address.part).await,
                Some(ty) => self.remove_object(ty.oid).await,
                // It goes with its relation or with the type of its elements.
                None => Ok(()),
            },
            // The rule of a view is in the view.
            _ => Ok(()),
        }
    }

    /// Removes a part of another object that has no descriptor of its own.
    async fn remove_part(&mut self, part: Address, owner: Address) -> SqlResult<()> {
        match part.class {
            // A constraint belongs to a table or to a domain.
            CONSTRAINT if owner.class == TYPE => self.remove_condition(owner.oid, part.oid).await,
            CONSTRAINT => self.remove_constraint(owner.oid, part.oid).await,
            DEFAULT => self.remove_default(owner).await,
            TRIGGER => self.remove_trigger(owner.oid, part.oid).await,
            RULE => self.remove_rule(owner.oid, part.oid).await,
            POLICY => self.remove_policy(owner.oid, part.oid).await,
            STATISTICS => self.remove_statistics(owner.oid, part.oid).await,
            _ => Ok(()),
        }
    }

    async fn remove_object(&mut self, oid: Oid) -> SqlResult<()> {
        let old = self.lock(oid).await?;
        if let Descriptor::Table(table) = &old {
            self.check_settled("DROP TABLE", table)?;
            self.abandon(table, None);
        }
        if let Descriptor::Subscription(subscription) = &old {
            self.end_subscription(subscription).await?;
        }
        if let Descriptor::Schema(schema) = &old {
            // The lists of `ALTER DEFAULT PRIVILEGES IN SCHEMA` go with the schema.
            self.forget_defaults_in(schema.oid).await?;
        }
        self.remove(&old);
        Ok(())
    }

    async fn remove_constraint(&mut self, table: Oid, constraint: Oid) -> SqlResult<()> {
        let old = self.lock_table(table).await?;

        // PRIMARY KEY, UNIQUE and EXCLUDE are kept as indexes.
        let index = old.indexes.iter().find(|i| i.is_constraint && i.constraint_oid == constraint);
        if let Some(index) = index {
            return self.remove_index(table, index.oid).await;
        }
        let mut new = (*old).clone();
        drop_with_copies(&mut new, constraint);
        new.checks.retain(|check| check.oid != constraint);
        self.replace_table(&old, new).await.map(|_| ())
    }

    async fn remove_condition(&mut self, domain: Oid, condition: Oid) -> SqlResult<()> {
        let old = self.lock(domain).await?;
        let mut new = old.clone();
        if let Descriptor::Type(ty) = &mut new
            && let TypeBody::Domain(body) = &mut Arc::make_mut(ty).body
        {
            body.checks.retain(|check| check.oid != condition);
        }
        self.replace(&old, new).await
    }

    async fn remove_default(&mut self, column: Address) -> SqlResult<()> {
        let view = self.view().catalog.view(column.oid).cloned();
        if let Some(view) = view {
            let remove = |new: &mut View| {
                let own = (1i16..).zip(&mut new.columns).filter(|(at, _)| *at == column.part);
                own.for_each(|(_, own)| own.default = None);
                Ok(())
            };
            return self.change_options(&view, remove).await;
        }

        let old = self.lock_table(column.oid).await?;
        let mut new = (*old).clone();
        for column in new.columns.iter_mut().filter(|other| other.attnum == column.part) {
            column.default = None;
        }
        self.replace_table(&old, new).await.map(|_| ())
    }
}
