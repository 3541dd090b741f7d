//! Plans and completes the objects of one type, from its schema and its overrides.

use std::collections::BTreeSet;

use pravo_model::contract::proposed::proposed_new;
use pravo_model::contract::shape::{Shape, each, elements, known_part, without_write_only};
use pravo_model::schema::{Attribute, AttributeKind, BlockDocs, NestedBlock, Nesting};
use pravo_model::{Entries, Name, Path, PathStep, Type, Value, json};

use super::changes::{self, AttributeChange, ReplacementRules};
use super::check;
use super::made_up::{Seed, ValueContext};
use super::settings::{MockOverride, merge};

/// The attribute in which the AWS provider combines `tags` with its `default_tags`.
pub(super) const ALL_TAGS: &str = "tags_all";

#[derive(Clone, Copy)]
pub(super) enum SchemaMember<'s> {
    Attribute(&'s Attribute),
    Block(&'s NestedBlock),
}

impl<'s> SchemaMember<'s> {
    /// The nesting and the schema of the objects in this member, if it has nested objects.
    pub(super) fn nested(self) -> Option<(Nesting, Shape<'s>)> {
        match self {
            Self::Attribute(Attribute {
                kind: AttributeKind::Nested(nesting, attributes),
                ..
            }) => Some((*nesting, attributes.into())),
            Self::Attribute(_) => None,
            Self::Block(nested) => Some((nested.nesting, (&nested.block).into())),
        }
    }
}

pub(super) fn members(shape: Shape<'_>) -> impl Iterator<Item = (&Name, SchemaMember<'_>)> {
    let attributes = shape
        .attributes()
        .map(|(name, attribute)| (name, SchemaMember::Attribute(attribute)));
    attributes.chain(
        shape
            .blocks()
            .map(|(name, nested)| (name, SchemaMember::Block(nested))),
    )
}

pub(super) fn member<'s>(shape: Shape<'s>, name: &str) -> Option<SchemaMember<'s>> {
    shape
        .attribute(name)
        .map(SchemaMember::Attribute)
        .or_else(|| shape.block(name).map(SchemaMember::Block))
}

pub(super) fn join(path: &str, name: &str) -> String {
    if path.is_empty() {
        name.to_owned()
    } else {
        format!("{path}.{name}")
    }
}

/// A computed attribute somewhere in an object.
pub(super) struct ComputedSlot<'a> {
    name: &'a str,
    /// Its names from the top of the object, joined by dots.
    pub(super) path: &'a str,
    pub(super) attribute: &'a Attribute,
    pub(super) value: &'a Value,
    /// What the test has given for it.
    pub(super) given: Option<&'a Value>,
    pub(super) seed: Seed,
}

/// Returns a new value for a computed attribute, or `None` to keep it.
type Fill<'f> = &'f dyn Fn(&ComputedSlot<'_>) -> Option<Value>;

/// Copies `object`, and lets `fill` replace each computed attribute, including those of nested
/// objects. `path` is the object's dotted path, and `given` holds the test's values for it.
///
/// `fill` returns `None` to keep a value. A nested object's seed depends on its known content and
/// not on its position, so its made-up values survive a reordering.
pub(super) fn rewrite(
    shape: Shape<'_>,
    object: &Value,
    path: &str,
    given: &Value,
    seed: Seed,
    fill: Fill<'_>,
) -> Value {
    let Value::Map(entries) = object else {
        return object.clone();
    };
    let rewritten = |name: &Name, value: &Value| {
        let member = member(shape, name)?;
        let given = given.as_map().and_then(|given| given.get(name));
        if let SchemaMember::Attribute(attribute @ Attribute { computed: true, .. }) = member
            && let Some(filled) = fill(&ComputedSlot {
                name,
                path: &join(path, name),
                attribute,
                value,
                given,
                seed: seed.and(name),
            })
        {
            return Some(filled);
        }
        let (nesting, inner) = member.nested()?;
        let element = |element: &Value| {
            rewrite(
                inner,
                element,
                &join(path, name),
                given.unwrap_or(&Value::Null),
                seed.and((name, known_part(element))),
                fill,
            )
        };
        Some(each(nesting, value, element))
    };

    Value::Map(
        entries
            .iter()
            .map(|(name, value)| {
                (
                    name.clone(),
                    rewritten(name, value).unwrap_or_else(|| value.clone()),
                )
            })
            .collect(),
    )
}

/// A type, with the overrides for one address.
pub(super) struct MockType<'a> {
    pub(super) shape: Shape<'a>,
    pub(super) docs: Option<&'a BlockDocs>,
    pub(super) origin: ValueContext<'a>,
    pub(super) given: MockOverride,
    /// The provider's configuration.
    pub(super) provider: &'a Value,
}

