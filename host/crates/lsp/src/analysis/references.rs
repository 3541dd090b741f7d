//! Finds the declarations and uses of a name.

use std::path::Path;

use pravo_cue::{Map, Set};
use pravo_model::Segment;

use super::graph::{Graph, Vertex, is_definition};
use super::packages::{Imported, PackageArena};
use super::tree::{Binding, Kind, Node};
use super::{Context, Location, NoPath, Occurrence, References, Role, Snapshot, Target};

/// What a name stands for.
#[derive(Clone, Copy, PartialEq)]
enum Subject<'a> {
    Field(Vertex),
    Variable(Node<'a>),
}

/// A field, identified by the labels that declare it.
pub(crate) struct Exported {
    pub(crate) name: String,
    declarations: Vec<Location>,
}

impl Snapshot {
    /// The labels of all declarations of the name at a position. They may be in imported packages.
    pub(crate) fn definition(
        &self,
        context: &dyn Context,
        file: &Path,
        offset: usize,
    ) -> Vec<Location> {
        let packages = PackageArena::new();
        let mut graph = Graph::new(self, context, &packages);
        let Some(node) = self.tree(file).and_then(|tree| tree.name_at(offset)) else {
            return Vec::new();
        };
        let mut locations: Vec<Location> = match graph.subject(node) {
            Some(Subject::Field(vertex)) => graph
                .nearest_declarations(vertex)
                .into_iter()
                .filter_map(location)
                .collect(),
            Some(Subject::Variable(variable)) => imported_files(context, node)
                .unwrap_or_else(|| location(variable).into_iter().collect()),
            None => Vec::new(),
        };
        locations.sort_by(|a, b| (&a.path, a.range.start).cmp(&(&b.path, b.range.start)));
        locations.dedup();
        locations
    }

    /// The declarations and uses, in this package, of the name at a position.
    pub(crate) fn references(
        &self,
        context: &dyn Context,
        file: &Path,
        offset: usize,
    ) -> References {
        let packages = PackageArena::new();
        let mut graph = Graph::new(self, context, &packages);
        let node = self.tree(file).and_then(|tree| tree.name_at(offset));
        let Some(((name, _), subject)) = node.and_then(|node| node.name().zip(graph.subject(node)))
        else {
            return References::default();
        };
        let mut search = ReferenceSearch::new(&mut graph, subject);
        let mut occurrences = Vec::new();
        for node in self.named(name) {
            if let Some((is_shared, location)) =
                search.is_shared(&mut graph, node).zip(location(node))
            {
                occurrences.push(Occurrence {
                    location,
                    role: role(node),
                    is_shared,
                });
            }
        }
        occurrences.sort_by(|a, b| {
            (&a.location.path, a.location.range.start)
                .cmp(&(&b.location.path, b.location.range.start))
        });
        References {
            occurrences,
            is_partial: graph.is_exhausted || self.trees().any(|tree| tree.has_errors),
        }
    }

    /// The field at a position, in a form that other packages can be searched for.
    ///
    /// Only the labels that are written at the field's own place identify it, and not those that it
    /// inherits from a definition or a pattern. Returns `None` for a variable.
    pub(crate) fn exported(
        &self,
        context: &dyn Context,
        file: &Path,
        offset: usize,
    ) -> Option<Exported> {
        let node = self.tree(file)?.name_at(offset)?;
        let packages = PackageArena::new();
        let mut graph = Graph::new(self, context, &packages);
        let Subject::Field(vertex) = graph.subject(node)? else {
            return None;
        };
        let mut declarations = graph.declarations(vertex);
        declarations.retain(|node| graph.home(*node) == vertex);
        Some(Exported {
            name: node.name()?.0.to_owned(),
            declarations: declarations.into_iter().filter_map(location).collect(),
        })
    }

    /// The declarations and uses, in this package, of a field that another one may declare.
    pub(crate) fn uses(&self, context: &dyn Context, field: &Exported) -> Vec<Occurrence> {
        let packages = PackageArena::new();
        let mut graph = Graph::new(self, context, &packages);
        let mut known = Map::default();
        self.named(&field.name)
            .filter_map(|node| {
                let Subject::Field(vertex) = graph.subject(node)? else {
                    return None;
                };
                let is_meant = *known.entry(vertex).or_insert_with(|| {
                    graph
                        .declarations(vertex)
                        .into_iter()
                        .filter_map(location)
                        .any(|at| field.declarations.contains(&at))
                });
                is_meant.then_some(Occurrence {
                    location: location(node)?,
                    role: role(node),
                    is_shared: true,
                })
            })
            .collect()
    }

    fn named<'a>(&'a self, name: &'a str) -> impl Iterator<Item = Node<'a>> {
        self.trees()
            .flat_map(|tree| tree.all())
            .filter(move |node| node.name().is_some_and(|(other, _)| other == name))
    }

    /// The field or variable that the name at a position declares or refers to.
    pub(crate) fn target_at(
        &self,
        context: &dyn Context,
        file: &Path,
        offset: usize,
    ) -> Option<Target> {
        let node = self.tree(file)?.name_at(offset)?;
        let (name, range) = node.name()?;
        let packages = PackageArena::new();
        let mut graph = Graph::new(self, context, &packages);
        let (path, written) = match graph.subject(node)? {
            Subject::Field(vertex) => {
                (graph.declared_path(vertex), graph.written_path(vertex).ok())
            }
            Subject::Variable(_) => (Err(NoPath::Variable), None),
        };
        Some(Target {
            name: name.to_owned(),
            range,
            kind: graph.describe_name(node)?.kind(),
            path_in_definition: written.filter(|written| {
                path == Err(NoPath::Definition) && written.iter().any(is_definition)
            }),
            path,
        })
    }
}

