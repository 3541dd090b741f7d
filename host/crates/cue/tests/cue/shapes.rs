//! Configurations of a chosen shape and size, valid and concrete, for measurements: each stresses
//! another part of the evaluator.

#![allow(dead_code, reason = "tests and benchmarks use different parts")]

use std::fmt::Write as _;
use std::sync::Arc;

use pravo_cue::program::{LoadedPackage, Loader, Program, build};
use pravo_cue::session::{Limits, Session, Turn, Want};
use pravo_cue::syntax::{Options, ast::File, parse_file};
use pravo_diag::{Diagnostic, SourceMap, Style};

/// A shape: its name, a size that is quickly evaluated, and the text for a size.
pub type Shape = (&'static str, usize, fn(usize) -> String);

/// All of them.
pub const SHAPES: &[Shape] = &[
    ("definitions", 100, definitions),
    ("comprehension", 1_000, comprehension),
    ("chain", 1_000, chain),
    ("literals", 300, literals),
    ("discriminators", 300, discriminators),
    ("layers", 100, layers),
    ("resources", 100, resources),
    ("labels", 300, labels),
];

/// Structs of nested definitions with defaults and patterns, made by a comprehension, and others
/// that read them.
fn definitions(count: usize) -> String {
    let mut out = "
#Labels: [string]: string
#Port: {name: string, port: int & >0 & <65536, protocol: *\"TCP\" | \"UDP\", target?: int}
#App: {
	name: string
	labels: #Labels
	replicas: int & >=0 | *1
	selector: labels
	image: =~\"^[a-z0-9./-]+:[a-z0-9.]+$\"
	ports: [...#Port]
}
apps: [Name=_]: #App & {name: Name, labels: app: Name}
for i in ids {
	apps: \"app-\\(i)\": {image: \"registry/app-\\(i):1.\\(mod(i, 9))\", ports: [{name: \"http\", port: 8000 + mod(i, 1000)}]}
}
routes: {
	for name, app in apps {
		(name): {selector: app.labels, ports: [for port in app.ports {port.port}]}
	}
}
"
    .to_owned();
    let ids: Vec<String> = (0..count).map(|id| id.to_string()).collect();
    let _ = writeln!(out, "ids: [{}]", ids.join(", "));
    out
}

/// A list of small structs, filtered and summed up.
fn comprehension(count: usize) -> String {
    format!(
        "import \"list\"\n#Item: {{id: int, name: string, even: bool}}\n\
         items: [for i in list.Range(0, {count}, 1) {{#Item & {{id: i, name: \"item-\\(i)\", even: mod(i, 2) == 0}}}}]\n\
         evens: [for item in items if item.even {{item.id}}]\ntotal: list.Sum(evens)\n"
    )
}

/// Fields each of which refers to the one before.
fn chain(count: usize) -> String {
    let link = |at: usize| {
        format!(
            "node{at}: {{value: node{}.next, next: value + 1}}\n",
            at - 1
        )
    };
    format!(
        "node0: {{value: 1, next: value + 1}}\n{}",
        (1..count).map(link).collect::<String>()
    )
}

/// Literals that are checked against one closed definition.
fn literals(count: usize) -> String {
    let host = |at: usize| {
        let region = ["east", "west", "north"][at % 3];
        format!(
            "\thost{at}: {{name: \"h{at}\", address: \"10.0.0.{}\", cores: {}, region: \
             \"{region}\", tags: [\"a\", \"b\"]}}\n",
            at % 256,
            1 + at % 64
        )
    };
    let hosts: String = (0..count).map(host).collect();
    format!(
        "#Host: {{name!: string, address: =~\"^10[.]\", cores: int & >=1 & <=256, region: \"east\" | \"west\" | \"north\"\n\
         \tenabled: *true | bool, tags: [...string], disk?: int, owner: *\"ops\" | string}}\nhosts: [string]: #Host\nhosts: {{\n{hosts}}}\n"
    )
}

/// Values that each one of forty closed alternatives fits.
fn discriminators(count: usize) -> String {
    let kinds: String = (0..40)
        .map(|kind| {
            format!(
                "#Kind{kind}: {{type: \"kind{kind}\", size: int, field{kind}: string, mode: \
                 *\"auto\" | \"manual\"}}\n"
            )
        })
        .collect();
    let any: Vec<String> = (0..40).map(|kind| format!("#Kind{kind}")).collect();
    let values: String = (0..count)
        .map(|at| {
            format!(
                "\t{{type: \"kind{0}\", size: {at}, field{0}: \"x\"}},\n",
                at % 40
            )
        })
        .collect();
    format!(
        "{kinds}#Any: {}\nvalues: [...#Any]\nvalues: [\n{values}]\n",
        any.join(" | ")
    )
}

/// Instances of a definition that is built from layers of definitions.
fn layers(count: usize) -> String {
    let layer = |at: usize| {
        format!(
            "#Layer{at}: {{#Layer{}, layer{at}: \"\\(name)-{at}\", settings: key{at}: *{at} | \
             int, name: string, ...}}\n",
            at - 1
        )
    };
    let layers: String = (1..8).map(layer).collect();
    let instances: String = (0..count)
        .map(|at| {
            format!(
                "\ti{at}: #Layer7 & {{name: \"n{at}\", settings: key{}: {at}}}\n",
                1 + at % 7
            )
        })
        .collect();
    format!(
        "#Layer0: {{name: string, layer0: \"\\(name)-0\", ...}}\n{layers}instances: \
         {{\n{instances}}}\n"
    )
}

/// Values of a closed type of sixty fields, most of them optional, that refer to each other.
pub fn resources(count: usize) -> String {
    let optional: String = (0..50)
        .map(|at| {
            format!(
                "\toption{at}?: {}\n",
                ["string", "int", "bool", "[...string]", "{[string]: string}"][at % 5]
            )
        })
        .collect();
    let settled: String = (0..8)
        .map(|at| format!("\tsetting{at}: *{at} | int\n"))
        .collect();
    let resource = |at: usize| {
        let parent = if at == 0 {
            "\"none\"".to_owned()
        } else {
            format!("r{}.name", at - 1)
        };
        format!(
            "r{at}: #Resource & {{name: \"resource-{at}\", parent: {parent}, option{}: \"x\", \
             option{}: {at}}}\n",
            at % 10 * 5,
            at % 10 * 5 + 1
        )
    };
    format!(
        "#Resource: {{\n\tname!: string\n\tparent: string\n{optional}{settled}}}\n{}",
        (0..count).map(resource).collect::<String>()
    )
}

/// A struct whose fields are made by nested comprehensions, each with a label of its own.
fn labels(count: usize) -> String {
    format!(
        "import \"list\"\nsubnets: {{\n\tfor area in [\"east\", \"west\"] for id in list.Range(0, {count}, 1) {{\n\
         \t\t\"\\(area)-\\(id)\": {{region: area, address: \"10.0.\\(id).0/24\"}}\n\t}}\n}}\n"
    )
}

/// Knows the standard packages.
pub struct Standard;

impl Loader for Standard {
    fn package(&mut self, path: &str, _: &mut SourceMap) -> Result<LoadedPackage, Box<Diagnostic>> {
        let package = pravo_cue::packages::package(path).map(LoadedPackage::Standard);
        package.ok_or_else(|| {
            Box::new(Diagnostic::error(
                "cue.import",
                format!("no package {path}"),
            ))
        })
    }
}

/// Reads a text.
pub fn parsed(text: &str) -> (SourceMap, File) {
    let mut sources = SourceMap::new();
    let id = sources.add("shape.cue", text);
    let parsed = parse_file(&sources, id, &Options::default());
    assert!(
        parsed.diagnostics.is_empty(),
        "{}",
        pravo_diag::render_all(&parsed.diagnostics, &sources, Style::default())
    );
    (sources, parsed.file)
}

/// Lowers a file.
pub fn lowered(sources: &mut SourceMap, file: &File) -> Arc<Program> {
    let program = build("", std::slice::from_ref(file), &mut Standard, sources);
    assert!(
        program.diagnostics.is_empty(),
        "{}",
        pravo_diag::render_all(&program.diagnostics, sources, Style::default())
    );
    Arc::new(program)
}

/// Evaluates all of a program.
pub fn evaluated(program: &Arc<Program>) -> Session {
    let mut session = Session::new(Arc::clone(program), Limits::default());
    let root = session.root();
    session.want(root, Want::Final);
    assert_eq!(session.run(), Ok(Turn::Done));
    session
}
