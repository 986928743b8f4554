//! Assignments that change an array where it is: `a := a || x`, `a[i] := x`.
//!
//! As an expression each makes a copy, and a loop of them would take quadratic time. So their plans compute
//! only the operands, and the change is made to the variable. That is done only if nothing else holds the
//! array and the change cannot fail: other variables and the handlers of exceptions see no difference. All
//! other cases, errors among them, are left to the functions of the expression.

use super::context::in_prepared;
use super::formula::Formula;
use super::machine::Machine;
use super::program::{Prepared, VariableUse};
use crate::common::values::needs_no_cast;
use crate::prepare::planning::CachedPlan;
use grammar::plpgsql::Place;
use plan::eval::{Env, eval_scalar};
use plan::expr::{Callee, Expr, ExprKind};
use plan::physical::Op;
use smallvec::SmallVec;
use std::iter::repeat_n;
use std::sync::Arc;
use types::array::{check_bound, check_size};
use types::{Array, ArrayDimension, Datum, RowType, Settings, SqlResult, SqlType, oid};

/// Most calls around the variable, as in `a || x || y`.
const CALLS_MAX: usize = 16;

/// What an assignment does to the array of its target.
pub(crate) struct ArrayChange {
    target: VariableUse,
    /// From the innermost call on. Several ones all add to the end.
    calls: Vec<Call>,
    /// The new value. Its first parameter is the old one, and the operands follow.
    whole: Expr,
}

/// A function that makes an array out of another one.
#[derive(Clone, Copy, PartialEq)]
enum Call {
    Append,
    Concatenate,
    Prepend,
    SetElement,
    SetSlice,
}

// Plans that give the operands of a change.

impl ArrayChange {
    /// Makes a new plan give a row of operands, if its value is a change of the array in `place`.
    pub(super) fn split_off(
        planned: &mut CachedPlan,
        variables: &[VariableUse],
        place: &Place,
    ) -> Option<ArrayChange> {
        let field = match place {
            Place::Variable(_) => None,
            Place::Field(_, name) => Some(name),
        };
        let is_target =
            |used: &VariableUse| used.variable == place.variable() && used.field.as_ref() == field;
        let parameter = variables.iter().position(is_target)?;
        let target = variables[parameter].clone();

        // The conditions of a domain are about the whole array.
        if planned.command != plan::Command::Select || types::domain_of(target.ty.oid).is_some() {
            return None;
        }
        let root = &mut Arc::get_mut(&mut Arc::get_mut(&mut planned.statement)?.plan)?.root;
        let Op::Project { exprs, .. } = &mut root.op else { return None };
        let [value] = exprs.as_mut_slice() else { return None };

        let mut split =
            Split { parameter, ty: target.ty.oid, calls: Vec::new(), operands: Vec::new() };
        let whole = split.expr(value, CALLS_MAX)?;
        let Split { calls, operands, .. } = split;
        if calls.is_empty() || (calls.len() > 1 && !calls.iter().all(|call| call.adds_to_end())) {
            return None;
        }

        let row_type = Arc::new(RowType::unnamed(operands.iter().map(|operand| operand.ty)));
        *value = Expr::new(ExprKind::Row(row_type, operands), SqlType::RECORD);
        root.types = vec![SqlType::RECORD];
        Some(ArrayChange { target, calls, whole })
    }
}

/// Takes an expression apart.
struct Split {
    /// The parameter that is the array, and its type.
    parameter: usize,
    ty: types::Oid,
    calls: Vec<Call>,
    operands: Vec<Expr>,
}

impl Split {
    /// The expression with parameters for the array and the operands; `None` if it is no change of the array.
    fn expr(&mut self, expr: &Expr, depth: usize) -> Option<Expr> {
        let depth = depth.checked_sub(1).filter(|_| expr.ty.oid == self.ty)?;
        match &expr.kind {
            ExprKind::Param(at) if *at == self.parameter => {
                Some(Expr::new(ExprKind::Param(0), expr.ty))
            }
            ExprKind::Cast { arg, .. } if needs_no_cast(arg.ty, expr.ty) => self.expr(arg, depth),
            // `coalesce(a, '{}')` is `a` whenever there is an array to change.
            ExprKind::Coalesce(args)
                if let [first, other] = args.as_slice()
                    && matches!(other.kind, ExprKind::Const(_)) =>
            {
                let args = vec![self.expr(first, depth)?, other.clone()];
                Some(Expr::new(ExprKind::Coalesce(args), expr.ty))
            }
            ExprKind::Call(callee, args) => {
                let call = Call::of(callee)?;
                let array_at = usize::from(call == Call::Prepend);
                let array = self.expr(args.get(array_at)?, depth)?;
                self.calls.push(call);

                let others = args.iter().enumerate().filter(|(at, _)| *at != array_at);
                let mut args: Vec<Expr> = others.map(|(_, arg)| self.operand(arg)).collect();
                args.insert(array_at, array);
                Some(Expr::new(ExprKind::Call(*callee, args), expr.ty))
            }
            _ => None,
        }
    }