impl<'a> Graph<'a> {
    fn subject(&mut self, node: Node<'a>) -> Option<Subject<'a>> {
        let declaration = self.binding(node).unwrap_or(node);
        match declaration.kind() {
            Kind::Variable(_) => Some(Subject::Variable(declaration)),
            // `self` stands for a field without naming it.
            Kind::Reference { .. } => None,
            _ => self.meaning(declaration).map(Subject::Field),
        }
    }

    /// The declarations of a field. For an attribute that only a schema declares, such as `pet.id`,
    /// those of the nearest declared parent, which is usually its resource.
    fn nearest_declarations(&mut self, mut vertex: Vertex) -> Vec<Node<'a>> {
        loop {
            let declarations = self.declarations(vertex);
            match self.parent(vertex) {
                Some((parent, _))
                    if declarations.is_empty() && self.schema_facts(vertex).is_some() =>
                {
                    vertex = parent
                }
                _ => return declarations,
            }
        }
    }

    /// The path of a field whose label is written at that path, or the reason why there is none.
    ///
    /// A declaration in a file with a relative path is built in or generated, and counts as part of
    /// a schema. The home of a declaration is the vertex in which it is written, which differs from
    /// `vertex` if the field comes from a definition or a pattern.
    fn declared_path(&mut self, vertex: Vertex) -> Result<Vec<Segment>, NoPath> {
        let declarations = self.declarations(vertex);
        if self.schema_facts(vertex).is_some()
            || declarations
                .iter()
                .any(|node| !node.tree.path.is_absolute())
        {
            return Err(NoPath::Schema);
        }
        let path = self.path(vertex)?;
        if path
            .iter()
            .any(|segment| matches!(segment, Segment::Index(_)))
        {
            return Err(NoPath::List);
        }
        if declarations.iter().any(|node| self.home(*node) == vertex) {
            return Ok(path);
        }
        // The label is in a template that applies here, or in a field that is copied.
        let home = self.home(*declarations.first().ok_or(NoPath::Undeclared)?);
        Err(self.path(home).err().unwrap_or(NoPath::Undeclared))
    }

    /// The vertices in which the declarations of a field are written.
    fn homes_of(&mut self, vertex: Vertex) -> Set<Vertex> {
        self.declarations(vertex)
            .into_iter()
            .map(|node| self.home(node))
            .collect()
    }
}

/// Decides which occurrences of a name stand for one subject.
struct ReferenceSearch<'a> {
    subject: Subject<'a>,
    homes: Set<Vertex>,
    /// Whether each field that has been seen inherits a declaration of the subject.
    inherits: Map<Vertex, bool>,
}

impl<'a> ReferenceSearch<'a> {
    fn new(graph: &mut Graph<'a>, subject: Subject<'a>) -> Self {
        let homes = if let Subject::Field(vertex) = subject {
            graph.homes_of(vertex)
        } else {
            Set::default()
        };
        Self {
            subject,
            homes,
            inherits: Map::default(),
        }
    }

    /// Whether a name also stands for other fields, or `None` if it does not stand for the subject
    /// at all.
    ///
    /// Two fields are related, and give `Some(true)`, if a declaration that is written in one also
    /// applies to the other, as a field of a definition does in each use of that definition.
    fn is_shared(&mut self, graph: &mut Graph<'a>, node: Node<'a>) -> Option<bool> {
        match (self.subject, graph.subject(node)?) {
            (subject, found) if subject == found => Some(false),
            (Subject::Field(subject), Subject::Field(found)) => {
                let is_related = self.homes.contains(&found)
                    || *self
                        .inherits
                        .entry(found)
                        .or_insert_with(|| graph.homes_of(found).contains(&subject));
                is_related.then_some(true)
            }
            _ => None,
        }
    }
}

fn role(node: Node<'_>) -> Role {
    match node.kind() {
        Kind::Reference { .. } => Role::Identifier,
        Kind::Select { is_index: true, .. } => Role::Index,
        Kind::Select { .. } => Role::Selector,
        _ => Role::Declaration,
    }
}

/// Where a node's name is written. Built-in and generated files have no location.
fn location(node: Node<'_>) -> Option<Location> {
    if !node.tree.path.is_absolute() {
        return None;
    }
    let (_, range) = node.name()?;
    Some(Location {
        path: node.tree.path.clone(),
        range,
    })
}

/// The files of the package that an import declaration names.
fn imported_files(context: &dyn Context, node: Node<'_>) -> Option<Vec<Location>> {
    let Kind::Variable(variable) = node.kind() else {
        return None;
    };
    let Binding::Import(path) = &variable.binding else {
        return None;
    };
    let Imported::Files(package) = Imported::load(context, path)? else {
        return None;
    };
    Some(
        package
            .trees()
            .filter(|tree| tree.path.is_absolute())
            .map(|tree| Location {
                path: tree.path.clone(),
                range: 0..0,
            })
            .collect(),
    )
}
