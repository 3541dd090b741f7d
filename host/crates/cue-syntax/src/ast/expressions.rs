//! Expressions.

use pravo_diag::Span;

use super::*;

/// An expression.
#[derive(Clone, Debug, PartialEq)]
pub enum Expression {
    /// `_|_`
    Bottom(Box<Bottom>),
    /// An identifier, `_`, or a keyword used as an operand.
    Identifier(Box<Identifier>),
    /// A number, string, bytes, `null`, `true` or `false`.
    Literal(Box<Literal>),
    /// `"a\(x)"`
    Interpolation(Box<Interpolation>),
    /// `{…}`, or the implicit struct `b: 1` in `a: b: 1`.
    Struct(Box<Struct>),
    /// `[…]`
    List(Box<List>),
    /// `...x`; as the last element of a list only.
    Ellipsis(Box<Ellipsis>),
    /// `for … { … }`; as an element of a list only.
    Comprehension(Box<Comprehension>),
    /// `X=x`; as the value of a field or an element of a list only.
    Alias(Box<Alias>),
    /// `(x)`
    Parenthesised(Box<Parenthesised>),
    /// `x.name` or `x."name"`
    Selector(Box<Selector>),
    /// `x[y]`
    Index(Box<Index>),
    /// `x[y:z]`
    Slice(Box<Slice>),
    /// `x(y, z)`
    Call(Box<Call>),
    /// `-x`, `<x` and others.
    Unary(Box<Unary>),
    /// `x + y` and others.
    Binary(Box<Binary>),
    /// `x...` with the experiment `explicitopen`, `x?` with the experiment `try`.
    Postfix(Box<Postfix>),
    /// Something that could not be parsed; there is a diagnostic for it.
    Bad(Box<Bad>),
}

/// `_|_`
#[derive(Clone, Debug, PartialEq)]
pub struct Bottom {
    /// The source range.
    pub span: Span,
    /// The leading whitespace.
    pub space: Space,
    /// Comments.
    pub comments: Comments,
}

/// A name.
#[derive(Clone, Debug, PartialEq)]
pub struct Identifier {
    /// The source range.
    pub span: Span,
    /// The leading whitespace.
    pub space: Space,
    /// The name with its prefix: `name`, `#Name`, `_name`, `_#Name`, `_`, `__reserved`.
    pub name: String,
    /// Comments.
    pub comments: Comments,
}

/// The kinds of basic literals.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum LiteralKind {
    /// `null`
    Null,
    /// `true`
    True,
    /// `false`
    False,
    /// `1`, `0x1F`, `1_000`, `4Ki`
    Integer,
    /// `1.5`, `1e9`
    Float,
    /// `"…"`, `'…'` (bytes), the multi-line and the raw forms; also a piece of an interpolation.
    String,
}

/// A literal as it was written.
#[derive(Clone, Debug, PartialEq)]
pub struct Literal {
    /// The source range.
    pub span: Span,
    /// The leading whitespace.
    pub space: Space,
    /// Its kind.
    pub kind: LiteralKind,
    /// The text; [`crate::literal`] decodes it.
    pub text: String,
    /// Comments.
    pub comments: Comments,
}

/// `"a\(x)b"`: the pieces `"a\(` and `)b"` with the expression between them.
#[derive(Clone, Debug, PartialEq)]
pub struct Interpolation {
    /// The source range.
    pub span: Span,
    /// The pieces of text, with quotes, `\(` and `)`; one more than there are expressions.
    pub pieces: Vec<Literal>,
    /// The expressions.
    pub expressions: Vec<Expression>,
    /// Comments.
    pub comments: Comments,
}

/// `{…}`, or the implicit struct `b: 1` in `a: b: 1`.
#[derive(Clone, Debug, PartialEq)]
pub struct Struct {
    /// The source range.
    pub span: Span,
    /// `{`; `None` for an implicit struct.
    pub open: Option<Place>,
    /// The declarations, in source order.
    pub declarations: Vec<Declaration>,
    /// `}`
    pub close: Option<Place>,
    /// Comments.
    pub comments: Comments,
}

/// `[…]`
#[derive(Clone, Debug, PartialEq)]
pub struct List {
    /// The source range.
    pub span: Span,
    /// `[`
    pub open: Place,
    /// The elements; an [`Expression::Ellipsis`] can only be the last.
    pub elements: Vec<Expression>,
    /// Whether newlines rather than commas separate the elements.
    pub without_commas: bool,
    /// `]`
    pub close: Place,
    /// Comments.
    pub comments: Comments,
}

/// `X=x`
#[derive(Clone, Debug, PartialEq)]
pub struct Alias {
    /// The source range.
    pub span: Span,
    /// The alias.
    pub name: Identifier,
    /// `=`
    pub equals: Place,
    /// The value.
    pub value: Expression,
    /// Comments.
    pub comments: Comments,
}

