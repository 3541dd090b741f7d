//! Writes the records of a project as a state on which Terraform plans the same changes as pravo.

use std::collections::{BTreeSet, HashMap, HashSet};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use pravo_diag::{Diagnostic, SourceMap};
use pravo_engine::migrate::Exported;
use pravo_model::provider::{Private, Providers};
use pravo_model::specification::Kind;
use pravo_model::state::{Object, Record, Status};
use pravo_model::{Address, Path, Prefixes, json};
use pravo_terraform::address::{InstancePath, Key};
use pravo_terraform::config::BUILTIN_PROVIDER;
use pravo_terraform::dynamic::DynamicTypes;
use pravo_terraform::inventory::{Inventory, Listed};
use pravo_terraform::tree::Tree;
use pravo_terraform::values::hcl_type;
use serde_json::{Map, Value as Json, json};

use super::{Origin, Tfstate, VERSION, address, attributes};
use crate::{Error, Workspace};

/// The field is required. Terraform has ignored its value since this version.
const TERRAFORM_VERSION: &str = "1.0.0";

/// A state file for Terraform.
#[non_exhaustive]
pub struct Export {
    pub text: String,
    pub serial: u64,
    lineage: String,
    /// How many instances of managed resources it has.
    pub resources: usize,
    pub warnings: Vec<Diagnostic>,
}

impl Export {
    /// Why the export must not replace a state: that may have objects which the export lacks.
    pub fn conflict_with(&self, existing: &Tfstate) -> Option<&'static str> {
        match existing
            .origin
            .as_ref()
            .filter(|_| !existing.records.is_empty())?
        {
            Origin { lineage, .. } if *lineage != self.lineage => Some("it has another lineage"),
            Origin { serial, .. } => {
                (*serial > self.serial).then_some("Terraform has changed it since")
            }
        }
    }
}

/// A record with its addresses in Terraform.
struct Entry<'a> {
    exported: &'a Exported,
    path: InstancePath,
    provider: String,
    /// The types that its configuration gives to dynamic attributes.
    types: Option<&'a DynamicTypes>,
}

impl Workspace {
    /// Exports all records except those at or below `excluded`.
    #[doc(hidden)]
    pub async fn export_tfstate(&self, excluded: &[Address]) -> Result<Export, Error> {
        self.loader.trust().require_review("export the state")?;
        let tree = self.root().project().ok_or_else(not_a_project)?;
        self.loaded.verify_providers()?;
        let view = self.view()?;
        self.state_check().report(&*view)?;
        if view.last_transaction()?.is_none() {
            return Err(Error::message(
                "tfstate.empty",
                format!(
                    "there is nothing to export: the state {} does not exist yet",
                    self.store
                ),
            ));
        }
        if !self.store.kept_files()?.own.is_empty() {
            let error = Diagnostic::error(
                "tfstate.uncertain",
                "the state cannot be exported: it lacks results that a run has saved locally",
            );
            return Err(Error::of(
                error.with_help("record them with pravo state recover"),
            ));
        }
        let (front_end, inventory) = self.loaded.front_end_with_inventory();
        let records = self
            .quiet_engine(&front_end)
            .export(&*view)
            .await
            .map_err(|failure| self.loaded.with_sources(failure))?;
        let (inventory, excluded) = (inventory.take(), Prefixes::from_iter(excluded));
        require_variables(&inventory)?;
        let included = records
            .iter()
            .filter(|exported| !addresses(exported).any(|address| excluded.cover(address)));

        let entries = entries(included, &inventory, tree)
            .map_err(|errors| Error::new(errors, SourceMap::new()))?;
        let (Origin { lineage, serial }, mut warnings) = (Origin::of_export(&*view)?, Vec::new());
        let outputs = super::outputs::exported(&*view)?
            .unwrap_or_else(|| outputs(&inventory, tree, &mut warnings));
        if !outputs.is_empty() {
            self.loader.reporter.note(
                "Note: once Terraform applies, the outputs in pravo's state are out of date. \
                 Switch any project that reads them with backend = \"pravo\" back to Terraform's \
                 state.",
            );
        }
        let paths = entries
            .iter()
            .flat_map(|entry| addresses(entry.exported).map(|address| (address, &entry.path)));
        let dependencies = Dependencies::new(records.iter().map(|one| &one.record), paths);
        let document = json!({
            "version": VERSION,
            "terraform_version": TERRAFORM_VERSION,
            "serial": serial,
            "lineage": lineage,
            "outputs": outputs,
            "resources": resources(&entries, &dependencies, &*self.providers())?,
        });
        let resources = entries
            .iter()
            .filter(|entry| entry.path.resource.kind == Kind::Resource)
            .count();
        self.note_export(&*view, serial);
        Ok(Export {
            text: format!("{document:#}\n"),
            serial,
            lineage,
            resources,
            warnings,
        })
    }
}

