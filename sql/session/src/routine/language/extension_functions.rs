//! The functions that store and describe extensions. Most change the catalog in the transaction of their caller.

use super::{before_call, entry_of};
use crate::access::denied;
use crate::common::values::has_null;
use crate::extensions::{Package, checked_files};
use crate::resolve::statement_context::StatementContext;
use crate::routine::functions::{text_arg, void};
use crate::state::ddl_runner::ExtensionCall;
use crate::state::offload;
use crate::transaction::misplaced::read_only;
use executor::{ExecError, TxnOwner};
use functions::Volatility;
use plan::HostFunction;
use types::{Datum, SqlError, SqlResult, SqlType, oid, sqlstate};

const INSTALL: &str = "install_extension";
const REMOVE: &str = "remove_extension";
const CONFIG_DUMP: &str = "pg_extension_config_dump";
pub(crate) const UPDATE_PATHS: &str = "pg_extension_update_paths";

pub(crate) fn declarations() -> [HostFunction; 4] {
    let void = SqlType::new(oid::VOID);
    [
        HostFunction::new("sharddb", INSTALL, &[oid::TEXT, oid::TEXT_ARRAY, oid::TEXT_ARRAY], void),
        HostFunction::new("sharddb", REMOVE, &[oid::TEXT], void),
        HostFunction::new("pg_catalog", CONFIG_DUMP, &[oid::REGCLASS, oid::TEXT], void),
        HostFunction {
            volatility: Volatility::Stable,
            returns_set: true,
            columns: ["source", "target", "path"]
                .map(|name| (name.to_owned(), SqlType::TEXT))
                .into(),
            ..HostFunction::new("pg_catalog", UPDATE_PATHS, &[oid::NAME], SqlType::new(oid::RECORD))
        },
    ]
}

/// True for those that [`call`] runs.
pub(crate) fn has(name: &str) -> bool {
    [INSTALL, REMOVE, CONFIG_DUMP].contains(&name)
}

pub(crate) async fn call(
    view: &StatementContext,
    function: &HostFunction,
    args: &[Datum],
    txn: &mut dyn TxnOwner,
) -> Result<Datum, ExecError> {
    let (shared, name) = (&view.shared, function.name.as_str());
    if has_null(args) {
        return Ok(Datum::Null);
    }
    if name != CONFIG_DUMP && !view.is_superuser {
        return Err(denied("function", name).into());
    }

    before_call(shared, function, txn).await?;
    let mut transaction = entry_of(view, function).enter(shared, txn)?;
    if transaction.refuses_writes(shared) {
        return Err(read_only(&format!("{name}()")).into());
    }
    shared.check_not_confined(&format!("{name}()"))?;

    let change = match args {
        [Datum::Oid(relation), _] => ExtensionCall::Dump(*relation, text_arg(args, 1)?.to_owned()),
        [_, names, texts] => {
            let (name, files) = (text_arg(args, 0)?.to_owned(), files(names, texts)?);
            ExtensionCall::Install(Box::new(offload::run(shared, move || {
                checked_files(&name, files)
            })?))
        }
        _ => ExtensionCall::Remove(text_arg(args, 0)?.to_owned()),
    };
    transaction.txn.next_in_function(true);
    shared.engine.ddl.change_extensions(shared, &mut transaction, &change).await?;
    Ok(void())
}

fn files(names: &Datum, texts: &Datum) -> SqlResult<Vec<(String, String)>> {
    let strings = |array: &Datum| -> Option<Vec<String>> {
        let Datum::Array(array) = array else { return None };
        (0..array.values.len())
            .map(|at| text_arg(&array.values, at).ok().map(str::to_owned))
            .collect()
    };
    match strings(names).zip(strings(texts)) {
        Some((names, texts)) if names.len() == texts.len() => {
            Ok(names.into_iter().zip(texts).collect())
        }
        _ => Err(SqlError::new(
            sqlstate::INVALID_PARAMETER_VALUE,
            "the names and the texts of the files must be arrays of equal length without nulls",
        )),
    }
}

/// The rows of `pg_extension_update_paths`.
pub(crate) fn update_paths(view: &StatementContext, args: &[Datum]) -> SqlResult<Vec<Vec<Datum>>> {
    if has_null(args) {
        return Ok(Vec::new());
    }
    let (package, postgres) = (Package::named(&view.catalog, text_arg(args, 0)?)?, view.version);
    let text = |text: &str| Datum::Text(text.into());

    offload::run(&view.shared, move || {
        let (versions, mut rows) = (package.versions(), Vec::new());
        let listed: Vec<&str> = versions.all().filter(|own| package.lists(own, postgres)).collect();
        for source in &listed {
            functions::waiter_interrupted().map_or(Ok(()), Err)?;
            for (target, path) in versions.paths_from(source, &listed) {
                rows.push(vec![
                    text(source),
                    text(target),
                    path.map_or(Datum::Null, |own| text(&own)),
                ]);
            }
        }
        Ok(rows)
    })
}
