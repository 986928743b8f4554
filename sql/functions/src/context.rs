//! What functions see of the world besides their arguments.

use crate::waiter::{self, BoxedCall};
use std::net::SocketAddr;
use std::sync::Arc;
use types::{Datum, Oid, Settings, SqlError, SqlResult, SqlType, sqlstate};

/// The surroundings of an evaluation.
#[derive(Clone, Copy)]
pub struct EvalContext<'a> {
    /// Time zone, styles, transaction and statement time.
    pub settings: &'a Settings,
    /// The session, for the functions that ask about it.
    pub env: &'a dyn FunctionEnv,
    /// Actual types of the arguments: polymorphic functions need them.
    pub arg_types: &'a [SqlType],
    /// The type that the binder gave the result.
    pub return_type: SqlType,
}

impl<'a> EvalContext<'a> {
    /// A context in which no types are known; enough for functions that are not polymorphic.
    pub fn new(settings: &'a Settings, env: &'a dyn FunctionEnv) -> Self {
        EvalContext { settings, env, arg_types: &[], return_type: SqlType::UNKNOWN }
    }

    /// The same surroundings with the types of one call.
    pub fn typed(self, arg_types: &'a [SqlType], return_type: SqlType) -> Self {
        EvalContext { arg_types, return_type, ..self }
    }

    /// The type of an argument: the declared one, or what the value shows.
    pub(super) fn arg_type(&self, at: usize, value: &Datum) -> SqlType {
        match self.arg_types.get(at) {
            Some(ty) => *ty,
            None => SqlType::new(types::compare::natural_oid(value)),
        }
    }
}

/// What a session offers to functions. Everything has an answer for places without a session
/// (shards, plan-time folding), where only immutable functions run.
pub trait FunctionEnv: Send + Sync {
    /// Microseconds since 2000-01-01 UTC, now.
    fn clock_timestamp(&self) -> i64 {
        0
    }
    /// The same in nanoseconds, but at least `step` after the session's last answer.
    fn ascending_nanos(&self, _step: i64) -> i64 {
        self.clock_timestamp().saturating_mul(1000)
    }
    /// 64 random bits.
    fn random_u64(&self) -> u64 {
        0
    }
    /// 64 bits that cannot be guessed, for keys and tokens.
    fn secret_u64(&self) -> u64 {
        self.random_u64()
    }
    /// `setseed`: a seed in -1..=1 for what [`FunctionEnv::random_u64`] gives from now on.
    fn set_seed(&self, _seed: f64) {}
    fn current_user(&self) -> String {
        "postgres".to_owned()
    }
    fn session_user(&self) -> String {
        self.current_user()
    }
    /// The method and the identity by which the client has authenticated itself, if it had to.
    fn system_user(&self) -> Option<String> {
        None
    }
    fn current_database(&self) -> String {
        "postgres".to_owned()
    }
    /// Existing schemas of the search path, the implicit ones too if asked.
    fn search_path(&self, _implicit: bool) -> Vec<String> {
        vec!["public".to_owned()]
    }
    fn backend_pid(&self) -> i32 {
        0
    }
    /// The value of a parameter as SHOW prints it.
    fn setting(&self, _name: &str) -> Option<String> {
        None
    }
    /// `set_config`: returns the new value.
    fn set_setting(&self, name: &str, _value: &str, _local: bool) -> SqlResult<String> {
        Err(SqlError::not_supported(format!("parameter \"{name}\" cannot be set here")))
    }
    /// A notice for the client.
    fn notice(&self, _notice: SqlError) {}
    /// The error to end with once the statement should end: a cancel request, its timeout. Long loops
    /// ask for it.
    fn interrupted(&self) -> Option<SqlError> {
        None
    }
    /// Runs a call that may take long and has no pauses. A session that is interrupted leaves it behind.
    fn offload(&self, call: BoxedCall) -> SqlResult<()> {
        NoEnv.offload(call)
    }
    /// The same session for such a call.
    fn for_other_thread(&self) -> Arc<dyn FunctionEnv> {
        Arc::new(NoEnv)
    }
    /// The rows of a view of `pg_catalog` that is made of a function's.
    fn view_rows(&self, _view: &str) -> Vec<Vec<Datum>> {
        Vec::new()
    }
    /// The channels that the session listens on.
    fn listening_channels(&self) -> Vec<String> {
        Vec::new()
    }
    /// The ends of the client's connection: its own, and that of the server.
    fn connection(&self) -> Option<[SocketAddr; 2]> {
        None
    }
    /// The text that the client has sent, with all of its statements.
    fn current_query(&self) -> Option<String> {
        None
    }
    /// Name of an object for the output of a reg* type, quoted and qualified as the search path
    /// demands; None when there is no such object.
    fn reg_name(&self, _reg_type: Oid, _object: Oid) -> Option<String> {
        None
    }
    /// The object that a name denotes for a reg* type.
    fn reg_lookup(&self, _reg_type: Oid, name: &str) -> SqlResult<Option<Oid>> {
        Err(SqlError::not_supported(format!("name \"{name}\" cannot be looked up here")))
    }
    /// The type that a text names, with its modifier.
    fn parse_type(&self, name: &str) -> SqlResult<SqlType> {
        Err(SqlError::not_supported(format!("type \"{name}\" cannot be looked up here")))
    }
    /// Why a name denotes no object.
    fn reg_missing(&self, _reg_type: Oid, name: &str) -> SqlError {
        SqlError::new(sqlstate::UNDEFINED_OBJECT, format!("\"{name}\" does not exist"))
    }
    /// A function about the catalog (`pg_get_indexdef`, `pg_table_is_visible`, `obj_description`,
    /// `has_table_privilege`, ...), by name: the session's catalog answers; None when it does not
    /// know the function.
    fn catalog_function(&self, _name: &str, _args: &[Datum]) -> Option<SqlResult<Datum>> {
        None
    }
}

/// No session: shards and plan-time folding.
pub struct NoEnv;

impl FunctionEnv for NoEnv {
    fn interrupted(&self) -> Option<SqlError> {
        waiter::waiter_interrupted()
    }

    fn offload(&self, call: BoxedCall) -> SqlResult<()> {
        let Some(waiter) = waiter::current() else {
            call();
            return Ok(());
        };
        waiter.offload(call)
    }
}
