//! Fields that an update would take from other managers.

use std::fmt;

use crate::fields::managers::FieldManager;

const FIELDS_SHOWN: usize = 10;

/// A field that an update would change, and the other manager that owns it.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct FieldConflict {
    pub manager: String,
    pub subresource: String,
    /// The API version, for a manager that does not use server-side apply.
    pub using: Option<String>,
    pub field: String,
}

impl FieldConflict {
    pub fn new(manager: &FieldManager, field: String) -> Self {
        let using = (!manager.applies).then(|| manager.api_version.clone());
        Self {
            manager: manager.name.clone(),
            subresource: manager.subresource.clone(),
            using,
            field,
        }
    }

    pub fn is_with(&self, manager: &FieldManager) -> bool {
        *self == Self::new(manager, self.field.clone())
    }

    /// The manager as the server names it in a conflict.
    fn party(&self) -> String {
        let subresource = if self.subresource.is_empty() {
            String::new()
        } else {
            format!(" with subresource {:?}", self.subresource)
        };
        let using = self
            .using
            .as_ref()
            .map(|version| format!(" using {version}"))
            .unwrap_or_default();
        format!("{:?}{subresource}{using}", self.manager)
    }
}

/// An element of the attribute `conflicts`.
impl fmt::Display for FieldConflict {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.manager, self.field)
    }
}

/// Writes one line for each manager, and the ways out.
pub fn describe(conflicts: &[FieldConflict], f: &mut fmt::Formatter<'_>) -> fmt::Result {
    let mut conflicts = conflicts.to_vec();
    conflicts.sort();
    for group in conflicts.chunk_by(|a, b| a.party() == b.party()) {
        let fields: Vec<_> = group
            .iter()
            .take(FIELDS_SHOWN)
            .map(|conflict| conflict.field.as_str())
            .collect();
        let plural = if group.len() > 1 { "s" } else { "" };
        let more = if group.len() > FIELDS_SHOWN {
            ", …"
        } else {
            ""
        };
        writeln!(
            f,
            "{} conflict{plural} with {}: {}{more}",
            group.len(),
            group[0].party(),
            fields.join(", ")
        )?;
    }
    f.write_str(
        "Take these fields over with --force-conflicts or force: true. To keep their values, \
         change the manifest to match.",
    )
}
