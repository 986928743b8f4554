//! JSON_EXISTS, JSON_VALUE and JSON_QUERY, which also compute the columns of JSON_TABLE.

use super::{Args, Context, coerce, malformed};
use crate::declare;
use crate::input::soft_error;
use crate::json::build::jsonb_of_pairs;
use crate::json::path::{Goal, Item, can_be_silent, find, parsed};
use crate::json::record::allowed;
use crate::native::optional_text;
use grammar::ast::{JsonBehaviorKind as Behavior, JsonQueryKind as Kind, JsonWrapper};
use std::ops::Range;
use std::sync::Arc;
use types::datetime::ZonedTime;
use types::datetime::template::Moment;
use types::jsonb::Node;
use types::jsonpath::JsonPath;
use types::{
    Datum, Jsonb, Record, RowType, Settings, SqlError, SqlResult, SqlState, SqlType, oid, sqlstate,
};

/// The clauses of a query function that have no expression.
#[derive(Clone, Copy, Debug)]
pub struct Options {
    pub kind: Kind,
    pub wrapper: JsonWrapper,
    pub omit_quotes: bool,
    /// ON EMPTY and ON ERROR.
    pub behaviors: [Behavior; 2],
    /// The caller computes a DEFAULT where it is needed. The result is then a record: whether ON EMPTY applies, whether
    /// ON ERROR applies, and the value.
    pub is_deferred: bool,
}

const ON_EMPTY: usize = 0;
const ON_ERROR: usize = 1;

impl Options {
    /// The names of [`Options::behaviors`].
    pub const CLAUSES: [&str; 2] = ["ON EMPTY", "ON ERROR"];

    pub fn encode(self) -> i64 {
        let [on_empty, on_error] = self.behaviors.map(|behavior| behavior as u8);
        let (kind, wrapper) = (self.kind as u8, self.wrapper as u8);
        i64::from_le_bytes([
            kind,
            wrapper,
            on_empty,
            on_error,
            self.omit_quotes.into(),
            self.is_deferred.into(),
            0,
            0,
        ])
    }

    fn decode(encoded: &Datum) -> Option<Options> {
        let Datum::Int8(encoded) = encoded else { return None };
        let [kind, wrapper, on_empty, on_error, omit_quotes, is_deferred, ..] =
            encoded.to_le_bytes().map(usize::from);
        Some(Options {
            kind: Kind::ALL.get(kind)?.1,
            wrapper: JsonWrapper::ALL.get(wrapper)?.1,
            omit_quotes: omit_quotes == 1,
            behaviors: [Behavior::ALL.get(on_empty)?.1, Behavior::ALL.get(on_error)?.1],
            is_deferred: is_deferred == 1,
        })
    }

    /// The value that a clause gives. A `default` is NULL, `jsonb`, `boolean`, or of the base type of `ty`.
    fn fallback(
        self,
        clause: usize,
        default: &Datum,
        ty: SqlType,
        settings: &Settings,
    ) -> SqlResult<Datum> {
        let behavior = self.behaviors[clause];
        let document = |value| coerce::document(value, self.omit_quotes, ty, settings);
        let value = match (behavior, default) {
            (Behavior::EmptyArray, _) => document(Node::EMPTY_ARRAY.into()),
            (Behavior::EmptyObject, _) => document(Node::EMPTY_OBJECT.into()),
            (Behavior::True, _) | (_, Datum::Bool(true)) => coerce::truth(true, ty, settings),
            (Behavior::False, _) | (_, Datum::Bool(false)) => coerce::truth(false, ty, settings),
            (_, Datum::Jsonb(value)) if types::base_oid(ty.oid) != oid::JSONB => {
                document(Jsonb::clone(value))
            }
            _ => allowed(default.clone(), ty, settings),
        };

        let Err(error) = value else { return value };
        let message = format!(
            "could not coerce {} expression ({behavior}) to the RETURNING type",
            Self::CLAUSES[clause]
        );
        let detail = error.message.clone();
        soft_error(Err(error))?;
        Err(SqlError::new(sqlstate::DATATYPE_MISMATCH, message).with_detail(detail))
    }
}

