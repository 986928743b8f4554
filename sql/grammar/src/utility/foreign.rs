//! Foreign-data wrappers, servers, user mappings and IMPORT FOREIGN SCHEMA. Foreign tables are read with other tables.

use super::domain::cascade;
use super::role::{RoleName, role_name};
use super::{Utility, add_once, relation_name};
use crate::ast::{Ident, ObjectName};
use crate::lookahead::Lookahead;
use crate::parser::Parser;
use crate::phrases::Phrases;
use crate::words::{Parsed, Words};
use sqlparser::tokenizer::Token;

/// An item of OPTIONS. CREATE only adds.
#[derive(Clone, Debug, PartialEq)]
pub enum OptionChange {
    Add(Ident, String),
    Set(Ident, String),
    Drop(Ident),
}

/// The kinds that have a name.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ForeignKind {
    Wrapper,
    Server,
}

/// A function of a wrapper; without a name it has none.
#[derive(Clone, Debug, PartialEq)]
pub enum WrapperFunction {
    Handler(Option<ObjectName>),
    Validator(Option<ObjectName>),
}

/// `SERVER s OPTIONS (…)` of a foreign table.
#[derive(Clone, Debug, PartialEq)]
pub struct ServerClause {
    pub server: Ident,
    pub options: Vec<OptionChange>,
}

/// CREATE or ALTER of a wrapper.
#[derive(Clone, Debug, PartialEq)]
pub struct WrapperDefinition {
    pub name: Ident,
    pub functions: Vec<WrapperFunction>,
    pub options: Vec<OptionChange>,
}

#[derive(Clone, Debug, PartialEq)]
pub struct CreateServer {
    pub name: Ident,
    pub if_not_exists: bool,
    pub kind: Option<String>,
    pub version: Option<String>,
    pub wrapper: Ident,
    pub options: Vec<OptionChange>,
}

#[derive(Clone, Debug, PartialEq)]
pub enum MappingAction {
    Create { if_not_exists: bool },
    Alter,
    Drop { if_exists: bool },
}

#[derive(Clone, Debug, PartialEq)]
pub struct ImportSchema {
    pub remote: Ident,
    /// The tables of LIMIT TO (true) or of EXCEPT.
    pub tables: Option<(bool, Vec<Ident>)>,
    pub server: Ident,
    pub local: Ident,
    pub options: Vec<OptionChange>,
}

#[derive(Clone, Debug, PartialEq)]
pub enum ForeignCommand {
    CreateWrapper(WrapperDefinition),
    AlterWrapper(WrapperDefinition),
    CreateServer(CreateServer),
    AlterServer { name: Ident, version: Option<Option<String>>, options: Vec<OptionChange> },
    Rename { kind: ForeignKind, name: Ident, to: Ident },
    Give { kind: ForeignKind, name: Ident, to: RoleName },
    Comment { kind: ForeignKind, name: Ident, text: Option<String> },
    Drop { kind: ForeignKind, names: Vec<Ident>, if_exists: bool, cascade: bool },
    Mapping { action: MappingAction, role: RoleName, on: ServerClause },
    Import(ImportSchema),
}

impl ForeignCommand {
    pub(super) fn tag(&self) -> String {
        let (verb, kind) = match self {
            Self::CreateWrapper(_) => ("CREATE", ForeignKind::Wrapper),
            Self::AlterWrapper(_) => ("ALTER", ForeignKind::Wrapper),
            Self::CreateServer(_) => ("CREATE", ForeignKind::Server),
            Self::AlterServer { .. } => ("ALTER", ForeignKind::Server),
            Self::Rename { kind, .. } | Self::Give { kind, .. } => ("ALTER", *kind),
            Self::Drop { kind, .. } => ("DROP", *kind),

            Self::Comment { .. } => return "COMMENT".to_owned(),
            Self::Import(_) => return "IMPORT FOREIGN SCHEMA".to_owned(),
            Self::Mapping { action, .. } => {
                let verb = match action {
                    MappingAction::Create { .. } => "CREATE",
                    MappingAction::Alter => "ALTER",
                    MappingAction::Drop { .. } => "DROP",
                };
                return format!("{verb} USER MAPPING");
            }
        };
        match kind {
            ForeignKind::Wrapper => format!("{verb} FOREIGN DATA WRAPPER"),
            ForeignKind::Server => format!("{verb} SERVER"),
        }
    }
}

pub(super) fn read(parser: &mut Parser<'_>) -> Parsed<Option<Utility>> {
    let command = if parser.take("create foreign table") {
        return super::table::create_foreign(parser).map(Some);
    } else if parser.take("import foreign schema") {
        ForeignCommand::Import(import(parser)?)
    } else if parser.are_ahead(1, "user mapping")
        && parser.is_any_ahead(0, &["create", "alter", "drop"])
    {
        mapping(parser)?
    } else if let Some(kind) = kind_behind(parser, "create") {
        match kind {
            ForeignKind::Wrapper => create_wrapper(parser)?,
            ForeignKind::Server => ForeignCommand::CreateServer(create_server(parser)?),
        }
    } else if let Some(kind) = kind_behind(parser, "alter") {
        alter(parser, kind)?
    } else if let Some(kind) = kind_behind(parser, "drop") {
        let (if_exists, names) = (parser.take("if exists"), parser.list(Words::name)?);
        ForeignCommand::Drop { kind, names, if_exists, cascade: cascade(parser) }
    } else if let Some(kind) = kind_behind(parser, "comment on") {
        ForeignCommand::Comment { kind, name: parser.name()?, text: super::comment::text(parser)? }
    } else {
        return Ok(None);
    };

    Ok(Some(Utility::Foreign(Box::new(command))))
}

