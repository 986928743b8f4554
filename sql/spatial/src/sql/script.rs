//! The script of the extension: the types, a wrapper for each declared function, and then the rest, which is written by hand.

use super::registry::{Code, SIGNATURES, Signature};
use std::collections::BTreeSet;
use std::fmt::Write;
use std::sync::LazyLock;

/// A literal would fit `geometry` and `geography` alike, so these have a twin for `text`, which means `geometry`.
#[rustfmt::skip]
const OF_TEXT: &[&str] = &[
    "st_astext.g", "st_asewkt.g", "st_asgeojson.gii", "st_assvg.gii", "st_asgml.gii", "st_askml.git", "st_area.g", "st_length.g",
    "st_centroid.g", "st_distance.gg", "st_intersects.gg", "st_covers.gg", "st_coveredby.gg", "st_dwithin.ggf",
    "st_buffer.gft", "st_buffer.gfi", "st_intersection.ggf",
];

const PURE: &str = "IMMUTABLE PARALLEL SAFE LANGUAGE sql";

fn wrapper(out: &mut String, own: &Signature, name: &str) {
    let numbers: Vec<String> = (1..=own.types.len()).map(|at| format!("${at}")).collect();
    let (parameters, result, native) = (own.parameters, own.result, &own.native);
    let strict = if own.is_strict { "STRICT" } else { "" };
    let _ = writeln!(
        out,
        r#"CREATE FUNCTION {name}({parameters}) RETURNS {result} {strict} {PURE} AS 'SELECT pg_catalog."{native}"({})';"#,
        numbers.join(", ")
    );
}

/// It has the parameters that have no default, and another twin has all of `ST_Buffer`.
fn twins_for_text(out: &mut String, own: &Signature) {
    let required = own.parameters.split(", ").take_while(|own| !own.contains(" = ")).count();
    let most = if own.names[0] == "st_buffer" { own.types.len() } else { required };
    for types in (required..=most).map(|count| &own.types[..count]) {
        let cast = |(ty, at): (&&str, i32)| {
            format!("${at}{}", if *ty == "geometry" { "::@extschema@.geometry" } else { "" })
        };
        let arguments = Vec::from_iter(types.iter().zip(1..).map(cast)).join(", ");
        let (name, result, types) =
            (own.names[0], own.result, types.join(", ").replace("geometry", "text"));
        let _ = writeln!(
            out,
            "CREATE FUNCTION {name}({types}) RETURNS {result} STRICT {PURE} AS $$SELECT @extschema@.{name}({arguments})$$;"
        );
    }
}

/// The binder finds the native code by the initial state. The catalog wants support functions all the same, which refuse to run.
fn aggregate(out: &mut String, own: &Signature, name: &str, made: &mut BTreeSet<String>) {
    let (parameters, result, native) = (own.parameters, own.result, &own.native);
    let refusal = r#"pg_catalog."postgis.refuse.t"($1)"#;
    for support in [
        format!(
            "postgis_aggregate_step(text, {parameters}) RETURNS text {PURE} AS 'SELECT {refusal}'"
        ),
        format!(
            "postgis_aggregate_{result}(text) RETURNS {result} {PURE} AS 'SELECT NULLIF({refusal}, $1)::{}'",
            qualified(result)
        ),
    ] {
        if made.insert(support.clone()) {
            let _ = writeln!(out, "CREATE FUNCTION {support};");
        }
    }

    let _ = writeln!(
        out,
        "CREATE AGGREGATE {name}({parameters}) (SFUNC = postgis_aggregate_step, STYPE = text, \
         FINALFUNC = postgis_aggregate_{result}, INITCOND = '{native}', PARALLEL = SAFE);"
    );
}

fn qualified(ty: &str) -> String {
    format!("{}.{ty}", if ty == "bytea" { "pg_catalog" } else { "@extschema@" })
}

pub(super) static SCRIPT: LazyLock<String> = LazyLock::new(|| {
    let (mut out, mut made) = (String::new(), BTreeSet::new());
    for name in ["geometry", "geography", "box2d", "box3d", "spheroid"] {
        let _ = writeln!(out, "CREATE TYPE {name};");
    }
    for own in SIGNATURES.iter() {
        for name in own.names.iter().filter(|name| !name.starts_with('.')) {
            match own.code {
                Code::Aggregate(..) => aggregate(&mut out, own, name, &mut made),
                _ => wrapper(&mut out, own, name),
            }
        }
    }

    out.push_str(include_str!("types.sql"));
    let has_twins = |own: &&Signature| {
        OF_TEXT.iter().any(|name| own.native.strip_prefix(super::PREFIX) == Some(name))
    };
    SIGNATURES.iter().filter(has_twins).for_each(|own| twins_for_text(&mut out, own));
    out + include_str!("functions.sql") + include_str!("catalog.sql")
});
