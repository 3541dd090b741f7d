//! The expected results are those of Terraform 1.15.5, and of OpenTofu 1.11.5 for its files.

use std::sync::Mutex;

use pravo_diag::{Style, render_all};

use super::*;
use crate::variables::Source;

const CONSTANT: &str = "variable \"s\" {\nconst = true\ndefault = \"./a\"\n}\n";
const CALL: &str = "module \"x\" { source = var.s }\n";

/// Each is `NAME=VALUE`.
struct Assignments(Vec<String>);

impl VariableSources for Assignments {
    fn sources(&self, _: &Module, _: &Path, _: &Scope) -> Result<Vec<Source>, Vec<Diagnostic>> {
        let pairs = self.0.iter().filter_map(|text| text.split_once('='));
        let sources = pairs.map(|(name, text)| Source::Text {
            origin: format!("-var {name}"),
            name: name.to_owned(),
            text: text.to_owned(),
        });
        Ok(sources.collect())
    }
}

/// Notes the requests, and answers each with the directory `a`.
#[derive(Debug)]
struct Registry(PathBuf, Mutex<Vec<String>>);

impl Downloads for Registry {
    fn find(&self, request: &Request<'_>) -> Result<Download, Diagnostic> {
        let noted = format!("{} {:?}", request.source, request.version);
        self.1.lock().unwrap().push(noted);
        Ok(Download {
            top: self.0.join("a"),
            directory: self.0.join("a"),
            path: "a".into(),
        })
    }
}

struct Read {
    tree: Option<Arc<Tree>>,
    /// The errors and warnings.
    shown: String,
    requests: Vec<String>,
    inputs: Vec<Input>,
}

impl Read {
    #[track_caller]
    fn tree(&self) -> &Tree {
        self.tree.as_ref().expect(&self.shown)
    }

    #[track_caller]
    fn fails_with(&self, text: &str) {
        assert!(
            self.tree.is_none() && self.shown.contains(text),
            "{text}: {}",
            self.shown
        );
    }
}

/// Reads a project that also has the modules `a`, `b` and `m/a`.
fn read_with(files: &[(&str, &str)], options: &Options) -> Read {
    let directory = tempfile::tempdir().unwrap();
    let root = directory.path().canonicalize().unwrap();
    let modules = [("a/main.tf", ""), ("b/main.tf", ""), ("m/a/main.tf", "")];
    for (name, text) in modules.iter().chain(files) {
        std::fs::create_dir_all(root.join(name).parent().unwrap()).unwrap();
        std::fs::write(root.join(name), text).unwrap();
    }
    let registry = Registry(root.clone(), Mutex::default());
    let (mut sources, mut inputs, mut diagnostics) = (SourceMap::new(), Vec::new(), Vec::new());
    let tree = TreeReader {
        root: &root,
        scope: &Scope::default(),
        downloads: Some(&registry),
        options,
        sources: &mut sources,
        inputs: &mut inputs,
        warnings: &mut diagnostics,
    }
    .project();
    Read {
        tree: tree.map_err(|errors| diagnostics.extend(errors)).ok(),
        shown: render_all(&diagnostics, &sources, Style { color: false }),
        requests: registry.1.into_inner().unwrap(),
        inputs,
    }
}

fn read(main: &str, module: &str, variables: &[&str]) -> Read {
    let assignments = Assignments(variables.iter().map(ToString::to_string).collect());
    let options = Options {
        variables: Some(Arc::new(assignments)),
        ..Options::default()
    };
    read_with(&[("main.tf", main), ("m/main.tf", module)], &options)
}

fn child<'t>(tree: &'t Tree, name: &str) -> &'t Tree {
    tree.children.get(name).unwrap()
}

#[test]
fn a_constant_variable_chooses_a_module() {
    let main = format!("{CONSTANT}{CALL}variable \"unused\" {{ const = true }}");
    assert_eq!(child(read(&main, "", &[]).tree(), "x").path, "a");
    let given = read(&main, "", &["s=./b", "unused=1"]);
    assert_eq!(child(given.tree(), "x").path, "b");
    assert_eq!(
        Vec::from_iter(given.tree().chosen_by.keys()),
        [&Name::from("s")]
    );
}

