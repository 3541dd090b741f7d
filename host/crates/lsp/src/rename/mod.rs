//! Renames a field or a variable in such a way that the next plan destroys nothing.
//!
//! The edits come from the syntax: `name` replaces the label and its uses, and `moves` writes the `$from` fields. Two checks can refuse
//! them. One looks at the syntax too, so it holds for any tags. The other, in `effects`, evaluates the root before and after the edits.

mod effects;
mod fields;
mod moves;
mod name;

use std::collections::BTreeMap;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use pravo_model::{Address, Segment};
use pravo_workspace::preview::{Declarations, Preview};

use self::fields::Fields;
use self::name::NewName;
use crate::analysis::{LabelReader, Location, NoPath, Occurrence, Snapshot, Target};
use crate::context::View;
use crate::packages::PackageId;
use crate::roots::{directories_of, module_of};

/// Why a name is not changed, as a message for the user.
pub(crate) type Refusal = String;

const BY_HAND: &str = "rename it by hand, write $from, and review the plan";

/// The replacements in each file, by offset. They do not overlap.
#[derive(Default)]
pub(crate) struct Edits(pub(crate) BTreeMap<PathBuf, Vec<(Range<usize>, String)>>);

impl Edits {
    fn add(&mut self, path: &Path, range: Range<usize>, text: String) {
        let edits = self.0.entry(path.to_owned()).or_default();
        // An insertion comes before a replacement that starts at the same offset.
        edits.insert(edits.partition_point(|(other, _)| (other.start, other.end) <= (range.start, range.end)), (range, text));
    }

    fn applied(&self, path: &Path, text: &Arc<str>) -> Arc<str> {
        let Some(edits) = self.0.get(path) else { return text.clone() };
        let (mut edited, mut done) = (String::new(), 0);
        for (range, new) in edits {
            edited.extend([text.get(done..range.start).unwrap_or_default(), new]);
            done = range.end;
        }
        (edited + text.get(done..).unwrap_or_default()).into()
    }

    /// Where an offset that is not inside an edit ends up.
    fn shifted(&self, path: &Path, offset: usize) -> usize {
        let before = self.0.get(path).into_iter().flatten().filter(|(range, _)| range.start < offset);
        before.fold(offset, |offset, (range, new)| offset + new.len() - range.len())
    }
}

/// A name that can be changed, as far as that does not depend on the new one.
pub(crate) struct Rename<'v> {
    view: &'v View<'v>,
    files: Vec<(PathBuf, Arc<str>)>,
    pub(crate) target: Target,
    occurrences: Vec<Occurrence>,
}

impl<'v> Rename<'v> {
    pub(crate) fn at(view: &'v View<'v>, files: Vec<(PathBuf, Arc<str>)>, offset: usize) -> Result<Self, Refusal> {
        let target = view.snapshot().target_at(view, &view.path, offset).ok_or("there is no field or variable here that can be renamed")?;
        let references = view.snapshot().references(view, &view.path, offset);
        let rename = Self { view, files, target, occurrences: references.occurrences };
        if references.is_partial {
            return Err(rename.refusal("not all of its uses can be found; fix any syntax errors in the package first"));
        }
        rename.check_target()?;
        Ok(rename)
    }

    /// The edits that give it a new name.
    pub(crate) fn to(&self, new_name: &str) -> Result<Edits, Refusal> {
        let (name, mut edits) = (NewName::parse(&self.target, new_name).map_err(|why| self.refusal(&why))?, Edits::default());
        if name.text == self.target.name {
            return Ok(edits);
        }
        for Occurrence { location, role, .. } in &self.occurrences {
            let text = name.written(*role, self.text_at(location)).ok_or_else(|| {
                self.refusal(&format!("{} refers to it without quotes, so the new name has to be an identifier", self.place(location)))
            })?;
            edits.add(&location.path, location.range.clone(), text);
        }
        self.check_bindings(&edits)?;
        if !self.is_variable() {
            self.keep_objects(&name, &mut edits)?;
        }
        Ok(edits)
    }

    fn is_variable(&self) -> bool {
        self.target.path == Err(NoPath::Variable)
    }

    fn check_target(&self) -> Result<(), Refusal> {
        let is_definition = self.target.name.trim_start_matches('_').starts_with('#');
        let why = match &self.target.path {
            Err(NoPath::Variable) if self.occurrences.iter().any(|one| self.text_at(&one.location).starts_with('"')) => {
                "its import has no name; give it one first".to_owned()
            }
            Err(NoPath::Variable) => return Ok(()),
            Err(NoPath::Definition) if is_definition => return self.check_owner(),
            Err(NoPath::Definition) => format!("it is inside a definition, so it has an address in every use of that; {BY_HAND}"),
            Err(NoPath::Comprehension | NoPath::Pattern) => {
                format!("it is inside a comprehension or a pattern, so it may have many addresses; {BY_HAND}")
            }
            Err(NoPath::List | NoPath::Let | NoPath::Expression) => format!("it is inside a list, a let or an expression; {BY_HAND}"),
            Err(NoPath::Imported) => "it belongs to an imported package".to_owned(),
            Err(NoPath::Schema) => "a provider's schema or pravo itself declares it".to_owned(),
            Err(NoPath::Undeclared) => format!("it is not written as a label in this package; {BY_HAND}"),
            Ok(path) if path.iter().any(is_reserved) => "pravo gives this name a meaning, or other roots may read it".to_owned(),
            Ok(path) => match (self.occurrences.iter().find(|one| one.is_shared), self.view.snapshot().label_reader(self.view, path)) {
                (Some(shared), _) => format!("the name at {} also stands for other fields; {BY_HAND}", self.place(&shared.location)),
                (_, Some(LabelReader::Pattern(at))) => format!("the pattern at {} uses its name as a value; {BY_HAND}", self.place(&at)),
                (_, Some(LabelReader::Struct(name, at))) => {
                    format!("{} uses {name} as a whole, so the names of its fields may be used as values; {BY_HAND}", self.place(&at))
                }
                (None, None) => return self.check_owner(),
            },
        };
        Err(self.refusal(&why))
    }

