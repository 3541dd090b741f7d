//! Gives Terraform's reason for a deletion, and the code that has decided it.
//!
//! Nothing is evaluated here. The instances of each block and the values that they were computed
//! from are still in the mount once a plan has ended.

mod operands;
mod values;

use pravo_diag::{SourceMap, Span};
use pravo_hcl::value::Name;
use pravo_model::Segment;
use pravo_model::deletion_reasons::{DeletedResource, ReasonChain, StepKind, TerraformReason};
use pravo_model::specification::Kind;

use self::values::{ChainWriter, ExpressionContext};
use super::Mount;
use super::graph::NodeItem;
use super::modules::ModuleId;
use crate::address::{InstancePath, Key, ModulePath, Quoted, ResourceName};
use crate::config::Repetition;

/// Why a mount has no instance at an address.
pub struct DeletionExplanation {
    pub reason: TerraformReason,
    pub chain: ReasonChain,
    /// Whether only the form of the address suggests that it was ever in a project's `.tf` files.
    pub may_be_from_cue: bool,
}

/// A block with `count`, `for_each`, `enabled` or none of them, in one module instance.
struct RepeatedBlock<'b> {
    module: ModuleId,
    item: NodeItem,
    span: Span,
    repetition: &'b Repetition,
}

fn reason(action_reason: &str, text: String) -> TerraformReason {
    TerraformReason {
        action_reason: action_reason.to_owned(),
        text,
    }
}

impl Mount {
    /// Explains why a plan deletes a resource. Returns `None` if its address cannot be that of a
    /// resource in this mount.
    pub fn explain_deletion(
        &self,
        deleted: &DeletedResource,
        sources: &SourceMap,
        is_secret: &dyn Fn(&str) -> bool,
    ) -> Option<DeletionExplanation> {
        let tree = &self.setup.tree;
        let recorded = self.path_of(deleted)?;
        let path = self
            .moves
            .destination(&recorded, |path| tree.repetition(path));

        let mut writer = ChainWriter::new(self, sources, is_secret);
        let is_declared = tree.repetition(&path).is_some();
        let reason = if is_declared {
            self.explain_lost_instance(&path, &mut writer)?
        } else {
            self.explain_lost_block(&recorded, &path, &mut writer)
        };
        Some(DeletionExplanation {
            reason,
            chain: writer.finish(),
            may_be_from_cue: !is_declared && path == recorded && self.setup.address.is_none(),
        })
    }

    /// Explains the deletion of an object whose block is gone. `path` is where `moved` blocks have
    /// taken its `recorded` address.
    fn explain_lost_block(
        &self,
        recorded: &InstancePath,
        path: &InstancePath,
        writer: &mut ChainWriter<'_>,
    ) -> TerraformReason {
        let reason = if path == recorded {
            let text = format!("{} is not in configuration", path.resource);
            reason("delete_because_no_resource_config", text)
        } else {
            let text = format!("{recorded} was moved to {path}, which is not in configuration");
            reason("delete_because_no_move_target", text)
        };

        let mut tree = &self.setup.tree;
        let mut caller = self.setup.address.as_ref().map(|_| self.setup.span);
        for (name, _) in &path.module.0 {
            let Some((child, call)) = tree.children.get(name).zip(tree.module.calls.get(name))
            else {
                let text = format!("nothing declares `module.{name}` any more");
                writer.add(StepKind::Undeclared, text, &[]);
                return reason;
            };
            tree = child;
            caller = Some(call.span);
        }

        match caller {
            Some(call) => {
                let text = format!(
                    "the module that {} calls, in {}, has no such block",
                    writer.place(call),
                    tree.path
                );
                writer.add(StepKind::Undeclared, text, &[call]);
            }
            None => writer.add(StepKind::Undeclared, reason.text.clone(), &[]),
        }
        reason
    }

    /// Explains the deletion of an object whose block still exists, by finding the first key in
    /// `path` that is no longer produced. Returns `None` if the instances of a block on the way are
    /// not known.
    fn explain_lost_instance(
        &self,
        path: &InstancePath,
        writer: &mut ChainWriter<'_>,
    ) -> Option<TerraformReason> {
        let mut module = ModuleId::TOP;
        for (name, key) in &path.module.0 {
            if let Some(instance) = self.called_instance(module, name, key.as_ref()) {
                module = instance;
                continue;
            }
            let call = self.modules.get(module).tree.module.calls.get(name)?;
            let block = RepeatedBlock {
                module,
                item: NodeItem::Call(name.clone()),
                span: call.span,
                repetition: &call.repetition,
            };
            self.explain_repetition(&block, key.as_ref(), writer)?;
            let text = format!("{} is not in configuration", path.module);
            return Some(reason("delete_because_no_module", text));
        }

        let declarations = &self.modules.get(module).tree.module;
        let resource = declarations.resources.get(&path.resource)?;
        let block = RepeatedBlock {
            module,
            item: NodeItem::Resource(path.resource.clone()),
            span: resource.span,
            repetition: &resource.repetition,
        };
        self.explain_repetition(&block, path.key.as_ref(), writer)
    }

    fn called_instance(
        &self,
        module: ModuleId,
        call: &Name,
        key: Option<&Key>,
    ) -> Option<ModuleId> {
        let call = self.graph.find(module, NodeItem::Call(call.clone()))?;
        let has_key = |instance: &&ModuleId| {
            let last = self.modules.get(**instance).path.0.last();
            last.is_some_and(|(_, own)| own.as_ref() == key)
        };
        self.modules
            .instances_of(call)
            .iter()
            .find(has_key)
            .copied()
    }

