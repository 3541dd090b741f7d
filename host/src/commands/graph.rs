//! `pravo graph`, and the output formats for graphs.

use std::collections::BTreeSet;
use std::fmt::Write as _;

use clap::{Args, ValueEnum};
use pravo_model::Address;
use pravo_model::specification::Kind;
use pravo_workspace::Workspace;
use serde_json::{Value as Json, json};

use crate::context::CommandContext;
use crate::evaluation::Evaluation;
use crate::exit::{Done, Failure, Outcome};
use crate::render::document::head;
use crate::render::groups::{GraphNode, NestedLine, nested};
use crate::render::text::quote;

/// `pravo graph` and `pravo state graph`
#[derive(Clone, Debug, Args)]
#[command(
    after_help = "Examples:\n  pravo graph\n  pravo graph --format dot | dot -Tsvg > graph.svg\n  pravo graph ./..."
)]
pub(crate) struct Graph {
    /// The output format
    #[arg(long, value_name = "FORM", default_value = "text")]
    pub(crate) format: GraphForm,
    /// Options of the evaluation.
    #[command(flatten)]
    pub(crate) evaluation: Evaluation,
    /// The roots whose graph to print, in place of that of one root's resources.
    #[command(flatten)]
    pub(crate) roots: super::repository::RootSelection,
}

/// `graph --format …`
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum GraphForm {
    /// One `a -> b` per line
    Text,
    /// Graphviz, with a box around each group
    Dot,
    /// Mermaid, with a box around each group
    Mermaid,
    /// JSON
    Json,
}

/// The dependencies between addresses, or between roots.
#[derive(Clone, Debug)]
pub(crate) struct DependencyGraph<N = Address> {
    pub(crate) nodes: BTreeSet<N>,
    /// In each pair, the first node depends on the second.
    pub(crate) edges: BTreeSet<(N, N)>,
}

impl<N> Default for DependencyGraph<N> {
    fn default() -> Self {
        Self {
            nodes: BTreeSet::new(),
            edges: BTreeSet::new(),
        }
    }
}

pub(super) fn run(context: &CommandContext, arguments: &Graph) -> Outcome {
    let workspace = context.open(&arguments.evaluation)?;
    let graph = text(&edges(&workspace)?, arguments.format);
    context.terminal.print_exact(&graph);
    Ok(Done::Success)
}

/// Computes the graph of a specification, without reading the state or starting a provider.
pub(super) fn edges(workspace: &Workspace) -> Result<DependencyGraph, Failure> {
    let mut graph = DependencyGraph::default();
    pravo_engine::for_each_body(&workspace.loaded().front_end(), |body| {
        if body.kind != Kind::Ephemeral {
            let dependencies = body.references.into_iter().chain(body.depends_on);
            graph
                .edges
                .extend(dependencies.map(|dependency| (body.address.clone(), dependency)));
            graph.nodes.insert(body.address);
        }
    })?;
    Ok(graph)
}

/// Formats a graph, with its lines sorted.
pub(super) fn text<N: GraphNode>(graph: &DependencyGraph<N>, form: GraphForm) -> String {
    match form {
        GraphForm::Text => edge_lines(graph),
        GraphForm::Dot => dot(graph),
        GraphForm::Mermaid => mermaid(graph),
        GraphForm::Json => format!("{}\n", document(graph)),
    }
}

fn edge_lines<N: GraphNode>(graph: &DependencyGraph<N>) -> String {
    let mut lines: Vec<String> = graph
        .edges
        .iter()
        .map(|(from, to)| format!("{} -> {}\n", from.label(), to.label()))
        .collect();
    lines.sort();
    lines.concat()
}

/// Formats a graph for Graphviz, with a cluster for each group.
fn dot<N: GraphNode>(graph: &DependencyGraph<N>) -> String {
    let mut out = String::from("digraph {\n  rankdir = \"LR\"\n");
    out.push_str(&nested(&graph.nodes, |line| match line {
        NestedLine::Open(group) => format!(
            "subgraph {} {{ label = {}",
            quote(&format!("cluster_{}", group.label())),
            quote(group.label())
        ),
        NestedLine::Node(node) => quote(node.label()),
        NestedLine::Close => "}".to_owned(),
    }));
    for (from, to) in &graph.edges {
        let _ = writeln!(out, "  {} -> {}", quote(from.label()), quote(to.label()));
    }
    out.push_str("}\n");
    out
}

