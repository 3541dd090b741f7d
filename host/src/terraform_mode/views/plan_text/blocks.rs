//! Compares the values whose parts the schema describes one by one: blocks and nested attributes.

use std::collections::BTreeMap;

use pravo_model::schema::{Attribute, AttributeKind, Block, NestedBlock, Nesting};
use pravo_model::{Name, Type};

use super::compare::{Comparison, ValueSchema, map, object, unordered};
use super::difference::{
    BlockGroup, Difference, DifferenceContent, Edit, LabelledBlock, MemberDifferences,
};
use super::pairing;
use super::versions::Versions;
use crate::terraform_mode::Program;

impl Comparison {
    /// Compares two known versions of a resource or of one nested block.
    pub(super) fn block(self, mut versions: Versions<'_>, schema: &Block) -> Difference {
        versions.has_empty_strings |= rules_out_old_sdk(schema);

        let mut attributes = MemberDifferences::new();
        for name in versions.member_names() {
            let mut member = versions.member(name);
            if self.program == Program::OpenTofu {
                member = member.with_empty_string_as_null();
            }
            if !schema.blocks.contains_key(name)
                && let Some(difference) =
                    self.attribute(member, schema_of(&schema.attributes, name))
            {
                attributes.insert(name.to_owned(), difference);
            }
        }
        let edit_of_attributes = versions
            .edit_of_collection()
            .with_parts(attributes.values());

        let mut groups = Vec::new();
        for (name, nested) in &schema.blocks {
            let blocks = self.nested_blocks(versions.member(name), nested);
            let is_single = matches!(nested.nesting, Nesting::Single | Nesting::Group);
            if !is_single || !blocks.is_empty() {
                let name = name.to_string();
                groups.push(BlockGroup { name, blocks });
            }
        }
        let bodies = groups.iter().flat_map(|group| &group.blocks);
        let edit = edit_of_attributes.with_parts(bodies.map(|block| &block.body));

        if self.program == Program::Terraform {
            add_unknown_blocks(&mut groups, versions, schema, edit);
        }
        let edit_of_write_only = match self.program {
            Program::Terraform => edit,
            Program::OpenTofu => edit_of_attributes,
        };
        for (name, _) in schema.attributes.iter().filter(|(_, one)| one.write_only) {
            let difference = self.write_only(versions.member(name), edit_of_write_only, false);
            attributes.insert(name.to_string(), difference);
        }
        Difference::new(edit, DifferenceContent::Block { attributes, groups })
    }

    /// Compares the nested blocks that have one name.
    fn nested_blocks(self, versions: Versions<'_>, schema: &NestedBlock) -> Vec<LabelledBlock> {
        if versions.are_null() {
            return Vec::new();
        }
        let forces = versions.forces_replacement();
        let each = ValueSchema::Block(&schema.block);
        let unlabelled = |body: Difference| LabelledBlock {
            label: None,
            body: body.forcing(forces),
        };

        if versions.is_sensitive(schema.nesting == Nesting::Set) {
            let edits = self.edits_of_sensitive_blocks(versions.revealed(), schema);
            let hidden = |edit| Difference::new(edit, DifferenceContent::SensitiveBlock);
            return edits.into_iter().map(hidden).map(unlabelled).collect();
        }

        let before = versions.before.elements();
        let after = versions.after.elements();
        let bodies = match schema.nesting {
            Nesting::Single | Nesting::Group => vec![self.values(versions, each)],
            _ if versions.after.value.is_unknown() && self.program == Program::OpenTofu => {
                vec![self.values(versions, each)]
            }
            Nesting::List => self.elements(versions, pairing::by_index(before, after), each),
            Nesting::Set => self.elements(versions, pairing::by_value(before, after), each),
            Nesting::Map => {
                let labelled = |(label, body): (String, Difference)| LabelledBlock {
                    label: Some(label),
                    body: body.forcing(forces),
                };
                let bodies = self.members(versions, each);
                return bodies.into_iter().map(labelled).collect();
            }
        };
        bodies.into_iter().map(unlabelled).collect()
    }

    /// What happens to each block of a sensitive group.
    fn edits_of_sensitive_blocks(self, revealed: Versions<'_>, schema: &NestedBlock) -> Vec<Edit> {
        // The public part of a saved plan has one string in place of the whole group.
        if revealed.has_string() {
            return vec![revealed.with_null_as_unset().edit_of_scalar()];
        }
        let blocks = self.nested_blocks(revealed, schema);
        blocks.iter().map(|block| block.body.edit).collect()
    }

