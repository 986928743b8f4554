//! Which fields of OLD and NEW the code of a trigger can read or assign, as far as its words tell.

/// `NEW.name` or `OLD.name`.
#[derive(Debug, PartialEq, Eq)]
pub struct NamedField {
    pub is_new: bool,
    pub name: String,
}

/// `None` if it may use a whole row for more than to return it. Strings and comments count as code.
pub fn named_fields(language: &str, body: &str) -> Option<Vec<NamedField>> {
    let (body, mut fields) = (body.to_ascii_lowercase(), Vec::new());
    // An identifier with escapes can be any.
    if language != "plpgsql" || body.contains("u&\"") {
        return None;
    }

    for (at, word) in body.match_indices("new").chain(body.match_indices("old")) {
        let (before, after) = (&body[..at], &body[at + word.len()..]);
        if before.ends_with(is_in_word) || after.starts_with(is_in_word) {
            continue;
        }
        if let Some(rest) = after.strip_prefix('.') {
            let name = match rest.strip_prefix('"') {
                // Its case is lost, so callers compare without it.
                Some(quoted) => quoted.split_once('"').filter(|(_, end)| !end.starts_with('"'))?.0,
                None => rest.split(|c| !is_in_word(c) && c != '$').next()?,
            };
            fields.push(NamedField { is_new: word == "new", name: name.to_owned() });
            continue;
        }

        let keyword = before.trim_end_matches([' ', '\t']).strip_suffix("return")?;
        if keyword.ends_with(is_in_word) || !after.trim_start().starts_with(';') {
            return None;
        }
    }
    fields.iter().all(|field| !field.name.is_empty()).then_some(fields)
}

fn is_in_word(c: char) -> bool {
    c.is_ascii_alphanumeric() || c == '_' || !c.is_ascii()
}

impl NamedField {
    pub fn may_be(&self, column: &str) -> bool {
        self.name.eq_ignore_ascii_case(column)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn names(body: &str) -> Option<Vec<String>> {
        Some(named_fields("plpgsql", body)?.into_iter().map(|field| field.name).collect())
    }

    #[test]
    fn any_other_use_of_a_row_reads_all_of_it() {
        let touch = r#"BEGIN NEW.at := renew(old."Old At", NEW.a$1); RETURN NEW ; END"#;
        assert_eq!(names(touch), None, "a quoted name has the word");
        assert_eq!(names(&touch.replace("Old At", "A b")).expect("fields"), ["at", "a$1", "a b"]);
        assert_eq!(names("BEGIN RETURN OLD; END"), Some(Vec::new()));

        for body in [
            "x := NEW;",
            "SELECT NEW.* INTO x;",
            "r ALIAS FOR new;",
            "x := (NEW).body;",
            r#"x := "new".body;"#,
            "x := NEW . body;",
            "x := -- return\nNEW;",
            "RETURN NEW::t;",
            r#"x := U&"\006eew";"#,
        ] {
            assert_eq!(names(body), None, "{body}");
        }
        assert_eq!(named_fields("sql", ""), None);
    }
}
