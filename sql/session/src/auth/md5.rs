//! Passwords as older versions of PostgreSQL kept them: hashed with MD5 together with the name of the role.
//! `password_encryption = md5` asks for them, and dumps have them.

use ctutils::CtEq;

/// The text that is kept of a password.
pub fn stored(password: &str, role: &str) -> String {
    format!("md5{}", hex(&[password.as_bytes(), role.as_bytes()].concat()))
}

/// True for such a text.
pub fn is_stored(text: &str) -> bool {
    let digits = text.strip_prefix("md5").unwrap_or_default();
    digits.len() == 32 && digits.bytes().all(|byte| byte.is_ascii_hexdigit())
}

/// Does an answer prove that a client knows the password? It hashes what is kept once more, with the salt
/// that it was given.
pub fn proves(stored: &str, salt: [u8; 4], answer: &[u8]) -> bool {
    let digits = stored.strip_prefix("md5").unwrap_or_default();
    let expected = format!("md5{}", hex(&[digits.as_bytes(), &salt].concat()));
    let answer = answer.strip_suffix(b"\0").unwrap_or(answer);
    expected.as_bytes().ct_eq(answer).to_bool()
}

fn hex(message: &[u8]) -> String {
    const_hex::encode(functions::md5(message))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_right_password_is_proved() {
        let kept = stored("role_pwd1", "regress_passwd1");
        assert_eq!(kept, "md5783277baca28003b33453252be4dbb34");
        assert!(is_stored(&kept) && !is_stored("md5"));

        let salt = [1, 2, 3, 4];
        let answer = |kept: &str| format!("md5{}\0", hex(&[&kept.as_bytes()[3..], &salt].concat()));
        assert!(proves(&kept, salt, answer(&kept).as_bytes()));
        assert!(!proves(&kept, salt, answer(&stored("other", "regress_passwd1")).as_bytes()));
        assert!(!proves(&kept, salt, b""));
    }
}