impl MockType<'_> {
    fn rewrite(&self, object: &Value, seed: Seed, fill: Fill<'_>) -> Value {
        rewrite(self.shape, object, "", &self.given.values, seed, fill)
    }

    pub(super) fn is_known(&self) -> bool {
        self.given.known == Some(true)
    }

    /// The value that the test has given, or else a made-up one.
    fn value(&self, slot: &ComputedSlot<'_>) -> Value {
        let kind = slot.attribute.value_type();
        match (slot.given, &kind) {
            // The overrides have been checked.
            (Some(given), _) => check::complete(given, &kind, &Path::root()).unwrap_or_default(),
            (None, Type::List(_) | Type::Set(_)) if slot.attribute.optional => {
                Value::List(Vec::new())
            }
            (None, Type::Object(_)) if slot.attribute.optional => Value::Null,
            (None, _) => self.origin.value(slot.name, &kind, slot.seed),
        }
    }

    /// A configuration with the defaults of the schema.
    fn with_defaults(&self, config: &Value) -> Value {
        self.rewrite(config, Seed::of(()), &|slot| {
            if !slot.value.is_null() || slot.given.is_some() {
                return None;
            }
            let default = self.docs?.get(slot.path)?.default.as_ref()?;
            json::decode_bytes(default.as_bytes(), &slot.attribute.value_type()).ok()
        })
    }

    /// What an object has to look like, apart from the attributes that are made up.
    pub(super) fn desired(&self, config: &Value) -> Value {
        let mut desired = without_write_only(self.shape, &self.with_defaults(config));
        if let (Some(tags), Value::Map(entries)) = (self.all_tags(config), &mut desired) {
            entries.insert(ALL_TAGS.into(), tags);
        }
        desired
    }

    /// Computes `tags_all` as the AWS provider does, because policies often check it. Returns
    /// `None` if the type has no such attribute, or if the configuration or the test sets it.
    fn all_tags(&self, config: &Value) -> Option<Value> {
        let is_strings = |name| {
            self.shape.attribute(name).filter(|found| {
                found.kind == AttributeKind::Type(Type::Map(Box::new(Type::String)))
            })
        };
        is_strings("tags")?;
        if !is_strings(ALL_TAGS)?.computed || !config.attribute(ALL_TAGS).is_null() {
            return None;
        }
        if self
            .given
            .values
            .as_map()
            .is_some_and(|given| given.contains_key(ALL_TAGS))
        {
            return None;
        }

        let own = config.attribute("tags");
        let defaults = self
            .provider
            .attribute("default_tags")
            .as_list()
            .unwrap_or_default();
        let mut all = Value::Map(Entries::new());
        for block in defaults {
            merge(&mut all, block.attribute("tags"));
        }
        merge(&mut all, own);
        Some(if own.is_unknown() {
            Value::Unknown
        } else {
            all
        })
    }

    /// Plans a new object. Its computed attributes are unknown, unless the test gives their values
    /// and sets `known`.
    pub(super) fn plan_create(&self, desired: &Value) -> Value {
        let is_known = |slot: &ComputedSlot<'_>| self.is_known() && slot.given.is_some();
        self.rewrite(desired, Seed::of(()), &|slot| {
            slot.value.is_null().then(|| {
                if is_known(slot) {
                    self.value(slot)
                } else {
                    Value::Unknown
                }
            })
        })
    }

    /// Plans an update, which keeps the computed values of `prior`. Only those of new nested
    /// objects are unknown.
    pub(super) fn plan_update(
        &self,
        prior: &Value,
        desired: &Value,
        changes: &[AttributeChange],
    ) -> Value {
        let proposed = self.rewrite(
            &proposed_new(self.shape, prior, desired),
            Seed::of(()),
            &|slot| {
                let value = slot.value.is_null().then(|| self.value(slot))?;
                Some(
                    if value.is_null() || self.is_known() && slot.given.is_some() {
                        value
                    } else {
                        Value::Unknown
                    },
                )
            },
        );

        // A top-level attribute without a change keeps exactly its prior value.
        let is_changed = |name: &Name| {
            changes.iter().any(|change| {
                change.path.steps().first() == Some(&PathStep::Attribute(name.clone()))
            })
        };
        Value::Map(
            members(self.shape)
                .map(|(name, _)| {
                    let source = if is_changed(name) { &proposed } else { prior };
                    (name.clone(), source.attribute(name).clone())
                })
                .collect(),
        )
    }

    pub(super) fn changes(&self, prior: &Value, desired: &Value) -> Vec<AttributeChange> {
        changes::between(self.shape, prior, desired)
    }

    /// What the schema and the test say about replacement.
    pub(super) fn rules(&self) -> ReplacementRules {
        let documented = self
            .docs
            .into_iter()
            .flatten()
            .filter(|(_, docs)| docs.forces_replacement)
            .map(|(path, _)| path.clone());
        let updates = self
            .given
            .updates
            .iter()
            .cloned()
            .chain([ALL_TAGS.to_owned()])
            .collect();
        ReplacementRules {
            replaces: documented
                .chain(self.given.replaces.iter().cloned())
                .collect(),
            updates,
        }
    }

    /// Gives a value to what a plan has left unknown.
    pub(super) fn apply(&self, planned: &Value, seed: Seed) -> Value {
        self.rewrite(planned, seed, &|slot| {
            slot.value.is_unknown().then(|| self.value(slot))
        })
    }

    /// Gives a value to the computed attributes that have none.
    pub(super) fn fill(&self, object: &Value, seed: Seed) -> Value {
        self.rewrite(&self.with_defaults(object), seed, &|slot| {
            slot.value.is_null().then(|| self.value(slot))
        })
    }

    /// The result of a data source, and the attributes that it lacks. Its lists are null unless the
    /// test gives them: a specification may create a resource for each element, and would silently
    /// get the wrong number.
    pub(super) fn read(&self, config: &Value, seed: Seed) -> (Value, Vec<String>) {
        let is_list =
            |attribute: &Attribute| matches!(attribute.value_type(), Type::List(_) | Type::Set(_));
        let is_missing = |slot: &ComputedSlot<'_>| {
            slot.given.is_none() && slot.path == slot.name && is_list(slot.attribute)
        };
        let result = self.rewrite(&self.with_defaults(config), seed, &|slot| {
            (slot.value.is_null() && !is_missing(slot)).then(|| self.value(slot))
        });
        let missing = self
            .shape
            .attributes()
            .filter(|(name, attribute)| attribute.computed && result.attribute(name).is_null());
        let missing = missing.map(|(name, _)| name.to_string()).collect();
        (result, missing)
    }
}

/// The computed attributes that a configuration sets, as names joined by dots.
pub(super) fn configured_computed(
    shape: Shape<'_>,
    config: &Value,
    path: &str,
) -> BTreeSet<String> {
    let mut found = BTreeSet::new();
    for (name, member) in members(shape).filter(|(name, _)| !config.attribute(name).is_null()) {
        if matches!(
            member,
            SchemaMember::Attribute(Attribute { computed: true, .. })
        ) {
            found.insert(join(path, name));
        }
        if let Some((nesting, inner)) = member.nested() {
            found.extend(
                elements(nesting, config.attribute(name))
                    .into_iter()
                    .flat_map(|element| configured_computed(inner, element, &join(path, name))),
            );
        }
    }
    found
}
