//! Values of undecided type, literals and parameters: the place where one stands gives it its type.

use crate::Binder;
use crate::coerce::is_polymorphic;
use crate::collations::is_collatable;
use crate::make::{cast_expr, function_call};
use functions::COLLATED;
use plan::expr::{Callee, Expr, ExprKind};
use types::cast::{self, CastContext};
use types::{Datum, Oid, Settings, SqlError, SqlResult, SqlType, is_reg, oid, sqlstate};

impl Binder<'_> {
    pub(crate) fn coerce_unknown(
        &mut self,
        expr: Expr,
        to: SqlType,
        context: CastContext,
    ) -> SqlResult<Expr> {
        // Whether a value is one of the domain's is asked when it is needed.
        if types::domain_of(to.oid).is_some() && matches!(expr.kind, ExprKind::Const(_)) {
            let value = self.coerce_unknown(expr, types::base_type(to), context)?;
            return self.cast_to(value, to, context);
        }
        match expr.kind {
            ExprKind::Const(Datum::Null) => Ok(Expr::null(to)),
            ExprKind::Const(Datum::Text(text)) if !is_polymorphic(to.oid) => {
                self.literal(&text, to, context).map_err(|e| self.place_literal(e, &text))
            }
            ExprKind::Param(index) if !is_polymorphic(to.oid) && to.oid != oid::UNKNOWN => {
                self.coerce_param(index, to, context)
            }
            // COLLATE stays around the value if its type has a collation.
            ExprKind::Call(Callee::Function(function), mut args)
                if std::ptr::eq(function, &COLLATED) =>
            {
                let value = self.coerce_unknown(args.remove(0), to, context)?;
                let ty = value.ty;
                if ty.oid != oid::UNKNOWN && !is_collatable(ty) {
                    return Ok(value);
                }
                args.insert(0, value);
                Ok(function_call(&COLLATED, args, ty))
            }
            ExprKind::Column(id, _) if let Some((arg, collation)) = self.collate_parts(id) => {
                let value = self.coerce_unknown(arg, to, context)?;
                if value.ty.oid != oid::UNKNOWN && !is_collatable(value.ty) {
                    return Ok(value);
                }
                Ok(self.recorded_collate(value, collation))
            }
            // Casts of columns of undecided type (a subquery's 'literal') go through text.
            _ if to.oid == oid::UNKNOWN || is_polymorphic(to.oid) => Ok(expr),
            kind => Ok(cast_expr(Expr::new(kind, SqlType::TEXT), to, true)),
        }
    }

    /// A parameter whose type the statement decides.
    fn coerce_param(&mut self, index: usize, to: SqlType, context: CastContext) -> SqlResult<Expr> {
        // The first use of a parameter decides its type for all others.
        let decided = self.decide_param(index, to);
        let param = Expr::new(ExprKind::Param(index), decided);

        // Parameters have neither length nor precision: `$1::varchar(3)` needs a cast.
        if decided.oid == to.oid && to.typmod < 0 {
            return Ok(param);
        }
        if decided.oid == to.oid {
            return self.cast_to(param, to, context);
        }

        self.try_coerce(param, to, context)?.ok_or_else(|| inconsistent(index, decided, to))
    }

    fn literal(&mut self, text: &str, to: SqlType, context: CastContext) -> SqlResult<Expr> {
        if is_reg(to.oid) {
            let value = self.reg_literal(to.oid, text)?;

            // A kept text has to mean the same relation when that gets another name.
            match (to.oid, &value) {
                (oid::REGCLASS, Datum::Oid(relation)) => self.note_relation(text, *relation),
                (oid::REGCONFIG | oid::REGDICTIONARY, Datum::Oid(object)) => {
                    self.note_search_object(text, *object)
                }
                (_, Datum::Oid(object)) if *object > types::BUILT_IN_MAX => {
                    self.note_object(text, *object, to)
                }
                _ => {}
            }
            return Ok(Expr::constant(value, to));
        }

        // The place of the literal decides its type later.
        if to.oid == oid::UNKNOWN {
            return Ok(crate::unknown_text(text));
        }

        if let Some(element) = types::element_of(to.oid).filter(|element| is_reg(*element)) {
            return self.reg_array(text, element, to);
        }

        let base = SqlType::new(to.oid);
        // Intervals read their fields from the modifier; all others apply it afterwards.
        let parsed_as = if to.oid == oid::INTERVAL { to } else { base };

        // Amounts in what the catalog keeps are those of the locale `C`.
        let mut settings = std::borrow::Cow::Borrowed(self.context.settings);
        let is_stored = self.view_depth > 0 || self.bindings.is_some();
        if is_stored && settings.lc_monetary != Default::default() {
            settings.to_mut().lc_monetary = Default::default();
        }
        if (is_stored || self.is_stored) && settings.xml_is_document {
            settings.to_mut().xml_is_document = false;
        }
        if !settings.array_nulls && self.reads_definition() {
            settings.to_mut().array_nulls = true;
        }

        // Domains within an array or a row were checked when the text was stored.
        let is_checked = self.bindings.is_some() || self.is_recording();
        if is_checked && types::has_part(to.oid, &|part| types::domain_of(part).is_some()) {
            settings.to_mut().reads_stored_value = true;
        }

        // Their conditions may read tables, so a cached plan must not keep the answer.
        if !is_checked
            && !is_stored
            && !self.is_kept()
            && !self.checks_immutability
            && types::has_part(to.oid, &crate::domain::calls_functions)
        {
            return Ok(cast_expr(
                Expr::constant(Datum::Text(text.into()), SqlType::TEXT),
                to,
                true,
            ));
        }

        let input = self.reshaped_literal(text, to.oid, false)?;
        let value = match types::text::parse(parsed_as, &input, &settings) {
            // What the catalog keeps may call a label of an enum by a former name.
            Err(_) if self.is_stored || is_stored => {
                let kept = Settings { reads_former_labels: true, ..settings.into_owned() };
                types::text::parse(parsed_as, &input, &kept)?
            }
            value => value?,
        };
        self.note_value(text, &value, parsed_as);

        // A text in `ROW(…)` is read again when the row is cast to a composite type.
        if self.notes.is_some()
            && let (Datum::Text(own), Some(span)) = (&value, self.literal_span(text))
        {
            self.literals.insert(own.as_ptr() as usize, span);
            self.notes.iter_mut().for_each(|notes| notes.texts.push(value.clone()));
        }
        if depends_on_time(text, to.oid) {
            self.context.catalog.note_time_constant();
        }
        let constant = Expr::constant(value, base);

        if to.typmod < 0 || to.oid == oid::INTERVAL {
            return Ok(Expr { ty: to, ..constant });
        }
        let explicit = context == CastContext::Explicit;
        Ok(self.fitted(constant, to, explicit))
    }

    /// A literal with the length or precision of its type.
    fn fitted(&self, constant: Expr, to: SqlType, explicit: bool) -> Expr {
        let base = constant.ty;
        // The printer shows the cast as it was written.
        if self.is_recording() {
            return cast_expr(constant, to, explicit);
        }
        let ExprKind::Const(value) = constant.kind else { return constant };
        // A literal that does not fit must fail when it is evaluated, not before.
        let settings = self.context.settings;
        match cast::cast(value.clone(), base, to, explicit, settings) {
            Ok(value) => Expr::constant(value, to),
            Err(_) => cast_expr(Expr::constant(value, base), to, explicit),
        }
    }

    /// An output column of undecided type is text.
    pub fn decided(&mut self, expr: Expr) -> SqlResult<Expr> {
        if expr.ty.oid == oid::UNKNOWN { self.implicit(expr, SqlType::TEXT) } else { Ok(expr) }
    }

    /// The same where any type will do: a parameter is left for others to decide, and is an error
    /// when nothing does.
    pub fn decided_unless_param(&mut self, expr: Expr) -> SqlResult<Expr> {
        if matches!(expr.kind, ExprKind::Param(_)) { Ok(expr) } else { self.decided(expr) }
    }

    /// Converts an expression where it stands, without being asked to.
    pub(crate) fn convert_in_place(&mut self, expr: &mut Expr, to: SqlType) -> SqlResult<()> {
        let given = std::mem::replace(expr, Expr::null(to));
        *expr = self.implicit(given, to)?;
        Ok(())
    }
}

