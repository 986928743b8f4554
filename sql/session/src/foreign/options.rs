//! Which OPTIONS the wrappers of `postgres_fdw` and `dblink` take.

use crate::access::refused;
use crate::resolve::statement_context::StatementContext;
use catalog::{ForeignOptions, ForeignServer, ForeignWrapper, Oid};
use replication::remote::names_file;
use types::{SqlError, SqlResult, sqlstate};

/// The code of the only handler.
pub const HANDLER: &str = "postgres_fdw_handler";

/// The OID of [`Validator::BuiltIn`].
pub const BUILT_IN_VALIDATOR: Oid = 2316;

/// What that takes for a server.
const OLD_OPTIONS: &str = "authtype service connect_timeout dbname host hostaddr port tty options requiressl sslmode gsslib";

/// What has options.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Holder {
    Wrapper,
    Server,
    Mapping,
    Table,
    Column,
}

impl Holder {
    /// By the catalog that lists it.
    pub(crate) fn of_class(class: Oid) -> Holder {
        match class {
            crate::depend::FOREIGN_SERVER => Holder::Server,
            crate::depend::USER_MAPPING => Holder::Mapping,
            3118 => Holder::Table,
            1249 => Holder::Column,
            _ => Holder::Wrapper,
        }
    }
}

#[derive(Clone, Copy)]
enum Value {
    Text,
    Boolean,
    Count,
    Cost,
    Sampling,
    /// A Boolean for what is not there.
    Off,
}

const SERVER: &[Holder] = &[Holder::Server];
const SERVER_OR_TABLE: &[Holder] = &[Holder::Server, Holder::Table];

/// The options of `postgres_fdw` beside those of libpq. Those from `use_remote_estimate` on only tune PostgreSQL's plans,
/// or concern writes, which are refused.
const OWN: &[(&str, &[Holder], Value)] = &[
    ("schema_name", &[Holder::Table], Value::Text),
    ("table_name", &[Holder::Table], Value::Text),
    ("column_name", &[Holder::Column], Value::Text),
    ("fetch_size", SERVER_OR_TABLE, Value::Count),
    ("keep_connections", SERVER, Value::Boolean),
    ("password_required", &[Holder::Mapping], Value::Boolean),
    ("use_remote_estimate", SERVER_OR_TABLE, Value::Boolean),
    ("fdw_startup_cost", SERVER, Value::Cost),
    ("fdw_tuple_cost", SERVER, Value::Cost),
    ("extensions", SERVER, Value::Text),
    ("updatable", SERVER_OR_TABLE, Value::Boolean),
    ("truncatable", SERVER_OR_TABLE, Value::Boolean),
    ("batch_size", SERVER_OR_TABLE, Value::Count),
    ("async_capable", SERVER_OR_TABLE, Value::Boolean),
    ("parallel_commit", SERVER, Value::Boolean),
];

/// Those that PostgreSQL 15 lacks.
const NEWER: &[(&str, &[Holder], Value)] = &[
    ("analyze_sampling", SERVER_OR_TABLE, Value::Sampling),
    ("parallel_abort", SERVER, Value::Boolean),
    (PASSTHROUGH, &[Holder::Server, Holder::Mapping], Value::Off),
];

/// The only one of these that `dblink` has too.
const PASSTHROUGH: &str = "use_scram_passthrough";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Validator {
    PostgresFdw,
    Dblink,
    /// `postgresql_fdw_validator`, which knows an old list of libpq's options.
    BuiltIn,
}

impl Validator {
    /// The one that a function stands for.
    pub fn of(view: &StatementContext, function: Oid) -> Option<Validator> {
        match function {
            BUILT_IN_VALIDATOR => Some(Validator::BuiltIn),
            _ => Validator::of_code(code_of(view, function)?),
        }
    }

    pub(crate) fn of_code(code: &str) -> Option<Validator> {
        match code {
            "postgres_fdw_validator" => Some(Validator::PostgresFdw),
            "dblink_fdw_validator" => Some(Validator::Dblink),
            _ => None,
        }
    }