/// Takes these words and the kind behind them, if both are next.
fn kind_behind(parser: &mut Parser<'_>, verb: &str) -> Option<ForeignKind> {
    if !parser.are_ahead(0, verb) {
        return None;
    }
    parser.take_one(&[
        (&format!("{verb} foreign data wrapper"), ForeignKind::Wrapper),
        (&format!("{verb} server"), ForeignKind::Server),
    ])
}

fn create_wrapper(parser: &mut Parser<'_>) -> Parsed<ForeignCommand> {
    let (name, functions) = (parser.name()?, functions(parser)?);
    let options = options(parser)?;
    Ok(ForeignCommand::CreateWrapper(WrapperDefinition { name, functions, options }))
}

fn functions(parser: &mut Parser<'_>) -> Parsed<Vec<WrapperFunction>> {
    let mut all = Vec::new();
    loop {
        let at = parser.index();
        let function = if parser.take("no handler") {
            WrapperFunction::Handler(None)
        } else if parser.take("no validator") {
            WrapperFunction::Validator(None)
        } else if parser.take("handler") {
            WrapperFunction::Handler(Some(parser.qualified_name()?))
        } else if parser.take("validator") {
            WrapperFunction::Validator(Some(parser.qualified_name()?))
        } else {
            return Ok(all);
        };
        add_once(parser, &mut all, function, at)?;
    }
}

fn create_server(parser: &mut Parser<'_>) -> Parsed<CreateServer> {
    let (if_not_exists, name) = (parser.take("if not exists"), parser.name()?);
    let (kind, version) = (parser.clause("type", Phrases::string)?, version(parser)?.flatten());
    parser.need("foreign data wrapper")?;
    let (wrapper, options) = (parser.name()?, options(parser)?);
    Ok(CreateServer { name, if_not_exists, kind, version, wrapper, options })
}

fn version(parser: &mut Parser<'_>) -> Parsed<Option<Option<String>>> {
    parser.clause("version", |parser| match parser.take("null") {
        true => Ok(None),
        false => parser.string().map(Some),
    })
}

fn alter(parser: &mut Parser<'_>, kind: ForeignKind) -> Parsed<ForeignCommand> {
    let name = parser.name()?;
    if parser.is_end_ahead(0) {
        return parser.unexpected();
    }

    Ok(if parser.take("rename to") {
        ForeignCommand::Rename { kind, name, to: parser.name()? }
    } else if parser.take("owner to") {
        ForeignCommand::Give { kind, name, to: role_name(parser)? }
    } else if kind == ForeignKind::Server {
        ForeignCommand::AlterServer { name, version: version(parser)?, options: changes(parser)? }
    } else {
        let (functions, options) = (functions(parser)?, changes(parser)?);
        ForeignCommand::AlterWrapper(WrapperDefinition { name, functions, options })
    })
}

fn mapping(parser: &mut Parser<'_>) -> Parsed<ForeignCommand> {
    let action = if parser.take("create user mapping") {
        MappingAction::Create { if_not_exists: parser.take("if not exists") }
    } else if parser.take("drop user mapping") {
        MappingAction::Drop { if_exists: parser.take("if exists") }
    } else {
        parser.need("alter user mapping")?;
        MappingAction::Alter
    };
    parser.need("for")?;
    let role = if parser.take("user") { RoleName::Current } else { role_name(parser)? };
    parser.need("server")?;

    let server = parser.name()?;
    let options = match action {
        MappingAction::Create { .. } => options(parser)?,
        MappingAction::Alter => parser.need("options").and_then(|()| change_list(parser))?,
        MappingAction::Drop { .. } => Vec::new(),
    };
    Ok(ForeignCommand::Mapping { action, role, on: ServerClause { server, options } })
}

fn import(parser: &mut Parser<'_>) -> Parsed<ImportSchema> {
    let remote = parser.name()?;
    let table = |parser: &mut Parser<'_>| Ok(relation_name(parser)?.name.last().clone());
    let tables = match parser.take_one(&[("limit to", true), ("except", false)]) {
        Some(is_limit) => Some((is_limit, parser.parenthesized_list(table)?)),
        None => None,
    };

    parser.need("from server")?;
    let server = parser.name()?;
    parser.need("into")?;
    Ok(ImportSchema { remote, tables, server, local: parser.name()?, options: options(parser)? })
}

pub(super) fn server_clause(parser: &mut Parser<'_>) -> Parsed<ServerClause> {
    parser.need("server")?;
    Ok(ServerClause { server: parser.name()?, options: options(parser)? })
}

/// `OPTIONS (a 'b', …)`, if that is next.
pub(super) fn options(parser: &mut Parser<'_>) -> Parsed<Vec<OptionChange>> {
    let added = |parser: &mut Parser<'_>| Ok(OptionChange::Add(parser.label()?, parser.string()?));
    Ok(parser.clause("options", |parser| parser.parenthesized_list(added))?.unwrap_or_default())
}

fn changes(parser: &mut Parser<'_>) -> Parsed<Vec<OptionChange>> {
    Ok(parser.clause("options", change_list)?.unwrap_or_default())
}

/// `(ADD a 'b', SET c 'd', DROP e)`
pub(super) fn change_list(parser: &mut Parser<'_>) -> Parsed<Vec<OptionChange>> {
    parser.parenthesized_list(|parser| {
        // An option may be called like one of the verbs.
        let has_verb = matches!(parser.ahead(1), Token::Word(_));
        if has_verb && parser.take("drop") {
            Ok(OptionChange::Drop(parser.label()?))
        } else if has_verb && parser.take("set") {
            Ok(OptionChange::Set(parser.label()?, parser.string()?))
        } else {
            _ = has_verb && parser.take("add");
            Ok(OptionChange::Add(parser.label()?, parser.string()?))
        }
    })
}
