//! Tests of the meta group: oracle, RangeMap, placement, and golden scripts of everything else.

mod colocation;
mod golden;
mod oracle;
mod placement;
mod range_map;
mod support;