    /// Compares two known versions of an attribute whose objects have attributes of their own.
    pub(super) fn nested(
        self,
        versions: Versions<'_>,
        nesting: Nesting,
        attributes: &BTreeMap<Name, Attribute>,
    ) -> Difference {
        let forces = versions.forces_replacement();
        let each = ValueSchema::Nested(Nesting::Single, attributes);
        let before = versions.before.elements();
        let after = versions.after.elements();

        // If a set or a map forces the replacement, the mark is on its elements.
        match nesting {
            Nesting::Single | Nesting::Group => {
                self.nested_object(versions, attributes).forcing(forces)
            }
            Nesting::List => {
                let elements = self.elements(versions, pairing::by_index(before, after), each);
                unordered(versions, elements).forcing(forces)
            }
            Nesting::Set => {
                let mut elements = self.elements(versions, pairing::by_value(before, after), each);
                for element in &mut elements {
                    element.forces_replacement |= forces;
                }
                unordered(versions, elements)
            }
            Nesting::Map => {
                let mut entries = self.members(versions, each);
                for entry in entries.values_mut() {
                    entry.forces_replacement |= forces;
                }
                map(versions, entries, true)
            }
        }
    }

    fn nested_object(
        self,
        versions: Versions<'_>,
        attributes: &BTreeMap<Name, Attribute>,
    ) -> Difference {
        let mut members = MemberDifferences::new();
        for name in versions.member_names() {
            let member = self.attribute(versions.member(name), schema_of(attributes, name));
            members.extend(member.map(|member| (name.to_owned(), member)));
        }

        let edit = versions.edit_of_collection().with_parts(members.values());
        for (name, attribute) in attributes.iter().filter(|(_, one)| one.write_only) {
            let difference = self.write_only(versions.member(name), edit, attribute.sensitive);
            members.insert(name.to_string(), difference);
        }
        object(versions, members, true)
    }

    /// The line of a write-only attribute. No plan has its value, so the line follows the edit of
    /// the block or object that the attribute is in.
    fn write_only(self, versions: Versions<'_>, around: Edit, is_sensitive: bool) -> Difference {
        let is_terraform = self.program == Program::Terraform;
        let edit = if is_terraform && around == Edit::Change {
            Edit::Keep
        } else {
            around
        };
        let is_sensitive = is_sensitive && is_terraform;
        Difference::new(edit, DifferenceContent::WriteOnly { is_sensitive })
            .forcing(versions.forces_replacement())
    }
}

/// Starts each group whose blocks are unknown with a line that says so, as Terraform does. The line
/// gets the `edit` of the enclosing block, and the old blocks follow as removed.
fn add_unknown_blocks(
    groups: &mut [BlockGroup],
    versions: Versions<'_>,
    schema: &Block,
    edit: Edit,
) {
    for group in groups {
        let member = versions.member(&group.name);
        let nesting = schema.blocks.get(&*group.name).map(|one| one.nesting);
        if member.after.value.is_unknown()
            && matches!(nesting, Some(Nesting::List | Nesting::Set | Nesting::Map))
        {
            let body = Difference::new(edit, DifferenceContent::Unknown(None))
                .forcing(member.forces_replacement());
            group.blocks.insert(0, LabelledBlock { label: None, body });
        }
    }
}

/// The schema of an attribute. Without one, as if the provider is not installed, the attribute is
/// still shown.
fn schema_of<'a>(attributes: &'a BTreeMap<Name, Attribute>, name: &str) -> ValueSchema<'a> {
    match attributes.get(name).map(|attribute| &attribute.kind) {
        Some(AttributeKind::Type(ty)) => ValueSchema::Typed(ty),
        Some(AttributeKind::Nested(nesting, attributes)) => {
            ValueSchema::Nested(*nesting, attributes)
        }
        None => ValueSchema::Untyped,
    }
}

/// Whether a block has something that Terraform's old SDK cannot declare.
fn rules_out_old_sdk(schema: &Block) -> bool {
    let is_new_nesting =
        |nested: &NestedBlock| matches!(nested.nesting, Nesting::Map | Nesting::Group);
    let is_new_attribute = |attribute: &Attribute| match &attribute.kind {
        AttributeKind::Nested(..) | AttributeKind::Type(Type::Tuple(_) | Type::Object(_)) => true,
        AttributeKind::Type(ty) => {
            let innermost = collection_element(ty).and_then(collection_element);
            has_dynamic_part(ty)
                || innermost
                    .is_some_and(|ty| !matches!(ty, Type::Bool | Type::Number | Type::String))
        }
    };
    schema.blocks.values().any(is_new_nesting) || schema.attributes.values().any(is_new_attribute)
}

fn collection_element(ty: &Type) -> Option<&Type> {
    match ty {
        Type::List(element) | Type::Set(element) | Type::Map(element) => Some(element),
        _ => None,
    }
}

fn has_dynamic_part(ty: &Type) -> bool {
    match ty {
        Type::Dynamic => true,
        Type::Tuple(elements) => elements.iter().any(has_dynamic_part),
        Type::Object(members) => members.values().any(has_dynamic_part),
        _ => collection_element(ty).is_some_and(has_dynamic_part),
    }
}
