//! Checks of the sources, manifests and manual.

mod compose;
mod configuration;
mod edges;
mod release;
mod tidy;
mod tiers;
