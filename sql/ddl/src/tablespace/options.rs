//! The parameters of a tablespace.

use base::regions::is_region_name;
use catalog::Tablespace;
use grammar::ast::StorageParameter;
use sql::common::names::parts;
use types::{SqlError, SqlResult, sqlstate};

/// PostgreSQL's own, which only its speed depends on, each with its largest value.
const KEPT: &[(&str, f64)] = &[
    ("seq_page_cost", f64::MAX),
    ("random_page_cost", f64::MAX),
    ("effective_io_concurrency", 1000.0),
    ("maintenance_io_concurrency", 1000.0),
];

const REGIONS_MAX: usize = 64;

fn invalid(message: String) -> SqlError {
    SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message)
}

pub(super) fn set(tablespace: &mut Tablespace, given: &[StorageParameter]) -> SqlResult<()> {
    let names: Vec<String> = given.iter().map(|own| parts(&own.name).join(".")).collect();
    for (at, (name, value)) in
        names.iter().zip(given.iter().map(StorageParameter::text)).enumerate()
    {
        if names[..at].contains(name) {
            return Err(invalid(format!("parameter \"{name}\" specified more than once")));
        }

        match name.as_str() {
            "regions" if value.trim().is_empty() => {
                return Err(invalid("parameter \"regions\" must name a region".into()));
            }
            "regions" => tablespace.regions = regions(name, value)?,
            "read_regions" => tablespace.read_regions = regions(name, value)?,
            _ => {
                check_kept(name, value)?;
                forget(tablespace, name);
                tablespace.options.push(format!("{name}={value}"));
            }
        }
    }
    check(tablespace)
}

pub(super) fn reset(tablespace: &mut Tablespace, given: &[StorageParameter]) -> SqlResult<()> {
    for name in given.iter().map(|own| parts(&own.name).join(".")) {
        match name.as_str() {
            "regions" => tablespace.regions.clear(),
            "read_regions" => tablespace.read_regions.clear(),
            name => forget(tablespace, name),
        }
    }
    check(tablespace)
}

fn forget(tablespace: &mut Tablespace, name: &str) {
    tablespace.options.retain(|own| own.split_once('=').is_none_or(|(own, _)| own != name));
}

fn check(tablespace: &Tablespace) -> SqlResult<()> {
    match tablespace.regions.is_empty() && !tablespace.read_regions.is_empty() {
        true => Err(invalid("parameter \"read_regions\" requires \"regions\"".into())),
        false => Ok(()),
    }
}

fn check_kept(name: &str, value: &str) -> SqlResult<()> {
    let Some((_, most)) = KEPT.iter().find(|(own, _)| *own == name) else {
        return Err(invalid(format!("unrecognized parameter \"{name}\"")));
    };
    let kind = if name.ends_with("cost") { "floating point" } else { "integer" };
    match value.trim().parse::<f64>() {
        Ok(number) if (0.0..=*most).contains(&number) => Ok(()),
        Ok(_) => Err(invalid(format!("value {value} out of bounds for option \"{name}\""))),
        Err(_) => Err(invalid(format!("invalid value for {kind} option \"{name}\": {value}"))),
    }
}

fn regions(name: &str, list: &str) -> SqlResult<Vec<String>> {
    let mut regions: Vec<String> = Vec::new();
    for region in list.split(',').map(str::trim).filter(|_| !list.trim().is_empty()) {
        let detail = if !is_region_name(region) {
            format!("\"{region}\" is not the name of a region.")
        } else if regions.iter().any(|own| own == region) {
            format!("Region \"{region}\" is named twice.")
        } else if regions.len() == REGIONS_MAX {
            format!("At most {REGIONS_MAX} regions can be named.")
        } else {
            regions.push(region.to_owned());
            continue;
        };
        return Err(invalid(format!("invalid value for parameter \"{name}\"")).with_detail(detail));
    }
    Ok(regions)
}
