//! Works out which struct literals and schemas are unified into a field or an expression.
//!
//! This is CUE's evaluation without values: every alternative of a disjunction and every body of a
//! comprehension applies. A [`Vertex`] is expanded when it is first needed, and only once. A
//! reference copies the parts of its target, and a cycle sees those found so far.

use pravo_cue::builtin::{Function, Package};
use pravo_cue::{Map, Set};
use pravo_model::Segment;

use super::child_step::{ChildStep, elements_at, may_apply_at, step_to};
use super::packages::{Imported, META, PackageArena};
use super::shape::{NameFacts, Shape};
use super::tree::{Binding, Key, Kind, Label, Node, Tree};
use super::{Context, NoPath, Snapshot};

/// The work that one request may do, counted in parts and fields.
const MAXIMUM_STEPS: usize = 2_000_000;
/// How many references may wait for each other.
const MAXIMUM_DEPTH: usize = 200;

/// A field, an element, a package or an operand.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(super) struct Vertex(usize);

/// The innermost [`Frame`]. Without one, each struct literal stands for the vertex in which it is
/// written.
type Environment = Option<usize>;

/// Says that a struct literal has been unified into another vertex, so references to its fields
/// mean the fields of that vertex.
struct Frame<'a> {
    literal: Node<'a>,
    vertex: Vertex,
    outer: Environment,
}