fn not_a_project() -> Error {
    let error = Diagnostic::error(
        "tfstate.project",
        "only the state of a Terraform project can be exported, and this root has no .tf files in \
         use",
    );
    Error::of(error.with_help(
        "pravo state pull prints the records, with the ids that Terraform's import blocks need",
    ))
}

/// Without them, the outputs and some of the instances would be unknown.
fn require_variables(inventory: &Inventory) -> Result<(), Error> {
    let Some(name) = inventory.unset_variables.first() else {
        return Ok(());
    };
    let error = Diagnostic::error(
        "terraform.variable",
        format!("var.{name} has no value and no default"),
    );
    Err(Error::of(
        error.with_help("pass the same variables as for a plan"),
    ))
}

/// The records that Terraform gets, in its order. It reads data sources again, so those without a
/// block are left out.
fn entries<'a>(
    records: impl Iterator<Item = &'a Exported>,
    inventory: &'a Inventory,
    tree: &Tree,
) -> Result<Vec<Entry<'a>>, Vec<Diagnostic>> {
    let (mut entries, mut errors, mut defaults) = (Vec::new(), Vec::new(), HashMap::new());
    for exported @ Exported { record, body } in records {
        let listed = body
            .as_ref()
            .and_then(|body| inventory.resources.get(&body.address));
        let is_in_cue = body.is_some() && listed.is_none();
        // A record that is about to change its type keeps its address, so that Terraform converts
        // it.
        let listed = listed.filter(|listed| *listed.path.resource.type_name == *record.type_name);
        let package = record.binding.package.as_str();
        if record.head.kind != Kind::Resource && (listed.is_none() || package == BUILTIN_PROVIDER) {
            continue;
        }
        let default: &String = defaults
            .entry(package)
            .or_insert_with(|| address::default_provider(package, tree));
        let provider = address::configuration(&record.instance, default);
        let refusal = |reason: &str, advice: &str| {
            let help = format!(
                "{advice}, or leave it out with --exclude '{}'",
                record.address
            );
            Diagnostic::error(
                "tfstate.address",
                format!("{} cannot be exported: {reason}", record.address),
            )
            .with_help(help)
        };
        match (
            listed,
            provider.clone().zip(address::without_instance(
                &record.address,
                &record.type_name,
                tree,
            )),
        ) {
            // Terraform takes the provider of a block from its configuration.
            (Some(Listed { path, types, .. }), _) => {
                entries.push(Entry {
                    exported,
                    path: path.clone(),
                    provider: provider.unwrap_or_else(|| default.clone()),
                    types: Some(types),
                });
            }
            _ if is_in_cue => errors.push(refusal(
                "it is declared in CUE, so Terraform would destroy it",
                "move it to a .tf file",
            )),
            (None, Some((provider, path))) => entries.push(Entry {
                exported,
                path,
                provider,
                types: None,
            }),
            (None, None) => errors.push(refusal(
                "its block is gone, and its address in Terraform is not certain",
                "run pravo apply first",
            )),
        }
    }
    entries.sort_by(|one, other| one.path.cmp(&other.path));
    if errors.is_empty() {
        Ok(entries)
    } else {
        Err(errors)
    }
}

