//! Functions of PostgreSQL that are written in PL/pgSQL here.

use catalog::{Function, FunctionVolatility, Header, Oid, Parameter, ParameterMode};
use functions::Volatility;
use plan::HostFunction;
use std::sync::{Arc, LazyLock};
use types::{SqlType, oid};

/// OID of the schema `pg_catalog`.
const PG_CATALOG: Oid = 11;

/// A built-in function as the catalog would have it.
pub(super) fn function(called: &HostFunction) -> Option<Arc<Function>> {
    let code = called.code.as_ref()?;
    let parameter = |name: &str, mode, ty| Parameter {
        name: name.to_owned(),
        mode,
        ty,
        default: None,
        unknown: Default::default(),
    };

    let inputs = called.args.iter().enumerate().map(|(at, ty)| {
        let name = called.names.get(at).map_or("", String::as_str);
        parameter(name, ParameterMode::In, SqlType::new(*ty))
    });
    let outputs = called.columns.iter().map(|(name, ty)| parameter(name, ParameterMode::Out, *ty));

    // The interpreter runs functions of the catalog, which has no entry for this one.
    Some(Arc::new(Function {
        header: Header::new(called.oid, PG_CATALOG, called.name.clone()),
        parameters: inputs.chain(outputs).collect(),
        returns: called.returns.oid,
        returns_set: called.returns_set,
        language: code.language.clone(),
        body: code.body.clone(),
        volatility: match called.volatility {
            Volatility::Immutable => FunctionVolatility::Immutable,
            Volatility::Stable => FunctionVolatility::Stable,
            Volatility::Volatile => FunctionVolatility::Volatile,
        },
        is_strict: called.strict,
        ..Function::default()
    }))
}

/// Keeps a column of type `tsvector` true to columns with text. `{config}` is the configuration.
const UPDATE_VECTOR: &str = "
DECLARE
  fields jsonb := to_jsonb(NEW);
  document text := '';
BEGIN
  IF TG_OP = 'DELETE' OR TG_LEVEL <> 'ROW' OR TG_WHEN <> 'BEFORE' THEN
    RAISE EXCEPTION 'tsvector_update_trigger: must be fired BEFORE event'
      USING ERRCODE = 'triggered_action_exception';
  END IF;
  FOR at IN 0 .. TG_NARGS - 1 LOOP
    IF at <> 1 AND NOT fields ? TG_ARGV[at] THEN
      RAISE EXCEPTION 'column \"%\" does not exist', TG_ARGV[at] USING ERRCODE = 'undefined_column';
    END IF;
    IF at > 1 THEN
      document := document || ' ' || coalesce(fields ->> TG_ARGV[at], '');
    END IF;
  END LOOP;
  RETURN jsonb_populate_record(
    NEW, jsonb_build_object(TG_ARGV[0], to_tsvector(({config})::regconfig, document)));
END";

/// `tsvector_update_trigger` and `tsvector_update_trigger_column`, whose configuration is in a column.
static TRIGGERS: LazyLock<[Arc<Function>; 2]> = LazyLock::new(|| {
    let trigger = |number, name: &str, config| {
        Arc::new(Function {
            header: Header::new(number, PG_CATALOG, name.to_owned()),
            returns: oid::TRIGGER,
            language: "plpgsql".to_owned(),
            body: UPDATE_VECTOR.replace("{config}", config),
            ..Function::default()
        })
    };
    [
        trigger(3752, "tsvector_update_trigger", "TG_ARGV[1]"),
        trigger(3753, "tsvector_update_trigger_column", "fields ->> TG_ARGV[1]"),
    ]
});

/// A built-in function that triggers may run.
pub fn trigger(oid: Oid) -> Option<Arc<Function>> {
    TRIGGERS.iter().find(|function| function.oid == oid).cloned()
}