/// What identifies a vertex: a package's name, a step from a parent, or an operand expression.
#[derive(Clone, PartialEq, Eq, Hash)]
enum VertexOrigin<'a> {
    Package(String),
    Child(Vertex, ChildStep<'a>),
    Operand(Node<'a>, Environment),
}

/// One of the things that are unified into a vertex, after references have been followed.
#[derive(Clone)]
pub(super) enum Part<'a> {
    Struct(Node<'a>, Environment),
    List(Node<'a>, Environment),
    Shape(Shape<'a>),
    Functions(&'static Package),
    Function(&'static Function),
    /// A literal, a predeclared type, or an expression that is not looked into.
    Leaf(Node<'a>),
}

/// Something that is unified into a vertex, and that may still have to be expanded into parts.
#[derive(Clone)]
enum Conjunct<'a> {
    Expression(Node<'a>, Environment),
    Vertex(Vertex),
    Part(Part<'a>),
}

/// What a vertex gets from its parent.
#[derive(Default)]
struct VertexSources<'a> {
    conjuncts: Vec<Conjunct<'a>>,
    declarations: Vec<Node<'a>>,
    facts: Option<Box<NameFacts>>,
    is_sensitive: bool,
}

#[derive(Default)]
struct VertexContent<'a> {
    parts: Vec<Part<'a>>,
    /// The parts other than struct literals and leaves. There are few, however often a field is
    /// declared.
    typed: Vec<Part<'a>>,
    fields: Map<Key, Vec<(Node<'a>, Environment)>>,
    /// Patterns, and fields with computed labels.
    templates: Vec<(Node<'a>, Environment)>,
}

struct VertexState<'a> {
    origin: VertexOrigin<'a>,
    sources: Option<VertexSources<'a>>,
    content: Option<Box<VertexContent<'a>>>,
    /// The vertex that it is another name for, or itself.
    canonical: Option<Vertex>,
}

pub(super) struct Graph<'a> {
    pub(super) context: &'a dyn Context,
    pub(super) root: Vertex,
    /// Whether a limit was reached, so that answers may lack something.
    pub(super) is_exhausted: bool,
    packages: &'a PackageArena,
    states: Vec<VertexState<'a>>,
    vertices: Map<VertexOrigin<'a>, Vertex>,
    frames: Vec<Frame<'a>>,
    files: Map<*const Tree, (Vertex, &'a Snapshot)>,
    homes: Map<Node<'a>, Vertex>,
    steps: usize,
    depth: usize,
}

impl<'a> Graph<'a> {
    pub(super) fn new(
        snapshot: &'a Snapshot,
        context: &'a dyn Context,
        packages: &'a PackageArena,
    ) -> Self {
        let mut graph = Self {
            context,
            root: Vertex(0),
            is_exhausted: false,
            packages,
            states: Vec::new(),
            vertices: Map::default(),
            frames: Vec::new(),
            files: Map::default(),
            homes: Map::default(),
            steps: 0,
            depth: 0,
        };
        let root = graph.vertex(VertexOrigin::Package(String::new()));
        let meta = graph.vertex(VertexOrigin::Package(" meta".to_owned()));
        graph.add_files(root, snapshot);
        graph.add_files(meta, &META);
        let fields = Conjunct::Vertex(graph.meta("#Root"));
        graph
            .state(root)
            .sources
            .get_or_insert_default()
            .conjuncts
            .push(fields);
        graph
    }

    #[expect(
        clippy::indexing_slicing,
        reason = "every vertex comes from this graph"
    )]
    fn state(&mut self, vertex: Vertex) -> &mut VertexState<'a> {
        &mut self.states[vertex.0]
    }

    fn vertex(&mut self, origin: VertexOrigin<'a>) -> Vertex {
        *self.vertices.entry(origin).or_insert_with_key(|origin| {
            self.states.push(VertexState {
                origin: origin.clone(),
                sources: None,
                content: None,
                canonical: None,
            });
            Vertex(self.states.len() - 1)
        })
    }

    /// Counts `steps` against [`MAXIMUM_STEPS`], and returns whether the request is still within
    /// it.
    fn charge_steps(&mut self, steps: usize) -> bool {
        self.steps += steps;
        self.is_exhausted |= self.steps > MAXIMUM_STEPS;
        self.steps <= MAXIMUM_STEPS
    }

    /// Runs a recursive step, unless that would go too deep.
    fn with_depth_limit<T>(&mut self, step: impl FnOnce(&mut Self) -> T) -> Option<T> {
        if self.depth >= MAXIMUM_DEPTH {
            self.is_exhausted = true;
            return None;
        }
        self.depth += 1;
        let result = step(self);
        self.depth -= 1;
        Some(result)
    }

    fn add_files(&mut self, package: Vertex, snapshot: &'a Snapshot) {
        for tree in snapshot.trees() {
            self.files.entry(tree).or_insert((package, snapshot));
            self.state(package)
                .sources
                .get_or_insert_default()
                .conjuncts
                .push(Conjunct::Expression(tree.node(0), None));
        }
    }

    /// A definition in `meta.cue`.
    pub(super) fn meta(&mut self, definition: &str) -> Vertex {
        self.child(Vertex(1), Key::identifier(definition))
    }

    /// The vertex of an imported package, which is loaded on first use. It is empty if loading
    /// fails.
    fn import(&mut self, path: &str) -> Vertex {
        let package = self.vertex(VertexOrigin::Package(format!("/{path}")));
        if self.state(package).sources.is_some() {
            return package;
        }
        let mut sources = VertexSources::default();
        let imported =
            Imported::load(self.context, path).and_then(|imported| self.packages.keep(imported));
        sources.conjuncts.extend(match imported {
            Some(Imported::Provider(provider)) => {
                Some(Conjunct::Part(Part::Shape(Shape::Package(provider))))
            }
            Some(Imported::Native(functions, _)) => {
                Some(Conjunct::Part(Part::Functions(functions)))
            }
            _ => None,
        });
        self.state(package).sources = Some(sources);
        if let Some(Imported::Files(files) | Imported::Native(_, files)) = imported {
            self.add_files(package, files);
        }
        package
    }

    pub(super) fn child(&mut self, parent: Vertex, key: Key) -> Vertex {
        self.vertex(VertexOrigin::Child(parent, ChildStep::Field(key)))
    }

    #[cfg(test)]
    pub(super) fn element(&mut self, list: Vertex, index: usize) -> Vertex {
        self.vertex(VertexOrigin::Child(list, ChildStep::Index(index)))
    }

    /// The vertex that a field or an element is in, with the field's name.
    pub(super) fn parent(&mut self, vertex: Vertex) -> Option<(Vertex, Option<Key>)> {
        match &self.state(vertex).origin {
            VertexOrigin::Child(parent, ChildStep::Field(key)) => {
                Some((*parent, Some(key.clone())))
            }
            VertexOrigin::Child(parent, _) => Some((*parent, None)),
            _ => None,
        }
    }

    /// Whether a node is in the package that the request is about.
    pub(super) fn is_own(&self, node: Node<'a>) -> bool {
        self.files
            .get(&std::ptr::from_ref(node.tree))
            .is_some_and(|(package, _)| *package == self.root)
    }

    /// The vertex that a field declares, or that an expression is unified into, at the place where
    /// it is written.
    pub(super) fn home(&mut self, node: Node<'a>) -> Vertex {
        if let Some(home) = self.homes.get(&node) {
            return *home;
        }
        let home = match node.parent() {
            None if node.id == 0 => self
                .files
                .get(&std::ptr::from_ref(node.tree))
                .map_or(self.root, |(package, _)| *package),
            Some(parent) if !matches!(parent.kind(), Kind::Variable(_)) => {
                let around = self.home(parent);
                step_to(node, parent).map_or(around, |step| {
                    self.vertex(VertexOrigin::Child(around, step))
                })
            }
            _ => self.vertex(VertexOrigin::Operand(node, None)),
        };
        self.homes.insert(node, home);
        home
    }

    /// The files whose top-level fields are in scope in a file.
    pub(super) fn siblings(&self, tree: &'a Tree) -> impl Iterator<Item = &'a Tree> + use<'a> {
        let package = self
            .files
            .get(&std::ptr::from_ref(tree))
            .map(|(_, package)| *package);
        package
            .into_iter()
            .flat_map(Snapshot::trees)
            .filter(|tree| tree.has_package_clause)
    }

    /// The field or variable that an identifier refers to.
    pub(super) fn binding(&self, reference: Node<'a>) -> Option<Node<'a>> {
        let Kind::Reference { name, scope } = reference.kind() else {
            return None;
        };
        let local = reference
            .tree
            .scopes_from(*scope)
            .find_map(|scope| scope.names.get(name))
            .map(|id| reference.at(*id));
        let top_level = |tree: &'a Tree| {
            Some(tree.node(*tree.scopes.first()?.names.get(name)?))
                .filter(|node| node.field().is_some())
        };
        local.or_else(|| self.siblings(reference.tree).find_map(top_level))
    }

    /// The vertex that a name or an operand stands for, at the place where it is written.
    pub(super) fn meaning(&mut self, node: Node<'a>) -> Option<Vertex> {
        self.resolve(node, None)
    }

    /// The vertex that `node` stands for in `environment`. Returns `None` for an unbound name, a
    /// label variable, or when the depth limit is reached.
    fn resolve(&mut self, node: Node<'a>, environment: Environment) -> Option<Vertex> {
        let (operand, step) = match node.kind() {
            Kind::Reference { name, scope }
                if &**name == "self" && self.binding(node).is_none() =>
            {
                let literal = node.tree.scopes_from(*scope).find_map(|one| one.literal)?;
                return Some(self.instance(node.at(literal), environment));
            }
            Kind::Reference { .. } => return self.resolve(self.binding(node)?, environment),
            Kind::Field(_) => {
                let literal = node.parent()?;
                let owner = self.instance(literal, environment);
                return Some(self.vertex(VertexOrigin::Child(owner, step_to(node, literal)?)));
            }
            Kind::Variable(variable) => match &variable.binding {
                Binding::Let(value) => {
                    return Some(self.vertex(VertexOrigin::Operand(node.at(*value), environment)));
                }
                Binding::Alias(field) => return self.resolve(node.at(*field), environment),
                Binding::Import(path) => return Some(self.import(path)),
                Binding::Label => return None,
                Binding::Each(source) => (source, ChildStep::Each),
            },
            Kind::Select { operand, key, .. } => (operand, ChildStep::Field(key.clone())),
            Kind::Element { operand, index } => {
                (operand, index.map_or(ChildStep::Each, ChildStep::Index))
            }
            _ => return Some(self.vertex(VertexOrigin::Operand(node, environment))),
        };
        let operand =
            self.with_depth_limit(|graph| graph.resolve(node.at(*operand), environment))??;
        let operand = self.canonical(operand);
        Some(self.vertex(VertexOrigin::Child(operand, step)))
    }

    /// The vertex that a struct literal stands for.
    fn instance(&mut self, literal: Node<'a>, environment: Environment) -> Vertex {
        let frame = |environment: Environment| self.frames.get(environment?);
        let found = std::iter::successors(frame(environment), |inner| frame(inner.outer))
            .find(|frame| frame.literal == literal);
        found
            .map(|frame| frame.vertex)
            .unwrap_or_else(|| self.home(literal))
    }

    /// Follows `a: b` and `let a = b`, in which `a` is just another name for `b`. `a: #B` is not,
    /// since it makes a new value.
    pub(super) fn canonical(&mut self, vertex: Vertex) -> Vertex {
        if let Some(canonical) = self.state(vertex).canonical {
            return canonical;
        }
        self.state(vertex).canonical = Some(vertex);
        let &[Conjunct::Expression(node, environment)] = self.sources(vertex).conjuncts.as_slice()
        else {
            return vertex;
        };
        if !matches!(
            node.kind(),
            Kind::Reference { .. } | Kind::Select { .. } | Kind::Element { .. }
        ) {
            return vertex;
        }
        let target = self
            .with_depth_limit(|graph| {
                graph
                    .resolve(node, environment)
                    .map(|target| graph.canonical(target))
            })
            .flatten();
        let is_let = matches!(self.state(vertex).origin, VertexOrigin::Operand(..));
        let canonical = target
            .filter(|target| is_let || self.path(*target).is_ok())
            .unwrap_or(vertex);
        self.state(vertex).canonical = Some(canonical);
        canonical
    }

    /// The path of a vertex in the evaluated package.
    pub(super) fn path(&mut self, vertex: Vertex) -> Result<Vec<Segment>, NoPath> {
        let path = self.written_path(vertex)?;
        if path.iter().any(is_definition) {
            Err(NoPath::Definition)
        } else {
            Ok(path)
        }
    }

    /// Like [`Graph::path`], with definitions as hidden fields.
    pub(super) fn written_path(&mut self, mut vertex: Vertex) -> Result<Vec<Segment>, NoPath> {
        let mut path = Vec::new();
        while vertex != self.root {
            let (parent, step) = match &self.state(vertex).origin {
                VertexOrigin::Child(parent, step) => (*parent, step),
                VertexOrigin::Package(_) => return Err(NoPath::Imported),
                VertexOrigin::Operand(node, _) => {
                    return Err(if node.parent.is_some() {
                        NoPath::Let
                    } else {
                        NoPath::Expression
                    });
                }
            };
            path.push(match step {
                ChildStep::Field(key) if key.is_hidden() || key.is_definition() => {
                    Segment::Hidden(key.name.to_string(), None)
                }
                ChildStep::Field(key) => Segment::Field(key.name.to_string()),
                ChildStep::Index(index) => Segment::Index(*index as u64),
                ChildStep::Each => return Err(NoPath::Comprehension),
                ChildStep::Template(node) => {
                    return Err(match node.field().map(|field| &field.label) {
                        Some(Label::Pattern(_)) => NoPath::Pattern,
                        Some(_) => NoPath::Comprehension,
                        None => NoPath::List,
                    });
                }
            });
            vertex = parent;
        }
        path.reverse();
        Ok(path)
    }

    /// The labels that declare a field, including those in definitions and patterns that apply to
    /// its parent.
    pub(super) fn declarations(&mut self, vertex: Vertex) -> Vec<Node<'a>> {
        self.sources(vertex).declarations.clone()
    }

    /// What a provider's schema says about a field.
    pub(super) fn schema_facts(&mut self, vertex: Vertex) -> Option<NameFacts> {
        self.sources(vertex).facts.as_deref().cloned()
    }

    /// Whether the schema, or an attribute of one of its declarations, marks a field as sensitive.
    pub(super) fn is_marked_sensitive(&mut self, vertex: Vertex) -> bool {
        self.sources(vertex).is_sensitive
    }

    pub(super) fn parts(&mut self, vertex: Vertex) -> Vec<Part<'a>> {
        let parts = self.content(vertex).parts.clone();
        if self.charge_steps(parts.len()) {
            parts
        } else {
            Vec::new()
        }
    }

    pub(super) fn shapes(&mut self, vertex: Vertex) -> Vec<Shape<'a>> {
        self.content(vertex)
            .typed
            .iter()
            .filter_map(|part| {
                if let Part::Shape(shape) = part {
                    Some(shape.clone())
                } else {
                    None
                }
            })
            .collect()
    }

    /// The names of all fields, sorted.
    pub(super) fn keys(&mut self, vertex: Vertex) -> Vec<Key> {
        let content = self.content(vertex);
        let mut keys: Vec<Key> = content.fields.keys().cloned().collect();
        for part in &content.typed {
            match part {
                Part::Shape(shape) => keys.extend(shape.keys()),
                Part::Functions(package) => keys.extend(
                    package
                        .functions
                        .iter()
                        .map(|function| Key::regular(function.name)),
                ),
                _ => {}
            }
        }
        keys.sort();
        keys.dedup();
        keys
    }

    /// The fields and elements that are written in a vertex, without definitions and meta fields.
    /// One vertex stands for all those that have no fixed label.
    pub(super) fn members(&mut self, vertex: Vertex) -> Vec<Vertex> {
        let content = self.content(vertex);
        let has_others = !content.templates.is_empty()
            || content
                .typed
                .iter()
                .any(|part| matches!(part, Part::List(..)));
        let keys = content
            .fields
            .keys()
            .filter(|key| !key.is_definition() && !key.name.starts_with('$'));
        let steps: Vec<_> = keys
            .cloned()
            .map(ChildStep::Field)
            .chain(has_others.then_some(ChildStep::Each))
            .collect();
        steps
            .into_iter()
            .map(|step| self.vertex(VertexOrigin::Child(vertex, step)))
            .collect()
    }

    /// What a vertex gets from its parent, which is computed on first use.
    fn sources(&mut self, vertex: Vertex) -> &VertexSources<'a> {
        if self.state(vertex).sources.is_none() {
            let sources = match self.state(vertex).origin.clone() {
                VertexOrigin::Package(_) => VertexSources::default(),
                VertexOrigin::Operand(node, environment) => VertexSources {
                    conjuncts: vec![Conjunct::Expression(node, environment)],
                    ..VertexSources::default()
                },
                VertexOrigin::Child(parent, step) => self
                    .with_depth_limit(|graph| graph.sources_in(parent, &step))
                    .unwrap_or_default(),
            };
            self.state(vertex).sources = Some(sources);
        }
        self.state(vertex).sources.get_or_insert_default()
    }

    /// Collects the declarations, patterns and schemas of `parent` that apply to its child at
    /// `step`.
    fn sources_in(&mut self, parent: Vertex, step: &ChildStep<'a>) -> VertexSources<'a> {
        let content = self.content(parent);
        let typed = content.typed.clone();
        let mut sources = VertexSources::default();
        let mut fields = match step {
            ChildStep::Field(key) => content.fields.get(key).cloned().unwrap_or_default(),
            _ => Vec::new(),
        };
        sources.declarations = fields.iter().map(|(field, _)| *field).collect();

        let is_declared = !fields.is_empty();
        let work = fields.len() + content.templates.len() + typed.len();
        fields.extend(
            content
                .templates
                .iter()
                .filter(|(template, _)| may_apply_at(*template, step, is_declared)),
        );

        if !self.charge_steps(work) {
            return VertexSources::default();
        }
        sources.is_sensitive = fields
            .iter()
            .filter_map(|(node, _)| node.field())
            .any(|field| field.is_sensitive);

        for (node, environment) in fields {
            if let Some(field) = node.field() {
                let value = node.at(field.value);
                sources
                    .conjuncts
                    .push(Conjunct::Expression(value, environment));
            }
        }

        if *step == ChildStep::Each {
            let mut keys: Vec<Key> = self
                .content(parent)
                .fields
                .keys()
                .filter(|key| key.is_regular)
                .cloned()
                .collect();
            keys.sort();
            sources.conjuncts.extend(
                keys.into_iter()
                    .map(|key| Conjunct::Vertex(self.child(parent, key))),
            );
        }
        typed
            .iter()
            .for_each(|part| self.add_sources(&mut sources, part, step));
        sources
    }

    /// Adds what a schema, a standard package or a list literal contributes to the child at `step`.
    fn add_sources(
        &mut self,
        sources: &mut VertexSources<'a>,
        part: &Part<'a>,
        step: &ChildStep<'a>,
    ) {
        match (part, step) {
            (Part::Shape(shape), ChildStep::Field(key)) => {
                let Some(member) = shape.member(key) else {
                    return;
                };
                sources.is_sensitive |= member.facts.is_sensitive;
                sources.facts.get_or_insert(Box::new(member.facts));
                sources
                    .conjuncts
                    .push(Conjunct::Part(Part::Shape(member.shape)));
                if shape.has_manifest(key) {
                    sources
                        .conjuncts
                        .push(Conjunct::Vertex(self.meta("#Manifest")));
                }
            }
            (Part::Shape(shape), _) => {
                let index = match step {
                    ChildStep::Index(index) => *index,
                    _ => 0,
                };
                if let Some(element) = shape.element(index) {
                    sources.conjuncts.push(Conjunct::Part(Part::Shape(element)));
                }
            }
            (Part::Functions(package), ChildStep::Field(key)) => {
                let function = package
                    .functions
                    .iter()
                    .find(|function| function.name == key.name);
                sources
                    .conjuncts
                    .extend(function.map(|function| Conjunct::Part(Part::Function(function))));
            }
            (Part::List(list, environment), _) => {
                sources.conjuncts.extend(
                    elements_at(*list, step)
                        .map(|element| Conjunct::Expression(element, *environment)),
                );
            }
            _ => {}
        }
    }

    /// The parts and fields of a vertex. Empty content is stored before the expansion on first use,
    /// so that a cycle sees what has been found so far instead of recursing.
    fn content(&mut self, vertex: Vertex) -> &mut VertexContent<'a> {
        if self.state(vertex).content.is_none() {
            // Expanding the parent may expand this vertex, if the parent embeds it.
            let conjuncts = self.sources(vertex).conjuncts.clone();
            if self.state(vertex).content.is_none() {
                self.state(vertex).content = Some(Box::default());
                self.with_depth_limit(|graph| graph.expand(vertex, conjuncts));
            }
        }
        self.state(vertex).content.get_or_insert_default()
    }

    /// Turns the conjuncts in `open` into the parts of `vertex`. Literals are added before any
    /// reference is followed, because the references may lead back to their fields.
    fn expand(&mut self, vertex: Vertex, mut open: Vec<Conjunct<'a>>) {
        let mut seen = Set::default();
        let mut references = std::collections::VecDeque::new();
        open.reverse();

        while self.charge_steps(1) {
            match open.pop() {
                Some(Conjunct::Part(part)) => {
                    if let Part::Shape(shape) = &part
                        && let Some(definition) = shape.meta()
                    {
                        references.push_back(Conjunct::Vertex(self.meta(definition)));
                    }
                    self.add_part(vertex, part, &mut seen);
                }
                Some(Conjunct::Expression(node, environment)) => match node.kind() {
                    Kind::All(operands) | Kind::Any(operands) | Kind::Comprehension(operands) => {
                        open.extend(
                            operands
                                .iter()
                                .rev()
                                .map(|id| Conjunct::Expression(node.at(*id), environment)),
                        );
                    }
                    Kind::Struct(literal) => {
                        let Some(inner) =
                            self.add_part(vertex, Part::Struct(node, environment), &mut seen)
                        else {
                            continue;
                        };
                        let declarations = literal.declarations.iter().rev().map(|id| node.at(*id));
                        let embedded = declarations.filter(|node| {
                            !matches!(node.kind(), Kind::Field(_) | Kind::Variable(_))
                        });
                        open.extend(embedded.map(|node| Conjunct::Expression(node, inner)));
                    }
                    Kind::Reference { .. } | Kind::Select { .. } | Kind::Element { .. } => {
                        references.push_back(Conjunct::Expression(node, environment))
                    }
                    Kind::List { .. } => open.push(Conjunct::Part(Part::List(node, environment))),
                    _ => open.push(Conjunct::Part(Part::Leaf(node))),
                },
                Some(reference) => references.push_back(reference),
                None => {
                    let Some(reference) = references.pop_front() else {
                        return;
                    };
                    for part in self.parts_of(reference) {
                        self.add_part(vertex, part, &mut seen);
                    }
                }
            }
        }
    }

    fn parts_of(&mut self, reference: Conjunct<'a>) -> Vec<Part<'a>> {
        match reference {
            Conjunct::Expression(node, environment) => match self.resolve(node, environment) {
                Some(target) => self.parts(target),
                None => vec![Part::Leaf(node)],
            },
            Conjunct::Vertex(target) => self.parts(target),
            Conjunct::Part(part) => vec![part],
        }
    }

    /// Adds a part to a vertex (a field, an element, a package or an operand). Returns `None` if
    /// `seen` already has the part, and otherwise the environment inside it, which is `Some(None)`
    /// unless the part is a struct literal that needs a [`Frame`]. A part is identified by its
    /// address, and a struct or list also by its frame (`usize::MAX` for none), since its
    /// references mean other fields in each frame. `typed` repeats the parts that are neither
    /// struct literals nor leaves.
    fn add_part(
        &mut self,
        vertex: Vertex,
        part: Part<'a>,
        seen: &mut Set<(usize, usize)>,
    ) -> Option<Environment> {
        let identity = match &part {
            Part::Struct(node, environment) | Part::List(node, environment) => {
                (node.address(), environment.unwrap_or(usize::MAX))
            }
            Part::Leaf(node) => (node.address(), 0),
            Part::Shape(shape) => shape.identity(),
            Part::Functions(package) => (std::ptr::from_ref(*package).addr(), 0),
            Part::Function(function) => (std::ptr::from_ref(*function).addr(), 0),
        };
        if !seen.insert(identity) {
            return None;
        }
        let content = self.content(vertex);
        content.parts.push(part.clone());
        match part {
            Part::Struct(literal, outer) => return Some(self.add_fields(vertex, literal, outer)),
            Part::Leaf(_) => {}
            part => content.typed.push(part),
        }
        Some(None)
    }

    /// Adds the fields of a struct literal to `vertex`, and returns the environment for their
    /// values.
    fn add_fields(&mut self, vertex: Vertex, literal: Node<'a>, outer: Environment) -> Environment {
        let Kind::Struct(body) = literal.kind() else {
            return outer;
        };
        if !self.charge_steps(body.declarations.len()) {
            return outer;
        }

        // A frame is needed unless the literal is unified into the vertex where it is written.
        let is_elsewhere = outer.is_some() || self.home(literal) != vertex;
        let environment = is_elsewhere.then(|| {
            self.frames.push(Frame {
                literal,
                vertex,
                outer,
            });
            self.frames.len() - 1
        });
        let content = self.content(vertex);
        for node in body.declarations.iter().map(|id| literal.at(*id)) {
            match node.field().map(|field| &field.label) {
                Some(Label::Named(key)) => content
                    .fields
                    .entry(key.clone())
                    .or_default()
                    .push((node, environment)),
                Some(_) => content.templates.push((node, environment)),
                None => {}
            }
        }
        environment
    }
}

/// Whether a segment of a written path is a definition.
pub(crate) fn is_definition(segment: &Segment) -> bool {
    matches!(segment, Segment::Hidden(name, _) if Key::identifier(name).is_definition())
}