/// The values of PASSING.
pub(super) struct Variables {
    object: Jsonb,
    moments: Vec<(Arc<str>, Moment)>,
}

impl Variables {
    /// From these arguments: names, which differ, and values in turn.
    pub(super) fn read(
        args: Args<'_>,
        places: Range<usize>,
        context: Context<'_, '_>,
    ) -> SqlResult<Variables> {
        let (mut members, mut moments) = (Vec::new(), Vec::new());
        for at in places.step_by(2) {
            let Some([Datum::Text(name), value, ..]) = args.get(at..) else {
                return Err(malformed());
            };
            match moment_of(value, context.arg_type(at + 1, value)) {
                Some(moment) => moments.push((name.clone(), moment)),
                None => members.push(at),
            }
        }
        let object = jsonb_of_pairs(declare::Args::Row(args), members.into_iter(), context)?;
        Ok(Variables { object, moments })
    }

    pub(super) fn find<'a>(
        &'a self,
        path: &'a JsonPath,
        document: Node<'a>,
        goal: Goal,
        settings: &'a Settings,
    ) -> SqlResult<Vec<Item<'a>>> {
        let mut items = Vec::new();
        find(
            path,
            document,
            (self.object.root(), Some(&self.moments[..])),
            Some(settings),
            goal,
            &mut items,
        )?;
        Ok(items)
    }
}

fn moment_of(value: &Datum, ty: SqlType) -> Option<Moment> {
    Some(match (value, ty.oid) {
        (Datum::Date(day), oid::DATE) => Moment::Date(*day),
        (Datum::Time(micros), oid::TIME) => Moment::Time(*micros),
        (Datum::Bytea(bytes), oid::TIMETZ) => Moment::ZonedTime(ZonedTime::from_bytes(bytes)?),
        (Datum::Timestamp(micros), oid::TIMESTAMP) => Moment::Timestamp(*micros),
        (Datum::Timestamptz(utc), oid::TIMESTAMPTZ) => {
            Moment::ZonedTimestamp { utc: *utc, seconds_east: 0 }
        }
        _ => return None,
    })
}

/// A query function apart from its document and variables.
pub(super) struct PathQuery<'a> {
    path: Option<Arc<JsonPath>>,
    options: Options,
    column: Option<&'a str>,
    ty: SqlType,
    defaults: [&'a Datum; 2],
    settings: &'a Settings,
}

impl<'a> PathQuery<'a> {
    /// The path, the [`Options`], the name of the column, a NULL of the result's type, and the two defaults.
    pub(super) const ARGS: usize = 6;

    pub(super) fn read(args: Args<'a>, at: usize, context: Context<'_, 'a>) -> SqlResult<Self> {
        let Some([path, options, column, null, on_empty, on_error, ..]) = args.get(at..) else {
            return Err(malformed());
        };
        Ok(PathQuery {
            path: optional_text(path)?.map(parsed).transpose()?,
            options: Options::decode(options).ok_or_else(malformed)?,
            column: optional_text(column)?,
            ty: context.arg_type(at + 3, null),
            defaults: [on_empty, on_error],
            settings: context.settings,
        })
    }

    pub(super) fn evaluate(
        &self,
        document: Option<Node<'_>>,
        variables: &Variables,
    ) -> SqlResult<Datum> {
        let goal = if self.options.kind == Kind::Exists { Goal::Existence } else { Goal::Values };
        let search = self.path.as_deref().zip(document);
        let value = match search
            .map(|(path, document)| variables.find(path, document, goal, self.settings))
        {
            None => types::null_of(self.ty, self.settings),
            Some(Ok(items)) if items.is_empty() && goal == Goal::Values => return self.on_empty(),
            Some(Ok(items)) => self.value_of(items),
            // ON ERROR does not hide a variable that was not passed.
            Some(Err(error)) if !can_be_silent(&error) => return Err(error),
            Some(Err(error)) => Err(error),
        };

        match value {
            Ok(value) if self.options.is_deferred => Ok(self.outcome(None, value)),
            Err(error) if self.options.behaviors[ON_ERROR] != Behavior::Error => {
                soft_error(Err(error))?;
                self.apply(ON_ERROR)
            }
            value => value,
        }
    }

