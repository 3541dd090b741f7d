//! Marks, which pass from a value to everything that is computed from it.

use std::ops::{BitOr, BitOrAssign};

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Marks {
    /// The value must not be shown.
    pub sensitive: bool,
    /// The value must not be stored.
    pub ephemeral: bool,
    /// The value must not be shown, although Terraform might show it. This forbids no use of the
    /// value, so that whatever works in Terraform still does.
    pub concealed: bool,
}

impl Marks {
    pub const NONE: Self = Self {
        sensitive: false,
        ephemeral: false,
        concealed: false,
    };
    pub const SENSITIVE: Self = Self {
        sensitive: true,
        ..Self::NONE
    };
    pub const EPHEMERAL: Self = Self {
        ephemeral: true,
        ..Self::NONE
    };
    pub const CONCEALED: Self = Self {
        concealed: true,
        ..Self::NONE
    };

    pub fn any(self) -> bool {
        self != Self::NONE
    }

    /// Whether plans and outputs hide the value.
    pub fn hides(self) -> bool {
        self.sensitive || self.concealed
    }

    /// Whether Terraform refuses the value as a key, a label or an id.
    pub fn restricts(self) -> bool {
        self.sensitive || self.ephemeral
    }
}

impl BitOr for Marks {
    type Output = Self;

    fn bitor(self, other: Self) -> Self {
        Self {
            sensitive: self.sensitive || other.sensitive,
            ephemeral: self.ephemeral || other.ephemeral,
            concealed: self.concealed || other.concealed,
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