/// Formats a graph as a Mermaid flowchart. Its nodes have numbers as IDs, and addresses as labels.
fn mermaid<N: GraphNode>(graph: &DependencyGraph<N>) -> String {
    let mut out = String::from("flowchart LR\n");
    let nodes: BTreeSet<&N> = graph
        .nodes
        .iter()
        .chain(graph.edges.iter().flat_map(|(from, to)| [from, to]))
        .collect();
    let numbers: std::collections::BTreeMap<&N, usize> = nodes
        .into_iter()
        .enumerate()
        .map(|(number, node)| (node, number))
        .collect();

    let label = |node: &N| node.label().replace('"', "#quot;");
    let mut groups = 0;
    out.push_str(&nested(numbers.keys().copied(), |line| match line {
        NestedLine::Open(group) => {
            groups += 1;
            format!("subgraph g{groups}[\"{}\"]", label(&group))
        }
        NestedLine::Node(node) => format!("n{}[\"{}\"]", numbers[node], label(node)),
        NestedLine::Close => "end".to_owned(),
    }));

    for (from, to) in &graph.edges {
        if let (Some(from), Some(to)) = (numbers.get(from), numbers.get(to)) {
            let _ = writeln!(out, "  n{from} --> n{to}");
        }
    }
    out
}

fn document<N: GraphNode>(graph: &DependencyGraph<N>) -> Json {
    let mut document = head("graph");
    document.insert("nodes".into(), json!(graph.nodes));
    let edges: Vec<Json> = graph
        .edges
        .iter()
        .map(|(from, to)| json!({ "from": from, "to": to }))
        .collect();
    document.insert("edges".into(), Json::Array(edges));
    Json::Object(document)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn graph() -> DependencyGraph {
        let address = |text: &str| text.parse::<Address>().unwrap();
        let edges =
            [("b", "a"), ("web.\"x-y\"", "b")].map(|(from, to)| (address(from), address(to)));
        let nodes = edges
            .iter()
            .flat_map(|(from, to)| [from.clone(), to.clone()])
            .chain([address("z")])
            .collect();
        DependencyGraph {
            nodes,
            edges: edges.into_iter().collect(),
        }
    }

    #[test]
    fn groups_nest_by_segment() {
        let nodes = ["a.b[0]", "a.b[1]", "a.c", "ab.\"x.y\""].map(|text| text.parse().unwrap());
        let graph: DependencyGraph = DependencyGraph {
            nodes: nodes.into(),
            ..DependencyGraph::default()
        };
        assert_eq!(
            text(&graph, GraphForm::Mermaid),
            r#"flowchart LR
  subgraph g1["a"]
    subgraph g2["a.b"]
      n0["a.b[0]"]
      n1["a.b[1]"]
    end
    n2["a.c"]
  end
  subgraph g3["ab"]
    n3["ab.#quot;x.y#quot;"]
  end
"#
        );
    }

    #[test]
    fn forms_tell_the_same() {
        assert_eq!(
            text(&graph(), GraphForm::Text),
            "b -> a\nweb.\"x-y\" -> b\n"
        );
        assert_eq!(
            text(&graph(), GraphForm::Dot),
            r#"digraph {
  rankdir = "LR"
  "a"
  "b"
  subgraph "cluster_web" { label = "web"
    "web.\"x-y\""
  }
  "z"
  "b" -> "a"
  "web.\"x-y\"" -> "b"
}
"#
        );
        assert_eq!(
            text(&graph(), GraphForm::Mermaid),
            r#"flowchart LR
  n0["a"]
  n1["b"]
  subgraph g1["web"]
    n2["web.#quot;x-y#quot;"]
  end
  n3["z"]
  n1 --> n0
  n2 --> n1
"#
        );
        assert_eq!(document(&graph())["edges"][1]["from"], "web.\"x-y\"");
    }
}
