//! Durations in Go's notation, such as `-1h15m30.5s`.

use crate::timestamp::is_digits;

pub const SECOND: i64 = 1_000_000_000;

/// The nanoseconds of a duration, if they fit 64 bits.
pub fn parse(text: &str) -> Option<i64> {
    let mut rest = text.strip_prefix(['+', '-']).unwrap_or(text);
    if rest == "0" {
        return Some(0);
    }
    let is_numeric = |c: char| c.is_ascii_digit() || c == '.';
    let mut total = 0_i128;
    loop {
        let (number, tail) = rest.split_at(rest.find(|c| !is_numeric(c))?);
        let (unit, tail) = tail.split_at(tail.find(is_numeric).unwrap_or(tail.len()));
        total = total.checked_add(term(number, unit)?)?;
        if tail.is_empty() {
            return if text.starts_with('-') { -total } else { total }
                .try_into()
                .ok();
        }
        rest = tail;
    }
}

/// The nanoseconds in one term of a duration, such as `1.5` with the unit `h`.
fn term(number: &str, unit: &str) -> Option<i128> {
    let unit = match unit {
        "ns" => 1,
        "us" | "\u{b5}s" | "\u{3bc}s" => 1_000,
        "ms" => 1_000_000,
        "s" => SECOND,
        "m" => 60 * SECOND,
        "h" => 3600 * SECOND,
        _ => return None,
    };
    let (whole, fraction) = number.split_once('.').unwrap_or((number, ""));
    if !is_digits(&[whole, fraction].concat()) {
        return None;
    }
    let fraction = fraction.get(..19).unwrap_or(fraction);
    let value = |digits: &str| {
        if digits.is_empty() {
            Some(0)
        } else {
            digits.parse::<u64>().ok()
        }
    };
    // Go rounds the fraction as a float.
    let scale = 10_u64.pow(fraction.len().try_into().ok()?);
    Some(
        i128::from(value(whole)?) * i128::from(unit)
            + (value(fraction)? as f64 * (unit as f64 / scale as f64)) as i128,
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn durations() {
        for (text, nanoseconds) in [
            ("-0", 0),
            (".5s1.ns", 500_000_001),
            ("+1µs", 1_000),
            ("0.3333333333333333333h", 1200 * SECOND),
            ("-9223372036854775808ns", i64::MIN),
        ] {
            assert_eq!(parse(text), Some(nanoseconds), "{text}");
        }
        for text in [
            "", "1", "s", ".s", "1d", "1s2", "1.2.3s", "1 s", "--1s", "2562048h",
        ] {
            assert_eq!(parse(text), None, "{text}");
        }
    }
}
