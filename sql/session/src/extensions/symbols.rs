//! The symbols of the extensions' libraries, as `LANGUAGE c` names them.

use super::{Available, available_named};

/// Library, symbol and function, where the last two differ: `probin`, `prosrc` and `proname` of PostgreSQL 15.
const RENAMED: &str = include_str!("symbols.txt");

/// The extension of a library such as `$libdir/unaccent`, and the names of those of its functions that a symbol may stand for.
pub fn functions_of_symbol<'a>(
    file: &str,
    symbol: &'a str,
) -> Option<(&'static Available, Vec<&'a str>)> {
    let library = file.strip_prefix("$libdir/").unwrap_or(file);
    let library = library.strip_suffix(".so").unwrap_or(library);
    let extension = available_named(if library == "_int" { "intarray" } else { library });

    // The functions of the others rely on the objects of their extension.
    let extension = extension.filter(|found| found.is_relocatable)?;
    let prefix = format!("{library} {symbol} ");
    let names: Vec<&str> = RENAMED.lines().filter_map(|line| line.strip_prefix(&prefix)).collect();
    Some((extension, names.into_iter().chain([symbol]).collect()))
}
