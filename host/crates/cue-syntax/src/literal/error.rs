//! Why a literal is invalid.

/// How many digits a number may be written with.
pub(super) const DIGITS: usize = 300_000;

/// Why a literal has no value.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum LiteralError {
    /// It is no number.
    #[error("invalid number {0}")]
    Number(String),
    /// `1.2345K` and the like.
    #[error("{0} is not a whole number")]
    Fraction(String),
    /// An exponent that does not fit.
    #[error("the exponent of {0} is too large")]
    Exponent(String),
    /// More digits than a number may have.
    #[error("the number has {0} digits; at most {DIGITS} are possible")]
    TooLong(usize),
    /// Quotation marks that do not fit together, or a foreign character.
    #[error("invalid string literal")]
    Syntax,
    /// The first line of a multi-line string.
    #[error("a multi-line string must begin on the line behind its quotation marks")]
    OpeningLine,
    /// The last line of a multi-line string.
    #[error("the closing quotation marks of a multi-line string must stand on a line of their own")]
    ClosingLine,
    /// A line with less white space than the last.
    #[error("a line of this multi-line string does not start with the white space in front of the closing quotation marks")]
    Indentation,
    /// Half a pair of `\u` escapes.
    #[error("a \\u escape is half of a surrogate pair")]
    Surrogate,
}