    pub fn check(
        self,
        view: &StatementContext,
        holder: Holder,
        options: &ForeignOptions,
    ) -> SqlResult<()> {
        let newer = if view.version.is_18() { NEWER } else { &[] };
        for (name, value) in &options.0 {
            let own = OWN.iter().chain(newer).find(|own| own.0 == name && own.1.contains(&holder));
            let has_own =
                self == Validator::PostgresFdw || self == Validator::Dblink && name == PASSTHROUGH;
            match own.filter(|_| has_own) {
                Some((_, _, kind)) => check_value(name, value, *kind)?,
                None if self.takes_of_libpq(holder, name)
                    && (self == Validator::BuiltIn
                        || view.shared.engine.servers()?.has_option(name, value)?) => {}
                None => return Err(self.invalid(name)),
            }

            if !view.is_superuser && names_file(name, value) {
                return Err(no_files(name));
            }
            if !view.is_superuser && name == "password_required" && !is_true(value) {
                return Err(refused("password_required=false is superuser-only").with_hint(
                    "User mappings with the password_required option set to false may only be created or modified by the superuser.",
                ));
            }
        }
        Ok(())
    }

    fn takes_of_libpq(self, holder: Holder, name: &str) -> bool {
        match name {
            "user" | "password" => holder == Holder::Mapping,
            _ if self == Validator::BuiltIn => {
                holder == Holder::Server && OLD_OPTIONS.split(' ').any(|own| own == name)
            }
            "sslpassword" => holder == Holder::Mapping,
            "sslcert" | "sslkey" if holder == Holder::Mapping => self == Validator::PostgresFdw,
            "client_encoding" | "replication" => false,
            "fallback_application_name" if self == Validator::PostgresFdw => false,
            _ => holder == Holder::Server,
        }
    }

    fn invalid(self, name: &str) -> SqlError {
        let code = match self {
            Validator::PostgresFdw => sqlstate::FDW_INVALID_OPTION_NAME,
            Validator::Dblink => sqlstate::FDW_OPTION_NAME_NOT_FOUND,
            Validator::BuiltIn => sqlstate::SYNTAX_ERROR,
        };
        SqlError::new(code, format!("invalid option \"{name}\""))
    }
}

/// The name of the code that an extension has given a function.
pub fn code_of(view: &StatementContext, function: Oid) -> Option<&str> {
    view.catalog.function(function).filter(|own| own.language == "c").map(|own| own.body.as_str())
}

/// Fails unless the tables of a server can be read.
pub(super) fn check_handler(view: &StatementContext, server: &ForeignServer) -> SqlResult<()> {
    match view.catalog.get::<ForeignWrapper>(server.wrapper) {
        Some(wrapper) if code_of(view, wrapper.handler) != Some(HANDLER) => {
            let message = format!("foreign-data wrapper \"{}\" has no handler", wrapper.name);
            Err(SqlError::new(sqlstate::OBJECT_NOT_IN_PREREQUISITE_STATE, message))
        }
        _ => Ok(()),
    }
}

fn check_value(name: &str, value: &str, kind: Value) -> SqlResult<()> {
    let invalid = |message| Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message));
    match kind {
        Value::Text => Ok(()),
        Value::Boolean => required_boolean(name, value).map(drop),
        Value::Off => match required_boolean(name, value)? {
            true => Err(SqlError::not_supported(format!("option \"{name}\" is not supported"))),
            false => Ok(()),
        },
        Value::Sampling => match value {
            "off" | "auto" | "random" | "system" | "bernoulli" => Ok(()),
            _ => invalid(format!("invalid value for string option \"{name}\": {value}")),
        },

        Value::Count => match value.trim().parse::<i32>() {
            Ok(1..) => Ok(()),
            Ok(_) => invalid(format!("\"{name}\" must be an integer value greater than zero")),
            Err(_) => invalid(format!("invalid value for integer option \"{name}\": {value}")),
        },
        Value::Cost => match value.trim().parse::<f64>() {
            Ok(0.0..) => Ok(()),
            Ok(_) => invalid(format!(
                "\"{name}\" must be a floating point value greater than or equal to zero"
            )),
            Err(_) => {
                invalid(format!("invalid value for floating point option \"{name}\": {value}"))
            }
        },
    }
}

fn boolean(value: &str) -> Option<bool> {
    match value.to_ascii_lowercase().as_str() {
        "true" | "on" => Some(true),
        "false" | "off" => Some(false),
        _ => None,
    }
}

pub(super) fn required_boolean(name: &str, value: &str) -> SqlResult<bool> {
    let message = || format!("{name} requires a Boolean value");
    boolean(value).ok_or_else(|| SqlError::new(sqlstate::SYNTAX_ERROR, message()))
}

/// For options that are true unless they say otherwise.
pub(super) fn is_true(value: &str) -> bool {
    boolean(value) != Some(false)
}

pub(super) fn no_files(option: &str) -> SqlError {
    refused(format!("{option} is superuser-only"))
        .with_hint("Only superusers may name files of the server.")
}