    /// Says why a block has no instance with a key. The reason is worded for a resource.
    ///
    /// Returns `None` if there is nothing to say: the block's `count` is not known, or the block is
    /// not repeated and the address has no key.
    fn explain_repetition(
        &self,
        block: &RepeatedBlock<'_>,
        key: Option<&Key>,
        writer: &mut ChainWriter<'_>,
    ) -> Option<TerraformReason> {
        let (expression, reason) = match (block.repetition, key) {
            (Repetition::Count(count), Some(Key::Index(index))) => {
                let node = self.graph.find(block.module, block.item.clone())?;
                let instances = self.known_repeats(node)?.len();
                let text = format!("`count` at {} is {instances}", writer.place(count.span));
                writer.add(StepKind::Loop, text, &[count.span]);

                let text = format!("index [{index}] is out of range for count");
                (count, reason("delete_because_count_index", text))
            }
            (Repetition::ForEach(each), Some(key @ Key::Name(name))) => {
                let text = format!("`for_each` at {} has no key", writer.place(each.span));
                writer.add_with_key(text, Quoted(name).to_string(), each.span);

                let text = format!("key {key} is not in for_each map");
                (each, reason("delete_because_each_key", text))
            }
            (Repetition::Enabled(enabled), None) => {
                let text = format!("`enabled` at {} is false", writer.place(enabled.span));
                writer.add(StepKind::Condition, text, &[enabled.span]);

                let text = "enabled is false".to_owned();
                (enabled, reason("delete_because_enabled_false", text))
            }
            (Repetition::Single, None) => return None,
            _ => return Some(wrong_repetition(block, key, writer)),
        };
        writer.explain_expression(ExpressionContext::of(block.module), expression);
        Some(reason)
    }

    /// Terraform's address for one of pravo's, which does not say which segments are keys.
    ///
    /// The last segment may be a key or the name of the resource. It is read as a key if that gives
    /// a block which is still declared, or if no other reading fits the recorded type. Returns
    /// `None` if the address is outside this mount, or if neither reading fits.
    fn path_of(&self, deleted: &DeletedResource) -> Option<InstancePath> {
        let segments = deleted.address.segments();
        let prefix = self.prefix(ModuleId::TOP, []);
        let segments = segments.strip_prefix(prefix.as_slice())?;

        let (last, before_last) = segments.split_last()?;
        let with_key =
            key_of(last).and_then(|key| self.instance_path_of(before_last, Some(key), deleted));
        match with_key {
            Some(path) if self.setup.tree.repetition(&path).is_some() => Some(path),
            with_key => self.instance_path_of(segments, None, deleted).or(with_key),
        }
    }

    /// Reads `before_key` as module instances followed by the type and the name of a resource.
    /// Returns `None` if the segments have another form, or if the type is not that of `deleted`.
    fn instance_path_of(
        &self,
        before_key: &[Segment],
        key: Option<Key>,
        deleted: &DeletedResource,
    ) -> Option<InstancePath> {
        let [
            modules @ ..,
            Segment::Field(type_name),
            Segment::Field(name),
        ] = before_key
        else {
            return None;
        };
        if *type_name != deleted.type_name {
            return None;
        }

        let resource = ResourceName {
            kind: Kind::Resource,
            type_name: type_name.as_str().into(),
            name: name.as_str().into(),
        };
        Some(InstancePath {
            module: self.module_path_of(modules)?,
            resource,
            key,
        })
    }

    /// Reads `segments` as a path of module instances. A name that follows a call is a key if the
    /// call has `for_each`, or has had it.
    fn module_path_of(&self, mut segments: &[Segment]) -> Option<ModulePath> {
        let mut path = ModulePath::default();
        let mut pattern = String::new();
        let mut tree = Some(&self.setup.tree);
        while let [Segment::Field(name), rest @ ..] = segments {
            let call = tree.and_then(|tree| tree.module.calls.get(name.as_str()));
            let has_for_each =
                call.is_some_and(|call| matches!(call.repetition, Repetition::ForEach(_)));
            tree = tree.and_then(|tree| tree.children.get(name.as_str()));
            pattern.push_str(name);

            let key = match rest.first() {
                Some(Segment::Field(next)) => {
                    let memory = &self.setup.memory;
                    let is_key = (has_for_each || memory.has_had_module(&format!("{pattern}.*")))
                        && !memory.has_had_module(&format!("{pattern}.{next}"));
                    is_key.then(|| Key::Name(next.as_str().into()))
                }
                other => other.and_then(key_of),
            };
            pattern.push_str(match key {
                Some(Key::Name(_)) => ".*.",
                _ => ".",
            });
            segments = if key.is_some() { rest.get(1..)? } else { rest };
            path.0.push((name.as_str().into(), key));
        }
        segments.is_empty().then_some(path)
    }
}

/// Explains an address whose `key` does not suit the way in which its block is now repeated.
fn wrong_repetition(
    block: &RepeatedBlock<'_>,
    key: Option<&Key>,
    writer: &mut ChainWriter<'_>,
) -> TerraformReason {
    let now = match block.repetition {
        Repetition::Count(_) => "`count`",
        Repetition::ForEach(_) => "`for_each`",
        Repetition::Single | Repetition::Enabled(_) => "neither `count` nor `for_each`",
    };
    let text = format!("the block at {} now has {now}", writer.place(block.span));
    writer.add(StepKind::Loop, text, &[block.span]);

    let text = match key {
        None => "resource uses count or for_each",
        Some(Key::Index(_)) => "resource does not use count",
        Some(Key::Name(_)) => "resource does not use for_each",
    };
    reason("delete_because_wrong_repetition", text.to_owned())
}

fn key_of(segment: &Segment) -> Option<Key> {
    match segment {
        Segment::Index(index) => Some(Key::Index(*index)),
        Segment::Field(name) => Some(Key::Name(name.as_str().into())),
        Segment::Hidden(..) => None,
    }
}
