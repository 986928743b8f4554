//! The extension `postgis`: `geometry` and `geography`, their formats, algorithms and coordinate systems
//! (docs/postgis.md). The engine reaches it through [`types::extension::spatial`] and [`functions::Library`].

mod errors;
mod format;
mod model;
mod planar;
mod prepared;
mod rect;
mod sphere;
mod sql;
mod systems;

/// Makes the types and functions known to this process.
pub fn install() {
    types::extension::spatial::install(&sql::Postgis);
    functions::install_library(&sql::Postgis);
}
