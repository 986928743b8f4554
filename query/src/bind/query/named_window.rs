//! The windows of calls, and those that WINDOW gives a name.

use crate::bind::Binder;
use crate::bind::expr::place_at;
use crate::bind::scope::fold;
use grammar::node::partition_of;
use sqlparser::ast::{self, WindowType};
use types::{SqlError, SqlResult, sqlstate};

impl Binder<'_> {
    /// The window a call refers to, named windows filled in.
    pub(super) fn window_spec(&self, over: &WindowType) -> SqlResult<ast::WindowSpec> {
        let count = self.levels.last().map_or(0, |level| level.named_windows.len());
        match over {
            WindowType::NamedWindow(name) => self.named_window(name, count),
            WindowType::WindowSpec(spec) => self.on_base(spec, count, true),
        }
    }

    /// A window with what it takes over from the one that it names first, one of the first `count` of
    /// WINDOW.
    fn on_base(
        &self,
        spec: &ast::WindowSpec,
        count: usize,
        is_call: bool,
    ) -> SqlResult<ast::WindowSpec> {
        let Some(name) = &spec.window_name else { return Ok(spec.clone()) };
        // Errors point at the parenthesis in front of the name.
        let place = self.position_before(name.span, "(");
        let base = self.named_window(name, count).map_err(|mut error| {
            if error.position == self.at(name.span) {
                error.position = place;
            }
            error
        })?;
        let refuse = |message: String| {
            Err(place_at(SqlError::new(sqlstate::WINDOWING_ERROR, message), place))
        };

        // A window may add to the one that it names, but not replace parts of it.
        if !partition_of(spec).0.is_empty() {
            return refuse(format!("cannot override PARTITION BY clause of window \"{name}\""));
        }
        if !spec.order_by.is_empty() && !base.order_by.is_empty() {
            return refuse(format!("cannot override ORDER BY clause of window \"{name}\""));
        }

        // A window with a frame can only be used as it is: `OVER w`.
        if base.window_frame.is_some() {
            let message = format!("cannot copy window \"{name}\" because it has a frame clause");
            let is_bare = is_call && spec.order_by.is_empty() && spec.window_frame.is_none();
            return refuse(message).map_err(|error: SqlError| match is_bare {
                true => error.with_hint("Omit the parentheses in this OVER clause."),
                false => error,
            });
        }

        // The named window provides what is left.
        let mut spec = spec.clone();
        spec.partition_by.splice(0..0, base.partition_by);
        if spec.order_by.is_empty() {
            spec.order_by = base.order_by;
        }
        Ok(spec)
    }

    /// One of the first `count` windows of WINDOW.
    fn named_window(&self, name: &ast::Ident, count: usize) -> SqlResult<ast::WindowSpec> {
        let wanted = fold(name);
        let windows = self.levels.last().map_or(&[][..], |level| &level.named_windows);

        // A window can refer only to those in front of it.
        let at = windows[..count].iter().position(|window| fold(&window.0) == wanted);
        match at.map(|at| (at, &windows[at].1)) {
            Some((at, ast::NamedWindowExpr::WindowSpec(spec))) => self.on_base(spec, at, false),
            Some((at, ast::NamedWindowExpr::NamedWindow(other))) => self.named_window(other, at),
            None => Err(self.error_at(
                name.span,
                sqlstate::UNDEFINED_OBJECT,
                format!("window \"{wanted}\" does not exist"),
            )),
        }
    }

    /// Names of WINDOW are different.
    pub(super) fn check_named_windows(&self, select: &ast::Select) -> SqlResult<()> {
        for (at, window) in select.named_window.iter().enumerate() {
            let name = fold(&window.0);
            if select.named_window[..at].iter().any(|other| fold(&other.0) == name) {
                let message = format!("window \"{name}\" is already defined");
                return Err(self.error_at(window.0.span, sqlstate::WINDOWING_ERROR, message));
            }
        }
        Ok(())
    }
}
