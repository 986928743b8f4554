//! What CREATE and ALTER FUNCTION say besides parameters, result and body.

use super::{Ddl, invalid};
use catalog::{Function, FunctionKind, FunctionVolatility, Parallel};
use grammar::utility::function::FunctionOption;
use sql::access::refused;
use sql::common::names::fold;
use types::{SqlError, SqlResult, oid, sqlstate};

impl Ddl<'_> {
    pub(super) fn set_options(
        &mut self,
        function: &mut Function,
        options: &[FunctionOption],
    ) -> SqlResult<()> {
        for option in options {
            if function.kind == FunctionKind::Procedure && !fits_procedure(option) {
                return Err(invalid("invalid attribute in procedure definition"));
            }
            self.set_function_option(function, option)?;
        }
        Ok(())
    }

    fn set_function_option(
        &mut self,
        function: &mut Function,
        option: &FunctionOption,
    ) -> SqlResult<()> {
        match option {
            // PostgreSQL may call a leakproof function with rows that a policy hides.
            FunctionOption::Leakproof(true) if !self.view().is_superuser => {
                return Err(refused("only superuser can define a leakproof function"));
            }
            FunctionOption::Language(name) => function.language = fold(name),
            FunctionOption::Volatility(kind) => function.volatility = volatility(*kind),
            FunctionOption::Strict(on) => function.is_strict = *on,
            FunctionOption::SecurityDefiner(on) => function.is_security_definer = *on,
            FunctionOption::Leakproof(on) => function.is_leakproof = *on,
            FunctionOption::Parallel(kind) => function.parallel = parallel(*kind),
            FunctionOption::Cost(cost) => function.cost = Some(positive(cost, "COST")?),
            FunctionOption::Rows(rows) => function.rows = Some(expected_rows(function, rows)?),
            // A function runs with these parameters, and its caller keeps its own.
            FunctionOption::Setting(change) => {
                self.change_settings(&mut function.settings, change, None)?;
            }
            FunctionOption::Support(name) => {
                self.function_of(name, &[oid::INTERNAL])?;
                let message = "functions with SUPPORT are not supported";
                return Err(SqlError::not_supported(message));
            }
            FunctionOption::Window => {
                let message = "functions with WINDOW are not supported";
                return Err(SqlError::not_supported(message));
            }
        }
        Ok(())
    }
}

/// ROWS is how many rows the planner expects.
fn expected_rows(function: &Function, rows: &str) -> SqlResult<String> {
    let rows = positive(rows, "ROWS")?;
    if !function.returns_set {
        return Err(SqlError::new(
            sqlstate::INVALID_PARAMETER_VALUE,
            "ROWS is not applicable when function does not return a set",
        ));
    }
    Ok(rows)
}

/// The other options say how a query may use a function. A procedure is only called.
fn fits_procedure(option: &FunctionOption) -> bool {
    matches!(
        option,
        FunctionOption::Language(_)
            | FunctionOption::SecurityDefiner(_)
            | FunctionOption::Setting(_)
    )
}

fn volatility(letter: char) -> FunctionVolatility {
    match letter {
        'i' => FunctionVolatility::Immutable,
        's' => FunctionVolatility::Stable,
        _ => FunctionVolatility::Volatile,
    }
}

fn parallel(letter: char) -> Parallel {
    match letter {
        's' => Parallel::Safe,
        'r' => Parallel::Restricted,
        _ => Parallel::Unsafe,
    }
}

/// What COST or ROWS says, as it is written.
fn positive(number: &str, option: &str) -> SqlResult<String> {
    match number.parse::<f64>().is_ok_and(|number| number > 0.0) {
        true => Ok(number.to_owned()),
        false => {
            let message = format!("{option} must be positive");
            Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message))
        }
    }
}
