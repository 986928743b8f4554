//! Methods of single values: `.size()`, `.datetime()`, `.keyvalue()`.

use super::{Item, Search, moment, problem};
use types::datetime::template::Moment;
use types::jsonb::View;
use types::jsonpath::Method;
use types::{Jsonb, Numeric, SqlError, SqlResult, SqlState, numeric, sqlstate};

/// Ids of parts of different documents do not overlap.
const IDS_PER_DOCUMENT: i64 = 10_000_000_000;

pub(super) fn misfit(code: SqlState, method: &str, wanted: &str) -> SqlError {
    problem(code, format!("jsonpath item method .{method}() can only be applied to {wanted}"))
}

impl<'a> Search<'a> {
    pub(super) fn method(&self, method: Method, item: &Item<'a>) -> SqlResult<Jsonb> {
        let misfit = |code, wanted: &str| Err(misfit(code, method.name(), wanted));

        match (method, item.json()) {
            (Method::Type, _) => Ok(Jsonb::string(item.type_name())),
            (Method::Size, Some(View::Array(elements))) => {
                Ok(Jsonb::number(&Numeric::from(elements.len() as i64)))
            }
            // In a lax path a value that is no array counts as an array of one.
            (Method::Size, _) if !self.is_strict => Ok(Jsonb::number(&Numeric::from(1i64))),
            (Method::Size, _) => misfit(sqlstate::SQL_JSON_ARRAY_NOT_FOUND, "an array"),
            (Method::Abs, Some(View::Number(number))) => Ok(Jsonb::number(&number.abs())),
            (Method::Floor, Some(View::Number(number))) => {
                Ok(Jsonb::number(&numeric::floor(&number)?))
            }
            (Method::Ceiling, Some(View::Number(number))) => {
                Ok(Jsonb::number(&numeric::ceil(&number)?))
            }
            (Method::Double, _) => double(item.json()),
            (Method::KeyValue, _) => misfit(sqlstate::SQL_JSON_OBJECT_NOT_FOUND, "an object"),
            (Method::Abs | Method::Floor | Method::Ceiling, _) => {
                misfit(sqlstate::NON_NUMERIC_SQL_JSON_ITEM, "a numeric value")
            }
        }
    }

    pub(super) fn date_time(&self, item: &Item<'a>, template: Option<&str>) -> SqlResult<Moment> {
        let Some(View::String(text)) = item.json() else {
            let code = sqlstate::INVALID_ARGUMENT_FOR_SQL_JSON_DATETIME_FUNCTION;
            return Err(misfit(code, "datetime", "a string"));
        };
        moment::read(text, template, self.moments.is_some())
    }

    /// `.keyvalue()`: the members as objects. All members of one object have the same id.
    pub(super) fn key_values(&self, item: &Item<'a>, out: &mut Vec<Item<'a>>) -> SqlResult<()> {
        let Some(View::Object(members)) = item.json() else {
            return Err(misfit(sqlstate::SQL_JSON_OBJECT_NOT_FOUND, "keyvalue", "an object"));
        };
        let id = self.id(item);

        // With the key as a value, a path can filter by it: `$.keyvalue() ? (@.key == "a")`.
        for (key, value) in members {
            types::memory::check()?;
            out.push(Item::Made(Jsonb::build(|out| {
                out.object(|out| {
                    out.key("id").and_then(|()| out.number(&id.into()))?;
                    out.key("key").and_then(|()| out.string(key))?;
                    out.key("value").and_then(|()| out.node(value))
                })
            })?));
        }
        Ok(())
    }

    /// The number of the document that has an object, and its place there.
    fn id(&self, item: &Item<'a>) -> i64 {
        // An object of the document is known by its place, so it has the same id each time.
        if let Item::Part(part) = item {
            for (number, document) in [self.document, self.variables].into_iter().enumerate() {
                if let Some(position) = document.position_of(*part) {
                    return number as i64 * IDS_PER_DOCUMENT + position as i64;
                }
            }
        }
        let number = self.objects_made.get();
        self.objects_made.set(number + 1);
        number * IDS_PER_DOCUMENT
    }
}

fn no_double(kind: &str) -> SqlError {
    problem(
        sqlstate::NON_NUMERIC_SQL_JSON_ITEM,
        format!(
            "{kind} argument of jsonpath item method .double() is not a valid representation of a \
             double precision number"
        ),
    )
}

fn double(value: Option<View<'_>>) -> SqlResult<Jsonb> {
    match value {
        Some(View::Number(number)) => {
            // The number keeps its digits. Only its range is checked.
            let is_in_range = numeric::to_f64(&number).is_some_and(f64::is_finite);
            if is_in_range { Ok(Jsonb::number(&number)) } else { Err(no_double("numeric")) }
        }
        Some(View::String(text)) => {
            // `NaN` and `Infinity` are doubles, but no numbers of JSON.
            let number = text.trim().parse::<f64>().ok().filter(|number| number.is_finite());
            let number = number.ok_or_else(|| no_double("string"))?;
            Ok(Jsonb::number(&numeric::from_f64(number)?))
        }
        _ => {
            let wanted = "a string or numeric value";
            Err(misfit(sqlstate::NON_NUMERIC_SQL_JSON_ITEM, Method::Double.name(), wanted))
        }
    }
}
