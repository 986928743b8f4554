//! Algorithms in the plane.

pub(crate) mod areas;
pub(crate) mod buffer;
pub(crate) mod distance;
pub(crate) mod edges;
pub(crate) mod edit;
mod faces;
pub(crate) mod hull;
pub(crate) mod linear;
pub(crate) mod measure;
pub(crate) mod noding;
pub(crate) mod overlay;
pub(crate) mod relate;
pub(crate) mod repair;
pub(crate) mod simplify;
pub(crate) mod stored;
pub(crate) mod tile;
pub(crate) mod validity;
