//! Statements of functions in SQL: `RETURN …` and `BEGIN ATOMIC … END`.

use super::tree::{Action, Body, DeparseInfo};
use super::{Printer, Style};

/// A statement of a body. `is_return`: its query stands for RETURN. `is_whole`: it is the body itself, which
/// stands in one line.
pub(crate) fn body_statement(
    action: &Action,
    (is_return, is_whole): (bool, bool),
    written: &DeparseInfo,
    style: &Style<'_>,
) -> String {
    let mut printer = Printer::new(written, style);
    printer.is_flat = is_whole;
    printer.indent = usize::from(!is_whole);

    match action {
        Action::Query(query) if is_return => {
            // `RETURN value` is kept as a query, of which only the value is printed.
            if let Body::Select(select) = &query.body
                && let Some((_, value)) = select.outputs.first()
            {
                printer.out.push_str(if is_whole { "RETURN " } else { " RETURN " });
                printer.expr(value, true);
            }
        }
        Action::Query(query) => printer.query(query, None, false),
        action => printer.action(action),
    }
    printer.out
}

impl Printer<'_> {
    /// A parameter by its name, if it has one. Next to columns the name of the function stands in front.
    pub(super) fn parameter(&mut self, at: usize) {
        let name = self.written.parameters.get(at).filter(|name| !name.is_empty());
        let Some(name) = name.map(|name| self.quoted(name)) else {
            return self.out.push_str(&format!("${}", at + 1));
        };
        if self.used.iter().any(|level| !level.is_empty()) {
            let function = self.quoted(&self.written.function);
            self.out.push_str(&format!("{function}."));
        }
        self.out.push_str(&name);
    }
}
