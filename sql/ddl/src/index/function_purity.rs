//! Whether the value of a user-defined function follows from its arguments. IMMUTABLE is often declared falsely.
//!
//! The tests read the tokens of a body, since PL/pgSQL is bound only as it runs. They refuse what they do not know.

use catalog::{
    Cast, CatalogSnapshot, DependencyKind, Function, FunctionVolatility, Header, NameKind, Oid,
    Operator,
};
use functions::Volatility;
use grammar::Token;
use types::oid;

/// Their answers follow the version that a session reports.
const VERSIONED: [&str; 5] = ["age", "numeric_power", "pow", "power", "quote_ident"];
const VERSIONED_TEXTS: [&str; 3] = ["datetime(", "qtr", "quarter"];

/// Words that read the session, run other code, or have effects.
const IMPURE: &str = "call collate delete diagnostics do double execute explain fetch info information_schema insert \
    localtime localtimestamp merge notice session_user sharddb show system_user table update user warning zone";

/// Words that a parenthesis may follow although they name no function.
const SYNTAX: &str = "all and any array as between by case coalesce distinct else elsif exists filter for from greatest \
    if in join lateral least like not nullif on or over return select then trim cast values varying when where while";

/// Stable only because they print values of any type.
const PRINTERS: &str = "|| array_to_json array_to_string concat concat_ws format json_build_array json_build_object \
    jsonb_build_array jsonb_build_object quote_literal quote_nullable to_json to_jsonb";

fn is_among(list: &str, word: &str) -> bool {
    list.split(' ').any(|own| own == word)
}

pub(super) fn is_of_extension(object: &Header) -> bool {
    object.dependencies.iter().any(|needed| needed.kind == DependencyKind::Extension)
}

/// True for a type whose input and output follow neither a setting nor the catalog.
pub(super) fn is_plain(ty: Oid) -> bool {
    use oid::*;
    #[rustfmt::skip]
    const PLAIN: [Oid; 29] = [
        BOOL, INT2, INT4, INT8, NUMERIC, TEXT, VARCHAR, BPCHAR, NAME, CHAR, UUID, JSON, JSONB, JSONPATH, INET, CIDR, MACADDR,
        BIT, VARBIT, TSVECTOR, TSQUERY, LTREE, HSTORE, VECTOR, HALFVEC, GEOMETRY, GEOGRAPHY, BOX2D, BOX3D,
    ];
    let ty = types::element_of(ty).unwrap_or(ty);
    let code = types::code_of(ty);
    types::domain_of(ty).is_none() && (PLAIN.contains(&code) || is_citext(code))
}

/// The same for a declared type. A polymorphic one stands for the caller's.
fn is_plain_parameter(ty: Oid) -> bool {
    is_plain(ty)
        || ty <= types::BUILT_IN_MAX
            && types::type_by_oid(ty).is_some_and(|info| info.name.starts_with("any"))
}

/// The code of a function, with its defaults.
pub(super) struct Body<'a> {
    catalog: &'a CatalogSnapshot,
    database: Oid,
    function: &'a Function,
    tokens: Vec<Token>,
}