#[test]
fn a_source_may_use_functions_paths_and_the_known_parts_of_locals() {
    for source in [r#"lower("./A")"#, r#""${path.module}/a""#, "local.outer.a"] {
        let main = format!(
            "{CONSTANT}resource \"terraform_data\" \"r\" {{}}\nlocals {{\ninner = var.s\n\
             outer = {{ a = local.inner, b = terraform_data.r.id, c = local.inner }}\n}}\n\
             module \"x\" {{\nsource = {source}\nversion = null\n}}"
        );
        assert_eq!(child(read(&main, "", &[]).tree(), "x").path, "a");
    }
}

#[test]
fn each_call_passes_its_own_constants() {
    let main = "module \"one\" {\nsource = \"./m\"\ncount = 2\n}\n\
                module \"two\" {\nsource = \"./m\"\ns = \"../b\"\n}";
    let read = read(main, &format!("{CONSTANT}{CALL}"), &[]);
    let paths = ["one", "two"].map(|name| &child(child(read.tree(), name), "x").path);
    assert_eq!(paths, ["m/a", "b"]);
}

#[test]
fn a_download_is_requested_with_valid_values_only() {
    let main = "variable \"v\" {\nconst = true\ntype = number\nvalidation {\ncondition = var.v < 3\n\
                error_message = \"too new\"\n}\n}\n\
                module \"x\" {\nsource = \"acme/net/aws\"\nversion = \"~> ${var.v}.0\"\n}";
    assert_eq!(
        read(main, "", &["v=02"]).requests,
        [r#"acme/net/aws Some("~> 2.0")"#]
    );
    for (variables, problem) in [
        (&["v=3"][..], "too new"),
        (&["v=x"], "the right type"),
        (&[], "var.v is needed for the version of a module"),
    ] {
        let read = read(main, "", variables);
        read.fails_with(problem);
        assert!(read.requests.is_empty());
    }
}

#[test]
fn a_source_must_be_known_and_public() {
    let declared = "locals {\na = local.b\nb = local.a\n}";
    for (source, problem) in [
        ("terraform.workspace", "must be known before the plan"),
        ("timestamp()", "must be known before the plan"),
        ("var.missing", "declares no variable `missing`"),
        ("local.a", "depends on itself"),
        ("null", "cannot be null or empty"),
        ("[]", "the right type"),
        (r#"sensitive("./a")"#, "cannot be secret"),
        (r#"try(file("x"), "./a")"#, "cannot depend on files"),
        (
            r#"fileexists("main.tf") ? "./a" : "./b""#,
            "cannot depend on files",
        ),
    ] {
        let main = format!("{declared}\nmodule \"x\" {{ source = {source} }}");
        read(&main, "", &[]).fails_with(problem);
    }
    let ordinary = "variable \"plain\" { default = \"./a\" }\nmodule \"x\" { source = var.plain }";
    assert_eq!(child(read(ordinary, "", &[]).tree(), "x").path, "a");

    let repeated = "module \"m\" {\nsource = \"./m\"\nfor_each = {}\ns = each.key\n}";
    read(repeated, CONSTANT, &[]).fails_with("the constant variable `s` must be known");
    for secret in ["sensitive", "ephemeral"] {
        let main = format!("variable \"s\" {{\nconst = true\n{secret} = true\n}}");
        read(&main, "", &[]).fails_with("cannot be sensitive or ephemeral");
    }
}

#[test]
fn a_long_chain_of_locals_needs_no_stack() {
    let chain = String::from_iter((0..20_000).map(|n| format!("l{n} = local.l{}\n", n + 1)));
    let main =
        format!("locals {{\n{chain}l20000 = \"./b\"\n}}\nmodule \"x\" {{ source = local.l0 }}");
    assert_eq!(child(read(&main, "", &[]).tree(), "x").path, "b");
}

#[test]
fn the_settings_can_be_read_without_values() {
    let options = Options {
        skips_variable_calls: true,
        ..Options::default()
    };
    let main =
        format!("variable \"s\" {{ const = true }}\n{CALL}module \"y\" {{ source = \"./b\" }}");
    let read = read_with(&[("main.tf", &main)], &options);
    assert_eq!(
        Vec::from_iter(read.tree().children.keys()),
        [&Name::from("y")]
    );
}

#[test]
fn required_version_warns_outside_1_11_to_1_17() {
    for (constraint, warns) in [
        ("~> 1.11.0", false),
        (">= 1.12", false),
        ("1.13.5", false),
        ("~> 1.15.5", false),
        (">= 1.16", false),
        ("1.16.4", false),
        ("~> 1.17.2", false),
        (">= 1.18", true),
        ("< 1.11", true),
    ] {
        let read = read(
            &format!("terraform {{ required_version = {constraint:?} }}"),
            "",
            &[],
        );
        assert_eq!(read.shown.contains("excludes"), warns, "{constraint}");
    }
}

#[test]
fn a_reference_to_a_deprecated_output_is_a_warning() {
    let module =
        "output \"old\" {\nvalue = 1\ndeprecated = \"use new\"\n}\noutput \"new\" { value = 1 }";
    let calls =
        "module \"one\" { source = \"./m\" }\nmodule \"many\" {\nsource = \"./m\"\ncount = 1\n}";
    for (body, warns) in [
        ("value = module.one.old", true),
        ("value = module.many[0].old", true),
        ("value = module.many[0 + 0].old", true),
        ("value = module.many[*].old", true),
        ("value = module.one.new", false),
        ("value = module.one.old\ndeprecated = \"gone\"", false),
    ] {
        let read = read(
            &format!("{calls}\noutput \"o\" {{\n{body}\n}}"),
            module,
            &[],
        );
        assert!(read.tree.is_some(), "{}", read.shown);
        assert_eq!(read.shown.contains("use new"), warns, "{body}");
    }
    for is_ignored in [false, true] {
        let main = format!(
            "module \"m\" {{\nsource = \"./m\"\nignore_nested_deprecations = {is_ignored}\n}}"
        );
        let outer = "module \"a\" { source = \"./a\" }\nlocals { a = module.a.old }";
        let files = [
            ("main.tf", &*main),
            ("m/main.tf", outer),
            ("m/a/main.tf", module),
        ];
        let read = read_with(&files, &Options::default());
        assert_eq!(read.shown.is_empty(), is_ignored, "{}", read.shown);
    }
}

#[test]
fn an_unreadable_module_does_not_shift_which_deprecations_are_ignored() {
    let main = "module \"a\" { source = \"./missing\" }\n\
                module \"m\" {\nsource = \"./m\"\nignore_nested_deprecations = true\n}";
    let outer = "module \"a\" { source = \"./a\" }\nlocals { a = module.a.old }";
    let inner = "output \"old\" {\nvalue = 1\ndeprecated = \"use new\"\n}";
    let files = [
        ("main.tf", main),
        ("m/main.tf", outer),
        ("m/a/main.tf", inner),
    ];
    let mut options = Options::default();
    options.for_reading_state();

    let read = read_with(&files, &options);
    assert!(read.tree.is_some(), "{}", read.shown);
    assert!(!read.shown.contains("use new"), "{}", read.shown);
}

#[test]
fn one_of_two_twins_is_read() {
    let files = [
        ("main.tf", "locals { tf = 1 }"),
        ("main.tofu", "locals { tofu = 1 }"),
        ("main.tf.json", r#"{"locals": {"json": 1}}"#),
        ("more.tf.json", r#"{"locals": {"tf_json": 1}}"#),
        ("more.tofu.json", r#"{"locals": {"tofu_json": 1}}"#),
        ("override.tf", "locals { tf = 2 }"),
        ("override.tofu", "locals { tofu = 2 }"),
    ];
    for (reads_tofu_files, expected) in [(false, "json tf tf_json"), (true, "json tofu tofu_json")]
    {
        let options = Options {
            reads_tofu_files,
            ..Options::default()
        };
        let read = read_with(&files, &options);
        let locals = Vec::from_iter(read.tree().module.locals.keys().map(|name| &**name));
        assert_eq!(locals.join(" "), expected);
        assert!(read.tree().has_tofu_files());
        let choice = reads_tofu_files.to_string();
        assert!(read.inputs.iter().any(|input| input.hash == choice));
    }
}

#[test]
fn a_tofu_file_without_a_twin_is_not_skipped() {
    let files = [("main.tofu", ""), ("main.tf.json", "{}")];
    read_with(&files, &Options::default()).fails_with("only OpenTofu reads this file");
}
