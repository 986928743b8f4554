//! ALTER TABLE, VIEW and MATERIALIZED VIEW.

use super::{alter_column, column, constraint, partition};
use crate::ast::AlterTableOperation as Op;
use crate::ast::{
    AlterTable, DetachPartitionMode, Firing, ObjectType, RelationName, ReplicaIdentity,
    StorageChange, TriggerChoice,
};
use crate::parser::Parser;
use crate::phrases::Phrases;
use crate::utility::domain::cascade;
use crate::utility::parameter::{parameters, reset_parameters};
use crate::utility::pieces::{access_method, renaming};
use crate::utility::role::role_name;
use crate::utility::{Utility, foreign, relation_name};
use crate::words::{Parsed, Words};

pub(in crate::utility) fn read(parser: &mut Parser<'_>) -> Parsed<Option<Utility>> {
    let kinds = [
        ("alter table", ObjectType::Table),
        ("alter view", ObjectType::View),
        ("alter materialized view", ObjectType::MaterializedView),
        ("alter foreign table", ObjectType::ForeignTable),
    ];
    let Some(kind) = parser.take_one(&kinds) else { return Ok(None) };
    let if_exists = parser.take("if exists");
    let RelationName { name, only } = relation_name(parser)?;

    if let Some(schema) = parser.clause("set schema", Words::name)? {
        return Ok(Some(Utility::SetSchema { kind, name, if_exists, schema }));
    }
    let operations = parser.list(operation)?;
    Ok(Some(Utility::AlterTable(AlterTable { kind, name, if_exists, only, operations })))
}

fn operation(parser: &mut Parser<'_>) -> Parsed<Op> {
    type Reader = fn(&mut Parser<'_>) -> Parsed<Op>;
    let verbs: &[(&str, Reader)] = &[
        ("add", add),
        ("drop", drop),
        ("alter constraint", alter_constraint),
        ("alter", alter_column::read),
        ("rename", rename),
        ("set", set),
        ("options", |parser| Ok(Op::ForeignOptions(None, foreign::change_list(parser)?))),
        ("reset", |parser| reset_parameters(parser).map(Op::ResetOptions)),
        ("validate constraint", |parser| parser.name().map(Op::ValidateConstraint)),
        ("owner to", |parser| role_name(parser).map(Op::OwnerTo)),
        ("of", |parser| Ok(Op::RowType(Some(parser.qualified_name()?)))),
        ("not of", |_| Ok(Op::RowType(None))),
        ("inherit", |parser| parser.qualified_name().map(Op::Inherit)),
        ("no inherit", |parser| parser.qualified_name().map(Op::NoInherit)),
        ("attach partition", attach),
        ("detach partition", detach),
        ("cluster on", |parser| Ok(Op::Storage(StorageChange::Cluster(Some(parser.name()?))))),
        ("replica identity", replica_identity),
        ("enable row level security", |_| Ok(Op::RowSecurity(true))),
        ("disable row level security", |_| Ok(Op::RowSecurity(false))),
        ("force row level security", |_| Ok(Op::ForceRowSecurity(true))),
        ("no force row level security", |_| Ok(Op::ForceRowSecurity(false))),
        ("enable replica", |parser| fire(parser, Firing::Replica)),
        ("enable always", |parser| fire(parser, Firing::Always)),
        ("enable", |parser| fire(parser, Firing::Enable)),
        ("disable", |parser| fire(parser, Firing::Disable)),
    ];

    parser.need_one(verbs)?(parser)
}

fn add(parser: &mut Parser<'_>) -> Parsed<Op> {
    if let Some((constraint, not_valid)) = constraint::read(parser)? {
        return Ok(Op::AddConstraint { constraint, not_valid });
    }
    parser.take("column");
    let if_not_exists = parser.take("if not exists");
    Ok(Op::AddColumn { column_def: column::definition(parser, true)?, if_not_exists })
}

fn drop(parser: &mut Parser<'_>) -> Parsed<Op> {
    let is_constraint = parser.take_one(&[("constraint", true), ("column", false)]) == Some(true);
    let (if_exists, name, cascade) = (parser.take("if exists"), parser.name()?, cascade(parser));
    Ok(match is_constraint {
        true => Op::DropConstraint { name, if_exists, cascade },
        false => Op::DropColumn { column_name: name, if_exists, cascade },
    })
}

fn alter_constraint(parser: &mut Parser<'_>) -> Parsed<Op> {
    let name = parser.name()?;
    Ok(Op::AlterConstraint { name, change: constraint::change(parser)? })
}

fn rename(parser: &mut Parser<'_>) -> Parsed<Op> {
    if parser.take("to") {
        return parser.name().map(Op::Rename);
    }
    if let Some((from, to)) = parser.clause("constraint", renaming)? {
        return Ok(Op::RenameConstraint { from, to });
    }
    parser.take("column");
    renaming(parser).map(|(from, to)| Op::RenameColumn { from, to })
}

fn set(parser: &mut Parser<'_>) -> Parsed<Op> {
    if let Some(is_logged) = parser.take_one(&[("logged", true), ("unlogged", false)]) {
        Ok(Op::SetLogged(is_logged))
    } else if parser.take("without cluster") {
        Ok(Op::Storage(StorageChange::Cluster(None)))
    } else if parser.take("without oids") {
        Ok(Op::Nothing("SET WITHOUT OIDS"))
    } else if parser.take("tablespace") {
        parser.name().map(Op::SetTablespace)
    } else if parser.take("access method default") {
        Ok(Op::Nothing("SET ACCESS METHOD"))
    } else if parser.take("access method") {
        access_method(parser).map(|()| Op::Nothing("SET ACCESS METHOD"))
    } else {
        parameters(parser).map(Op::SetOptions)
    }
}

fn attach(parser: &mut Parser<'_>) -> Parsed<Op> {
    Ok(Op::AttachPartition {
        partition: parser.qualified_name()?,
        for_values: partition::bound(parser)?,
    })
}

fn detach(parser: &mut Parser<'_>) -> Parsed<Op> {
    let modes = [
        ("concurrently", DetachPartitionMode::Concurrently),
        ("finalize", DetachPartitionMode::Finalize),
    ];
    Ok(Op::DetachPartition { partition: parser.qualified_name()?, mode: parser.take_one(&modes) })
}

fn replica_identity(parser: &mut Parser<'_>) -> Parsed<Op> {
    Ok(Op::ReplicaIdentity(if parser.take("default") {
        ReplicaIdentity::Default
    } else if parser.take("full") {
        ReplicaIdentity::Full
    } else if parser.take("nothing") {
        ReplicaIdentity::Nothing
    } else {
        parser.need("using index")?;
        ReplicaIdentity::Index(parser.name()?)
    }))
}

/// `RULE name`, `TRIGGER {name | ALL | USER}`
fn fire(parser: &mut Parser<'_>, firing: Firing) -> Parsed<Op> {
    if parser.take("rule") {
        return Ok(Op::FireRule(firing, parser.name()?));
    }

    parser.need("trigger")?;
    let choice = if parser.take("all") {
        TriggerChoice::All
    } else if parser.take("user") {
        TriggerChoice::User
    } else {
        TriggerChoice::Named(parser.name()?)
    };
    Ok(Op::FireTrigger(firing, choice))
}
