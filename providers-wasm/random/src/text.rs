//! What `random_string` and `random_password` share: the character rules, generation, validation
//! and import.

use pravo_sdk::validators::at_least;
use pravo_sdk::{Attr, Attributes, Change, Diagnostic, DiagnosticExt, Diagnostics, Result};

use crate::entropy;

const LOWER: &str = "abcdefghijklmnopqrstuvwxyz";
const UPPER: &str = "ABCDEFGHIJKLMNOPQRSTUVWXYZ";
const DIGITS: &str = "0123456789";
const SPECIAL: &str = "!@#$%&*()-_=+[]{}<>:?";

/// The rules, as configured or planned.
#[derive(Attributes, Clone, Debug, Default)]
pub struct CharacterRules {
    /// The number of characters. Must be at least 1, and at least the sum of the minimums.
    #[pravo(required, replace, validate = at_least(1))]
    pub length: Attr<i64>,
    /// Whether special characters may be used.
    #[pravo(optional, default = true, replace)]
    pub special: Attr<bool>,
    /// Whether upper-case letters may be used.
    #[pravo(optional, default = true, replace)]
    pub upper: Attr<bool>,
    /// Whether lower-case letters may be used.
    #[pravo(optional, default = true, replace)]
    pub lower: Attr<bool>,
    /// Whether digits may be used.
    #[pravo(optional, computed, replace)]
    pub numeric: Attr<bool>,
    /// The minimum number of special characters.
    #[pravo(optional, default = 0, replace)]
    pub min_special: Attr<i64>,
    /// The minimum number of upper-case letters.
    #[pravo(optional, default = 0, replace)]
    pub min_upper: Attr<i64>,
    /// The minimum number of lower-case letters.
    #[pravo(optional, default = 0, replace)]
    pub min_lower: Attr<i64>,
    /// The minimum number of digits.
    #[pravo(optional, default = 0, replace)]
    pub min_numeric: Attr<i64>,
    /// The special characters to choose from.
    #[pravo(optional, replace = special_replaces)]
    pub override_special: Attr<String>,
}

impl CharacterRules {
    /// The rules to record for an imported string.
    pub fn imported(text: &str) -> Self {
        let yes = Attr::Known(true);
        let zero = Attr::Known(0);
        Self {
            length: i64::try_from(text.len()).ok().into(),
            special: yes.clone(),
            upper: yes.clone(),
            lower: yes.clone(),
            numeric: yes,
            min_special: zero.clone(),
            min_upper: zero.clone(),
            min_lower: zero.clone(),
            min_numeric: zero,
            override_special: Attr::Null,
        }
    }

    /// Generates a string: draws each set's minimum, fills up from all enabled sets, and shuffles
    /// the result.
    pub fn make(&self) -> Result<String> {
        let custom = self
            .override_special
            .known()
            .filter(|special| !special.is_empty());
        let special = custom.map_or(SPECIAL, String::as_str);
        let sets = [
            (UPPER, &self.upper, &self.min_upper),
            (LOWER, &self.lower, &self.min_lower),
            (DIGITS, &self.numeric, &self.min_numeric),
            (special, &self.special, &self.min_special),
        ];

        let mut text: Vec<char> = Vec::new();
        for (place, (set, _, least)) in sets.into_iter().enumerate() {
            // Minimums are keyed by the characters, so special characters that equal another set
            // replace that set's minimum.
            if place < 3 && set == special {
                continue;
            }
            let characters: Vec<char> = set.chars().collect();
            let least = least.known().copied().unwrap_or_default();
            if least < 0 {
                return Err(failed(format!("A minimum cannot be negative: {least}.")));
            }
            self.draw(&mut text, &characters, least)?;
        }

        let union: Vec<char> = sets
            .into_iter()
            .filter(|(_, enabled, _)| enabled.known() == Some(&true))
            .flat_map(|(set, _, _)| set.chars())
            .collect();
        let length = self.length.known().copied().unwrap_or_default();
        let rest = length.saturating_sub(i64::try_from(text.len()).unwrap_or(i64::MAX));
        if rest > 0 && union.is_empty() {
            return Err(failed(
                "The character set specified is empty: enable one of special, upper, lower and \
                 numeric."
                    .to_owned(),
            ));
        }
        self.draw(&mut text, &union, rest)?;

        entropy::shuffle(&mut text)?;
        Ok(text.into_iter().collect())
    }

    /// Appends `count` random picks from `characters` to `text`. A negative count appends nothing.
    fn draw(&self, text: &mut Vec<char>, characters: &[char], count: i64) -> Result<()> {
        let count = usize::try_from(count).unwrap_or_default();
        text.try_reserve(count).map_err(|_| {
            failed(format!(
                "{count} characters exceed the provider's memory limit."
            ))
        })?;
        for _ in 0..count {
            text.extend(entropy::pick(characters)?);
        }
        Ok(())
    }

