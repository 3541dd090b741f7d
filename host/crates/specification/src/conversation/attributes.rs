//! The attributes of a resource or a provider instance, including those that skipped code might
//! set.

use pravo_cue::Node;
use pravo_cue::session::{Gap, Place, Session};
use pravo_model::Name;
use pravo_model::schema::Block;

use crate::tree::{Data, Defect, Field, Tree, configured_fields};

pub(super) struct ConfiguredAttributes {
    /// The fields that are set. An attribute that may or may not be set is unknown.
    pub(super) fields: Vec<Field>,
    /// The gaps that might hold a meta field, each with its name, or any attribute at all.
    pub(super) undecided: Vec<(Option<Name>, Gap)>,
}

impl ConfiguredAttributes {
    /// Reads the fields of the resource or provider instance `owner`, whose schema is `block`.
    pub(super) fn read(session: &mut Session, owner: Node, block: &Block) -> Self {
        let tree = Tree::configured(session, owner);
        if !tree.is_unknown() {
            return Self {
                fields: tree.into_fields(),
                undecided: Vec::new(),
            };
        }

        // Code that was skipped may add fields. Keep those that are known to exist, and make each
        // attribute unknown that the skipped code might set.
        let mut fields = configured_fields(session, owner);
        let mut undecided = Vec::new();
        let attributes = block
            .attributes
            .iter()
            .filter(|(_, attribute)| attribute.required || attribute.optional);
        let settable: Vec<_> = attributes
            .map(|(name, _)| name)
            .chain(block.blocks.keys())
            .collect();

        for gap in session.gaps(owner) {
            let name: Option<Name> = match gap.place {
                Place::Field(label) if !label.is_regular() => continue,
                Place::Field(label) => Some(session.label_name(label).into()),
                Place::Members | Place::Whole | Place::Choice => None,
            };
            for attribute in settable
                .iter()
                .filter(|other| name.as_ref().is_none_or(|name| name == **other))
            {
                set_unknown(&mut fields, attribute, owner);
            }
            if name.as_ref().is_none_or(|name| name.starts_with('$')) {
                undecided.push((name, gap));
            }
        }
        Self { fields, undecided }
    }
}

/// Makes an attribute of `owner` unknown, unless the specification has already given it a value.
fn set_unknown(fields: &mut Vec<Field>, attribute: &Name, owner: Node) {
    let unknown = Tree {
        node: owner,
        data: Data::Unknown,
    };
    match fields.iter_mut().find(|(set, _)| set == attribute) {
        Some((_, field)) if matches!(field.data, Data::Invalid(Defect::Missing)) => {
            *field = unknown
        }
        Some(_) => {}
        None => fields.push((attribute.clone(), unknown)),
    }
}
