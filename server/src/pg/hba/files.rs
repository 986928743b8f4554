//! Reads a file of rules, with those that it includes.

use super::parse;
use super::rule::Rule;
use std::io;
use std::path::{Path, PathBuf};

/// As in PostgreSQL. It also ends a file that includes itself.
const DEPTH_MAX: usize = 10;

/// `depth`: through how many others the file is included.
pub(super) fn rules(path: &Path, has_tls: bool, depth: usize) -> Result<Vec<Rule>, String> {
    let name = path.display();
    if depth > DEPTH_MAX {
        return Err(format!("cannot read {name}: maximum nesting depth exceeded"));
    }
    let text = std::fs::read(path).map_err(|error| format!("cannot read {name}: {error}"))?;

    let include = |directive: &str, named: &str| -> Result<Vec<Rule>, String> {
        let named = path.parent().unwrap_or(path).join(named);
        let files = included(directive, &named)
            .map_err(|error| format!("cannot read {}: {error}", named.display()))?;
        let all: Result<Vec<_>, _> =
            files.iter().map(|file| rules(file, has_tls, depth + 1)).collect();
        Ok(all?.into_iter().flatten().collect())
    };

    // Comments may be in any encoding.
    let found = parse::rules(&String::from_utf8_lossy(&text), has_tls, &include);
    let mut found = found.map_err(|(line, reason)| format!("{name}, line {line}: {reason}"))?;
    for rule in &mut found {
        rule.file.get_or_insert_with(|| name.to_string());
    }
    Ok(found)
}

/// The files that a directive means, in their order.
fn included(directive: &str, path: &Path) -> io::Result<Vec<PathBuf>> {
    if directive != "include_dir" {
        let is_read = directive == "include" || path.try_exists()?;
        return Ok(is_read.then(|| path.to_owned()).into_iter().collect());
    }

    let mut files: Vec<PathBuf> =
        std::fs::read_dir(path)?.map(|entry| Ok(entry?.path())).collect::<io::Result<_>>()?;
    files.retain(|file| {
        let name = file.file_name().unwrap_or_default().to_string_lossy();
        name.ends_with(".conf") && !name.starts_with('.') && !file.is_dir()
    });
    files.sort();
    Ok(files)
}
