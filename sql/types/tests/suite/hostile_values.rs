//! Inputs that would take minutes, all memory or a very deep stack are refused before that happens.

use types::oid::*;
use types::{Datum, Settings, SqlResult, SqlType, binary, text};

fn read(type_oid: Oid, input: &str) -> SqlResult<Datum> {
    text::parse(SqlType::new(type_oid), input, &Settings::default())
}

fn refusal(type_oid: Oid, input: &str) -> &'static str {
    read(type_oid, input).unwrap_err().code.0
}

#[test]
fn numbers_of_millions_of_digits_are_refused() {
    assert_eq!(refusal(NUMERIC, &"1".repeat(10_000_000)), "22003");
    assert_eq!(refusal(NUMERIC, &format!("1.{}e9000000", "1".repeat(10_000_000))), "22003");

    // Zeros in front are no digits.
    assert!(read(NUMERIC, &format!("{}1", "0".repeat(1_000_000))).is_ok());
    assert!(read(NUMERIC, &format!("{}.{}", "1".repeat(131_072), "1".repeat(16_383))).is_ok());
}

#[test]
fn long_chains_are_refused() {
    let chain = |part: &str, count: usize, last: &str| format!("{}{last}", part.repeat(count));
    assert_eq!(refusal(JSONPATH, &chain("-", 30_000, "1")), "54001");
    assert_eq!(refusal(JSONPATH, &format!("${}", ".a".repeat(300_000))), "54001");
    assert!(read(JSONPATH, &format!("${}", ".a".repeat(1_000))).is_ok());

    assert_eq!(refusal(TSQUERY, &chain("a&", 200_000, "a")), "54001");
    assert_eq!(refusal(TSQUERY, &chain("!", 200_000, "a")), "54001");
    assert!(read(TSQUERY, &chain("a&", 1_000, "a")).is_ok());

    assert_eq!(refusal(QUERY_INT, &chain("1|", 200_000, "1")), "54001");
    assert!(read(QUERY_INT, &chain("1|", 1_000, "1")).is_ok());
}

#[test]
fn binary_arrays_of_false_sizes_are_refused() {
    let mut message = Vec::new();
    let dimensions = [i32::MAX, 0].repeat(3);
    for number in [3, 0, INT4 as i32].into_iter().chain(dimensions) {
        message.extend(number.to_be_bytes());
    }
    assert_eq!(binary::decode(SqlType::new(INT4_ARRAY), &message).unwrap_err().code.0, "54000");
}

#[test]
fn a_binary_oidvector_has_one_dimension_from_zero_and_no_null() {
    let ty = SqlType::new(OIDVECTOR);
    let decode = |words: &[i32]| {
        let bytes: Vec<u8> = words.iter().flat_map(|word| word.to_be_bytes()).collect();
        binary::decode(ty, &bytes)
    };

    let vector = decode(&[1, 0, 26, 2, 0, 4, 7, 4, 8]).unwrap();
    assert_eq!(text::to_string(&vector, ty, &Settings::default()), "7 8");
    for words in [&[1, 0, 26, 1, 0, -1][..], &[1, 0, 26, 1, 1, 4, 7], &[2, 0, 26, 1, 0, 1, 0, 4, 7]]
    {
        assert_eq!(decode(words).unwrap_err().message, "invalid oidvector data");
    }
}
