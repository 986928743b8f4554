//! Type names. Those of other dialects, which the catalog may hold, become PostgreSQL's here.

use crate::ast::{
    ArrayBound, DataType, Ident, IntervalField, IntervalFields, TypeKeyword, TypeModifier, TypeName,
};
use crate::expr::precedence::keyword_of;
use crate::lookahead::Lookahead;
use crate::parser::Parser;
use crate::phrases::Phrases;
use crate::words::{Parsed, Words};
use sqlparser::keywords::Keyword;
use sqlparser::tokenizer::Token;

/// In the order of the variants.
pub(crate) const INTERVAL_FIELDS: [(&str, IntervalField); 6] = [
    ("YEAR", IntervalField::Year),
    ("MONTH", IntervalField::Month),
    ("DAY", IntervalField::Day),
    ("HOUR", IntervalField::Hour),
    ("MINUTE", IntervalField::Minute),
    ("SECOND", IntervalField::Second),
];

impl Parser<'_> {
    pub(crate) fn parse_data_type(&mut self) -> Parsed<DataType> {
        // `ARRAY<int>` is `int[]`.
        let mut open = 0;
        while self.is_ahead(0, "array") {
            if !self.takes_old_spellings() {
                return self.unexpected();
            }
            self.advance_token();
            self.expect_token(&Token::Lt)?;
            open += 1;
        }

        let mut ty = element_type(self)?;
        array_bounds(self, &mut ty.array_bounds)?;
        while open > 0 {
            open -= match self.ahead(0) {
                Token::Gt => 1,
                Token::ShiftRight if open > 1 => 2,
                _ => return self.unexpected(),
            };
            self.advance_token();
            array_bounds(self, &mut ty.array_bounds)?;
            ty.array_bounds = vec![ArrayBound::Brackets(None)];
        }
        Ok(ty)
    }
}

fn array_bounds(parser: &mut Parser<'_>, bounds: &mut Vec<ArrayBound>) -> Parsed<()> {
    let size = |parser: &mut Parser<'_>| {
        let size = parser.maybe_parse(Parser::parse_literal_uint)?;
        parser.expect_token(&Token::RBracket).map(|_| size)
    };

    while parser.consume_token(&Token::LBracket) {
        bounds.push(ArrayBound::Brackets(size(parser)?));
    }
    if parser.take("array") {
        let has_size = parser.consume_token(&Token::LBracket);
        bounds.push(ArrayBound::Keyword(if has_size { size(parser)? } else { None }));
    }
    Ok(())
}

fn element_type(parser: &mut Parser<'_>) -> Parsed<DataType> {
    use TypeKeyword as K;
    let start = parser.index();

    // There is one character set.
    if parser.is_any_ahead(1, &["char", "character"]) {
        parser.take("national");
    }
    let is_old = parser.takes_old_spellings();
    let (modifiers, keyword) = match keyword_of(&parser.next_token().token) {
        Keyword::SMALLINT => (Vec::new(), K::SmallInt),
        Keyword::INT => (Vec::new(), K::Int),
        Keyword::INTEGER => (Vec::new(), K::Integer),
        Keyword::BIGINT => (Vec::new(), K::BigInt),
        Keyword::BOOLEAN => (Vec::new(), K::Boolean),
        Keyword::REAL => (Vec::new(), K::Real),
        Keyword::FLOAT => (float_precision(parser)?, K::Float),
        Keyword::DOUBLE if parser.take("precision") => (Vec::new(), K::DoublePrecision),
        Keyword::NUMERIC => (precision_and_scale(parser)?, K::Numeric),
        Keyword::DECIMAL => (precision_and_scale(parser)?, K::Decimal),
        Keyword::DEC => (precision_and_scale(parser)?, K::Dec),

        Keyword::BIT if parser.take("varying") => (precision(parser)?, K::BitVarying),
        Keyword::BIT => (precision(parser)?, K::Bit),
        Keyword::CHAR | Keyword::NCHAR if parser.take("varying") => {
            (length(parser)?, K::CharVarying)
        }
        Keyword::CHAR | Keyword::NCHAR => (length(parser)?, K::Char),
        Keyword::CHARACTER if parser.take("varying") => (length(parser)?, K::CharacterVarying),
        Keyword::CHARACTER => (length(parser)?, K::Character),
        Keyword::VARCHAR => (length(parser)?, K::Varchar),

        Keyword::TIME => (precision(parser)?, K::Time(time_zone(parser))),
        Keyword::TIMESTAMP => (precision(parser)?, K::Timestamp(time_zone(parser))),
        Keyword::INTERVAL => return interval(parser),

        Keyword::FLOAT32 if is_old => (Vec::new(), K::Real),
        Keyword::FLOAT64 if is_old => (Vec::new(), K::DoublePrecision),
        Keyword::DOUBLE if is_old => {
            float_precision(parser).map(|_| (Vec::new(), K::DoublePrecision))?
        }
        Keyword::NVARCHAR if is_old => (length(parser)?, K::Varchar),
        _ => {
            parser.rewind(start);
            return named(parser);
        }
    };
    Ok(DataType { modifiers, ..DataType::new(TypeName::Keyword(keyword)) })
}