fn outputs(
    inventory: &Inventory,
    tree: &Tree,
    warnings: &mut Vec<Diagnostic>,
) -> Map<String, Json> {
    let mut outputs = Map::new();
    for (name, declared) in tree
        .module
        .outputs
        .iter()
        .filter(|(_, declared)| !declared.ephemeral)
    {
        let value = inventory.outputs.get(name);
        match value
            .filter(|value| !value.is_null())
            .and_then(attributes::typed)
        {
            Some(Json::Object(mut output)) => {
                let is_marked = value.is_some_and(|value| value.all_marks().hides());
                output.extend(
                    (declared.sensitive || is_marked)
                        .then(|| ("sensitive".to_owned(), true.into())),
                );
                outputs.insert(name.to_string(), output.into());
            }
            _ if value.is_some_and(|value| value.is_null()) => {}
            _ => {
                let warning = Diagnostic::warning(
                    "tfstate.output",
                    format!(
                        "the output {name} was left out, because it is not known before an apply"
                    ),
                );
                warnings.push(warning.with_help("the next terraform apply adds it"));
            }
        }
    }
    outputs
}

fn resources(
    entries: &[Entry<'_>],
    dependencies: &Dependencies,
    providers: &dyn Providers,
) -> Result<Vec<Json>, Error> {
    let mut resources = Vec::new();
    for instances in entries.chunk_by(|one, other| {
        (&one.path.module, &one.path.resource) == (&other.path.module, &other.path.resource)
    }) {
        let Some(Entry { path, provider, .. }) = instances.first() else {
            continue;
        };
        if let Some(other) = instances.iter().find(|other| other.provider != *provider) {
            let summary = format!(
                "{path} and {} cannot be exported: they belong to different provider \
                 configurations",
                other.path
            );
            return Err(Error::of(
                Diagnostic::error("tfstate.provider", summary).with_help("run pravo apply first"),
            ));
        }
        let dependencies = json!(dependencies.of(address::block(path)));
        let objects = instances
            .iter()
            .map(|entry| entry.objects(&dependencies, providers))
            .collect::<Result<Vec<_>, _>>()?;
        resources.push(without_defaults(json!({
            "module": path.module.to_string(),
            "mode": if path.resource.kind == Kind::Data { "data" } else { "managed" },
            "type": &*path.resource.type_name,
            "name": &*path.resource.name,
            "provider": provider,
            "instances": objects.concat(),
        })));
    }
    Ok(resources)
}

impl Entry<'_> {
    /// The current object and the deposed ones.
    fn objects(&self, dependencies: &Json, providers: &dyn Providers) -> Result<Vec<Json>, Error> {
        let Exported { record, body } = self.exported;
        let current = record.object.iter().map(|object| (object, None));
        let encode = |(object, deposed): (&Object, Option<&str>)| {
            let private = Private::decode(&object.private);
            // pravo also marks values that it has found to be copies of secrets. Terraform would
            // plan to unmark those.
            let sensitive: &[Path] = body
                .as_ref()
                .filter(|_| deposed.is_none())
                .map_or(&object.sensitive, |body| &body.sensitive);
            let identity = private
                .identity
                .as_ref()
                .map(|identity| self.parse(&identity.json))
                .transpose()?;
            Ok(without_defaults(json!({
                "index_key": self.path.key.as_ref().map(|key| match key {
                    Key::Index(index) => json!(index),
                    Key::Name(name) => json!(&**name),
                }),
                "status": (deposed.is_none() && record.head.status == Status::Tainted).then_some("tainted"),
                "deposed": deposed,
                "schema_version": object.schema_version,
                "attributes": self.attributes(object, &private, providers)?,
                "sensitive_attributes": Json::from_iter(sensitive.iter().map(attributes::path)),
                "identity_schema_version": private.identity.as_ref().map(|identity| identity.version),
                "identity": identity,
                "private": STANDARD.encode(&private.bytes),
                "dependencies": dependencies,
                "create_before_destroy": record.create_before_destroy,
            })))
        };
        current
            .chain(
                record
                    .deposed
                    .iter()
                    .map(|deposed| (&deposed.object, Some(deposed.key.as_str()))),
            )
            .map(encode)
            .collect()
    }

    /// An object of another schema is written as it is stored, and Terraform has its provider
    /// upgrade it.
    fn attributes(
        &self,
        object: &Object,
        private: &Private,
        providers: &dyn Providers,
    ) -> Result<Json, Error> {
        let record = &self.exported.record;
        let current = || {
            let provider = providers.schema(&record.binding.package).ok()?;
            let ty = provider
                .get(record.head.kind, &record.type_name)
                .filter(|schema| schema.version == object.schema_version)?
                .block
                .value_type();
            let computed = private
                .dynamic_types
                .iter()
                .map(|(name, ty)| (name.as_str().into(), hcl_type(ty)))
                .collect();
            let hints = Vec::from_iter(self.types.into_iter().chain([&computed]));
            Some(attributes::object(
                &json::decode_bytes(&object.attributes, &ty).ok()?,
                &ty,
                &hints,
            ))
        };
        current().map_or_else(|| self.parse(&object.attributes), Ok)
    }

    fn parse(&self, text: &[u8]) -> Result<Json, Error> {
        json::parse(text).map_err(|_| {
            Error::message(
                "state.damaged",
                format!(
                    "the record of {} cannot be read",
                    self.exported.record.address
                ),
            )
        })
    }
}

