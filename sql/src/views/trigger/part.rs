//! Parts of a trigger that have a column of their own in the views.

use super::Found;
use crate::session::quote;
use crate::session::stored::with_style;
use crate::session::view::SessionView;
use binder::BindContext;
use catalog::{Function, TriggerTiming};
use functions::postgres::proc_by_oid;

impl Found {
    /// The numbers of the columns of UPDATE OF.
    pub(in crate::views) fn numbers(&self) -> Vec<i16> {
        let columns = self.trigger.columns.iter().filter_map(|id| self.table.column(*id));
        columns.map(|column| column.attnum).collect()
    }

    /// `tgtype`: a bit for each part of the definition.
    pub(in crate::views) fn bits(&self) -> i16 {
        let trigger = &self.trigger;
        let parts = [
            trigger.is_for_rows,
            trigger.timing == TriggerTiming::Before,
            trigger.on_insert,
            trigger.on_delete,
            trigger.on_update,
            trigger.on_truncate,
            trigger.timing == TriggerTiming::InsteadOf,
        ];
        parts.iter().enumerate().map(|(at, part)| i16::from(*part) << at).sum()
    }

    /// When it runs, as SQL says it.
    pub(in crate::views) fn timing_words(&self) -> &'static str {
        match self.trigger.timing {
            TriggerTiming::Before => "BEFORE",
            TriggerTiming::After => "AFTER",
            TriggerTiming::InsteadOf => "INSTEAD OF",
        }
    }

    /// WHEN, as PostgreSQL prints it.
    pub(in crate::views) fn condition(
        &self,
        view: &SessionView,
        is_pretty: bool,
    ) -> Option<String> {
        let stored = self.trigger.condition.as_ref()?;
        let settings = types::Settings::default();
        let context = BindContext::new(stored, view, &settings);
        let shown = with_style(view, is_pretty, 0, |style| {
            binder::print_trigger_condition(&self.table, &context, style)
        });

        // A condition that cannot be read any more is shown as it is stored.
        Some(shown.unwrap_or_else(|_| stored.clone()))
    }

    /// `EXECUTE FUNCTION f('a')`
    pub(in crate::views) fn action(&self, view: &SessionView, has_schema: bool) -> String {
        let name = match view.catalog.function(self.trigger.function) {
            Some(function) => function_name(view, function, has_schema),
            // The trigger functions of PostgreSQL itself are not in the catalog.
            None => proc_by_oid(self.trigger.function).map_or("", |proc| proc.name).to_owned(),
        };

        // The arguments are texts, whatever the function makes of them.
        let arguments = self.trigger.arguments.iter();
        let arguments: Vec<String> = arguments.map(|argument| quote::literal(argument)).collect();
        format!("EXECUTE FUNCTION {name}({})", arguments.join(", "))
    }
}

/// The name of a function, with its schema where that is asked for or the search path leaves it out.
fn function_name(view: &SessionView, function: &Function, has_schema: bool) -> String {
    let name = quote::identifier(&function.name);
    let is_hidden = has_schema || !view.path.contains(&function.schema);
    match view.catalog.schema(function.schema).filter(|_| is_hidden) {
        Some(schema) => format!("{}.{name}", quote::identifier(&schema.name)),
        None => name,
    }
}