    fn operand(&mut self, operand: &Expr) -> Expr {
        self.operands.push(operand.clone());
        Expr::new(ExprKind::Param(self.operands.len()), operand.ty)
    }
}

impl Call {
    fn of(callee: &Callee) -> Option<Call> {
        use oid::{ANYCOMPATIBLE as ELEMENT, ANYCOMPATIBLEARRAY as ARRAY};

        Some(match callee {
            Callee::Function(function) => match function.name {
                "array_append" => Call::Append,
                "array_cat" => Call::Concatenate,
                "array_prepend" => Call::Prepend,
                name if name == functions::ARRAY_ASSIGN.name => Call::SetElement,
                name if name == functions::ARRAY_ASSIGN_SLICE.name => Call::SetSlice,
                _ => return None,
            },
            Callee::Operator(operator) => match (operator.symbol, operator.left, operator.right) {
                ("||", ARRAY, ELEMENT) => Call::Append,
                ("||", ARRAY, ARRAY) => Call::Concatenate,
                ("||", ELEMENT, ARRAY) => Call::Prepend,
                _ => return None,
            },
        })
    }

    fn adds_to_end(self) -> bool {
        matches!(self, Call::Append | Call::Concatenate)
    }
}

// The change itself.

impl Machine<'_, '_> {
    /// Goes on with the value that a plan has given for an assignment. True if the target was changed in place. Otherwise
    /// `value` is what is still to be assigned.
    pub(super) fn change_array(
        &mut self,
        prepared: &Prepared,
        value: &mut Datum,
    ) -> SqlResult<bool> {
        // A query without rows gives NULL in place of the operands.
        let (Some(change), Datum::Record(operands)) = (&prepared.array_change, &*value) else {
            return Ok(false);
        };
        let whole =
            self.change(change, &operands.values).map_err(|error| in_prepared(error, prepared))?;
        let Some(whole) = whole else { return Ok(true) };
        *value = whole;
        Ok(false)
    }

    /// The same with the operands that a formula computes. Answers what is still to be assigned.
    pub(super) fn change_by_formula(
        &mut self,
        formula: &Formula,
        change: &ArrayChange,
    ) -> SqlResult<Option<Datum>> {
        let mut operands = SmallVec::new();
        formula.add_operands(&self.frame.values, &self.caller, &mut operands)?;
        formula.release(self.frame);
        self.change(change, &operands)
    }

    fn change(&mut self, change: &ArrayChange, operands: &[Datum]) -> SqlResult<Option<Datum>> {
        let settings = self.caller.settings;
        if let Some(array) = self.frame.unshared_array(&change.target)
            && change.apply(array, operands, settings).is_some()
        {
            return Ok(None);
        }

        let old = self.frame.parameter(&change.target).unwrap_or(Datum::Null);
        let params: Vec<Datum> = [old].into_iter().chain(operands.iter().cloned()).collect();
        let env =
            Env { params: &params, functions: self.caller.functions(), ..Env::bare(settings) };
        eval_scalar(&change.whole, &env).map(Some)
    }
}

