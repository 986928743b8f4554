//! Functions that make queries, and operators between them.

use super::configuration::{Configuration, lexemes};
use super::{Args, Context, configured, put_query, query_of, text_at};
use crate::errors::invalid_parameter;
use crate::native::{int4_of, text as text_result};
use crate::{Function, Operator};
use std::collections::BTreeSet;
use types::oid::*;
use types::textsearch::{DEPTH_MAX, Node, Operand, Style, TsQuery, parse_query, too_deep};
use types::{Datum, Settings, Severity, SqlError, SqlResult, SqlType, sqlstate};

/// Largest distance in a phrase.
const DISTANCE_MAX: i32 = 1 << 14;

/// How the lexemes of one operand belong together.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Joint {
    All,
    /// In this order, as far apart as in the operand.
    Phrase,
}

/// The condition that an operand means: each of its lexemes. `None` if it has none.
fn condition(
    configuration: &Configuration,
    operand: &Operand<'_>,
    joint: Joint,
) -> SqlResult<Option<Node>> {
    let mut whole: Option<(Node, u16)> = None;
    let mut words = 0;
    let found =
        lexemes(configuration, operand.text, 0).map(|word| word.into_new().collect::<Vec<_>>());
    for forms in found
        .flat_map(|forms| forms.chunk_by(|a, b| a.0 == b.0).map(<[_]>::to_vec).collect::<Vec<_>>())
    {
        // Each word makes the tree deeper.
        words += forms.len();
        if words > DEPTH_MAX {
            return Err(too_deep());
        }

        // Any variant will do, with all of its parts.
        let variants = forms.chunk_by(|a, b| a.1.variant == b.1.variant).filter_map(|parts| {
            let nodes = parts.iter().map(|(_, form)| Node::Word {
                word: form.word.clone(),
                weights: operand.weights,
                is_prefix: operand.is_prefix || form.is_prefix,
            });
            nodes.reduce(|a, b| Node::And(a.into(), b.into()))
        });
        let Some(node) = variants.reduce(|a, b| Node::Or(a.into(), b.into())) else { continue };

        let at = forms[0].0;
        let node = match whole {
            None => node,
            Some((before, _)) if joint == Joint::All => Node::And(before.into(), node.into()),
            Some((before, position)) => {
                // Stop words between the two count in the distance.
                Node::Phrase(before.into(), node.into(), at - position)
            }
        };
        whole = Some((node, at));
    }
    Ok(whole.map(|(node, _)| node))
}

fn make(args: Args<'_>, context: Context<'_, '_>, style: Style, joint: Joint) -> SqlResult<Datum> {
    let (configuration, args) = configured(args, context)?;
    let mut words = 0;
    let query = parse_query(text_at(args, 0)?, style, &mut |operand| {
        words += 1;
        condition(&configuration, &operand, joint)
    })?;

    // Such a query finds nothing, which may surprise.
    if query.root.is_none() {
        let message = match words {
            0 => format!("text-search query doesn't contain lexemes: \"{}\"", text_at(args, 0)?),
            _ => "text-search query contains only stop words or doesn't contain lexemes, ignored"
                .to_owned(),
        };
        let notice = SqlError::new(sqlstate::SUCCESSFUL_COMPLETION, message);
        context.env.notice(notice.with_severity(Severity::Notice));
    }
    put_query(&query)
}

fn to_tsquery(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
    make(args, context, Style::Operators, Joint::Phrase)
}

pub(super) fn plain(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
    make(args, context, Style::Plain, Joint::All)
}

fn phrase(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
    make(args, context, Style::Plain, Joint::Phrase)
}

fn web(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
    make(args, context, Style::Web, Joint::Phrase)
}

/// Joins two queries; an empty one changes nothing.
fn join(args: Args<'_>, with: impl Fn(Box<Node>, Box<Node>) -> Node) -> SqlResult<Datum> {
    let (a, b) = (query_of(&args[0])?.root, query_of(&args[1])?.root);
    put_query(&TsQuery { root: join_present(a, b, with) })
}

/// Joins two sides, or takes the only one that is there.
fn join_present(
    left: Option<Node>,
    right: Option<Node>,
    with: impl Fn(Box<Node>, Box<Node>) -> Node,
) -> Option<Node> {
    match (left, right) {
        (Some(left), Some(right)) => Some(with(left.into(), right.into())),
        (left, right) => left.or(right),
    }
}

fn and(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    join(args, Node::And)
}

fn or(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    join(args, Node::Or)
}