/// Removes the optional fields that are not set.
fn without_defaults(mut object: Json) -> Json {
    if let Json::Object(fields) = &mut object {
        fields.retain(|name, value| match name.as_str() {
            "index_key" | "instances" => !value.is_null(),
            _ => ![Json::Null, json!(""), json!(false), json!([])].contains(value),
        });
    }
    object
}

/// The address of a record, and that of its resource.
fn addresses(Exported { record, body }: &Exported) -> impl Iterator<Item = &Address> {
    body.iter()
        .map(|body| &body.address)
        .chain([&record.address])
}

/// Terraform records dependencies between blocks, and includes the indirect ones. Those may lead
/// through records that it does not get.
pub(super) struct Dependencies {
    direct: HashMap<Node, HashSet<Node>>,
}

#[derive(Clone, PartialEq, Eq, Hash)]
enum Node {
    Block(String),
    LeftOut(Address),
}

impl Dependencies {
    pub(super) fn new<'a>(
        records: impl IntoIterator<Item = &'a Record>,
        paths: impl IntoIterator<Item = (&'a Address, &'a InstancePath)>,
    ) -> Self {
        let nodes: HashMap<&Address, Node> = paths
            .into_iter()
            .map(|(address, path)| (address, Node::Block(address::block(path))))
            .collect();
        let node = |address: &Address| {
            nodes
                .get(address)
                .cloned()
                .unwrap_or_else(|| Node::LeftOut(address.clone()))
        };
        let (mut direct, mut seen) = (HashMap::<_, HashSet<_>>::new(), HashMap::new());
        for record in records {
            let unseen = record
                .head
                .dependencies
                .unseen(seen.entry(node(&record.address)).or_default());
            direct
                .entry(node(&record.address))
                .or_default()
                .extend(unseen.into_iter().map(node));
        }
        Self { direct }
    }

    pub(super) fn of(&self, block: String) -> BTreeSet<&str> {
        let Some((start, _)) = self.direct.get_key_value(&Node::Block(block)) else {
            return BTreeSet::new();
        };
        let (mut found, mut open) = (HashSet::new(), vec![start]);
        while let Some(next) = open.pop() {
            open.extend(
                self.direct
                    .get(next)
                    .into_iter()
                    .flatten()
                    .filter(|other| *other != start && found.insert(*other)),
            );
        }
        found
            .into_iter()
            .filter_map(|node| {
                if let Node::Block(name) = node {
                    Some(name.as_str())
                } else {
                    None
                }
            })
            .collect()
    }
}
