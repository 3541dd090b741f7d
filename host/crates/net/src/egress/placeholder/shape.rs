//! Makes a placeholder that passes a provider's checks of its secret, and that any later run can
//! recognise.
//!
//! It is a mark followed by a number. Of the secret, it reveals only the length and the class of
//! characters.

const DIGITS: &str = "77286752234653";
const UUID: &str = "77286752-2346-4534-8";
const LOWER_CASE: &str = "pravosurrogate";
const UPPER_CASE: &str = "PRAVOSURROGATE";

/// Every placeholder starts with one of these.
pub(in crate::egress) const MARKS: [&str; 4] = [DIGITS, UUID, LOWER_CASE, UPPER_CASE];

const MIN_LENGTH: usize = 16;

/// Makes the placeholder for a secret. `number` tells the placeholders of one provider apart.
pub(in crate::egress) fn placeholder(secret: &str, number: usize) -> String {
    let all = |test: fn(&u8) -> bool| secret.as_bytes().iter().all(test);
    let has_upper_case = secret.contains(|c: char| c.is_ascii_uppercase());
    let groups = secret.split('-').map(str::len);
    if groups.eq([8, 4, 4, 4, 12]) && all(|byte| byte.is_ascii_hexdigit() || *byte == b'-') {
        return format!("{UUID}000-{number:012}");
    }

    // The number is written with characters of the same class as the secret's.
    let (mark, numerals) = match (all(u8::is_ascii_hexdigit), has_upper_case) {
        _ if all(u8::is_ascii_digit) => (DIGITS, "0123456789"),
        (true, false) => (DIGITS, "abcdef6789"),
        (true, true) => (DIGITS, "ABCDEF6789"),
        (false, false) => (LOWER_CASE, "abcdefghij"),
        (false, true) => (UPPER_CASE, "ABCDEFGHIJ"),
    };

    let digits = number.to_string();
    let padding = secret
        .len()
        .max(MIN_LENGTH)
        .saturating_sub(mark.len() + digits.len());
    let digits = std::iter::repeat_n(b'0', padding).chain(digits.bytes());
    mark.chars()
        .chain(digits.filter_map(|digit| numerals.chars().nth(usize::from(digit - b'0'))))
        .collect()
}

pub(in crate::egress) fn has_mark(text: &str) -> bool {
    MARKS.iter().any(|mark| text.contains(mark))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::egress::Mark;

    /// These may be in plans and states, so they must stay recognisable.
    #[test]
    fn a_placeholder_keeps_the_length_and_the_class() {
        for (secret, expected) in [
            ("1234", "7728675223465307"),
            ("0f1e2d3c4b5a69788796", "77286752234653aaaaa7"),
            ("0F1E2D3C4B5A69788796", "77286752234653AAAAA7"),
            ("correcthorsebattery", "pravosurrogateaaaah"),
            ("glpat-Zx81_kk29Qq0", "PRAVOSURROGATEAAAH"),
            (
                "0c1f3f0e-6c2b-4f0e-9d55-0d6a4e5b7a11",
                "77286752-2346-4534-8000-000000000007",
            ),
        ] {
            assert_eq!(placeholder(secret, 7), expected);
            assert_eq!(Mark::find(expected.as_bytes()), Some(Mark::Placeholder));
        }
    }
}
