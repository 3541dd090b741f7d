//! Quantities such as `500m` and `10Gi`.

use pravo_sdk::Value;

const SUFFIXES: [(&str, f64); 15] = [
    ("Ki", 1024.0),
    ("Mi", 1_048_576.0),
    ("Gi", 1_073_741_824.0),
    ("Ti", 1_099_511_627_776.0),
    ("Pi", 1_125_899_906_842_624.0),
    ("Ei", 1_152_921_504_606_846_976.0),
    ("n", 1e-9),
    ("u", 1e-6),
    ("m", 1e-3),
    ("k", 1e3),
    ("M", 1e6),
    ("G", 1e9),
    ("T", 1e12),
    ("P", 1e15),
    ("E", 1e18),
];

/// The amount in thousandths, which is as precise as the server stores it.
pub fn parse(value: &Value) -> Option<i128> {
    let text = match value {
        Value::String(text) => text.clone(),
        Value::Number(number) => number.to_string(),
        _ => return None,
    };
    let (digits, factor) = SUFFIXES
        .iter()
        .find_map(|(suffix, factor)| Some((text.strip_suffix(suffix)?, *factor)))
        .unwrap_or((&text, 1.0));
    let amount = digits.parse::<f64>().ok()? * factor * 1e3;
    amount.is_finite().then(|| amount.round() as i128)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn spellings_of_one_amount_are_equal() {
        let amount = |text: &str| parse(&Value::string(text));
        for (one, other) in [
            ("1000m", "1"),
            ("0.5Gi", "512Mi"),
            ("1e3", "1k"),
            ("0.1", "100m"),
        ] {
            assert!(
                amount(one).is_some() && amount(one) == amount(other),
                "{one}"
            );
        }
        assert!(amount("1G") < amount("1Gi"));
        assert_eq!(["", "Gi", "inf", "1x"].map(amount), [None; 4]);
    }
}
