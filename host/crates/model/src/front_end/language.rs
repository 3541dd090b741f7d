//! How each front end writes the remedies that the engine's messages suggest.

use crate::Address;

/// The language that a specification, or one of its bodies, is written in.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Language {
    /// CUE, with its meta fields.
    #[default]
    Cue,
    /// Terraform's blocks. They may stand next to CUE, or in a module that CUE calls.
    Terraform,
}

/// Something that a user can add to a specification.
#[derive(Clone, Copy, Debug)]
pub enum Remedy<'a> {
    /// Keeps the object at this address under a new one.
    MoveFrom(&'a Address),
    /// Starts managing an existing object.
    Import,
    /// Stops managing an object without deleting it.
    Forget,
}

impl Language {
    /// The remedy as a noun, to follow a verb such as "use".
    pub fn spell(self, remedy: Remedy<'_>) -> String {
        match (self, remedy) {
            (Self::Cue, Remedy::MoveFrom(old)) => format!("$from: {:?}", old.as_str()),
            (Self::Cue, Remedy::Import) => "$import".into(),
            (Self::Cue, Remedy::Forget) => "$forget".into(),
            (Self::Terraform, Remedy::MoveFrom(_)) => "a moved block (in CUE, $from)".into(),
            (Self::Terraform, Remedy::Import) => "an import block (in CUE, $import)".into(),
            (Self::Terraform, Remedy::Forget) => {
                "a removed block with lifecycle { destroy = false } (in CUE, $forget)".into()
            }
        }
    }
}