/// `(x)`
#[derive(Clone, Debug, PartialEq)]
pub struct Parenthesised {
    /// The source range.
    pub span: Span,
    /// `(`
    pub open: Place,
    /// `x`
    pub inner: Expression,
    /// `)`
    pub close: Place,
    /// Comments.
    pub comments: Comments,
}

/// The field name in a [`Selector`].
#[derive(Clone, Debug, PartialEq)]
pub enum SelectorName {
    /// `.name`
    Identifier(Identifier),
    /// `."name"`
    String(Literal),
}

/// `x.name` or `x."name"`
#[derive(Clone, Debug, PartialEq)]
pub struct Selector {
    /// The source range.
    pub span: Span,
    /// `x`
    pub operand: Expression,
    /// `.`
    pub period: Place,
    /// The name.
    pub name: SelectorName,
    /// Comments.
    pub comments: Comments,
}

/// `x[y]`
#[derive(Clone, Debug, PartialEq)]
pub struct Index {
    /// The source range.
    pub span: Span,
    /// `x`
    pub operand: Expression,
    /// `[`
    pub open: Place,
    /// `y`
    pub index: Expression,
    /// `]`
    pub close: Place,
    /// Comments.
    pub comments: Comments,
}

/// `x[y:z]`
#[derive(Clone, Debug, PartialEq)]
pub struct Slice {
    /// The source range.
    pub span: Span,
    /// `x`
    pub operand: Expression,
    /// `[`
    pub open: Place,
    /// `y`
    pub low: Option<Expression>,
    /// `z`
    pub high: Option<Expression>,
    /// `]`
    pub close: Place,
    /// Comments.
    pub comments: Comments,
}

/// `x(y, z)`
#[derive(Clone, Debug, PartialEq)]
pub struct Call {
    /// The source range.
    pub span: Span,
    /// `x`
    pub function: Expression,
    /// `(`
    pub open: Place,
    /// `y, z`
    pub arguments: Vec<Expression>,
    /// `)`
    pub close: Place,
    /// Comments.
    pub comments: Comments,
}

/// A prefix operator.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum UnaryOperator {
    /// `+`
    Plus,
    /// `-`
    Minus,
    /// `!`
    Not,
    /// `*`, the mark of a default
    Default,
    /// `<`
    Less,
    /// `<=`
    LessOrEqual,
    /// `>`
    Greater,
    /// `>=`
    GreaterOrEqual,
    /// `!=`
    NotEqual,
    /// `==`, with struct comparison
    Equal,
    /// `=~`
    Match,
    /// `!~`
    NotMatch,
}

/// `-x`, `<x` and others.
#[derive(Clone, Debug, PartialEq)]
pub struct Unary {
    /// The source range.
    pub span: Span,
    /// The operator's position.
    pub place: Place,
    /// The operator.
    pub operator: UnaryOperator,
    /// `x`
    pub operand: Expression,
    /// Comments.
    pub comments: Comments,
}

/// An infix operator.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum BinaryOperator {
    /// `|`
    Disjunction,
    /// `&`
    Unification,
    /// `||`
    Or,
    /// `&&`
    And,
    /// `==`
    Equal,
    /// `!=`
    NotEqual,
    /// `<`
    Less,
    /// `<=`
    LessOrEqual,
    /// `>`
    Greater,
    /// `>=`
    GreaterOrEqual,
    /// `=~`
    Match,
    /// `!~`
    NotMatch,
    /// `+`
    Add,
    /// `-`
    Subtract,
    /// `*`
    Multiply,
    /// `/`
    Divide,
}

/// A binary expression such as `x + y`. Operators are left-associative, so `left` can nest
/// [`crate::MAXIMUM_CHAIN`] deep: traverse it iteratively, as [`Binary::operands`] does.
#[derive(Clone, Debug, PartialEq)]
pub struct Binary {
    /// The source range.
    pub span: Span,
    /// `x`
    pub left: Expression,
    /// The operator's position.
    pub place: Place,
    /// The operator.
    pub operator: BinaryOperator,
    /// `y`
    pub right: Expression,
    /// Comments.
    pub comments: Comments,
}

impl Binary {
    /// The operands of a chain of this operator, from left to right: `a | b | c` has three.
    pub fn operands(&self) -> Vec<&Expression> {
        let mut out = vec![&self.right];
        let mut left = &self.left;
        while let Expression::Binary(binary) = left {
            if binary.operator != self.operator {
                break;
            }
            out.push(&binary.right);
            left = &binary.left;
        }
        out.push(left);
        out.reverse();
        out
    }
}

/// A postfix operator.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum PostfixOperator {
    /// `...`
    Open,
    /// `?`
    Optional,
}

/// `x...` or `x?`
#[derive(Clone, Debug, PartialEq)]
pub struct Postfix {
    /// The source range.
    pub span: Span,
    /// `x`
    pub operand: Expression,
    /// The operator's position.
    pub place: Place,
    /// The operator.
    pub operator: PostfixOperator,
    /// Comments.
    pub comments: Comments,
}
