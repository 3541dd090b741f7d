//! The entries of a plan: an object that changes or has drifted, and the outputs.

use std::sync::Arc;

use pravo_engine::{Plan, PublishedChange};
use pravo_model::plan::{Action, Drift, ResourceChange};
use pravo_model::schema::{Block, ProviderSchema};
use pravo_model::specification::Kind;
use pravo_model::{Address, Path, Type, Value};
use pravo_terraform::address::InstancePath;
use pravo_terraform::config::Resource;

use super::PlanText;
use super::compare::{Comparison, ValueSchema, unknown_attributes};
use super::difference::{Difference, Edit};
use super::headers::ShownChange;
use super::layout::{DiffLayout, attribute_name};
use super::relevance::{RelevantAttributes, block_of, module_at};
use super::strings::quoted;
use super::versions::Versions;
use crate::render::marks::Marks;
use crate::render::paint::Color;
use crate::render::text::plain_line;
use crate::terraform_mode::Program;
use crate::terraform_mode::views::addresses;
use crate::terraform_mode::views::changes::up_to_set;
use crate::terraform_mode::views::values::normalized;

/// How a plan names an object.
pub(super) struct ShownObject {
    /// `None` for a resource that is declared in CUE.
    pub(super) path: Option<InstancePath>,
    /// Already escaped.
    pub(super) address: String,
    /// The line that opens the body, without its sign and its brace.
    opening: String,
}

impl ShownObject {
    fn new(path: Option<InstancePath>, address: &Address, kind: Kind, type_name: &str) -> Self {
        let (address, name) = match &path {
            Some(path) => (path.to_string(), path.resource.name.to_string()),
            None => (address.to_string(), address.to_string()),
        };
        let keyword = if kind == Kind::Resource {
            "resource"
        } else {
            "data"
        };
        Self {
            path,
            address: plain_line(&address),
            opening: format!("{keyword} {} {}", quoted(type_name), quoted(&name)),
        }
    }

    /// The key for Terraform's order. Resources that are declared in CUE come first.
    fn order(&self) -> impl Ord + use<> {
        self.path.as_ref().map(addresses::order)
    }
}

