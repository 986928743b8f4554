//! The script of the extension `isn`, whose eight types have the same objects. Comparisons within a type belong to its code.

macro_rules! function {
    ([$($head:expr),*] $returns:expr, [$($body:expr),*]) => {
        concat!(
            "CREATE FUNCTION ", $($head,)* " RETURNS ", $returns,
            " IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql AS $$ SELECT ", $($body,)* " $$;\n"
        )
    };
}

/// The stored number of an argument.
macro_rules! number {
    ($at:literal) => {
        concat!("pg_catalog.\"isn.number\"($", $at, ")")
    };
}

/// The functions behind the comparisons of two types.
macro_rules! comparisons {
    ($a:literal $b:literal) => {
        concat!(
            function!(["bt", $a, "cmp(", $a, ", ", $b, ")"] "integer", ["pg_catalog.btint8cmp(", number!(1), ", ", number!(2), ")"]),
            comparisons!($a $b: "isneq" "=", "isnne" "<>", "isnlt" "<", "isnle" "<=", "isngt" ">", "isnge" ">="),
        )
    };
    ($a:literal $b:literal: $($name:literal $symbol:literal),*) => {
        concat!($(function!([$name, "(", $a, ", ", $b, ")"] "boolean", [number!(1), $symbol, number!(2)]),)*)
    };
}

macro_rules! types {
    ($($ty:literal)*) => {
        concat!($(
            "CREATE TYPE ", $ty, ";\n",
            function!([$ty, "_in(cstring)"] $ty, ["$1::pg_catalog.text::", $ty]),
            function!([$ty, "_out(", $ty, ")"] "cstring", ["$1::pg_catalog.text::pg_catalog.cstring"]),
            function!(["hash", $ty, "(", $ty, ")"] "integer", ["pg_catalog.hashint8(", number!(1), ")"]),
            comparisons!($ty $ty),
            function!(["is_valid(", $ty, ")"] "boolean", [number!(1), " & 1 = 0"]),
            function!(["make_valid(", $ty, ")"] $ty, ["pg_catalog.\"isn.", $ty, "\"(", number!(1), " & -2)"]),
        )*)
    };
}

/// The cast from one type to another, and their comparisons.
macro_rules! pair {
    ($from:literal $to:literal $context:literal) => {
        concat!(
            function!([$to, "(", $from, ")"] $to, ["pg_catalog.\"isn.", $to, "\"(", number!(1), ")"]),
            "CREATE CAST (", $from, " AS ", $to, ") WITH FUNCTION ", $to, "(", $from, ") ", $context, ";\n",
            comparisons!($from $to),
            pair!($from $to: "isneq" "=", "isnne" "<>", "isnlt" "<", "isnle" "<=", "isngt" ">", "isnge" ">="),
        )
    };
    ($from:literal $to:literal: $($name:literal $symbol:literal),*) => {
        concat!($(
            "CREATE OPERATOR ", $symbol, " (LEFTARG = ", $from, ", RIGHTARG = ", $to, ", FUNCTION = ", $name, ");\n",
        )*)
    };
}

macro_rules! script {
    ($($narrow:literal)*; $($short:literal $long:literal),*) => {
        concat!(
            include_str!("isn_weak.sql"),
            types!("ean13" $($narrow)*),
            $(pair!($narrow "ean13" "AS ASSIGNMENT"), pair!("ean13" $narrow ""),)*
            $(pair!($short $long "AS ASSIGNMENT"), pair!($long $short "AS ASSIGNMENT"),)*
        )
    };
}

pub(super) const SCRIPT: &str = script!(
    "isbn13" "ismn13" "issn13" "isbn" "ismn" "issn" "upc";
    "isbn" "isbn13", "ismn" "ismn13", "issn" "issn13"
);
