//! Why a literal is invalid.

/// The maximum length of a number literal.
pub(super) const DIGITS: usize = 300_000;

/// Why a literal cannot be decoded.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum LiteralError {
    /// A malformed number.
    #[error("invalid number {0}")]
    Number(String),
    /// A number with a multiplier that does not come out as an integer, such as `1.2345K`.
    #[error("{0} is not a whole number")]
    Fraction(String),
    /// An exponent out of range.
    #[error("the exponent of {0} is too large")]
    Exponent(String),
    /// More digits than a number may have.
    #[error("the number has {0} digits; at most {DIGITS} are allowed")]
    TooLong(usize),
    /// Mismatched quotes, an invalid escape or an illegal character.
    #[error("invalid string literal")]
    Syntax,
    /// No newline follows the opening quotes of a multi-line string.
    #[error("a multi-line string must begin on the line after its opening quotation marks")]
    OpeningLine,
    /// The closing quotes of a multi-line string are not on their own line.
    #[error("the closing quotation marks of a multi-line string must be on a line of their own")]
    ClosingLine,
    /// A line lacks the indentation of the closing quotes.
    #[error(
        "a line of this multi-line string does not start with the white space that precedes the \
         closing quotation marks"
    )]
    Indentation,
    /// An unpaired surrogate in a `\u` escape.
    #[error("a \\u escape is half of a surrogate pair")]
    Surrogate,
}
