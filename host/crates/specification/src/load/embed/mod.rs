//! Embedded files: `@embed(file=…)` and `@embed(glob=…)` on fields in files that declare
//! `@extern(embed)`.
//!
//! Only files in the source file's directory or below it are read, and never files of another
//! module. Glob matches are sorted by name. The content of the file is unified with the field's
//! value. All attributes of a field that have `type=kubernetes` form one bundle.

mod empty;
mod request;

use std::path::{Path, PathBuf};

use pravo_cue::data::Format;
use pravo_cue::syntax::ast::{Attribute, Expression, Field, File};
use pravo_diag::{Diagnostic, Span, reason};

pub(super) use self::empty::{EmptyEmbed, WrittenEmbed};
use self::request::{EmbedRequest, FileSelection};
use super::{Encoding, Read, Reader, data, glob};
use crate::kubernetes::{self, Bundle, EmbeddedText};
use crate::package::BUNDLE;
use crate::synthetic;

/// The name under which a file with bundles imports their package.
const BUNDLE_IMPORT: &str = "pravoBundle";

/// Unifies the contents of embedded files with the fields that request them.
/// `written` are the attributes that were found in the file's text.
pub(super) fn resolve(
    reader: &mut Reader,
    path: &Path,
    file: &mut File,
    written: &[WrittenEmbed],
) -> Read<()> {
    let switched_on =
        |attribute: &Attribute| attribute.name() == "extern" && attribute.body().trim() == "embed";
    let is_enabled = file.leading_attributes().any(switched_on);
    let ignored = empty::ignored_attributes(file, written, is_enabled);
    reader.empty_embeds.extend(ignored);
    if !is_enabled {
        return Ok(());
    }

    let mut embedder = Embedder {
        reader,
        directory: path.parent().unwrap_or(Path::new(".")),
        first_bundle: None,
        errors: Vec::new(),
    };
    file.visit_fields(&mut |field, _| embedder.field(field));
    if let Some(at) = embedder.first_bundle {
        synthetic::add_import(file, BUNDLE_IMPORT, BUNDLE, at);
    }
    if embedder.errors.is_empty() {
        Ok(())
    } else {
        Err(embedder.errors)
    }
}

/// Embeds files in one source file.
struct Embedder<'r> {
    reader: &'r mut Reader,
    directory: &'r Path,
    first_bundle: Option<Span>,
    errors: Vec<Diagnostic>,
}

/// Why an attribute failed.
enum EmbedFailure {
    /// The error points to the attribute.
    EmbedRequest(String),
    /// The errors point into the file.
    Content(Vec<Diagnostic>),
}

impl From<String> for EmbedFailure {
    fn from(why: String) -> Self {
        Self::EmbedRequest(why)
    }
}