    /// The files of a directory are also part of the roots below it, which this rename does not see.
    fn check_owner(&self) -> Result<(), Refusal> {
        let PackageId::Directory(directory, package) = PackageId::of(&self.view.path, self.view.text.content()) else {
            return Err(self.refusal("this file is not part of a root"));
        };
        let above = self.occurrences.iter().map(|one| one.location.path.clone()).find(|path| path.parent() != Some(&directory));
        let below = module_of(&directory).map(|_| directories_of(&directory)).unwrap_or_default();
        let mut below = below.iter().skip(1).flat_map(|below| below.read_dir()).flatten().flatten().map(|entry| entry.path());
        let is_in_package = |path: &PathBuf| {
            let text = path.extension().filter(|extension| *extension == "cue").and_then(|_| self.view.documents.content(path));
            text.is_some_and(|text| matches!(PackageId::of(path, &text), PackageId::Directory(_, other) if other == package))
        };
        match above.or_else(|| below.find(is_in_package)) {
            Some(path) => Err(self.refusal(&format!("the package continues in {}, so several roots may have it; {BY_HAND}", path.display()))),
            None => Ok(()),
        }
    }

    /// The new name must stand for the same field or variable in all of its places, and in no others.
    fn check_bindings(&self, edits: &Edits) -> Result<(), Refusal> {
        let edited = Snapshot::new(self.files.iter().map(|(path, text)| (path.clone(), edits.applied(path, text))));
        let shifted = |Occurrence { location, .. }: &Occurrence| (location.path.clone(), edits.shifted(&location.path, location.range.start));
        let expected = Vec::from_iter(self.occurrences.iter().map(shifted));
        let is_kept = expected.first().is_some_and(|(path, offset)| {
            let found = edited.references(self.view, path, *offset);
            !found.is_partial && expected == Vec::from_iter(found.occurrences.into_iter().map(|one| (one.location.path, one.location.range.start)))
        });
        if is_kept { Ok(()) } else { Err(self.refusal("the new name is already in use here; choose another")) }
    }

    /// Adds the `$from` fields, and checks that every object is kept as it is.
    fn keep_objects(&self, name: &NewName, edits: &mut Edits) -> Result<(), Refusal> {
        let before = self.evaluate(&Edits::default(), "the root has an error")?;
        let addresses = self.target.path.as_deref().ok().and_then(|path| name.addresses(path));
        if let Some((old, new)) = &addresses {
            let fields = Fields::below(&self.files, old);
            if self.needs_move(old, &before, &fields)? {
                moves::write(&fields, old, new, edits).map_err(|why| self.refusal(&format!("{why}; {BY_HAND}")))?;
            }
        }
        let after = self.evaluate(edits, "the root would have an error")?;
        effects::check(&before, &after, addresses.as_ref()).map_err(|why| self.refusal(&why))
    }

    fn needs_move(&self, address: &Address, declarations: &Declarations, fields: &Fields) -> Result<bool, Refusal> {
        let mut below = declarations.iter().filter(|(other, _)| address.contains(other));
        if declarations.contains_key(address) {
            Ok(below.any(|(_, declaration)| declaration.is_managed))
        } else if below.next().is_some() {
            Ok(true)
        } else if fields.is_plain_data(address) {
            Ok(false)
        } else {
            Err(self.refusal("it has no resources with the editor's tags, but may have some with others; set those tags, or rename it by hand"))
        }
    }

    fn evaluate(&self, edits: &Edits, if_invalid: &str) -> Result<Declarations, Refusal> {
        let not_a_root = || self.refusal(&format!("this package is not a root, so the roots that import it would change; {BY_HAND}"));
        let (preview, mut overlay) = (self.view.preview.clone().ok_or_else(not_a_root)?, self.view.documents.overlay());
        self.files.iter().for_each(|(path, text)| overlay.insert(path.clone(), edits.applied(path, text)));
        let declarations = Preview { loader: preview.loader.with_overlay(overlay), ..preview }.declarations().map_err(|error| {
            let summary = error.diagnostics.first().map(|first| first.summary.as_str()).unwrap_or_default();
            let is_closed = error.diagnostics.iter().any(|diagnostic| diagnostic.path.ends_with("$from"));
            let help = if is_closed { "; a group accepts $from if its definition embeds meta.#Group from pravo.dev/meta" } else { "" };
            self.refusal(&format!("{if_invalid}: {summary}{help}"))
        })?;
        declarations.ok_or_else(not_a_root)
    }

    fn refusal(&self, why: &str) -> Refusal {
        format!("cannot rename {}: {why}", self.target.name)
    }

    fn text_at(&self, location: &Location) -> &str {
        let file = self.files.iter().find(|(path, _)| *path == location.path);
        file.and_then(|(_, text)| text.get(location.range.clone())).unwrap_or_default()
    }

    /// A file's name and a line.
    fn place(&self, location: &Location) -> String {
        let name = location.path.file_name().unwrap_or_default().display();
        let text = self.view.documents.text(&location.path);
        text.map_or_else(|| name.to_string(), |text| format!("{name}:{}", text.position(location.range.start).line + 1))
    }
}

fn is_reserved(segment: &Segment) -> bool {
    matches!(segment, Segment::Field(name) if ["$settings", "$publish", "$roots", "$terraform", "$from"].contains(&name.as_str()))
}