    fn value_of(&self, mut items: Vec<Item<'_>>) -> SqlResult<Datum> {
        let Self { ty, settings, options, .. } = *self;
        let (has_several, several) = (items.len() > 1, sqlstate::MORE_THAN_ONE_SQL_JSON_ITEM);

        let value = match (options.kind, options.wrapper, has_several) {
            (Kind::Exists, ..) => return coerce::truth(!items.is_empty(), ty, settings),
            (Kind::Value, _, true) => return Err(self.must_return(several, "scalar item")),
            (Kind::Value, ..) if items[0].node().is_some_and(Node::is_container) => {
                return Err(self.must_return(sqlstate::SQL_JSON_SCALAR_REQUIRED, "scalar item"));
            }
            (Kind::Value, ..) => return coerce::scalar(items.remove(0), ty, settings),
            (_, JsonWrapper::Without, true) => {
                let error = self.must_return(several, "item when no wrapper is requested");
                return Err(error.with_hint(
                    "Use the WITH WRAPPER clause to wrap SQL/JSON items into an array.",
                ));
            }
            (_, JsonWrapper::Without | JsonWrapper::Conditional, false) => {
                items.remove(0).into_json()?
            }
            _ => Item::array(&items)?,
        };
        coerce::document(value, options.omit_quotes, ty, settings)
    }

    fn must_return(&self, code: SqlState, what: &str) -> SqlError {
        let place = self.column.map_or_else(
            || format!("in {}", self.options.kind),
            |name| format!("for column \"{name}\""),
        );
        SqlError::new(code, format!("JSON path expression {place} must return single {what}"))
    }

    fn on_empty(&self) -> SqlResult<Datum> {
        if self.options.behaviors[ON_EMPTY] != Behavior::Error {
            return self.apply(ON_EMPTY);
        }
        let column = self.column.map(|name| format!(" of column \"{name}\"")).unwrap_or_default();
        Err(SqlError::new(
            sqlstate::NO_SQL_JSON_ITEM,
            format!("no SQL/JSON item found for specified path{column}"),
        ))
    }

    fn apply(&self, clause: usize) -> SqlResult<Datum> {
        match self.options.is_deferred {
            true => Ok(self.outcome(Some(clause), Datum::Null)),
            false => self.options.fallback(clause, self.defaults[clause], self.ty, self.settings),
        }
    }

    /// See [`Options::is_deferred`].
    fn outcome(&self, clause: Option<usize>, value: Datum) -> Datum {
        let row_type = Arc::new(RowType::unnamed([SqlType::BOOL, SqlType::BOOL, self.ty]));
        let applies = |own| Datum::Bool(clause == Some(own));
        Datum::Record(Arc::new(Record {
            row_type,
            values: vec![applies(ON_EMPTY), applies(ON_ERROR), value],
        }))
    }
}

/// The document, a [`PathQuery`] and the [`Variables`].
pub(super) fn query(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
    let query = PathQuery::read(args, 1, context)?;
    let variables = Variables::read(args, 1 + PathQuery::ARGS..args.len(), context)?;
    let document = if let Datum::Jsonb(document) = &args[0] { Some(document.root()) } else { None };
    query.evaluate(document, &variables)
}

/// A deferred clause: the [`Options`], whether it is ON ERROR, and its default.
pub(super) fn behavior(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
    let [options, Datum::Bool(is_error), default] = args else { return Err(malformed()) };
    let options = Options::decode(options).ok_or_else(malformed)?;
    options.fallback(usize::from(*is_error), default, context.return_type, context.settings)
}
