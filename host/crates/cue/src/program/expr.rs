//! Expressions.

use pravo_diag::Span;

use crate::Kinds;
use crate::intern::{Label, Text};

/// The id of an expression.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct ExprId(pub u32);

impl ExprId {
    /// No expression. It reads as [`Expr::Bad`].
    pub(crate) const NONE: Self = Self(0);
}

/// The span of something that is in no source file.
pub(crate) const NOWHERE: Span = Span {
    file: pravo_diag::FileId(u32::MAX),
    start: 0,
    end: 0,
};

/// A range of [`Code::operands`](super::Code::operands).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Operands {
    /// The first.
    pub first: u32,
    /// How many.
    pub count: u32,
}

/// Binary operators that produce a scalar.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Operator {
    /// `+`
    Add,
    /// `-`
    Subtract,
    /// `*`
    Multiply,
    /// `/`
    Divide,
    /// `&&`
    And,
    /// `||`
    Or,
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
}

impl Operator {
    /// As it is written.
    pub fn text(self) -> &'static str {
        match self {
            Self::Add => "+",
            Self::Subtract => "-",
            Self::Multiply => "*",
            Self::Divide => "/",
            Self::And => "&&",
            Self::Or => "||",
            Self::Equal => "==",
            Self::NotEqual => "!=",
            Self::Less => "<",
            Self::LessOrEqual => "<=",
            Self::Greater => ">",
            Self::GreaterOrEqual => ">=",
            Self::Match => "=~",
            Self::NotMatch => "!~",
        }
    }
}

/// The functions of the language itself.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Core {
    /// `len`
    Len,
    /// `close`
    Close,
    /// `__closeAll`. With an argument that is [`Expr::Open`], `__reclose`.
    CloseAll,
    /// `and`
    And,
    /// `or`
    Or,
    /// `div`
    Div,
    /// `mod`
    Mod,
    /// `quo`
    Quo,
    /// `rem`
    Rem,
    /// `error`
    Error,
    /// `matchN`
    MatchN,
    /// `matchIf`
    MatchIf,
}

/// An expression.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Expr {
    /// `_|_`
    Bottom,
    /// Refused when it was lowered; there is a diagnostic.
    Bad,
    /// `null`
    Null,
    /// `true`, `false`
    Bool(bool),
    /// A small integer.
    Int(i64),
    /// Any other number, in [`Code::numbers`](super::Code::numbers).
    Number(u32),
    /// A string.
    Text(Text),
    /// Bytes, in [`Code::bytes`](super::Code::bytes).
    Bytes(u32),
    /// `string`, `_`, …
    Kind(Kinds),
    /// A field of the frame's node.
    Field {
        /// How many frames up.
        up: u32,
        /// Which.
        label: Label,
    },
    /// The node of a frame.
    This {
        /// How many frames up.
        up: u32,
    },
    /// The label of a frame: `[X=string]`, `for k, v`, `~(K,V)`.
    FrameLabel {
        /// How many frames up.
        up: u32,
    },
    /// The value of a `let` declared in a frame's struct.
    Let {
        /// How many frames up.
        up: u32,
        /// Which.
        id: u32,
    },
    /// The root of an imported package, in [`Code::imports`](super::Code::imports).
    Import(u32),
    /// `x.label`
    Select {
        /// `x`
        base: ExprId,
        /// Which field.
        label: Label,
    },
    /// `x[y]`
    Index {
        /// `x`
        base: ExprId,
        /// `y`
        index: ExprId,
    },
    /// `x[low:high]`: operands x, low, high; a missing one is [`Expr::Bad`].
    Slice(Operands),
    /// `"a\(x)"`: alternating strings and expressions.
    Interpolation {
        /// The pieces.
        pieces: Operands,
        /// Whether it gives bytes.
        bytes: bool,
    },
    /// `!x`
    Not(ExprId),
    /// `-x`
    Negate(ExprId),
    /// `+x`
    Plus(ExprId),
    /// `x op y`
    Binary {
        /// The operator.
        operator: Operator,
        /// `x`
        left: ExprId,
        /// `y`
        right: ExprId,
    },
    /// `>x`, `!=x`, `=~x`, …
    Bound {
        /// The operator.
        operator: Operator,
        /// `x`
        operand: ExprId,
    },
    /// `x & y & …`
    Unify(Operands),
    /// `x | *y | …`: bit 31 of an operand marks a default.
    Disjunction(Operands),
    /// `f(x, …)`: the first operand is f.
    Call(Operands),
    /// A function of the language.
    Core(Core),
    /// A function of a standard package, in [`Code::functions`](super::Code::functions).
    Function(u32),
    /// `{…}`
    Struct(u32),
    /// `[…]`
    List(u32),
    /// `x...`
    Open(ExprId),
    /// `x?`
    Try(ExprId),
}

impl Expr {
    /// Whether it needs no computation.
    pub fn is_literal(self) -> bool {
        matches!(
            self,
            Self::Null
                | Self::Bool(_)
                | Self::Int(_)
                | Self::Number(_)
                | Self::Text(_)
                | Self::Bytes(_)
                | Self::Kind(_)
                | Self::Struct(_)
                | Self::List(_)
        )
    }
}

/// The expression `_`, of every program.
pub(crate) const TOP: ExprId = ExprId(2);

/// The expression `*null | _`, of every program.
pub(crate) const NULL_BY_DEFAULT: ExprId = ExprId(3);

/// The bit that marks a default among the operands of a disjunction.
pub const DEFAULT: u32 = 1 << 31;