/// True if the input of a type may read the clock for this text: `'today'`, `'[now,)'`.
fn depends_on_time(text: &str, ty: Oid) -> bool {
    const WORDS: [&str; 4] = ["now", "today", "tomorrow", "yesterday"];

    match types::base_oid(ty) {
        // It takes the offset that its zone has today.
        oid::TIMETZ => true,
        oid::DATE | oid::TIME | oid::TIMESTAMP | oid::TIMESTAMPTZ => {
            let mut words = text.split(|c: char| !c.is_ascii_alphabetic());
            words.any(|word| WORDS.iter().any(|own| word.eq_ignore_ascii_case(own)))
        }
        ty => {
            let part = types::element_of(ty)
                .or_else(|| types::subtype_of(ty))
                .or_else(|| types::range_of(ty));
            let row = types::fields_of(ty);
            let fields = row.iter().flat_map(|row| &row.fields);
            fields.map(|field| field.ty.oid).chain(part).any(|part| depends_on_time(text, part))
        }
    }
}

/// The error for a parameter whose uses ask for types that do not go together.
fn inconsistent(index: usize, first: SqlType, second: SqlType) -> SqlError {
    let message = format!("inconsistent types deduced for parameter ${}", index + 1);
    let detail = format!("{} versus {}", first.name(), second.name());
    SqlError::new(sqlstate::AMBIGUOUS_PARAMETER, message).with_detail(detail)
}
