//! The functions of the extension `postgres_fdw`, and the validator of `dblink`.

use super::Call;
use super::cache::current_view;
use super::tablefunc::{Rows, argument};
use crate::common::missing::no_object;
use crate::foreign::mapped;
use crate::foreign::options::{Holder, Validator};
use crate::resolve::statement_context::StatementContext;
use catalog::ForeignOptions;
use types::{Datum, Severity, SqlError, SqlResult, sqlstate};

/// Runs a function; its body is the name of its code.
pub(super) async fn run(call: Call<'_>) -> SqlResult<Rows> {
    call.shared.require_gateway()?;
    let (name, view) = (call.body(), current_view(call.shared, call.transaction));
    if let Some(validator) = Validator::of_code(name) {
        return validate(&call, &view, validator).map(|()| vec![vec![Datum::Text("".into())]]);
    }

    let server = match name {
        "postgres_fdw_get_connections" => {
            let row = |(server, is_valid): (Option<String>, bool)| {
                vec![
                    server.map_or(Datum::Null, |own| Datum::Text(own.into())),
                    Datum::Bool(is_valid),
                ]
            };
            return Ok(mapped::list(&view).into_iter().map(row).collect());
        }
        "postgres_fdw_disconnect" => {
            let name = argument(&call, 0);
            let found = view.catalog.foreign_server(call.shared.database, &name);
            Some(found.ok_or_else(|| no_object("server", &name))?.oid)
        }
        "postgres_fdw_disconnect_all" => None,
        _ => return Err(SqlError::not_supported(format!("function {name} cannot be called"))),
    };

    let (has_closed, in_use) = mapped::disconnect(&view, server);
    for server in in_use {
        let message =
            format!("cannot close connection for server \"{server}\" because it is still in use");
        call.shared
            .notice(SqlError::new(sqlstate::WARNING, message).with_severity(Severity::Warning));
    }
    Ok(vec![vec![Datum::Bool(has_closed)]])
}

fn validate(call: &Call<'_>, view: &StatementContext, validator: Validator) -> SqlResult<()> {
    let [Datum::Array(options), Datum::Oid(class)] = &*call.args else {
        return Err(SqlError::internal("a validator with other arguments"));
    };
    let option = |value: &Datum| {
        let Datum::Text(text) = value else { return None };
        let (name, value) = text.split_once('=').unwrap_or((text, ""));
        Some((name.to_owned(), value.to_owned()))
    };
    let options = ForeignOptions(options.values.iter().filter_map(option).collect());
    validator.check(view, Holder::of_class(*class), &options)
}
