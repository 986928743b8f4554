use super::*;

fn text_of(node: Node<'_>) -> String {
    format!("{node:?}")
}

fn wrapped(inner: &Jsonb) -> SqlResult<Jsonb> {
    Jsonb::build(|out| out.array(|out| out.node(inner.root())))
}

/// These bytes stay readable for ever.
#[test]
fn a_document_has_its_kept_bytes() {
    let kept = b"\x06\x02\x01a\x04\x01x\x02bb\x05\x04\0\x01\x02\x03\x04\0\x02\x6a\xff";
    let document = parse(r#"{"bb": [null, false, true, -1.50], "a": 1, "a": "x"}"#).unwrap();
    assert_eq!(document.stored(), kept);
    assert_eq!(
        text_of(Jsonb::from_stored(kept).unwrap().root()),
        r#"{"a": "x", "bb": [null, false, true, -1.50]}"#
    );
}

#[test]
fn damaged_bytes_are_refused_or_can_be_read() {
    let document = parse(r#"{"é": [1.5, "text", {"k": null}], "other": true}"#).unwrap();
    let stored = document.stored();
    for at in 0..stored.len() {
        assert!(Jsonb::from_stored(&stored[..at]).is_err());
        for byte in 0..=u8::MAX {
            let mut damaged = stored.to_vec();
            damaged[at] = byte;
            if let Ok(read) = Jsonb::from_stored(&damaged) {
                assert!(!text_of(read.root()).is_empty());
                assert!(cmp(read.root(), read.root()).is_eq());
            }
        }
    }
}

#[test]
fn parts_are_found_with_a_directory_and_without() {
    for count in [0i64, 1, 7, 8, 9, 16, 17, 127, 128, 129, 1000, 20_000] {
        // Some children are long enough to be listed themselves.
        let child = |at: i64| match at % 5 {
            0 => format!("[{at}, \"{}\", 0]", "x".repeat(at as usize % 600)),
            1 => format!("{{\"n\": {at}}}"),
            _ => at.to_string(),
        };
        let elements: Vec<String> = (0..count).map(child).collect();
        let members: Vec<String> =
            (0..count).rev().map(|at| format!("\"k{}\": {}", 2 * at, child(at))).collect();
        let text = format!("[[{}], {{{}}}, 0]", elements.join(","), members.join(","));

        let document = parse(&text).unwrap();
        assert_eq!(document.directory.is_some(), count > 100);
        let [array, object] = [0, 1].map(|at| document.root().element(at).unwrap());
        let copies = [Jsonb::from(array), Jsonb::from(object)];

        for (array, object) in [(array, object), (copies[0].root(), copies[1].root())] {
            for at in 0..count {
                assert_eq!(text_of(array.element(at).unwrap()), child(at));
                assert_eq!(text_of(array.element(at - count).unwrap()), child(at));
                assert_eq!(text_of(object.get(&format!("k{}", 2 * at)).unwrap()), child(at));
                assert!(object.get(&format!("k{}", 2 * at + 1)).is_none());
            }
            assert!(array.element(count).or(array.element(-count - 1)).is_none());
            assert!(object.get("").or(object.element(0)).or(array.get("k0")).is_none());
        }
    }
}

#[test]
fn levels_are_counted_as_in_a_text() {
    let nested = |levels: u32| {
        let levels = levels as usize;
        parse(&format!("{}null{}", "[".repeat(levels), "]".repeat(levels)))
    };
    let deepest = nested(DEPTH_MAX).unwrap();
    assert_eq!(wrapped(&nested(DEPTH_MAX - 1).unwrap()).unwrap().stored(), deepest.stored());
    assert_eq!(wrapped(&deepest).unwrap_err().code.0, "54001");
    assert_eq!(nested(DEPTH_MAX + 1).unwrap_err().code.0, "54001");
}

#[test]
fn documents_beyond_the_limit_are_refused() {
    let text = "a".repeat(1 << 20);
    let repeated = |count: usize| {
        Jsonb::build(|out| out.array(|out| (0..count).try_for_each(|_| out.string(&text))))
    };
    assert!(repeated(200).is_ok());
    assert_eq!(repeated(300).err().map(|error| error.code.0), Some("54000"));
}
