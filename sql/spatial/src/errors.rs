//! Errors and limits that all parts share.

use types::{SqlError, SqlResult, memory, sqlstate};

/// The most vertices that a function makes of its own.
pub(crate) const VERTICES_MAX: usize = 10_000_000;

/// PostGIS reports most bad input with the code of internal errors, and clients catch that code.
pub(crate) fn failed(message: impl Into<String>) -> SqlError {
    SqlError::new(sqlstate::INTERNAL_ERROR, message)
}

pub(crate) fn invalid(message: impl Into<String>) -> SqlError {
    SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message)
}

pub(crate) fn too_large(message: impl Into<String>) -> SqlError {
    SqlError::new(sqlstate::PROGRAM_LIMIT_EXCEEDED, message)
}

pub(crate) fn too_deep() -> SqlError {
    too_large(format!("collections are nested more than {} deep", crate::model::DEPTH_MAX))
}

pub(crate) fn not_linear() -> SqlError {
    SqlError::not_supported("curves, triangles and surfaces are not supported")
}

/// Asks for the room of a result before it is made.
pub(crate) fn charge(vertices: f64) -> SqlResult<()> {
    if vertices.is_nan() || vertices > VERTICES_MAX as f64 {
        return Err(too_large(format!("result would have more than {VERTICES_MAX} vertices")));
    }
    Ok(memory::need(vertices as usize * 100)?)
}

/// Lets a long loop notice a cancel, a timeout and a lack of memory.
#[derive(Default)]
pub(crate) struct Pulse(usize);

/// The first item that passes a test, which may be a search itself.
pub(crate) fn find<T: Copy>(items: &[T], test: impl Fn(T) -> bool) -> SqlResult<Option<T>> {
    let mut pulse = Pulse::default();
    for item in items {
        if test(*item) {
            return Ok(Some(*item));
        }
        pulse.beat(256)?;
    }
    Ok(None)
}

/// All such items.
pub(crate) fn filter<T: Copy>(items: &[T], test: impl Fn(T) -> bool) -> SqlResult<Vec<T>> {
    let mut pulse = Pulse::default();
    let passing = items.iter().map(|item| pulse.beat(256).map(|()| test(*item).then_some(*item)));
    passing.filter_map(Result::transpose).collect()
}

impl Pulse {
    pub(crate) fn beat(&mut self, steps: usize) -> SqlResult<()> {
        self.0 += steps;
        if self.0 < 4096 {
            return Ok(());
        }
        self.0 = 0;
        functions::waiter_interrupted().map_or(Ok(()), Err)
    }
}
