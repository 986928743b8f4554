//! `pg_constraint`.

use crate::cell::{array, id, int4, letter, text, yes};
use crate::source::{Items, ScanRequest, source};
use crate::{not_null, own};
use catalog::{
    Check, Column, ColumnId, ForeignKey, ForeignKeyAction, Index, Oid, Table, TableKind, Timing,
    Trigger,
};
use sql::resolve::statement_context::StatementContext;
use sql::resolve::stored::columns_in;
use std::sync::Arc;
use types::{Datum, oid};

/// A constraint by its place in its table.
pub(crate) struct Constraint {
    table: Arc<Table>,
    part: Part,
}

enum Part {
    Index(usize),
    Check(usize),
    ForeignKey(usize),
    Trigger(usize),
    /// The place of its column, its OID and its name.
    NotNull(usize, Oid, String),
}

/// The constraint itself.
enum ConstraintRef<'a> {
    Index(&'a Index),
    Check(&'a Check),
    ForeignKey(&'a ForeignKey),
    Trigger(&'a Trigger),
    NotNull(&'a Column, Oid, &'a String),
}

impl Constraint {
    fn found(&self) -> ConstraintRef<'_> {
        match self.part {
            Part::Index(at) => ConstraintRef::Index(&self.table.indexes[at]),
            Part::NotNull(at, oid, ref name) => {
                ConstraintRef::NotNull(&self.table.columns[at], oid, name)
            }
            Part::Trigger(at) => ConstraintRef::Trigger(&self.table.triggers[at]),
            Part::Check(at) => ConstraintRef::Check(&self.table.checks[at]),
            Part::ForeignKey(at) => ConstraintRef::ForeignKey(&self.table.foreign_keys[at]),
        }
    }

    fn foreign_key(&self) -> Option<&ForeignKey> {
        match self.found() {
            ConstraintRef::ForeignKey(key) => Some(key),
            _ => None,
        }
    }

    fn timing(&self) -> Timing {
        match self.found() {
            ConstraintRef::Index(index) => index.timing(),
            ConstraintRef::ForeignKey(key) => key.timing(),
            ConstraintRef::Trigger(trigger) => trigger.constraint_timing(),
            ConstraintRef::Check(_) | ConstraintRef::NotNull(..) => Timing::default(),
        }
    }

    /// `coninhcount`.
    fn inherited_from(&self, view: &StatementContext) -> usize {
        let parents = self.table.parents.iter().filter_map(|oid| view.catalog.table(*oid));
        match self.found() {
            ConstraintRef::Check(check) => parents
                .filter(|parent| {
                    parent.checks.iter().any(|c| c.name == check.name && !c.no_inherit)
                })
                .count(),
            ConstraintRef::NotNull(column, ..) => {
                let above = parents.filter_map(|parent| parent.column_named(&column.name));
                above.filter(|own| own.has_inheritable_not_null()).count()
            }
            ConstraintRef::Index(index) => usize::from(index.parent != 0),
            ConstraintRef::ForeignKey(key) => usize::from(key.parent != 0),
            ConstraintRef::Trigger(_) => 0,
        }
    }

    fn is_of_domain(&self) -> bool {
        self.table.kind == TableKind::Composite
    }

    /// The columns that it is about.
    fn columns(&self) -> Vec<ColumnId> {
        match self.found() {
            ConstraintRef::Index(index) => index.columns.iter().map(|key| key.column).collect(),
            ConstraintRef::Check(check) => columns_in(&check.expr, &self.table),
            ConstraintRef::ForeignKey(key) => key.columns.clone(),
            ConstraintRef::Trigger(_) => Vec::new(),
            ConstraintRef::NotNull(column, ..) => vec![column.id],
        }
    }
}

source! {
    "pg_constraint", Items::Now(constraints), |constraint: Constraint, view| {
        oid => id(match constraint.found() {
            ConstraintRef::Index(index) => index.constraint_oid,
            ConstraintRef::Check(check) => check.oid,
            ConstraintRef::ForeignKey(key) => key.oid,
            ConstraintRef::Trigger(trigger) => trigger.constraint,
            ConstraintRef::NotNull(_, oid, _) => oid,
        }),
        conname => text(match constraint.found() {
            ConstraintRef::Index(index) => &index.name,
            ConstraintRef::Check(check) => &check.name,
            ConstraintRef::ForeignKey(key) => &key.name,
            ConstraintRef::Trigger(trigger) => &trigger.name,
            ConstraintRef::NotNull(.., name) => name,
        }),
        connamespace => id(constraint.table.schema),
        contype => letter(match constraint.found() {
            // pg_dump 15 takes the definition of this kind alone from the server.
            ConstraintRef::Index(index) if index.has_period && !view.version.is_18() => 'x',
            ConstraintRef::Index(index) if index.is_primary => 'p',
            ConstraintRef::Index(index) if index.is_exclusion() && !index.has_period => 'x',
            ConstraintRef::Index(_) => 'u',
            ConstraintRef::NotNull(..) if view.version.is_18() => 'n',
            ConstraintRef::Check(_) | ConstraintRef::NotNull(..) => 'c',
            ConstraintRef::ForeignKey(_) => 'f',
            ConstraintRef::Trigger(_) => 't',
        }),
        condeferrable => yes(constraint.timing().is_deferrable),
        condeferred => yes(constraint.timing().initially_deferred),
        convalidated => yes(match constraint.found() {
            ConstraintRef::Check(check) => !check.is_not_valid,
            ConstraintRef::ForeignKey(key) => !key.is_not_valid,
            ConstraintRef::NotNull(column, ..) => column.is_not_null,
            ConstraintRef::Index(_) | ConstraintRef::Trigger(_) => true,
        }),
        conenforced => yes(match constraint.found() {
            ConstraintRef::Check(check) => !check.is_not_enforced,
            ConstraintRef::ForeignKey(key) => !key.is_not_enforced,
            _ => true,
        }),
        conperiod => yes(match constraint.found() {
            ConstraintRef::Index(index) => index.has_period,
            ConstraintRef::ForeignKey(key) => key.has_period,
            _ => false,
        }),
        conrelid => id(constraint.table.oid),
        contypid => id(if constraint.is_of_domain() { constraint.table.row_type } else { 0 }),
        conindid => id(match constraint.found() {
            ConstraintRef::Index(index) => index.oid,
            ConstraintRef::Check(_) | ConstraintRef::NotNull(..) | ConstraintRef::Trigger(_) => 0,
            ConstraintRef::ForeignKey(key) => referenced_index(view, key).unwrap_or(0),
        }),
        confrelid => id(constraint.foreign_key().map_or(0, |key| key.references)),
        confupdtype => letter(constraint.foreign_key().map_or(' ', |key| action(key.on_update))),
        confdeltype => letter(constraint.foreign_key().map_or(' ', |key| action(key.on_delete))),
        confmatchtype => letter(match constraint.foreign_key() {
            Some(key) if key.match_full => 'f',
            Some(_) => 's',
            None => ' ',
        }),
        conislocal => yes(match constraint.found() {
            ConstraintRef::Check(check) => !check.is_inherited,
            ConstraintRef::NotNull(column, ..) => {
                !column.inherits_not_null() || constraint.inherited_from(view) == 0
            }
            ConstraintRef::Index(index) => index.parent == 0,
            ConstraintRef::ForeignKey(key) => key.parent == 0,
            ConstraintRef::Trigger(_) => true,
        }),
        coninhcount => int4(constraint.inherited_from(view)),
        conparentid => id(match constraint.found() {
            ConstraintRef::Index(index) if index.parent != 0 => {
                let above = view.catalog.index(index.parent);
                above.map_or(0, |(_, above)| above.constraint_oid)
            }
            ConstraintRef::ForeignKey(key) => key.parent,
            _ => 0,
        }),
        connoinherit => yes(match constraint.found() {
            ConstraintRef::Check(check) => check.no_inherit,
            ConstraintRef::NotNull(column, ..) => column.not_null.no_inherit,
            ConstraintRef::Index(index) => index.parent == 0,
            ConstraintRef::ForeignKey(key) => key.parent == 0 && !constraint.table.is_partitioned(),
            ConstraintRef::Trigger(_) => true,
        }),
        conkey => match constraint.is_of_domain() || matches!(constraint.part, Part::Trigger(_)) {
            true => Datum::Null,
            false => numbers(&constraint.table, &constraint.columns()),
        },
        confkey => match constraint.foreign_key() {
            Some(key) => match view.catalog.table(key.references) {
                Some(parent) => numbers(parent, &key.referenced_columns),
                None => Datum::Null,
            },
            None => Datum::Null,
        },
        confdelsetcols => match constraint.foreign_key() {
            Some(key) if !key.on_delete_columns.is_empty() => {
                numbers(&constraint.table, &key.on_delete_columns)
            }
            _ => Datum::Null,
        },
        conbin => match constraint.found() {
            ConstraintRef::Check(check) => text(&check.expr),
            ConstraintRef::NotNull(column, ..) if !view.version.is_18() => {
                text(format!("{} IS NOT NULL", grammar::column_reference(column.attnum)))
            }
            _ => Datum::Null,
        },
    }
}

fn constraints(view: &StatementContext, wanted: &ScanRequest<'_>) -> Vec<Constraint> {
    let owners = |oids: Vec<Oid>| not_null::owners(view, &oids);
    let oids = wanted.oids_of_either("conrelid", "oid").map(owners);
    let named = || not_null::with_constraints(view, &wanted.names("conname")?);
    let referring = || Some(own::with_referring(view, &wanted.nonzero_oids("confrelid")?));
    let oids = oids.or_else(referring).or_else(named).or_else(|| wanted.nonzero_oids("contypid"));

    let tables = own::tables(view, oids.as_deref());

    // Conditions of domains belong to no relation.
    let domains = match wanted.oids_of_either("conrelid", "confrelid") {
        Some(relations) if !relations.contains(&0) => Vec::new(),
        _ => own::domains(
            view,
            wanted
                .nonzero_oids("contypid")
                .or_else(|| wanted.oids("oid").map(owners))
                .or_else(named)
                .as_deref(),
        ),
    };
    tables.into_iter().chain(domains).flat_map(|table| of_table(view, &table)).collect()
}

fn of_table(view: &StatementContext, table: &Arc<Table>) -> Vec<Constraint> {
    // CREATE UNIQUE INDEX makes an index, but no constraint.
    let indexes = (0..table.indexes.len()).filter(|at| table.indexes[*at].is_constraint);
    let checks = (0..table.checks.len()).map(Part::Check);
    let keys = (0..table.foreign_keys.len()).map(Part::ForeignKey);
    let not_nulls = not_null::listed(view, table)
        .into_iter()
        .map(|own| Part::NotNull(own.position, own.oid, own.name));
    let triggers = (0..table.triggers.len()).filter(|at| table.triggers[*at].constraint != 0);
    let parts = not_nulls
        .chain(indexes.map(Part::Index))
        .chain(checks)
        .chain(keys)
        .chain(triggers.map(Part::Trigger));
    parts.map(|part| Constraint { table: table.clone(), part }).collect()
}

/// The unique index of the parent that a foreign key rests on.
fn referenced_index(view: &StatementContext, key: &ForeignKey) -> Option<Oid> {
    let parent = view.catalog.table(key.references)?;
    parent.index_for(key).map(|index| index.oid)
}

fn numbers(table: &Table, columns: &[ColumnId]) -> Datum {
    let numbers = columns.iter().filter_map(|id| Some(Datum::Int2(table.column(*id)?.attnum)));
    array(oid::INT2, numbers.collect())
}

fn action(action: ForeignKeyAction) -> char {
    match action {
        ForeignKeyAction::NoAction => 'a',
        ForeignKeyAction::Restrict => 'r',
        ForeignKeyAction::Cascade => 'c',
        ForeignKeyAction::SetNull => 'n',
        ForeignKeyAction::SetDefault => 'd',
    }
}
