//! The arguments of a call, and how they fit the parameters of a function: by position, by name,
//! VARIADIC, with defaults for those that are left out.

use super::call::CallName;
use crate::Binder;
use crate::errors::{qualified_name, unsupported_argument};
use crate::resolve::Signature;
use crate::scope::{Scope, fold};
use grammar::ast;
use plan::expr::Expr;
use types::{Oid, SqlResult, oid, sqlstate};

/// The arguments of a call.
#[derive(Clone, Debug, Default)]
pub(crate) struct Args {
    /// Their values: first those without a name, then the others.
    pub(crate) values: Vec<Expr>,
    /// The names of the last ones.
    pub(crate) names: Vec<String>,
    /// The last one is an array that stands for any number of them.
    pub(crate) variadic: bool,
}

/// The parameters of a function that a call may mean.
#[derive(Clone, Copy, Debug)]
pub(super) struct Parameters<'f> {
    /// Their types; of a variadic one that of a single value.
    pub(crate) types: &'f [Oid],
    /// The last one is variadic.
    pub(crate) variadic: bool,
    /// How many of the last ones have defaults.
    pub(crate) defaults: usize,
}

/// How the arguments of a call fit a function.
#[derive(Clone, Debug)]
pub(crate) struct Fit {
    /// The declared types, in the order of the call.
    pub(crate) signature: Signature,
    /// The parameter that each argument belongs to; those of a repeated one come last, in order.
    pub(crate) places: Vec<usize>,
}

impl From<Vec<Expr>> for Args {
    fn from(values: Vec<Expr>) -> Args {
        Args { values, ..Args::default() }
    }
}

impl Args {
    /// Types of the arguments, in the order of the call.
    pub(crate) fn types(&self) -> Vec<Oid> {
        self.values.iter().map(|value| value.ty.oid).collect()
    }

    /// How many have no name.
    pub(crate) fn positional(&self) -> usize {
        self.values.len() - self.names.len()
    }

    /// How the arguments fit a function; `None` when it does not take as many, or not these names.
    pub(super) fn fit<'n>(
        &self,
        parameters: Parameters<'_>,
        name: impl Fn(usize) -> &'n str,
    ) -> Option<Fit> {
        let (given, wanted) = (self.values.len(), parameters.types.len());
        if parameters.variadic && !self.variadic {
            // Names belong to whole parameters, and a whole one takes the word VARIADIC.
            if !self.names.is_empty() {
                return None;
            }
            if given >= wanted {
                return Some(repeated(parameters.types, given));
            }
        }
        if given > wanted {
            return None;
        }

        // Arguments without names belong to the first parameters, the others to those that they
        // name.
        let places = self.places(parameters.types.len(), name)?;

        // Only the last parameters may have defaults.
        let has_default = |at: usize| at + parameters.defaults >= wanted;
        if (0..wanted).any(|at| !places.contains(&at) && !has_default(at)) {
            return None;
        }

        // `VARIADIC array` takes the place of all values of the last parameter.
        let declared = |at: &usize| match parameters.types[*at] {
            ty if self.variadic && parameters.variadic && at + 1 == wanted => array_over(ty),
            ty => ty,
        };
        let args = places.iter().map(declared).collect();
        Some(Fit { signature: Signature { args, expanded: false }, places })
    }

    /// The place of each argument among `count` parameters.
    fn places<'n>(&self, count: usize, name: impl Fn(usize) -> &'n str) -> Option<Vec<usize>> {
        let mut places: Vec<usize> = (0..self.positional()).collect();
        for wanted in &self.names {
            let place = (0..count).find(|at| name(*at) == wanted)?;
            if places.contains(&place) {
                return None;
            }
            places.push(place);
        }
        Some(places)
    }

    /// The call as error messages show it: `f(integer, days => integer)`.
    pub(crate) fn shown(&self, name: &CallName) -> String {
        let named = self.names.iter().map(|name| format!("{name} => "));
        let prefixes = std::iter::repeat_n(String::new(), self.positional()).chain(named);
        let types = self.values.iter().map(|value| value.ty.name());
        let args: Vec<String> =
            prefixes.zip(types).map(|(prefix, ty)| format!("{prefix}{ty}")).collect();
        format!("{}({})", qualified_name(name.schema.as_deref(), &name.name), args.join(", "))
    }
}

/// The last parameter repeats.
fn repeated(types: &[Oid], given: usize) -> Fit {
    let mut args = types.to_vec();
    args.resize(given, types.last().copied().unwrap_or(oid::ANY));
    Fit { signature: Signature { args, expanded: true }, places: (0..given).collect() }
}

/// The type of an array that stands for arguments of this type.
fn array_over(ty: Oid) -> Oid {
    match ty {
        oid::ANY | oid::ANYELEMENT => oid::ANYARRAY,
        oid::ANYCOMPATIBLE => oid::ANYCOMPATIBLEARRAY,
        ty => types::array_of(ty).unwrap_or(oid::ANYARRAY),
    }
}

impl Binder<'_> {
    /// Binds the arguments of a call.
    pub(crate) fn arguments(
        &mut self,
        call: &ast::Function,
        name: &CallName,
        scope: &Scope<'_>,
    ) -> SqlResult<Args> {
        if call.star {
            return Err(unsupported_argument("*"));
        }

        let mut args = Args::default();
        for arg in &call.args {
            if let Some(ident) = &arg.name {
                self.add_name(&mut args, ident)?;
            } else if !args.names.is_empty() {
                // For example `f(a => 1, 2)`.
                let message = "positional argument cannot follow named argument";
                return Err(self.error_at(name.span, sqlstate::SYNTAX_ERROR, message));
            }
            args.variadic |= arg.variadic;
            args.values.push(self.expr(&arg.value, scope)?);
        }
        Ok(args)
    }

    /// Adds the name of an argument, which may come only once.
    fn add_name(&self, args: &mut Args, ident: &ast::Ident) -> SqlResult<()> {
        let ident_name = fold(ident);

        // For example `f(a => 1, a => 2)`.
        if args.names.contains(&ident_name) {
            let message = format!("argument name \"{ident_name}\" used more than once");
            return Err(self.error_at(ident.span, sqlstate::SYNTAX_ERROR, message));
        }
        args.names.push(ident_name);
        Ok(())
    }
}