impl<'a> Body<'a> {
    pub(super) fn new(
        catalog: &'a CatalogSnapshot,
        database: Oid,
        function: &'a Function,
    ) -> Option<Body<'a>> {
        let mut tokens = Vec::new();
        let defaults = function.parameters.iter().filter_map(|own| own.default.as_ref());
        for text in defaults.chain([&function.body]) {
            let text = grammar::Bindings::split(text).0;
            tokens.extend(grammar::raw_tokens(text)?.into_iter().map(|own| own.token));
        }
        tokens.retain(|token| !matches!(token, Token::Whitespace(_)));
        matches!(&*function.language, "sql" | "plpgsql").then_some(Body {
            catalog,
            database,
            function,
            tokens,
        })
    }

    pub(super) fn is_quoted(&self) -> bool {
        !self.function.is_sql_body
    }

    /// Each word, with the tokens behind it.
    fn words(&self) -> impl Iterator<Item = (String, &[Token])> {
        self.tokens.iter().enumerate().filter_map(|(at, token)| {
            let Token::Word(word) = token else { return None };
            let name = if word.quote_style.is_some() {
                word.value.clone()
            } else {
                word.value.to_ascii_lowercase()
            };
            Some((name, &self.tokens[at + 1..]))
        })
    }

    fn functions_named(&self, name: &str) -> Vec<&'a Function> {
        let named = self
            .catalog
            .schemas(self.database)
            .flat_map(|schema| self.catalog.functions_named(schema.oid, name));
        named.map(|own| &**own).collect()
    }

    /// The functions that a quoted body calls by name: in its own schema, in `public`, or in one that it or its settings name.
    pub(super) fn callees(&self) -> Vec<Oid> {
        let is_in_reach = |callee: &&Function| {
            self.catalog.schema(callee.schema).is_some_and(|schema| {
                schema.oid == self.function.schema
                    || schema.name == "public"
                    || self.words().any(|(word, _)| word == schema.name)
                    || self.function.settings.iter().any(|own| own.value.contains(&schema.name))
            })
        };

        let calls = self.words().filter(|(_, rest)| matches!(rest, [Token::LParen, ..]));
        let named = calls.flat_map(|(word, _)| self.functions_named(&word));
        named
            .filter(is_in_reach)
            .map(|own| own.oid)
            .filter(|oid| *oid > types::BUILT_IN_MAX)
            .collect()
    }

    /// The types and relations of this name, in any schema.
    fn objects_named(&self, name: &str) -> Vec<Oid> {
        let named =
            self.catalog.schemas(self.database).filter(|schema| schema.database != 0).flat_map(
                |schema| {
                    [
                        self.catalog.named(NameKind::Type, schema.oid, name),
                        self.catalog.relation(schema.oid, name).map(|own| own.oid()),
                    ]
                },
            );
        named.flatten().collect()
    }

    /// True if it means the same in every session, and rests on no object of a user without a recorded dependency.
    pub(super) fn is_self_contained(&self) -> bool {
        let is_fixed = |(word, rest): (String, &[Token])| match rest {
            [Token::LParen, args @ ..] if is_text_search(&word) && !names_configuration(args) => {
                false
            }
            [Token::LParen, ..] => {
                !VERSIONED.contains(&&*word)
                    && self.functions_named(&word).iter().all(|own| is_of_extension(&own.header))
            }
            _ => word != "collate" && self.objects_named(&word).into_iter().all(is_plain),
        };
        let is_extra = |operator: &Operator| {
            let function = self.catalog.function(operator.function);
            !is_of_extension(&operator.header)
                || function.is_some_and(|own| own.volatility != FunctionVolatility::Immutable)
        };
        let is_here =
            |schema| self.catalog.schema(schema).is_some_and(|own| own.database == self.database);

        let text = self.function.body.to_ascii_lowercase();
        let mut casts = self.catalog.all::<Cast>().filter(|own| own.database == self.database);
        self.words().all(is_fixed)
            && !self.tokens.contains(&Token::Caret)
            && !VERSIONED_TEXTS.iter().any(|own| text.contains(own))
            && !self
                .function
                .parameters
                .iter()
                .any(|own| types::has_part(own.ty.oid, &types::is_row_type))
            && !self
                .catalog
                .all::<Operator>()
                .any(|own| is_here(own.schema) && is_extra(own) && text.contains(&own.name))
            && !casts.any(|own| {
                is_plain(own.source) && is_plain(own.target) && !is_of_extension(&own.header)
            })
    }

    /// True if it needs neither a search path nor a privilege.
    pub(super) fn names_only_built_ins(&self) -> bool {
        let is_built_in = |oid: &Oid| *oid <= types::BUILT_IN_MAX;
        let is_free = |(word, rest): (String, &[Token])| match rest {
            [Token::LParen, ..] => {
                self.functions_named(&word).iter().all(|own| is_built_in(&own.oid))
            }
            _ => self.objects_named(&word).iter().all(is_built_in),
        };

        // The operators of an extension's types are found by the path, too.
        let is_no_function = |oid: &Oid| self.catalog.function(*oid).is_none();
        self.words().all(is_free)
            && self.function.parameters.iter().all(|own| is_built_in(&own.ty.oid))
            && self.function.header.dependencies.iter().all(|own| is_no_function(&own.object))
    }

    /// True if it reads no table, has only [plain](is_plain) values, and calls only functions that are immutable for those.
    pub(super) fn is_pure(&self) -> bool {
        let has_query = self.words().any(|(word, _)| word == "select" || word == "perform");
        let is_harmless = |(word, rest): (String, &[Token])| match rest {
            _ if is_among(IMPURE, &word) || word.starts_with("current_") => false,
            _ if word.starts_with("pg_") => word == "pg_catalog",
            _ if !is_among(SYNTAX, &word)
                && let Some(ty) = types::type_by_name(&word) =>
            {
                is_plain(ty.oid) || ty.oid == oid::REGCONFIG
            }
            [Token::LParen, ..] => self.is_pure_call(&word),
            [Token::Word(_), rest @ ..] if has_query && (word == "from" || word == "join") => {
                matches!(rest, [Token::LParen, ..] | [Token::Period, _, Token::LParen, ..])
            }
            _ => true,
        };

        // `text @@ text` follows the default configuration.
        let declared = self.function.parameters.iter().map(|own| own.ty.oid);
        declared.chain([self.function.returns]).all(is_plain_parameter)
            && self.words().all(is_harmless)
            && !self.function.body.contains("@@")
    }

    fn is_pure_call(&self, name: &str) -> bool {
        if is_among(SYNTAX, name)
            || is_printer(name)
            || is_text_search(name)
            || !functions::aggregates(name).is_empty()
        {
            return true;
        }

        // Overloads for other types cannot be meant. The rules of `unaccent` are compiled in.
        let is_meant = |args: &[Oid]| args.iter().copied().all(is_plain_parameter);
        let built_in = functions::lookup(name).iter().filter(|own| is_meant(own.args));
        let mut verdicts: Vec<bool> = built_in
            .map(|own| own.volatility == Volatility::Immutable && is_plain_parameter(own.returns))
            .collect();
        for own in self.functions_named(name).iter().filter(|own| is_meant(&own.argument_types())) {
            verdicts.push(
                (own.volatility == FunctionVolatility::Immutable || name == "unaccent")
                    && is_plain(own.returns),
            );
        }
        !verdicts.is_empty() && !verdicts.contains(&false)
    }
}

pub(super) fn is_printer(name: &str) -> bool {
    is_among(PRINTERS, name)
}

pub(super) fn is_text_search(name: &str) -> bool {
    functions::lookup(name)
        .iter()
        .any(|own| matches!(own.args, [oid::REGCONFIG | oid::REGDICTIONARY, ..]))
}

/// True if the first of some arguments is a built-in configuration.
fn names_configuration(args: &[Token]) -> bool {
    matches!(args, [Token::SingleQuotedString(name), Token::Comma | Token::DoubleColon, ..]
        if types::textsearch::config::find(name, oid::REGCONFIG).is_ok())
}