impl PlanText {
    /// The changes that Terraform would list, in its order.
    pub(super) fn shown_changes<'a>(&self, plan: &'a Plan) -> Vec<ShownChange<'a>> {
        let moves = self
            .project
            .as_ref()
            .map(|project| (project, project.moves()));

        let mut shown = Vec::new();
        for change in plan.document.changes.iter().filter(|one| is_listed(one)) {
            let mut path = self.path_of(&change.address, change.kind, &change.type_name);
            let mut previous = change
                .previous
                .as_ref()
                .map(|address| self.previous_address(address, change));

            // Terraform first moves an object that it deletes or forgets, whereas pravo does not.
            if matches!(change.action, Action::Delete | Action::Forget)
                && let Some((project, moves)) = &moves
                && let Some(recorded) = &path
            {
                let destination = moves.destination(recorded, |path| project.repetition(path));
                if destination != *recorded {
                    previous = Some(plain_line(&recorded.to_string()));
                    path = Some(destination);
                }
            }

            // Terraform has made the moves by the time that it plans a destroy.
            if plan.is_destroy() {
                previous = None;
            }

            let deletion_reason = plan.deletion_reasons().terraform.get(&change.address);
            shown.push(ShownChange {
                change,
                object: ShownObject::new(path, &change.address, change.kind, &change.type_name),
                previous,
                deletion_reason: deletion_reason.map(|reason| reason.text.as_str()),
            });
        }
        shown.sort_by_cached_key(|one| (one.object.order(), one.change.deposed.clone()));
        shown
    }

    /// The header and the body of a change.
    pub(super) fn change_entry(&self, shown: &ShownChange<'_>) -> String {
        let change = shown.change;
        let provider = self.schemas.get(&change.provider);
        let no_schema = Block::default();
        let schema =
            block_in(provider.as_deref(), change.kind, &change.type_name).unwrap_or(&no_schema);

        let is_forgotten = change.action == Action::Forget;
        let (before, after) = match change.action {
            Action::NoOp => (&change.after, &change.after),
            Action::Forget if self.program == Program::Terraform => {
                (&change.before, &change.before)
            }
            Action::Delete | Action::DeleteDeposed | Action::Forget => {
                (&change.before, &Value::Null)
            }
            _ => (&change.before, &change.after),
        };
        let forcing: Vec<Path> = change.replace_paths.iter().map(up_to_set).collect();
        let body = self.compare_objects([before, after], schema, &change.sensitive, &forcing);

        let mut layout =
            DiffLayout::new(self.format.view.paint).showing_unchanged(change.import.is_some());
        if is_forgotten && self.program == Program::OpenTofu {
            layout = layout.without_signs();
        }
        format!(
            "{}{} {} {}\n",
            self.header(shown, schema),
            self.symbol(change.action),
            shown.object.opening,
            layout.text(&body)
        )
    }

    /// The entries for the objects that have drifted. With `relevant`, only for those whose drift
    /// may have affected the plan.
    pub(super) fn drift_entries(
        &self,
        drift: &[Drift],
        relevant: Option<&RelevantAttributes<'_>>,
    ) -> Vec<String> {
        let mut objects = Vec::new();
        for drift in drift.iter().filter(|drift| drift.kind == Kind::Resource) {
            let path = self.path_of(&drift.address, drift.kind, &drift.type_name);
            let object = ShownObject::new(path, &drift.address, drift.kind, &drift.type_name);
            objects.push((object, drift));
        }
        objects.sort_by_cached_key(|(object, _)| object.order());

        let entry =
            |(object, drift): &(ShownObject, &Drift)| self.drift_entry(object, drift, relevant);
        objects.iter().filter_map(entry).collect()
    }

    fn drift_entry(
        &self,
        object: &ShownObject,
        drift: &Drift,
        relevant: Option<&RelevantAttributes<'_>>,
    ) -> Option<String> {
        // The references of CUE code are not followed, so all of its drift counts as relevant.
        let after = match relevant.zip(object.path.as_ref()) {
            Some((relevant, path)) => relevant.drifted_object(path, &drift.before, &drift.after),
            None => drift.after.clone(),
        };
        let provider = self.provider_in_code(object);
        let no_schema = Block::default();
        let schema =
            block_in(provider.as_deref(), drift.kind, &drift.type_name).unwrap_or(&no_schema);
        let body = self.compare_objects([&drift.before, &after], schema, &drift.sensitive, &[]);
        if relevant.is_some() && body.edit == Edit::Keep {
            return None;
        }

        let (action, predicate) = if drift.after.is_null() {
            (Action::Delete, "has been deleted")
        } else {
            (Action::Update, "has changed")
        };
        Some(format!(
            "{}{} {} {}\n",
            self.header_line(&object.address, predicate),
            self.symbol(action),
            object.opening,
            DiffLayout::new(self.format.view.paint).text(&body)
        ))
    }

    /// The lines below "Changes to Outputs:".
    pub(super) fn output_lines(&self, plan: &Plan) -> String {
        // The unchanged outputs count for the alignment too, if the plan evaluates them.
        let mut names: Vec<&str> = plan.outputs().iter().map(|one| one.name.as_str()).collect();
        if let Some(project) = &self.project
            && !plan.is_partial()
        {
            names.extend(project.module.outputs.keys().map(|name| &**name));
        }
        let widths = names.into_iter().map(|name| attribute_name(name).len());
        let width = widths.max().unwrap_or(0);

        let mut changes: Vec<&PublishedChange> = plan.outputs().iter().collect();
        changes.sort_by_key(|change| &change.name);

        let layout = DiffLayout::new(self.format.view.paint);
        let mut lines = String::new();
        for change in changes {
            let difference = self.compare_output(change);
            if difference.edit != Edit::Keep {
                lines += &layout.assignment(&attribute_name(&change.name), width, &difference);
                lines.push('\n');
            }
        }
        lines
    }

    fn compare_output(&self, change: &PublishedChange) -> Difference {
        // An output is sensitive only as a whole.
        let is_sensitive = !change.sensitive.is_empty();
        let whole = is_sensitive.then(Path::root);
        let hidden = self.format.view.hidden(whole.as_slice());

        let mut versions = Versions::new(&change.before, &change.after, &hidden, Marks::none());
        versions.has_empty_strings = true;
        let comparison = Comparison {
            program: self.program,
        };
        let mut difference = comparison.values(versions, ValueSchema::Typed(&Type::Dynamic));

        // An output that keeps its value is in the plan because it gains or loses its mark.
        if is_sensitive && difference.edit == Edit::Keep && !versions.are_null() {
            difference.edit = Edit::Change;
        }
        difference
    }

    fn compare_objects(
        &self,
        objects: [&Value; 2],
        schema: &Block,
        sensitive: &[Path],
        forcing: &[Path],
    ) -> Difference {
        // Tools look for the brace that closes a body, so even an unknown object needs one.
        let ty = schema.value_type();
        let [before, after] = objects.map(|object| match object {
            Value::Unknown => unknown_attributes(&schema.attributes),
            known => normalized(known, &ty),
        });

        let hidden = self.format.view.hidden(sensitive);
        let forcing = Marks::new(forcing);
        let versions = Versions::new(&before, &after, &hidden, &forcing);
        Comparison {
            program: self.program,
        }
        .values(versions, ValueSchema::Block(schema))
    }

    /// The three columns in front of an object, and in the legend.
    pub(super) fn symbol(&self, action: Action) -> String {
        let paint = self.format.view.paint;
        let plus = paint.paint(Color::Green, "+");
        let minus = paint.paint(Color::Red, "-");
        let dot = paint.paint(Color::Red, ".");
        match action {
            Action::NoOp => "   ".to_owned(),
            Action::Create => format!("  {plus}"),
            Action::Read => format!(" {}", paint.paint(Color::Cyan, "<=")),
            Action::Update => format!("  {}", paint.paint(Color::Yellow, "~")),
            Action::DeleteThenCreate => format!("{minus}/{plus}"),
            Action::CreateThenDelete => format!("{plus}/{minus}"),
            Action::Delete | Action::DeleteDeposed => format!("  {minus}"),
            Action::Forget if self.program == Program::Terraform => format!(" {dot}"),
            Action::Forget => format!("  {dot}"),
        }
    }

    /// The block that declares an object, if the code still has one.
    pub(super) fn declaration(&self, object: &ShownObject) -> Option<&Resource> {
        let (calls, name) = block_of(object.path.as_ref()?);
        let tree = module_at(self.project.as_ref()?, &calls)?;
        tree.module.resources.get(&name).map(|block| &**block)
    }

    /// The schema of the provider that the code gives an object. Drift does not name its provider.
    fn provider_in_code(&self, object: &ShownObject) -> Option<Arc<ProviderSchema>> {
        let (calls, name) = block_of(object.path.as_ref()?);
        let project = self.project.as_deref()?;
        let tree = module_at(project, &calls).unwrap_or(project);
        let local_name = match self.declaration(object) {
            Some(block) => &*block.provider.local,
            None => name.type_name.split('_').next()?,
        };
        self.schemas.get(&tree.module.package(local_name))
    }

    fn path_of(&self, address: &Address, kind: Kind, type_name: &str) -> Option<InstancePath> {
        let addresses = self.format.wording.addresses?;
        addresses.of_object(address, kind, type_name)
    }

    fn previous_address(&self, previous: &Address, change: &ResourceChange) -> String {
        let path = self.path_of(previous, change.kind, &change.type_name);
        ShownObject::new(path, previous, change.kind, &change.type_name).address
    }
}

/// Whether Terraform would list a change. It does not mention a data source that is dropped.
fn is_listed(change: &ResourceChange) -> bool {
    match change.action {
        Action::Read => true,
        Action::NoOp if change.previous.is_none() && change.import.is_none() => false,
        _ => change.kind == Kind::Resource,
    }
}

fn block_in<'a>(provider: Option<&'a ProviderSchema>, kind: Kind, name: &str) -> Option<&'a Block> {
    Some(&provider?.get(kind, name)?.block)
}
