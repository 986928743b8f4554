//! What WITH (…) says about a view.

use super::messages::{invalid_option_value, unknown_parameter};
use catalog::{CheckOption, View};
use grammar::ast::StorageParameter;
use sql::common::names::simple;
use types::{Settings, SqlResult, SqlType};

/// Options that are true or false: whether conditions from outside may see rows that the view leaves out,
/// and whether its tables are read as the role that runs the statement.
const FLAGS: [&str; 2] = ["security_barrier", "security_invoker"];

/// Sets options of a view.
pub(super) fn set(view: &mut View, options: &[StorageParameter]) -> SqlResult<()> {
    for option in options {
        let (name, value) = (simple(&option.name), option.text().to_ascii_lowercase());
        if name == "check_option" {
            view.check_option = Some(check_option(&value)?);
            continue;
        }
        if !FLAGS.contains(&name.as_str()) {
            return Err(unknown_parameter(&name));
        }

        // All forms of a Boolean are accepted: `on`, `yes`, `1`.
        let parsed = types::text::parse(SqlType::BOOL, &value, &Settings::default());
        if parsed.is_err() {
            return Err(invalid_option_value("boolean", &name, &value));
        }

        // An option that is set again replaces the older one.
        take(view, &name);
        view.options.push(format!("{name}={value}"));
    }
    Ok(())
}

/// Takes options of a view back.
pub(super) fn reset(view: &mut View, options: &[StorageParameter]) -> SqlResult<()> {
    for name in options.iter().map(|option| simple(&option.name)) {
        match name.as_str() {
            "check_option" => view.check_option = None,
            name => take(view, name),
        }
    }
    Ok(())
}

fn take(view: &mut View, name: &str) {
    view.options.retain(|option| option.split('=').next() != Some(name));
}

fn check_option(value: &str) -> SqlResult<CheckOption> {
    match value {
        "local" => Ok(CheckOption::Local),
        "cascaded" => Ok(CheckOption::Cascaded),
        other => Err(invalid_option_value("enum", "check_option", other)
            .with_detail("Valid values are \"local\" and \"cascaded\".")),
    }
}
