//! Numbers in decimal digits.

use std::fmt;

use num_bigint::BigUint;

use super::Number;

/// The verbs `%f`, `%e` and `%g`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Notation {
    Fixed,
    Scientific,
    General,
}

/// `0.digits × 10^point`. The digits are ASCII, and neither the first nor the last is zero.
struct Decimal {
    digits: Vec<u8>,
    point: i64,
}

/// The digits of `mantissa × 2^exponent`, and how many of them come after the point.
fn expand(mantissa: &BigUint, exponent: i64) -> (String, i64) {
    match u32::try_from(-exponent) {
        Ok(places) => (
            (mantissa * BigUint::from(5_u8).pow(places)).to_string(),
            -exponent,
        ),
        Err(_) => ((mantissa << exponent.unsigned_abs()).to_string(), 0),
    }
}

impl Decimal {
    /// The decimal for `digits`, the last `places` of which come after the point.
    fn new(digits: &str, places: i64) -> Self {
        let digits = digits.trim_start_matches('0');
        let point = if digits.is_empty() {
            1
        } else {
            digits.len() as i64 - places
        };
        Self {
            digits: digits.trim_end_matches('0').into(),
            point,
        }
    }

    fn exact(number: &Number) -> Self {
        let (digits, places) = expand(&number.mantissa, number.exponent);
        Self::new(&digits, places)
    }

    /// The fewest digits that are nearer to the number than to its neighbours of the same
    /// precision.
    ///
    /// `lower`, `own` and `upper` are the digits of the lower halfway point, the number and the
    /// upper halfway point, padded to one length. A halfway point itself reads back as this number
    /// only if the mantissa is even at full precision, which is what `shift > 1` means.
    fn shortest(number: &Number) -> Self {
        if number.is_integer() && number.magnitude() <= number.precision as i64 {
            return Self::exact(number);
        }

        // With one bit more than the precision, adding or subtracting one leads halfway to a
        // neighbour.
        let shift = number.precision + 1 - number.mantissa.bits();
        let middle = &number.mantissa << shift;
        let exponent = number.exponent - shift as i64;
        let (upper, places) = expand(&(&middle + 1_u8), exponent);
        let padded =
            |mantissa: &BigUint| format!("{:0>1$}", expand(mantissa, exponent).0, upper.len());
        let lower = padded(&(&middle - 1_u8));
        let own = padded(&middle);

        let length = |digits: &str| digits.trim_end_matches('0').len();
        let lower_length = length(&lower);
        let upper_length = length(&upper);
        let includes_bounds = shift > 1;
        let decimal = Self::new(&own, places);
        let zeros = own.len() - own.trim_start_matches('0').len();

        // Stop at the first digit where rounding down or up stays between the two halfway points.
        for (count, ((low, digit), high)) in
            (1..).zip(lower.bytes().zip(own.bytes()).zip(upper.bytes()))
        {
            let may_go_down = low != digit || (includes_bounds && count == lower_length);
            let may_go_up =
                digit != high && (includes_bounds || digit + 1 < high || count < upper_length);
            match (may_go_down, may_go_up) {
                (true, true) => return decimal.round(count as i64 - zeros as i64),
                (false, false) => {}
                (_, up) => return decimal.cut(count.saturating_sub(zeros), up),
            }
        }
        decimal
    }

    /// Rounds to `count` digits, and to an even one in a tie.
    fn round(self, count: i64) -> Self {
        let Ok(count) = usize::try_from(count) else {
            return Self::new("", 0);
        };
        let up = match self.digits.get(count..) {
            None | Some([]) => return self,
            Some([b'5']) => self
                .digit(count as i64 - 1)
                .to_digit(10)
                .is_some_and(|digit| digit % 2 == 1),
            Some([next, ..]) => *next >= b'5',
        };
        self.cut(count, up)
    }

    /// Keeps the first `count` digits, and adds one to the last of them if `up` is set.
    fn cut(mut self, count: usize, up: bool) -> Self {
        self.digits.truncate(count);
        while self
            .digits
            .pop_if(|last| *last == if up { b'9' } else { b'0' })
            .is_some()
        {}
        match self.digits.last_mut() {
            Some(last) => *last += u8::from(up),
            None if up => {
                return Self {
                    digits: vec![b'1'],
                    point: self.point + 1,
                };
            }
            None => {}
        }
        self
    }

    fn length(&self) -> i64 {
        self.digits.len() as i64
    }

    /// The digit at `index`, or `0` outside the stored digits.
    fn digit(&self, index: i64) -> char {
        usize::try_from(index)
            .ok()
            .and_then(|index| self.digits.get(index))
            .map_or('0', |digit| char::from(*digit))
    }

    /// Writes the digits with a point before the one at index `point`, and `places` digits after
    /// it.
    fn with_point(&self, point: i64, places: i64) -> String {
        let whole = ((point - 1).min(0)..point).map(|index| self.digit(index));
        whole
            .chain((places > 0).then_some('.'))
            .chain((point..point + places).map(|index| self.digit(index)))
            .collect()
    }

    fn fixed(&self, places: Option<i64>) -> String {
        self.with_point(self.point, places.unwrap_or(self.length() - self.point))
    }

    fn scientific(&self, places: Option<i64>) -> String {
        format!(
            "{}e{:+03}",
            self.with_point(1, places.unwrap_or(self.length() - 1)),
            self.point - 1
        )
    }

    fn general(&self, most_whole_digits: i64) -> String {
        if (-3..=most_whole_digits).contains(&self.point) {
            self.fixed(None)
        } else {
            self.scientific(None)
        }
    }
}

impl Number {
    /// Without a precision, there are as many digits as it takes to read the number back.
    pub(crate) fn format(&self, notation: Notation, precision: Option<usize>) -> String {
        if self.infinite {
            return if self.negative { "-Inf" } else { "+Inf" }.to_owned();
        }
        let precision = precision.map(|precision| precision as i64);
        let decimal = if precision.is_some() {
            Decimal::exact(self)
        } else {
            Decimal::shortest(self)
        };
        let point = decimal.point;
        let digits = match (notation, precision) {
            (Notation::Fixed, None) => decimal.fixed(None),
            (Notation::Fixed, Some(places)) => decimal.round(point + places).fixed(precision),
            (Notation::Scientific, None) => decimal.scientific(None),
            (Notation::Scientific, Some(places)) => decimal.round(1 + places).scientific(precision),
            (Notation::General, None) => decimal.general(6),
            (Notation::General, Some(count)) => decimal.round(count.max(1)).general(count.max(1)),
        };
        if self.negative {
            format!("-{digits}")
        } else {
            digits
        }
    }
}

/// The result of converting the number to a string.
impl fmt::Display for Number {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.format(Notation::Fixed, None))
    }
}
