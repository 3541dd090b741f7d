//! Translates a CUE path below a body to a path in the provider's value.
//!
//! A path ends at the first set, because set elements are identified by their values. A mark inside
//! a set therefore covers the whole set.

use std::collections::BTreeMap;

use pravo_model::schema::{Attribute, AttributeKind, Block, NestedBlock, Nesting};
use pravo_model::{Name, Path, PathStep, Type};

/// A path below a body, in its schema.
pub(crate) struct SchemaPath<'s> {
    /// The path in the typed value; it ends at the first set.
    pub(crate) path: Path,
    /// The schema where `path` ends.
    pub(crate) level: Level<'s>,
    /// How many steps of the CUE path lead there.
    pub(crate) steps: usize,
    /// Whether an attribute on the way is write-only.
    pub(crate) write_only: bool,
}

/// The members of an object.
#[derive(Clone, Copy)]
pub(crate) enum Fields<'s> {
    Block(&'s Block),
    Attributes(&'s BTreeMap<Name, Attribute>),
}

/// The schema of a part of a body.
#[derive(Clone, Copy)]
pub(crate) enum Level<'s> {
    /// An object.
    Object(Fields<'s>),
    /// A list or set of at most one block. For a Terraform provider, CUE writes it as a struct.
    Singleton(Nesting, Fields<'s>),
    /// A list, set or map of objects.
    Collection(Nesting, Fields<'s>),
    /// A value of a type.
    Type(&'s Type),
}

/// Whether a block is a list or set of at most one element.
pub(crate) fn is_singleton(nested: &NestedBlock) -> bool {
    nested.max_items == 1 && matches!(nested.nesting, Nesting::List | Nesting::Set)
}

/// Whether the schema declares a CUE path. Keys and indices are not checked.
pub(crate) fn is_declared(block: &Block, written: &Path) -> bool {
    let has = |level: Level<'_>, step: &PathStep| match (level, step) {
        (Level::Object(_) | Level::Singleton(..), PathStep::Attribute(name)) => {
            level.attribute(name).is_some() || level.block(name).is_some()
        }
        (Level::Type(Type::Object(kinds)), PathStep::Attribute(name)) => kinds.contains_key(name),
        (Level::Collection(Nesting::Map, _) | Level::Type(Type::Map(_)), step) => {
            matches!(step, PathStep::Attribute(_))
        }
        (
            Level::Collection(..) | Level::Type(Type::List(_) | Type::Set(_) | Type::Tuple(_)),
            PathStep::Index(_),
        )
        | (Level::Singleton(..), PathStep::Index(0))
        | (Level::Type(Type::Dynamic), _) => true,
        _ => false,
    };
    written
        .steps()
        .iter()
        .try_fold(Level::Object(Fields::Block(block)), |level, step| {
            has(level, step).then(|| level.step(step))
        })
        .is_some()
}

impl<'s> SchemaPath<'s> {
    /// Translates a path as it is `written` in CUE, up to the first set.
    pub(crate) fn resolve(block: &'s Block, written: &Path) -> Self {
        let mut resolved = Self {
            path: Path::root(),
            level: Level::Object(Fields::Block(block)),
            steps: 0,
            write_only: false,
        };
        for step in written.steps() {
            if resolved.level.is_set() {
                break;
            }
            resolved.push(step);
        }
        resolved
    }

    /// Appends one step of a CUE path. A singleton block gets the index that CUE leaves out, and
    /// the name of a map's entry becomes a key.
    fn push(&mut self, step: &PathStep) {
        if let (Level::Collection(Nesting::List, fields), PathStep::Attribute(_)) =
            (self.level, step)
        {
            // A provider's configuration may give any list of one block as a struct.
            self.level = Level::Singleton(Nesting::List, fields);
        }
        match (self.level, step) {
            (Level::Collection(..) | Level::Type(Type::Map(_)), PathStep::Attribute(name)) => {
                self.path.0.push(PathStep::Key(name.clone()))
            }
            (level, PathStep::Attribute(name)) => {
                if matches!(level, Level::Singleton(..)) {
                    self.path.0.push(PathStep::Index(0));
                }
                self.path.0.push(step.clone());
                self.write_only |= level
                    .attribute(name)
                    .is_some_and(|attribute| attribute.write_only);
            }
            _ => self.path.0.push(step.clone()),
        }
        self.level = self.level.step(step);
        self.steps += 1;
    }
}

impl<'s> Level<'s> {
    fn nested(nesting: Nesting, fields: Fields<'s>) -> Self {
        match nesting {
            Nesting::Single | Nesting::Group => Level::Object(fields),
            Nesting::List | Nesting::Set | Nesting::Map => Level::Collection(nesting, fields),
        }
    }

    pub(crate) fn is_set(self) -> bool {
        matches!(
            self,
            Level::Singleton(Nesting::Set, _)
                | Level::Collection(Nesting::Set, _)
                | Level::Type(Type::Set(_))
        )
    }

    /// The schema of an attribute of this object.
    pub(crate) fn attribute(self, name: &str) -> Option<&'s Attribute> {
        let (Level::Object(fields) | Level::Singleton(_, fields)) = self else {
            return None;
        };
        match fields {
            Fields::Block(block) => block.attributes.get(name),
            Fields::Attributes(attributes) => attributes.get(name),
        }
    }

    /// The schema of a nested block of this object.
    pub(crate) fn block(self, name: &str) -> Option<&'s NestedBlock> {
        let (Level::Object(Fields::Block(block)) | Level::Singleton(_, Fields::Block(block))) =
            self
        else {
            return None;
        };
        block.blocks.get(name)
    }

    pub(crate) fn step(self, step: &PathStep) -> Self {
        match step {
            PathStep::Attribute(name) | PathStep::Key(name) => self.field(name),
            PathStep::Index(index) => self.element(*index as usize),
            PathStep::Element(_) => self.element(0),
        }
    }

    /// The schema of the field or map entry `name`. It is dynamic if the schema does not have one.
    pub(crate) fn field(self, name: &str) -> Self {
        if let Some(nested) = self.block(name) {
            let fields = Fields::Block(&nested.block);
            return if is_singleton(nested) {
                Level::Singleton(nested.nesting, fields)
            } else {
                Level::nested(nested.nesting, fields)
            };
        }
        match (self, self.attribute(name).map(|attribute| &attribute.kind)) {
            (_, Some(AttributeKind::Type(kind))) => Level::Type(kind),
            (_, Some(AttributeKind::Nested(nesting, attributes))) => {
                Level::nested(*nesting, Fields::Attributes(attributes))
            }
            (Level::Collection(_, fields), None) => Level::Object(fields),
            (Level::Type(Type::Map(kind)), None) => Level::Type(kind),
            (Level::Type(Type::Object(kinds)), None) => {
                Level::Type(kinds.get(name).unwrap_or(&Type::Dynamic))
            }
            _ => Level::Type(&Type::Dynamic),
        }
    }

    pub(crate) fn element(self, index: usize) -> Self {
        match self {
            Level::Singleton(_, fields) | Level::Collection(_, fields) => Level::Object(fields),
            Level::Type(Type::List(kind) | Type::Set(kind)) => Level::Type(kind),
            Level::Type(Type::Tuple(kinds)) => {
                Level::Type(kinds.get(index).unwrap_or(&Type::Dynamic))
            }
            _ => Level::Type(&Type::Dynamic),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn attribute(kind: AttributeKind, write_only: bool) -> Attribute {
        Attribute {
            optional: true,
            write_only,
            ..Attribute::new(kind)
        }
    }

    #[test]
    fn names_are_attributes_or_keys_and_sets_end_a_path() {
        let text = || attribute(AttributeKind::Type(Type::String), false);
        let mut block = Block::default();
        block.attributes.insert(
            "tags".into(),
            attribute(AttributeKind::Type(Type::Map(Box::new(Type::String))), true),
        );
        block.attributes.insert(
            "disks".into(),
            attribute(
                AttributeKind::Nested(Nesting::List, [("size".into(), text())].into()),
                false,
            ),
        );
        block.attributes.insert(
            "zones".into(),
            attribute(
                AttributeKind::Type(Type::Set(Box::new(Type::String))),
                false,
            ),
        );
        let rule = NestedBlock {
            nesting: Nesting::Set,
            block: Block::default(),
            min_items: 0,
            max_items: 0,
        };
        block.blocks.insert("rule".into(), rule);
        let name = |text: &str| PathStep::Attribute(text.into());
        let cases = [
            (
                "tags.a",
                vec![name("tags"), PathStep::Key("a".into())],
                true,
            ),
            (
                "disks.0.size",
                vec![name("disks"), PathStep::Index(0), name("size")],
                false,
            ),
            ("zones.0", vec![name("zones")], false),
            ("rule.1.port", vec![name("rule")], false),
        ];
        for (text, expected, write_only) in cases {
            let steps: Vec<PathStep> = text
                .split('.')
                .map(|step| step.parse().map_or_else(|_| name(step), PathStep::Index))
                .collect();
            let resolved = SchemaPath::resolve(&block, &Path(steps));
            assert_eq!(
                (resolved.path, resolved.write_only),
                (Path(expected), write_only),
                "{text}"
            );
        }
    }
}