impl ArrayChange {
    /// Changes the array, or answers `None` and leaves it as it was.
    fn apply(&self, array: &mut Array, operands: &[Datum], settings: &Settings) -> Option<()> {
        // The first elements decide the dimensions. Huge values are copied where a cancel is heard.
        if array.dimensions.is_empty() || operands.iter().any(functions::is_huge) {
            return None;
        }
        let element = array.element_oid;
        let fitted = |value: &Datum| self.fitted(value, element, settings);

        match (self.calls.as_slice(), operands) {
            ([Call::SetElement], [value, subscripts @ ..]) => {
                let value = fitted(value)?;
                let place = place_of(array, subscripts)?;
                array.values[place] = value;
            }
            ([Call::SetSlice], [Datum::Array(new), Datum::Int4(first), Datum::Int4(last)]) => {
                let last_at = usize::try_from(last.checked_sub(*first)?).ok()?;
                let new: Vec<Datum> =
                    new.values.get(..=last_at)?.iter().map(fitted).collect::<Option<_>>()?;
                let place = reach(array, *first, *last)?;
                array.values[place..=place + last_at].clone_from_slice(&new);
            }
            ([Call::Prepend], [value]) if array.dimensions.len() == 1 => {
                let value = fitted(value)?;
                array.dimensions[0] = longer(array, 1, 1)?;
                array.values.insert(0, value);
            }
            (calls, _) => {
                let (mut added, mut rows) = (SmallVec::<Datum, 4>::new(), 0usize);
                for (call, operand) in calls.iter().zip(operands) {
                    let (values, more) = addition(array, *call, operand)?;
                    values
                        .iter()
                        .try_for_each(|value| fitted(value).map(|value| added.push(value)))?;
                    rows += more;
                }
                array.dimensions[0] = longer(array, rows, added.len())?;
                array.values.extend(added);
            }
        }
        Some(())
    }

    /// A new element within the limit of the variable, as in `varchar(3)[]`.
    fn fitted(&self, value: &Datum, element: types::Oid, settings: &Settings) -> Option<Datum> {
        if needs_no_cast(self.whole.ty, self.target.ty) {
            return Some(value.clone());
        }
        let to = SqlType::with_typmod(element, self.target.ty.typmod);
        types::cast::cast(value.clone(), SqlType::new(element), to, false, settings).ok()
    }
}

/// The values that a call adds to the end of an array, and how many places of its first dimension they are.
fn addition<'v>(array: &Array, call: Call, operand: &'v Datum) -> Option<(&'v [Datum], usize)> {
    let row = &array.dimensions[1..];
    match (call, operand) {
        (Call::Append, value) if row.is_empty() => Some((std::slice::from_ref(value), 1)),
        (Call::Concatenate, Datum::Null) => Some((&[], 0)),
        (Call::Concatenate, Datum::Array(more)) => match more.dimensions.as_slice() {
            [] => Some((&[], 0)),
            [first, rest @ ..] if rest == row => Some((&more.values, first.length as usize)),
            all => (all == row).then_some((&more.values, 1)),
        },
        _ => None,
    }
}

/// The first dimension of an array with more places in it, which hold so many more values.
fn longer(array: &Array, places: usize, values: usize) -> Option<ArrayDimension> {
    check_size(array.values.len() + values).ok()?;
    let first = array.dimensions[0];
    let length = first.length.checked_add(i32::try_from(places).ok()?)?;
    check_bound(ArrayDimension { length, ..first }).ok()
}

/// The place of an element among the values. An array of one dimension grows up to it.
fn place_of(array: &mut Array, subscripts: &[Datum]) -> Option<usize> {
    if let [Datum::Int4(at)] = subscripts {
        return reach(array, *at, *at);
    }
    if subscripts.len() != array.dimensions.len() {
        return None;
    }

    // The values are in one list, row after row.
    array.dimensions.iter().zip(subscripts).try_fold(0, |place, (dimension, subscript)| {
        let Datum::Int4(at) = subscript else { return None };
        let within = at.checked_sub(dimension.lower_bound)?;
        let is_inside = (0..dimension.length).contains(&within);
        is_inside.then(|| place * dimension.length as usize + within as usize)
    })
}

/// Fills an array of one dimension up with NULLs until it has these subscripts; the place of the first.
fn reach(array: &mut Array, first: i32, last: i32) -> Option<usize> {
    let [ArrayDimension { length, lower_bound }] = array.dimensions[..] else { return None };
    let beyond = |distance: i64| usize::try_from(distance).unwrap_or(0);
    let before = beyond(i64::from(lower_bound) - i64::from(first));
    let behind = beyond(i64::from(last) - i64::from(lower_bound) - i64::from(length) + 1);
    let lower_bound = lower_bound.min(first);

    // For an array that more than doubles, a copy is the smaller part of the work.
    let added = Some(before + behind).filter(|added| *added <= array.values.len())?;
    if added > 0 {
        check_size(array.values.len() + added).ok()?;
        let length = length.checked_add(i32::try_from(added).ok()?)?;
        array.dimensions[0] = check_bound(ArrayDimension { length, lower_bound }).ok()?;
        array.values.splice(0..0, repeat_n(Datum::Null, before));
        array.values.extend(repeat_n(Datum::Null, behind));
    }
    Some(first.abs_diff(lower_bound) as usize)
}