fn named(parser: &mut Parser<'_>) -> Parsed<DataType> {
    let keyword = keyword_of(parser.ahead(0));
    let mut first = parser.label()?;

    // Without quotes, a user's type of such a name would be read back from the catalog as the old spelling.
    if matches!(keyword, Keyword::FLOAT32 | Keyword::FLOAT64 | Keyword::DOUBLE | Keyword::NVARCHAR)
    {
        first = Ident::with_quote_and_span('"', first.span, first.folded());
    }

    let name = TypeName::Named(parser.rest_of_name(first)?);
    let modifiers = modifiers(parser, |parser| match parser.ahead(0) {
        Token::RParen if parser.takes_old_spellings() => Ok(Vec::new()),
        _ => parser.list(modifier),
    })?;
    Ok(DataType { modifiers, ..DataType::new(name) })
}

fn modifier(parser: &mut Parser<'_>) -> Parsed<TypeModifier> {
    match parser.ahead(0) {
        Token::Word(_) => parser.label().map(TypeModifier::Identifier),
        Token::SingleQuotedString(_) => parser.string().map(TypeModifier::String),
        _ => {
            let sign = parser.take_minus();
            parser.digits_behind(sign).map(TypeModifier::Number)
        }
    }
}

/// The fields and the precision of an interval. In the old spelling `DAY(3) TO SECOND(1)` the last precision counts.
pub(crate) fn interval(parser: &mut Parser<'_>) -> Parsed<DataType> {
    let mut fields =
        parser.take_one(&INTERVAL_FIELDS).map(|first| IntervalFields { first, last: first });
    let mut digits = interval_precision(parser, fields)?;

    if let Some(fields) = &mut fields
        && fields.first < IntervalField::Second
        && parser.take("to")
    {
        fields.last = parser.need_one(&INTERVAL_FIELDS[fields.first as usize + 1..])?;
        digits = interval_precision(parser, Some(*fields))?.or(digits);
    }
    Ok(DataType { modifiers: Vec::from_iter(digits), ..DataType::new(TypeName::Interval(fields)) })
}

/// Only seconds have a precision.
fn interval_precision(
    parser: &mut Parser<'_>,
    fields: Option<IntervalFields>,
) -> Parsed<Option<TypeModifier>> {
    Ok(if parser.takes_old_spellings() {
        parser.optional_list(unsigned)?.pop()
    } else if fields.is_none_or(|fields| fields.last == IntervalField::Second) {
        precision(parser)?.pop()
    } else {
        None
    })
}

fn time_zone(parser: &mut Parser<'_>) -> Option<bool> {
    parser.take_one(&[("with time zone", true), ("without time zone", false)])
}

type Modifiers = Parsed<Vec<TypeModifier>>;

/// What stands in the parentheses, if there are any.
fn modifiers(parser: &mut Parser<'_>, read: fn(&mut Parser<'_>) -> Modifiers) -> Modifiers {
    if *parser.ahead(0) == Token::LParen { parser.parenthesized(read) } else { Ok(Vec::new()) }
}

fn unsigned(parser: &mut Parser<'_>) -> Parsed<TypeModifier> {
    Ok(TypeModifier::Number(parser.parse_literal_uint()?.to_string()))
}

fn precision(parser: &mut Parser<'_>) -> Modifiers {
    modifiers(parser, |parser| Ok(vec![unsigned(parser)?]))
}

fn precision_and_scale(parser: &mut Parser<'_>) -> Modifiers {
    modifiers(parser, |parser| {
        let mut both = vec![unsigned(parser)?];
        if parser.consume_token(&Token::Comma) {
            let (sign, scale) = (parser.take_sign(), parser.parse_literal_uint()?);
            both.push(TypeModifier::Number(format!("{sign}{scale}")));
        }
        Ok(both)
    })
}

fn float_precision(parser: &mut Parser<'_>) -> Modifiers {
    if !parser.takes_old_spellings() {
        return precision(parser);
    }
    let mut given = precision_and_scale(parser)?;
    if given.len() > 1 {
        given.clear();
    }
    Ok(given)
}

fn length(parser: &mut Parser<'_>) -> Modifiers {
    if !parser.takes_old_spellings() {
        return precision(parser);
    }
    modifiers(parser, |parser| {
        if parser.take("max") {
            return Ok(Vec::new());
        }
        let length = unsigned(parser)?;
        parser.take_any(&["characters", "octets"]);
        Ok(vec![length])
    })
}