fn not(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let root = query_of(&args[0])?.root.map(|root| Node::Not(root.into()));
    put_query(&TsQuery { root })
}

/// `a <-> b`, or with a distance.
fn followed_by(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let distance = args.get(2).map_or(Ok(1), int4_of)?;
    if !(0..=DISTANCE_MAX).contains(&distance) {
        return Err(invalid_distance());
    }

    join(args, |a, b| Node::Phrase(a, b, distance as u16))
}

fn invalid_distance() -> SqlError {
    invalid_parameter(format!(
        "distance in phrase operator must be an integer value between zero and {DISTANCE_MAX} \
         inclusive"
    ))
}

fn count_nodes(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    Ok(Datum::Int4(query_of(&args[0])?.count() as i32))
}

/// `querytree`: the part of a query that an index can answer. A negation finds everything.
fn query_tree(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    // An empty query finds nothing, and PostgreSQL shows nothing for it.
    let Some(root) = query_of(&args[0])?.root else { return text_result("") };

    // PostgreSQL shows `T` where an index would have to return all documents.
    let Some(root) = without_negations(root) else { return text_result("T") };
    let datum = put_query(&TsQuery { root: Some(root) })?;
    text_result(types::text::to_string(&datum, SqlType::new(TSQUERY), &Settings::default()))
}

fn without_negations(node: Node) -> Option<Node> {
    match node {
        Node::Word { .. } => Some(node),
        Node::Not(_) => None,
        // If only one side can be looked for, the other one may be what a document has.
        Node::Or(left, right) => {
            let (left, right) = (without_negations(*left), without_negations(*right));
            left.zip(right).map(|(left, right)| Node::Or(left.into(), right.into()))
        }
        // Both sides must be found, so one of them is enough to look for.
        Node::And(left, right) => {
            join_present(without_negations(*left), without_negations(*right), Node::And)
        }
        Node::Phrase(left, right, distance) => {
            let phrase = |left, right| Node::Phrase(left, right, distance);
            join_present(without_negations(*left), without_negations(*right), phrase)
        }
    }
}

/// Whether the first query has all words of the second one.
fn has_words(a: &Datum, b: &Datum) -> SqlResult<Datum> {
    let (a, b) = (query_of(a)?, query_of(b)?);
    Ok(Datum::Bool(words_in(&b).is_subset(&words_in(&a))))
}

fn words_in(query: &TsQuery) -> BTreeSet<String> {
    let mut words = BTreeSet::new();
    if let Some(root) = &query.root {
        root.each_word(&mut |word, _, _| {
            words.insert(word.to_owned());
        });
    }
    words
}

fn contains(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    has_words(&args[0], &args[1])
}

fn contained(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    has_words(&args[1], &args[0])
}

/// A function with and without the name of a configuration.
macro_rules! configured {
    ($name:literal, $eval:ident) => {
        [
            Function::new($name, &[REGCONFIG, TEXT], TSQUERY, $eval),
            Function::new($name, &[TEXT], TSQUERY, $eval).stable(),
        ]
    };
}

const TO_TSQUERY: [Function; 2] = configured!("to_tsquery", to_tsquery);
const PLAIN: [Function; 2] = configured!("plainto_tsquery", plain);
const PHRASE: [Function; 2] = configured!("phraseto_tsquery", phrase);
const WEB: [Function; 2] = configured!("websearch_to_tsquery", web);

pub(super) const FUNCTIONS: &[Function] = &[
    TO_TSQUERY[0],
    TO_TSQUERY[1],
    PLAIN[0],
    PLAIN[1],
    PHRASE[0],
    PHRASE[1],
    WEB[0],
    WEB[1],
    Function::new("tsquery_phrase", &[TSQUERY, TSQUERY], TSQUERY, followed_by),
    Function::new("tsquery_phrase", &[TSQUERY, TSQUERY, INT4], TSQUERY, followed_by),
    Function::new("numnode", &[TSQUERY], INT4, count_nodes),
    Function::new("querytree", &[TSQUERY], TEXT, query_tree),
];

pub(super) const OPERATORS: &[Operator] = &[
    Operator::new("&&", TSQUERY, TSQUERY, TSQUERY, and),
    Operator::new("||", TSQUERY, TSQUERY, TSQUERY, or),
    Operator::new("<->", TSQUERY, TSQUERY, TSQUERY, followed_by),
    Operator::prefix("!!", TSQUERY, TSQUERY, not),
    Operator::test("@>", TSQUERY, TSQUERY, contains),
    Operator::test("<@", TSQUERY, TSQUERY, contained),
];