impl Embedder<'_> {
    /// Embeds the files for all `@embed` attributes of a field. Errors are added to `self.errors`.
    fn field(&mut self, field: &mut Field) {
        let attributes: Vec<Attribute> = field
            .attributes
            .iter()
            .filter(|attribute| attribute.name() == "embed")
            .cloned()
            .collect();
        let mut bundle = None;
        let errors_before = self.errors.len();
        for attribute in &attributes {
            let errors = match self.attribute(field, attribute, &mut bundle) {
                Ok(()) => continue,
                Err(EmbedFailure::EmbedRequest(why)) => {
                    vec![Diagnostic::error("cue.embed", why).at(attribute.span, "")]
                }
                Err(EmbedFailure::Content(errors)) => errors
                    .into_iter()
                    .map(|error| error.at(attribute.span, "embedded here"))
                    .collect(),
            };
            self.errors.extend(errors.into_iter().map(|error| {
                error.with_path(crate::literals::name(&field.label).unwrap_or_default())
            }));
        }

        if self.errors.len() != errors_before {
            return;
        }
        let Some((bundle, at)) = bundle else {
            return;
        };
        match bundle.finish(at) {
            Ok(objects) => {
                self.first_bundle.get_or_insert(at);
                synthetic::unify(field, bundle_of(objects, at));
            }
            Err(errors) => self.errors.extend(errors),
        }
    }

    /// Unifies a field with the files that one attribute names. Files with `type=kubernetes` are
    /// added to `bundle` instead, which is created if necessary.
    fn attribute(
        &mut self,
        field: &mut Field,
        attribute: &Attribute,
        bundle: &mut Option<(Bundle, Span)>,
    ) -> Result<(), EmbedFailure> {
        if self.reader.module.is_none() {
            let why = "files can only be embedded within a module, but there is no \
                       cue.mod/module.cue in this directory or any parent";
            return Err(why.to_owned().into());
        }
        let request = EmbedRequest::parse(attribute.body())?;
        if request.files != FileSelection::One {
            let steps = request.path.split('/');
            let fixed: PathBuf = steps
                .take_while(|step| !step.contains(['*', '?', '[', '\\']))
                .collect();
            let searched = self.directory.join(fixed);
            self.reader.searched_directories.push(searched);
        }

        if request.is_bundle() {
            let (bundle, _) = bundle.get_or_insert_with(|| (Bundle::default(), attribute.span));
            self.add_to_bundle(&request, bundle)?;
            return Ok(());
        }

        let kind = request.kind.as_deref();
        let value = if request.files == FileSelection::One {
            self.value(&request.path, kind, attribute.span)?
        } else {
            let members = self.names(&request)?.into_iter().map(|name| {
                self.value(&name, kind, attribute.span)
                    .map(|value| (name, value))
            });
            synthetic::structure(members.collect::<Result<Vec<_>, _>>()?, attribute.span)
        };
        synthetic::unify(field, value);
        Ok(())
    }

    /// The names of the files that a request stands for. Fails if there are none, unless the
    /// request allows that.
    fn names(&self, request: &EmbedRequest) -> Result<Vec<String>, String> {
        let EmbedRequest {
            path, may_be_empty, ..
        } = request;
        let (names, why_none) = match request.files {
            FileSelection::One => return Ok(vec![path.clone()]),
            FileSelection::Glob => (
                glob::matches(&self.reader.tree, self.directory, path)?,
                format!("no file matches {path:?}"),
            ),
            FileSelection::Directory => {
                self.reader
                    .tree
                    .check(&self.directory.join(path))
                    .map_err(|error| format!("{path}: {}", reason(&error)))?;
                (
                    glob::below(
                        &self.reader.tree,
                        self.directory,
                        path,
                        &["yaml", "yml", "json"],
                    )?,
                    format!("there are no YAML or JSON files in {path:?}"),
                )
            }
        };
        if !names.is_empty() || *may_be_empty {
            Ok(names)
        } else if request.is_bundle() {
            Err(why_none)
        } else {
            Err(format!(
                "{why_none}; add allowEmptyGlob if that is intended"
            ))
        }
    }

    /// The path to display for a file, and its content.
    fn read(&mut self, name: &str) -> Result<(PathBuf, Vec<u8>), String> {
        let path = self.directory.join(name);
        let mut parents = Path::new(name)
            .ancestors()
            .skip(1)
            .filter(|parent| !parent.as_os_str().is_empty());
        if !self.reader.tree.is_mounted(&path)
            && parents.any(|parent| self.directory.join(parent).join("cue.mod").exists())
        {
            return Err(format!("{name:?} is in another module"));
        }
        if self.reader.tree.is_dir(&path) {
            return Err(format!("{name:?} is a directory"));
        }
        let shown = self.reader.shown(&path);
        let bytes = self
            .reader
            .tree
            .bytes(&path)
            .map_err(|error| format!("{name}: {}", reason(&error)))?;
        self.reader.note(&shown, &bytes);
        Ok((shown, bytes))
    }

    /// Adds the files of a request to a bundle. Empty files are refused, because a failed `helm
    /// template > file` leaves one, and applying that would delete everything.
    fn add_to_bundle(&mut self, request: &EmbedRequest, bundle: &mut Bundle) -> Result<(), String> {
        let empty = |name: &str| {
            format!("{name:?} contains no objects: check that the command that wrote it succeeded")
        };
        let mut has_objects = false;
        for name in self.names(request)? {
            let (shown, bytes) = self.read(&name)?;
            let text = pravo_files::decode_text(bytes)
                .map_err(|error| format!("{name}: {}", reason(&error)))?;
            if text.trim().is_empty() {
                return Err(empty(&name));
            }
            has_objects |= bundle.add_file(&shown, &text, request.hooks, &mut self.reader.sources);
        }
        if has_objects {
            Ok(())
        } else {
            Err(empty(&request.path))
        }
    }

    /// The value of one file, for the attribute at `at`.
    fn value(
        &mut self,
        name: &str,
        kind: Option<&str>,
        at: Span,
    ) -> Result<Expression, EmbedFailure> {
        let encoding = encoding(name, kind)?;
        let (shown, bytes) = self.read(name)?;
        if encoding == Encoding::Data(Format::Toml)
            && pravo_files::decode_text(&bytes).is_ok_and(|text| text.trim().is_empty())
        {
            let empty = EmptyEmbed::file(name, at, "a comment");
            self.reader.empty_embeds.push(empty);
        }

        let mut values = self
            .decode(&shown, encoding, bytes)
            .map_err(EmbedFailure::Content)?;
        if values.iter().any(data::is_missing_document) {
            let empty = EmptyEmbed::file(name, at, "{} or []");
            self.reader.empty_embeds.push(empty);
        }
        match (values.pop(), values.len()) {
            (None, _) => Err(format!("{name:?} contains no value").into()),
            (Some(value), 0) => Ok(value),
            (Some(_), others) => Err(EmbedFailure::EmbedRequest(format!(
                "{name:?} contains {} values, but only one can be embedded: embed it with \
                 type=text, and decode that with yaml.UnmarshalStream or json.UnmarshalStream",
                others + 1
            ))),
        }
    }

    /// Decodes a file, and gives it a source in which Secrets are masked.
    ///
    /// Diagnostics quote sources, so they must not get the real text of a Kubernetes Secret.
    /// Masking keeps every byte offset, so the spans in the decoded values stay valid.
    fn decode(
        &mut self,
        shown: &Path,
        encoding: Encoding,
        bytes: Vec<u8>,
    ) -> Read<Vec<Expression>> {
        let sources = &mut self.reader.sources;
        let file = sources.next_id();
        let values = data::expressions(shown, encoding, bytes, sources).map_err(|errors| {
            errors
                .into_iter()
                .map(|error| Diagnostic {
                    code: "cue.embed".to_owned(),
                    help: Default::default(),
                    ..error
                })
                .collect::<Vec<_>>()
        });

        // Decoding has added the real text. Put the masked one in its place, under the same ID.
        let Some(source) = sources.remove_last(file) else {
            return values;
        };
        sources.note_data(file);
        let masked = kubernetes::without_secrets(source.text(), sources);
        sources.add(
            source.path(),
            masked
                .as_deref()
                .map_or_else(|| source.text().clone(), Into::into),
        );
        if let Encoding::Data(format @ (Format::Yaml | Format::Text | Format::Binary)) = encoding {
            self.reader.embedded.push(EmbeddedText {
                file,
                text: source.text().clone(),
                is_yaml: format == Format::Yaml,
            });
            if format != Format::Yaml && masked.is_some() {
                // No span points into this copy. Advice decodes it to find the file that a call has
                // failed on.
                sources.add(source.path(), source.text().clone());
            }
        }
        values
    }
}

/// The encoding of an embedded file: the one that `type=` names, or else that of its extension.
fn encoding(name: &str, kind: Option<&str>) -> Result<Encoding, String> {
    let encoding = match kind {
        Some(kind) => Encoding::named(kind).ok_or_else(|| {
            format!(
                "unknown file type {kind:?}; expected json, yaml, toml, text, binary or kubernetes"
            )
        })?,
        None => Encoding::of(Path::new(name)).ok_or_else(|| {
            format!(
                "cannot infer the file type of {name:?}: add type=json, yaml, toml, text or binary"
            )
        })?,
    };
    if matches!(encoding, Encoding::Cue | Encoding::Data(Format::JsonLines)) {
        return Err("CUE files and JSON streams cannot be embedded".to_owned());
    }
    Ok(encoding)
}

/// Builds the expression `(pravoBundle.template & {objects: …}).bundle`.
fn bundle_of(objects: Expression, at: Span) -> Expression {
    let template = synthetic::select(synthetic::reference(BUNDLE_IMPORT, at), "template");
    synthetic::select(
        synthetic::unification(
            template,
            synthetic::structure([("objects".to_owned(), objects)], at),
        ),
        "bundle",
    )
}
