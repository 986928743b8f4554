//! The functions of the extension `pg_cron`. They check their caller, and then write `cron.job` as its owner.

use super::Call;
use super::cache::current_view;
use super::tablefunc::{self, Rows};
use crate::common::quote::literal;
use crate::common::values::first_value;
use crate::extensions::cron_schedule::Schedule;
use crate::resolve::statement_context::StatementContext;
use crate::state::acting_owner::acting_for;
use crate::state::guc::system;
use crate::state::unattended::Borrowed;
use catalog::Table;
use catalog::acl::right;
use std::sync::Arc;
use types::{Datum, SqlError, SqlResult, sqlstate};

/// The columns that the arguments after a job's name or id stand for.
const COLUMNS: [&str; 5] = ["schedule", "command", "database", "username", "active"];

/// The name or id, and the values of [`COLUMNS`].
type Arguments = [Option<String>; 6];

/// Runs a function; its body is the name of its code.
pub(super) async fn run(mut call: Call<'_>) -> SqlResult<Rows> {
    let view = current_view(call.shared, call.transaction);
    let args: Arguments = std::array::from_fn(|at| match call.args.get(at)? {
        Datum::Text(text) => Some(text.to_string()),
        Datum::Int8(id) => Some(id.to_string()),
        Datum::Bool(is_active) => Some(is_active.to_string()),
        _ => None,
    });

    let value = match call.body() {
        "cron_schedule" => schedule(&mut call, &view, args).await?,
        "cron_alter_job" => alter(&mut call, &view, args).await?,
        _ => unschedule(&mut call, &view, args).await?,
    };
    Ok(vec![vec![value]])
}

/// `pg_cron` gives most errors no SQLSTATE of their own.
fn error(message: impl Into<String>) -> SqlError {
    SqlError::new(sqlstate::INTERNAL_ERROR, message)
}

fn required<'a>(name: &str, value: &'a Option<String>) -> SqlResult<&'a str> {
    value.as_deref().ok_or_else(|| error(format!("{name} can not be NULL")))
}

async fn schedule(
    call: &mut Call<'_>,
    view: &StatementContext,
    mut args: Arguments,
) -> SqlResult<Datum> {
    match call.args.len() {
        2 => args.rotate_right(1),
        _ => _ = required("job_name", &args[0])?,
    }
    let [_, schedule, command, database, user, active] = &mut args;
    check_schedule(required("schedule", schedule)?)?;
    required("command", command)?;
    if user.is_some() && !view.is_superuser {
        return Err(error("must be superuser to create a job for another role"));
    }

    let database = database.get_or_insert_with(|| view.shared.database_name.clone());
    check_login(view, user.get_or_insert_with(|| view.role_name(view.role)), Some(database))?;
    active.get_or_insert_with(|| true.to_string());
    let insert = format!(
        "INSERT INTO cron.job (jobname, {}) VALUES ({}) ON CONFLICT (jobname, username) DO UPDATE \
         SET schedule = excluded.schedule, command = excluded.command, database = excluded.database RETURNING jobid",
        COLUMNS.join(", "),
        args.map(|value| value.as_deref().map_or("NULL".to_owned(), literal)).join(", ")
    );
    as_owner(call, view, &insert).await
}

async fn alter(call: &mut Call<'_>, view: &StatementContext, args: Arguments) -> SqlResult<Datum> {
    let ([id, schedule, _, database, user, _], caller) = (&args, view.role_name(view.role));
    let id = required("job_id", id)?;
    if user.is_some() && !view.is_superuser {
        return Err(error("must be superuser to alter username"));
    }
    if user.is_some() || database.is_some() {
        check_login(view, user.as_ref().unwrap_or(&caller), database.as_ref())?;
    }
    schedule.as_deref().map_or(Ok(()), check_schedule)?;

    let changes = COLUMNS.iter().zip(&args[1..]);
    let changes: Vec<String> = changes
        .filter_map(|(column, value)| Some(format!("{column} = {}", literal(value.as_ref()?))))
        .collect();
    if changes.is_empty() {
        let hint = "You must specify at least one job attribute to change when calling alter_job";
        return Err(error("no updates specified").with_hint(hint));
    }

    let update = format!(
        "UPDATE cron.job SET {} WHERE jobid = {id} AND (username = {} OR {}) RETURNING jobid",
        changes.join(", "),
        literal(&caller),
        view.is_superuser
    );
    match as_owner(call, view, &update).await? {
        Datum::Null => Err(error(format!("Job {id} does not exist or you don't own it"))),
        _ => Ok(Datum::Text("".into())),
    }
}

async fn unschedule(
    call: &mut Call<'_>,
    view: &StatementContext,
    args: Arguments,
) -> SqlResult<Datum> {
    let job = required("job_id", &args[0])?;
    let is_own = format!("username = {}", literal(&view.role_name(view.role)));
    let (condition, shown) = match call.args[0] {
        Datum::Int8(_) => (format!("jobid = {job}"), job.to_owned()),
        _ => (format!("jobname = {} AND {is_own}", literal(job)), format!("'{job}'")),
    };

    // An error takes the deletion back.
    let delete = format!("DELETE FROM cron.job WHERE {condition} RETURNING {is_own}");
    match as_owner(call, view, &delete).await? {
        Datum::Bool(true) => {}
        Datum::Bool(false) => view.need_of(job_table(view)?.oid, right::DELETE)?,
        _ => return Err(error(format!("could not find valid entry for job {shown}"))),
    }
    Ok(Datum::Bool(true))
}

fn check_schedule(text: &str) -> SqlResult<()> {
    Schedule::parse(text).map(drop).ok_or_else(|| {
        SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, format!("invalid schedule: {text}"))
            .with_hint("Give five fields as in a crontab, or 1 to 59 seconds.")
    })
}

fn check_login(view: &StatementContext, user: &str, database: Option<&String>) -> SqlResult<()> {
    let catalog = &view.catalog;
    let role =
        catalog.role_named(user).ok_or_else(|| error(format!("role \"{user}\" does not exist")))?;
    if !role.can_login {
        return Err(error(format!("role \"{user}\" can not log in"))
            .with_detail("Jobs may only be run by roles that have the LOGIN attribute."));
    }
    if role.is_superuser && !system::is_on(catalog, "cron.enable_superuser_jobs") {
        return Err(error("cannot schedule jobs as superuser"));
    }

    let Some(name) = database else { return Ok(()) };
    let database = catalog.database_named(name).ok_or_else(|| {
        SqlError::new(sqlstate::UNDEFINED_DATABASE, format!("database \"{name}\" does not exist"))
    })?;
    let allowed = view.of_role(role.oid).need_of(database.oid, right::CONNECT);
    allowed.map_err(|_| error(format!("User {user} does not have CONNECT privilege on {name}")))
}

fn job_table(view: &StatementContext) -> SqlResult<&Arc<Table>> {
    let relation = view.schema_named("cron").and_then(|own| view.catalog.relation(own.oid, "job"));
    let table = relation.and_then(|relation| view.catalog.table(relation.oid()));
    table.ok_or_else(|| error("pg_cron extension not loaded"))
}

/// The first value that a statement returns.
async fn as_owner(call: &mut Call<'_>, view: &StatementContext, sql: &str) -> SqlResult<Datum> {
    let owner = job_table(view)?.owner;
    let _acting = acting_for(view, owner);
    let _borrowed = Borrowed::new(&view.shared, owner);
    Ok(first_value(tablefunc::query(call, sql).await?.1))
}
