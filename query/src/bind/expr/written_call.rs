//! Calls as they were written, for those who print them: without the defaults of parameters, with names and with
//! VARIADIC. A printed call means the same when it is read again.

use super::arguments::{Args, Fit};
use super::called::Called;
use super::host_call::gathered;
use crate::bind::Binder;
use crate::bind::make_expr::function_call;
use crate::plan::expr::{Callee, Expr, ExprKind};
use crate::print::tree::Form;
use functions::{LABELLED, quote_identifier};
use types::{Datum, SqlType, oid};

/// Functions that are printed with words, for which the printer needs all arguments.
const IN_WORDS: [&str; 2] = ["normalize", "is_normalized"];

/// What the arguments of a call look like.
pub(crate) struct WrittenArgs {
    /// The parameter of each argument, and the name that was written.
    places: Vec<(usize, Option<String>)>,
    /// The parameter that takes an array for any number of values.
    array: Option<usize>,
    /// Its values are not in an array yet.
    is_loose: bool,
}

impl WrittenArgs {
    pub(super) fn of(function: &Called, fit: &Fit, args: &Args) -> WrittenArgs {
        let positional = args.positional();
        let name =
            |at: usize| at.checked_sub(positional).and_then(|at| args.names.get(at).cloned());
        let places = fit.places.iter().enumerate().map(|(at, place)| (*place, name(at)));

        // PostgreSQL prints `f(VARIADIC ARRAY[1, 2])` for `f(1, 2)`, which may mean another function one day. Only
        // VARIADIC "any" takes its values one by one.
        let is_repeated = fit.signature.expanded && function.types().last() != Some(&oid::ANY);
        let takes_array = args.variadic || is_repeated;
        let is_gathered = matches!(function, Called::Host(host) if host.code.is_some());
        WrittenArgs {
            places: places.collect(),
            array: takes_array.then(|| function.types().len().saturating_sub(1)),
            is_loose: is_repeated && !is_gathered,
        }
    }

    /// The arguments to print, of all that the call has.
    fn shown(&self, args: Vec<Expr>) -> Vec<Expr> {
        let args = match self.array.filter(|_| self.is_loose) {
            Some(first) => gathered(args, first),
            None => args,
        };

        // Further values of a repeated parameter are in its array.
        let given = self.places.iter().filter_map(|(place, name)| {
            let variadic = if self.array == Some(*place) { "VARIADIC " } else { "" };
            let name = name.as_ref().map(|name| format!("{} => ", quote_identifier(name)));
            let label = format!("{variadic}{}", name.unwrap_or_default());
            Some(labelled(label, args.get(*place)?.clone()))
        });
        given.collect()
    }
}

/// An argument with words in front of it.
fn labelled(label: String, value: Expr) -> Expr {
    if label.is_empty() {
        return value;
    }
    let ty = value.ty;
    let label = Expr::constant(Datum::Text(label.into()), SqlType::TEXT);
    function_call(&LABELLED, vec![label, value], ty)
}

impl Binder<'_> {
    /// A call that is recorded, with the arguments to print.
    pub(super) fn with_written_args(&mut self, mut call: Expr, written: &WrittenArgs) -> Expr {
        match &mut call.kind {
            ExprKind::Call(Callee::Function(function), _) if IN_WORDS.contains(&function.name) => {}
            ExprKind::Call(Callee::Function(_), args) | ExprKind::Host(_, args) => {
                *args = written.shown(std::mem::take(args));
            }
            // The call of a function that returns a set is one of the level.
            ExprKind::Column(column, _) => {
                let sets = self.levels.last().map_or(&[][..], |level| &level.sets[..]);
                let set = sets.iter().find(|(known, ..)| *known == *column).cloned();
                if let Some((column, function, args)) = set {
                    self.record_form(column, || Form::Set(function, written.shown(args)));
                }
            }
            _ => {}
        }
        call
    }
}
