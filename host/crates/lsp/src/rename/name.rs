//! The new name, and how it is written in each kind of place.

use pravo_cue::is_identifier;
use pravo_cue::session::quote;
use pravo_cue::syntax::literal;
use pravo_model::{Address, Segment};

use crate::analysis::{NoPath, Role, Target};

/// Keywords, and predeclared names that a field or variable would hide.
const RESERVED: &str = "package import for in if let try else otherwise fallback true false null \
                        self bool int float string bytes number uint rune len close and or div \
                        mod quo rem error matchN matchIf";

pub(super) struct NewName {
    pub(super) text: String,
    is_identifier: bool,
}

impl NewName {
    /// Accepts a name with or without quotes. A field has to stay regular, hidden or a definition.
    ///
    /// Only a regular field can have a name that needs quotes. One whose name starts with `_` or
    /// `#` is already quoted, so its prefix means nothing and may change. A variable may change its
    /// prefix too.
    pub(super) fn parse(target: &Target, given: &str) -> Result<Self, String> {
        let given = given.trim();
        let text = literal::plain_string(given).unwrap_or_else(|| given.to_owned());
        if text.is_empty() || text.chars().any(char::is_control) {
            return Err("the new name is empty or has a control character".to_owned());
        }
        let is_identifier = is_identifier(&text)
            && !text.starts_with("__")
            && RESERVED.split_whitespace().all(|word| word != text);
        let prefix = |name: &str| {
            ["_#", "#", "_", "$"]
                .into_iter()
                .find(|prefix| name.starts_with(prefix))
        };
        let is_regular = matches!(
            target
                .path
                .as_deref()
                .ok()
                .or(target.path_in_definition.as_deref()),
            Some([.., Segment::Field(_)])
        );
        let is_quoted = is_regular && target.name.starts_with(['_', '#']);
        match prefix(&target.name) {
            _ if !is_regular && !is_identifier => {
                Err(format!("{text} is not an identifier, or is reserved"))
            }
            _ if is_quoted => Ok(Self {
                is_identifier: is_identifier && prefix(&text).is_none(),
                text,
            }),
            old if old == prefix(&text) || target.path == Err(NoPath::Variable) => Ok(Self {
                text,
                is_identifier,
            }),
            Some(old) => Err(format!("the new name has to start with {old} too")),
            None => Err("a name that starts with _, # or $ has another meaning".to_owned()),
        }
    }

    /// The text that replaces the occurrence `old`, quoted if need be. Returns `None` if the
    /// occurrence is a reference and the new name is not an identifier.
    pub(super) fn written(&self, role: Role, old: &str) -> Option<String> {
        let is_bare = self.is_identifier && !old.ends_with('"');
        match role {
            Role::Identifier => self.is_identifier.then(|| self.text.clone()),
            Role::Declaration | Role::Selector if is_bare => Some(self.text.clone()),
            Role::Declaration | Role::Selector | Role::Index => Some(quote(&self.text)),
        }
    }

    /// The address of a path before and after its last label gets this name.
    pub(super) fn addresses(&self, path: &[Segment]) -> Option<(Address, Address)> {
        let (last, parents) = path.split_last()?;
        let renamed = if matches!(last, Segment::Hidden(..)) {
            Segment::Hidden(self.text.clone(), None)
        } else {
            Segment::Field(self.text.clone())
        };
        Address::from_segments(path)
            .ok()
            .zip(Address::from_segments(&[parents, &[renamed]].concat()).ok())
    }
}
