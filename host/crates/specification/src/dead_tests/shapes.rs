//! How a value is combined from its parts, and what follows from that for the name of a field.

use std::cell::OnceCell;
use std::rc::Rc;

use pravo_cue::program::ExprId;
use pravo_cue::{Label, Map};

/// A field, an element or an operand, with all its variants.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(super) struct PlaceId(pub usize);

/// A frame of the compiled program.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(super) struct ScopeId(pub usize);

/// What one variant of a value says about a name.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Verdict {
    /// Nothing declares the value itself.
    Absent,
    /// The value itself is not allowed in the struct around it.
    Barred,
    /// The value is `_`.
    Top,
    /// An open struct does not mention the name.
    Silent,
    /// Nor does a copy of a part of a closed struct, which can be extended.
    Lacks,
    /// A closed struct does not mention it.
    Refuses,
    /// A pattern, `...`, a computed label or a computed value may supply it.
    May,
    Declares,
}

use Verdict::{Absent, Barred, Declares, Lacks, May, Refuses, Silent, Top};

/// Of two verdicts that are unified, the later one holds.
const UNIFIED: [Verdict; 8] = [Absent, Top, Silent, Lacks, May, Refuses, Barred, Declares];

/// Likewise for embedding, which extends a closed struct.
const EMBEDDED: [Verdict; 8] = [Absent, Barred, Top, Silent, Lacks, Refuses, May, Declares];

/// The verdicts of all variants. Those that are not structs have none.
#[derive(Clone, Copy, Default)]
pub(super) struct Verdicts(u8);

impl Verdicts {
    pub(super) fn of(all: impl IntoIterator<Item = Verdict>) -> Self {
        Self(all.into_iter().fold(0, |set, one| set | (1 << one as u8)))
    }

    pub(super) fn has_any(self, wanted: impl IntoIterator<Item = Verdict>) -> bool {
        self.0 & Self::of(wanted).0 != 0
    }

    /// The verdicts of two values that are combined. For alternatives, these are all verdicts of
    /// either. Otherwise, they are the stronger verdict of each pair.
    ///
    /// Each set has one bit for each [`Verdict`], and `order` lists them from the weakest to the
    /// strongest. A verdict wins some pair exactly if it is at least as strong as the weakest
    /// verdict of both sets, which is what the masks select.
    pub(super) fn combine(self, how: Combination, other: Self) -> Self {
        let order = match how {
            Combination::Either => return Self(self.0 | other.0),
            Combination::Unified => UNIFIED,
            Combination::Embedded => EMBEDDED,
        };
        let from_first =
            |set: Self| Self::of(order.into_iter().skip_while(|v| !set.has_any([*v]))).0;
        Self((self.0 | other.0) & from_first(self) & from_first(other))
    }

    /// The verdicts after the value has been closed.
    pub(super) fn closed(self, how: Closing) -> Self {
        let all = UNIFIED.into_iter().filter(|one| self.has_any([*one]));
        Self::of(all.map(|one| match (one, how) {
            (Silent | Lacks, Closing::Copied) => Lacks,
            (Silent | Lacks, _) => Refuses,
            (Absent, Closing::Inherited) => Barred,
            _ => one,
        }))
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Combination {
    Unified,
    Embedded,
    Either,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Closing {
    /// By `close`, which leaves the fields open.
    Shallow,
    Definition,
    /// By a definition around it.
    Inherited,
    /// By a definition around the value that it refers to.
    Copied,
}

/// How a value is put together from literals, without evaluating it.
#[derive(Clone)]
pub(super) enum ValueShape {
    /// The same verdict for every name, and at every depth.
    Always(Verdict),
    /// A scalar or an error.
    NoMembers,
    Group(Rc<Group>),
    Closed(Closing, Rc<ValueShape>),
    /// An expression. Expanding a shape replaces it.
    Code(ExprId, ScopeId),
    /// Whatever another place has. Expanding a shape replaces it.
    Copy(PlaceId),
    /// The fields of a struct literal, without what it embeds.
    Struct(u32, ScopeId),
    List(u32, ScopeId),
    /// A list that a function has made from the values at a place.
    ListOf(PlaceId),
}

pub(super) struct Group {
    pub how: Combination,
    pub parts: Vec<ValueShape>,
    /// For many parts, those that declare each label. `None` has those that may affect any.
    pub index: OnceCell<Map<Option<Label>, Vec<ValueShape>>>,
}

impl ValueShape {
    /// Combines parts into one shape. Absent parts are dropped, but a choice keeps one of them as
    /// an alternative. A single part stands for itself.
    pub(super) fn group(how: Combination, parts: impl IntoIterator<Item = Self>) -> Self {
        let is_choice = how == Combination::Either;

        let mut parts: Vec<_> = parts.into_iter().collect();
        let count = parts.len();
        parts.retain(|part| !matches!(part, Self::Always(Absent)));
        if is_choice && parts.len() < count || !is_choice && parts.is_empty() {
            parts.push(Self::Always(Absent));
        }

        if parts.len() < 2 {
            return parts.pop().unwrap_or(Self::NoMembers);
        }
        let index = OnceCell::new();
        Self::Group(Rc::new(Group { how, parts, index }))
    }

    pub(super) fn or_absent(self) -> Self {
        Self::group(Combination::Either, [self, Self::Always(Absent)])
    }

    pub(super) fn closed(self, how: Closing) -> Self {
        Self::Closed(how, Rc::new(self))
    }

    /// The shape and all its parts.
    pub(super) fn parts(&self) -> impl Iterator<Item = &Self> {
        let mut open = vec![self];
        std::iter::from_fn(move || {
            let next = open.pop()?;
            match next {
                Self::Group(group) => open.extend(&group.parts),
                Self::Closed(_, inner) => open.push(inner),
                _ => {}
            }
            Some(next)
        })
    }
}