    /// Checks that the length has room for the minimums.
    pub fn check_length(&self, diagnostics: &mut Diagnostics) {
        let minimums = [
            &self.min_upper,
            &self.min_lower,
            &self.min_numeric,
            &self.min_special,
        ];
        let sum = minimums
            .into_iter()
            .filter_map(Attr::known)
            .fold(0i64, |sum, least| sum.saturating_add(*least));
        if let Some(length) = self.length.known().filter(|length| **length < sum) {
            let detail = format!(
                "Attribute length value must be at least sum of min_upper + min_lower + \
                 min_numeric + min_special ({sum}), got: {length}"
            );
            diagnostics
                .push(Diagnostic::error("Invalid Attribute Value", detail).at_attribute("length"));
        }
    }

    /// Checks that at least one set is enabled if all four are configured. `digits` is the value of
    /// the attribute `name`.
    pub fn check_sets(&self, name: &str, digits: &Attr<bool>, diagnostics: &mut Diagnostics) {
        let off = |attribute: &Attr<bool>| attribute.known() == Some(&false);
        let digits_off = off(digits) || digits.is_unknown();
        if digits_off && off(&self.special) && off(&self.upper) && off(&self.lower) {
            let detail = format!(
                "At least one attribute out of [special,upper,lower,{name}] must be specified as \
                 true"
            );
            diagnostics.push(
                Diagnostic::error("Invalid Attribute Combination", detail).at_attribute(name),
            );
        }
    }
}

fn failed(detail: String) -> Diagnostics {
    Diagnostic::error("Random Read Error", detail).into()
}

/// The rules of a managed resource, which also accepts the old name of `numeric`.
#[derive(Attributes, Clone, Debug, Default)]
pub struct NumberedRules {
    #[pravo(flatten)]
    pub rules: CharacterRules,
    /// The old name of `numeric`.
    #[pravo(
        optional,
        computed,
        replace,
        deprecated = "This is deprecated, use `numeric` instead."
    )]
    number: Attr<bool>,
}

impl NumberedRules {
    /// The rules to record for an imported string.
    pub fn imported(text: &str) -> Self {
        let rules = CharacterRules::imported(text);
        Self {
            number: rules.numeric.clone(),
            rules,
        }
    }

    /// Checks the constraints between attributes.
    pub fn check(&self, diagnostics: &mut Diagnostics) {
        self.rules.check_length(diagnostics);
        self.rules.check_sets("number", &self.number, diagnostics);
        self.rules
            .check_sets("numeric", &self.rules.numeric, diagnostics);
    }

    /// Plans `number` and `numeric`, which are synonyms, from their configuration.
    pub fn synchronise(&mut self, config: &Self, diagnostics: &mut Diagnostics) {
        let value = match (&config.number, &config.rules.numeric) {
            (Attr::Null, Attr::Null) => Attr::Known(true),
            (Attr::Null, one) | (one, Attr::Null) => one.clone(),
            (number, numeric) => {
                if (number.known() == Some(&true)) != (numeric.known() == Some(&true)) {
                    let problem = "Number and numeric are both configured with different values";
                    diagnostics.push(Diagnostic::error(
                        problem,
                        "Number is deprecated, use numeric instead",
                    ));
                }
                return;
            }
        };
        self.number = value.clone();
        self.rules.numeric = value;
    }
}

/// Whether a change to `override_special` triggers a new result.
pub fn special_replaces(change: Change<'_>) -> bool {
    let emptied = change.config.is_null() && change.prior.as_str() == Some("");
    !emptied && !change.config.is_unknown()
}

/// Fills in the attributes that an object stored by an older version may lack.
pub fn fill_stored(stored: &mut serde_json::Map<String, serde_json::Value>) {
    let length = stored
        .get("result")
        .and_then(|result| result.as_str())
        .map(str::len);
    let mut fill = |name: &str, value: serde_json::Value| {
        let place = stored.entry(name).or_insert(serde_json::Value::Null);
        if place.is_null() {
            *place = value;
        }
    };
    fill("length", length.into());
    for name in ["min_lower", "min_numeric", "min_special", "min_upper"] {
        fill(name, 0.into());
    }
    for name in ["lower", "number", "special", "upper"] {
        fill(name, true.into());
    }
    let number = stored.get("number").cloned().unwrap_or_default();
    stored.insert("numeric".to_owned(), number);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn minimums_hold_and_sets_are_kept() {
        let rules = CharacterRules {
            min_special: Attr::Known(3),
            min_numeric: Attr::Known(2),
            special: Attr::Known(false),
            override_special: "é".into(),
            ..CharacterRules::imported("0123456789")
        };
        let text = rules.make().unwrap();
        assert_eq!(text.chars().count(), 10);
        assert_eq!(
            text.chars().filter(|character| *character == 'é').count(),
            3
        );
        assert!(text.chars().filter(char::is_ascii_digit).count() >= 2);
        let none = CharacterRules {
            upper: Attr::Known(false),
            lower: Attr::Known(false),
            numeric: Attr::Known(false),
            special: Attr::Known(false),
            ..rules
        };
        assert!(none.make().is_err());
    }
}
