//! Marks, which pass from a value to everything that is computed from it.

use std::ops::{BitOr, BitOrAssign};

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Marks {
    /// The value must not be shown.
    pub sensitive: bool,
    /// The value must not be stored.
    pub ephemeral: bool,
}

impl Marks {
    pub const NONE: Self = Self {
        sensitive: false,
        ephemeral: false,
    };
    pub const SENSITIVE: Self = Self {
        sensitive: true,
        ephemeral: false,
    };
    pub const EPHEMERAL: Self = Self {
        sensitive: false,
        ephemeral: true,
    };

    pub fn any(self) -> bool {
        self != Self::NONE
    }
}

impl BitOr for Marks {
    type Output = Self;

    fn bitor(self, other: Self) -> Self {
        Self {
            sensitive: self.sensitive || other.sensitive,
            ephemeral: self.ephemeral || other.ephemeral,
        }
    }
}

impl BitOrAssign for Marks {
    fn bitor_assign(&mut self, other: Self) {
        *self = *self | other;
    }
}

impl FromIterator<Marks> for Marks {
    fn from_iter<I: IntoIterator<Item = Marks>>(marks: I) -> Self {
        marks.into_iter().fold(Self::NONE, Self::bitor)
    }
}
