//! CREATE, ALTER and DROP DOMAIN.

use super::table::constraint::{ENFORCEMENT, marks};
use super::{Checked, Utility};
use crate::ast::{DataType, Expr, Ident, ObjectName};
use crate::parser::Parser;
use crate::phrases::Phrases;
use crate::words::{Parsed, Words};

/// What is done with domains.
#[derive(Clone, Debug, PartialEq)]
pub enum DomainCommand {
    Create { name: ObjectName, base: DataType, parts: Vec<DomainPart> },
    Alter { name: ObjectName, change: DomainChange },
    Drop { names: Vec<ObjectName>, if_exists: bool, cascade: bool },
}

impl DomainCommand {
    /// The command tag.
    pub fn tag(&self) -> &'static str {
        match self {
            DomainCommand::Create { .. } => "CREATE DOMAIN",
            DomainCommand::Alter { .. } => "ALTER DOMAIN",
            DomainCommand::Drop { .. } => "DROP DOMAIN",
        }
    }
}

/// What a domain adds to its base type.
#[derive(Clone, Debug, PartialEq)]
pub enum DomainPart {
    Collate(ObjectName),
    NotNull(Option<Ident>),
    Null,
    Default(Expr),
    Check(DomainCondition),
    /// NO INHERIT behind this kind of constraint, which PostgreSQL reads and refuses.
    NoInherit(&'static str),
    /// The same for ENFORCED and NOT ENFORCED.
    Enforcement,
    /// A constraint that only tables can have: its name in messages.
    OfTables(&'static str),
}

/// CHECK, with the constraint's name if it was given one.
#[derive(Clone, Debug, PartialEq)]
pub struct DomainCondition {
    pub name: Option<Ident>,
    pub condition: Expr,
    /// Existing values are not looked at.
    pub is_not_valid: bool,
}

/// ALTER DOMAIN.
#[derive(Clone, Debug, PartialEq)]
pub enum DomainChange {
    SetDefault(Option<Expr>),
    SetNotNull(bool),
    AddNotNull(Option<Ident>),
    Add(DomainCondition),
    /// A constraint that only tables can have.
    AddOfTables(&'static str),
    DropConstraint {
        name: Ident,
        if_exists: bool,
    },
    RenameConstraint {
        from: Ident,
        to: Ident,
    },
    Validate(Ident),
    Rename(Ident),
    SetSchema(Ident),
}

pub(super) fn read(parser: &mut Parser<'_>) -> Parsed<Option<Utility>> {
    let command = if parser.take("create domain") {
        let name = parser.qualified_name()?;
        parser.take("as");
        let base = parser.parse_data_type()?;

        let mut parts = Vec::new();

        // Defaults and constraints may come in any order.
        while let Some(part) = part(parser)? {
            parts.push(part);
        }
        DomainCommand::Create { name, base, parts }
    } else if parser.take("alter domain") {
        DomainCommand::Alter { name: parser.qualified_name()?, change: change(parser)? }
    } else if parser.take("drop domain") {
        let if_exists = parser.take("if exists");
        let names = parser.list(Words::qualified_name)?;
        DomainCommand::Drop { names, if_exists, cascade: cascade(parser) }
    } else {
        return Ok(None);
    };
    Ok(Some(Utility::Domain(command)))
}

/// CASCADE is true, RESTRICT is false.
pub(super) fn cascade(parser: &mut Parser<'_>) -> bool {
    // RESTRICT is the default.
    parser.take_one(&[("cascade", true), ("restrict", false)]).unwrap_or(false)
}

/// PostgreSQL knows these constraints here, but refuses them with a message that names them.
const OF_TABLES: &[(&str, &str)] = &[
    ("primary key", "primary key"),
    ("unique", "unique"),
    ("references", "foreign key"),
    ("foreign key", "foreign key"),
    ("exclude", "exclusion"),
    ("generated", "specifying GENERATED"),
];

/// A constraint that a domain cannot have. So the rest of it does not matter.
fn of_tables(parser: &mut Parser<'_>) -> Option<&'static str> {
    let what = parser.take_one(OF_TABLES)?;
    parser.skip_to_end();
    Some(what)
}

fn part(parser: &mut Parser<'_>) -> Parsed<Option<DomainPart>> {
    if let Some(collation) = parser.clause("collate", Words::qualified_name)? {
        return Ok(Some(DomainPart::Collate(collation)));
    }
    let name = parser.clause("constraint", Words::name)?;
    if parser.take("not null") {
        let is_heritable = !parser.take("no inherit");
        return Ok(Some(if is_heritable {
            DomainPart::NotNull(name)
        } else {
            DomainPart::NoInherit("not-null")
        }));
    }
    if parser.take_one(ENFORCEMENT).is_some() {
        return Ok(Some(DomainPart::Enforcement));
    }
    if parser.take("null") {
        return Ok(Some(DomainPart::Null));
    }
    if parser.take("default") {
        return parser.parse_expr().map(|expr| Some(DomainPart::Default(expr)));
    }
    if parser.is_ahead(0, "check") {
        let check = check(parser, name)?;
        let is_heritable = !parser.take("no inherit");
        let part =
            if is_heritable { DomainPart::Check(check) } else { DomainPart::NoInherit("check") };
        return Ok(Some(part));
    }

    // The rest is for columns, and PostgreSQL says so with messages of their own.
    if let Some(what) = of_tables(parser) {
        return Ok(Some(DomainPart::OfTables(what)));
    }
    if Checked::default().take(parser)? {
        let message = "specifying constraint deferrability not supported for domains";
        return parser.not_supported(message);
    }
    if name.is_some() { parser.unexpected() } else { Ok(None) }
}

fn check(parser: &mut Parser<'_>, name: Option<Ident>) -> Parsed<DomainCondition> {
    parser.need("check")?;
    let condition = parser.parenthesized(|parser| parser.parse_expr())?;
    Ok(DomainCondition { name, condition, is_not_valid: false })
}

fn change(parser: &mut Parser<'_>) -> Parsed<DomainChange> {
    if parser.take("set default") {
        return parser.parse_expr().map(|expr| DomainChange::SetDefault(Some(expr)));
    }
    if parser.take("drop default") {
        return Ok(DomainChange::SetDefault(None));
    }
    if parser.take("set not null") {
        return Ok(DomainChange::SetNotNull(true));
    }
    if parser.take("drop not null") {
        return Ok(DomainChange::SetNotNull(false));
    }
    if parser.take("add") {
        return addition(parser);
    }
    if parser.take("drop constraint") {
        let if_exists = parser.take("if exists");
        let name = parser.name()?;
        // Nothing can depend on such a constraint.
        cascade(parser);
        return Ok(DomainChange::DropConstraint { name, if_exists });
    }

    if parser.take("rename constraint") {
        let from = parser.name()?;
        parser.need("to")?;
        return Ok(DomainChange::RenameConstraint { from, to: parser.name()? });
    }
    if parser.take("validate constraint") {
        // This checks the stored values, which `ADD … NOT VALID` has left out.
        return parser.name().map(DomainChange::Validate);
    }
    if parser.take("rename to") {
        return parser.name().map(DomainChange::Rename);
    }
    parser.need("set schema")?;
    parser.name().map(DomainChange::SetSchema)
}

fn addition(parser: &mut Parser<'_>) -> Parsed<DomainChange> {
    // The name may be missing: `ADD CHECK (VALUE > 0)`.
    let name = parser.clause("constraint", Words::name)?;
    if let Some(what) = of_tables(parser) {
        return Ok(DomainChange::AddOfTables(what));
    }
    if parser.take("not null") {
        return marks(parser, "NOT NULL", &[]).map(|_| DomainChange::AddNotNull(name));
    }

    // No domain inherits from another one, so NO INHERIT changes nothing.
    let mut check = check(parser, name)?;
    check.is_not_valid = marks(parser, "CHECK", &["NOT VALID", "NO INHERIT"])?.not_valid;
    Ok(DomainChange::Add(check))
}
