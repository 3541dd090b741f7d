//! What the instance of a block reads: its arguments, nested blocks and conditions.

use pravo_hcl::limits::with_stack;
use pravo_hcl::syntax::{Block, Content};
use pravo_hcl::value::{Name, Value};
use pravo_model::Dependencies;

use super::tracer::Tracer;
use super::tree::{MemberReads, Reads};
use crate::config::{Condition, Resource};
use crate::mount::expansion::{BlockInstance, object};

const DYNAMIC: &str = "dynamic";

impl Tracer<'_> {
    /// Binds `count` or `each`.
    pub(super) fn in_instance(&self, repeat: &BlockInstance) -> Self {
        match &repeat.binding {
            Some((name, value)) => self.with(name, value.clone(), iterator(&repeat.reads)),
            None => self.clone(),
        }
    }

    /// What one instance of a resource reads in its arguments, preconditions and provisioners.
    /// Returns `None` if the body cannot be followed.
    pub(super) fn resource(&self, resource: &Resource, content: &Content) -> Option<Dependencies> {
        let commands = resource
            .provisioners
            .iter()
            .flat_map(|provisioner| provisioner.arguments.values());
        Some(Dependencies::union_of([
            self.content(content)?,
            self.conditions(&resource.lifecycle.preconditions),
            self.all(commands.map(|command| &**command)),
        ]))
    }

    pub(super) fn conditions(&self, conditions: &[Condition]) -> Dependencies {
        let expressions = conditions
            .iter()
            .flat_map(|condition| [&*condition.condition, &*condition.message]);
        self.all(expressions)
    }

    fn content(&self, content: &Content) -> Option<Dependencies> {
        let mut sets = Vec::new();
        for attribute in &content.attributes {
            // Without a schema, a dynamic block in a JSON file is an attribute. Its iterator would
            // not be bound.
            if &*attribute.name.text == DYNAMIC {
                return None;
            }
            sets.push(self.all([&*attribute.value]));
        }
        for block in &content.blocks {
            sets.push(with_stack(|| self.block(block))?);
        }
        Some(Dependencies::union_of(sets))
    }

    /// What a nested block reads. For a `dynamic` block, that includes its collection and each
    /// block that it generates.
    fn block(&self, block: &Block) -> Option<Dependencies> {
        let content = block.body.content(|_| None).ok()?;
        let label = match block.labels.first() {
            Some(label) if &*block.kind.text == DYNAMIC => label,
            _ => return self.content(&content),
        };

        let setting = |name: &str| {
            let mut attributes = content.attributes.iter();
            let found = attributes.find(|attribute| *attribute.name.text == *name)?;
            Some(&*found.value)
        };
        let name: Name = match setting("iterator") {
            Some(name) => name.as_keyword()?.into(),
            None => label.text.clone(),
        };
        let for_each = setting("for_each")?;
        let reads = self.reads(for_each);
        let template = content.blocks.first()?.body.content(|_| None).ok()?;
        let generated = |inside: Self| {
            let labels = inside.all(setting("labels"));
            Some(inside.content(&template)?.union(&labels))
        };

        let entries = self
            .value(for_each)
            .and_then(|collection| self.entries(&collection, &reads));
        let Some(entries) = entries else {
            let any = generated(self.with(&name, Value::untyped(), reads.whole()))?;
            return Some(any.union(reads.all()));
        };
        let mut sets = vec![reads.keys()];
        for entry in entries {
            let value = object([("key", entry.key), ("value", entry.value)]);
            sets.push(generated(self.with(&name, value, iterator(&entry.member)))?);
        }
        Some(Dependencies::union_of(sets))
    }
}

/// What `count`, `each` or the iterator of a dynamic block has read.
fn iterator(member: &MemberReads) -> Reads {
    Reads::object([("value".into(), member.value.clone())]).with(&member.presence)
}
