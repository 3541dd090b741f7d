//! Compares `--since` with the plan of all roots, on generated repositories and edits.
//! `PRAVO_ROOTS_SEEDS` sets the number of repositories.

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::symlink;

use fastrand::Rng;
use pravo_tests::support::parts::program;
use pravo_tests::support::sandbox::Sandbox;
use serde_json::Value as Json;

use super::{branch_off, commit, git};
use crate::roots::{APPLY, json_lines};

const DEFAULT_SEEDS: u64 = 3;
const ROOTS: usize = 5;
const BRANCHES: usize = 14;
const OPTIONS: &str = "--stage prod --stage-file env/STAGE.tfvars";

/// The text in every file that an edit replaces.
const VALUE: &str = "first";

/// One way for a root to get a string. `NAME` stands for the root.
struct Source {
    /// Declarations, or in CUE an import.
    head: &'static str,
    expression: &'static str,
    files: &'static [(&'static str, &'static str)],
}

const fn source(
    head: &'static str,
    expression: &'static str,
    files: &'static [(&'static str, &'static str)],
) -> Source {
    Source {
        head,
        expression,
        files,
    }
}

const IN_CUE: [Source; 6] = [
    source(
        "import \"example.com/all/lib\"",
        "lib.#Value",
        &[
            (
                "lib/main.cue",
                "package lib\nimport \"example.com/all/lib/deep\"\n#Value: deep.#Value",
            ),
            ("lib/deep/main.cue", "package deep\n#Value: \"first\""),
        ],
    ),
    source(
        "",
        "#Inherited",
        &[("inherited.cue", "package root\n#Inherited: \"first\"")],
    ),
    source(
        "",
        "_one\n_one: _ @embed(file=\"one.txt\",type=text)",
        &[("NAME/one.txt", "first")],
    ),
    source(
        "",
        "{for name, text in _all {(name): text}}\n_all: _ @embed(glob=\"parts/*.txt\",type=text)",
        &[("NAME/parts/a.txt", "first"), ("NAME/parts/b.txt", "first")],
    ),
    source(
        "",
        "_size\n_size: *\"none\" | string @tag(size)",
        &[
            ("NAME/env/prod.tfvars", "size = \"first\""),
            ("NAME/env/dev.tfvars", "size = \"first\""),
        ],
    ),
    source(
        "",
        "\"fixed\"\n$settings: policies: [\"../_policy\"]",
        &[(
            "_policy/main.cue",
            "package policy\nplan: _\nif \"first\" != \"fir\"+\"st\" {no: error(\"refused\")}",
        )],
    ),
];

const IN_HCL: [Source; 8] = [
    source(
        "module \"outer\" { source = \"../modules/outer\" }",
        "module.outer.value",
        &[
            (
                "modules/outer/main.tf",
                "module \"inner\" { source = \"../inner\" }\noutput \"value\" { value = module.inner.value }",
            ),
            (
                "modules/inner/main.tf",
                "output \"value\" { value = \"first${file(\"${path.module}/text/a.txt\")}\" }",
            ),
            ("modules/inner/text/a.txt", "first"),
        ],
    ),
    source(
        "",
        "file(\"../assets/plain.txt\")",
        &[("assets/plain.txt", "first")],
    ),
    source(
        "locals { path = \"../assets/computed.txt\" }",
        "file(local.path)",
        &[("assets/computed.txt", "first")],
    ),
    source(
        "",
        "templatefile(\"page.tftpl\", {})",
        &[
            ("NAME/page.tftpl", "first${file(\"../assets/nested.txt\")}"),
            ("assets/nested.txt", "first"),
        ],
    ),
    source(
        "",
        "join(\",\", fileset(\"../assets/set\", \"*\"))",
        &[("assets/set/a.txt", "first"), ("assets/set/b.txt", "first")],
    ),
    source(
        "variable \"size\" { default = \"none\" }",
        "var.size",
        &[
            ("NAME/env/prod.tfvars", "size = \"first\""),
            ("NAME/env/dev.tfvars", "size = \"first\""),
        ],
    ),
    source(
        "variable \"auto\" { default = \"none\" }",
        "var.auto",
        &[("NAME/own.auto.tfvars", "auto = \"first\"")],
    ),
    source(
        "",
        "local.linked",
        &[("_common/linked.tf", "locals { linked = \"first\" }")],
    ),
];

struct GeneratedRepository {
    sandbox: Sandbox,
    /// The files that an edit may choose.
    files: Vec<String>,
}

impl GeneratedRepository {
    /// An applied repository whose roots each take two sources, and may read earlier roots.
    fn new(random: &mut Rng) -> Self {
        let mut repository = Self {
            sandbox: Sandbox::new(),
            files: Vec::new(),
        };
        let module = "module: \"example.com/all\"\nlanguage: version: \"v0.14.0\"\n";
        repository.sandbox.write("cue.mod/module.cue", module);
        repository.write("docs/notes.md", VALUE);

        let mut projects = Vec::new();
        for index in 0..ROOTS {
            let name = format!("r{index}");
            if random.bool() {
                let publishers = some_of(&projects, random);
                repository.write_project(&name, &publishers, random);
                projects.push(name);
            } else {
                let earlier: Vec<String> = (0..index).map(|other| format!("r{other}")).collect();
                repository.write_cue(&name, &some_of(&earlier, random), random);
            }
        }

        // Terraform's functions may read a file outside the root only within a repository.
        let sandbox = &repository.sandbox;
        git(sandbox, "init -q -b main");
        sandbox.pravo("init ./... --approve").exits(0);
        for project in projects {
            sandbox
                .pravo(&format!("-C {project} state create --stage prod"))
                .exits(0);
        }
        sandbox.pravo(&format!("{APPLY} {OPTIONS}")).exits(0);
        branch_off(sandbox);
        repository
    }

    fn write(&mut self, file: &str, text: &str) {
        self.sandbox.write(file, text);
        self.files.push(file.to_owned());
    }

    /// Chooses two sources for a root, and writes their files.
    fn choose<'a>(&mut self, root: &str, all: &'a [Source], random: &mut Rng) -> Vec<&'a Source> {
        let chosen = random.choose_multiple(all, 2);
        for (file, text) in chosen.iter().flat_map(|source| source.files) {
            self.write(&file.replace("NAME", root), text);
        }
        chosen
    }

    /// The first resource is published, and the second is not.
    fn write_cue(&mut self, root: &str, publishers: &[String], random: &mut Rng) {
        let sources = self.choose(root, &IN_CUE, random);
        let mut code = format!(
            "@extern(embed)\npackage root\n{}\n{}\n\
             import \"pravo.dev/providers/builtin/terraform\"\n\
             $core: terraform.#Provider\n$settings: stages: [\"dev\", \"prod\"]\n\
             stage: string @tag(stage)\n$roots: {{...}}\n",
            sources[0].head, sources[1].head
        );
        let mut read = String::new();
        for name in publishers {
            let state = format!("redb: path: \"../{name}/pravo.state\", of_stage: stage");
            code += &format!("$settings: roots: {name}: {{{state}}}\n");
            read += &format!(", $roots.{name}.value");
        }

        code += &format!(
            "_a: {}\n_b: {}\n",
            sources[0].expression, sources[1].expression
        );
        code += &format!("public: $core.#Resource.terraform_data & {{input: [_a{read}]}}\n");
        code += "private: $core.#Resource.terraform_data & {input: [_b, \"first\"]}\n";
        code += "$publish: value: public.input\n";
        self.write(&format!("{root}/main.cue"), &code);
    }

    fn write_project(&mut self, root: &str, publishers: &[String], random: &mut Rng) {
        let sources = self.choose(root, &IN_HCL, random);
        let mut code = format!("{}\n{}\n", sources[0].head, sources[1].head);
        let mut read = String::new();
        for name in publishers {
            code += &format!(
                "data \"terraform_remote_state\" \"{name}\" {{\nbackend = \"local\"\n\
                 workspace = terraform.workspace\n\
                 config = {{ workspace_dir = \"../{name}/terraform.tfstate.d\" }}\n}}\n"
            );
            read += &format!(", data.terraform_remote_state.{name}.outputs.value");
        }

        let [public, private] = [sources[0].expression, sources[1].expression];
        code += &format!("resource \"terraform_data\" \"public\" {{ input = [{public}{read}] }}\n");
        code += &format!(
            "resource \"terraform_data\" \"private\" {{ input = [{private}, \"first\"] }}\n"
        );
        code += "output \"value\" { value = terraform_data.public.input }\n";
        self.write(&format!("{root}/main.tf"), &code);
        if code.contains("local.linked") {
            let link = self.sandbox.path().join(root).join("linked.tf");
            symlink("../_common/linked.tf", link).expect("a link can be created");
        }
    }

    /// Changes, deletes or copies one file, and says what it has done.
    fn edit(&self, random: &mut Rng) -> String {
        let file = &self.files[random.usize(..self.files.len())];
        let Some(text) = self.sandbox.read(file) else {
            return String::new();
        };
        let is_whole_root = file.starts_with('r') && file.contains("/main.");
        match random.u8(..6) {
            0 if !is_whole_root => {
                fs::remove_file(self.sandbox.path().join(file)).expect("the file exists");
                format!("deleted {file}")
            }
            1 => {
                let (stem, extension) = file.split_once('.').expect("it has an extension");
                self.sandbox.write(
                    &format!("{stem}2.{extension}"),
                    text.replace(VALUE, "second"),
                );
                format!("copied {file}")
            }
            _ => {
                self.sandbox.write(file, text.replace(VALUE, "second"));
                format!("changed {file}")
            }
        }
    }

    /// The status and the changes of each root in a plan.
    fn plan(&self, option: &str) -> BTreeMap<String, [Json; 3]> {
        let ran = self
            .sandbox
            .pravo(&format!("plan ./... {OPTIONS} --json {option}"));
        let document = json_lines(&ran).remove(0);
        assert_eq!(document["diagnostics"], Json::Array(Vec::new()), "{ran:?}");
        let roots = document["roots"]
            .as_array()
            .expect("there are roots")
            .iter();
        roots
            .map(|root| {
                let plan = &root["plan"];
                let shown = [&root["status"], &plan["summary"], &plan["changes"]];
                (root["root"].to_string(), shown.map(Json::clone))
            })
            .collect()
    }
}

fn some_of(names: &[String], random: &mut Rng) -> Vec<String> {
    let mut chosen = names.to_vec();
    chosen.retain(|_| random.bool());
    chosen
}

#[test]
fn since_shows_every_change_that_the_plan_of_all_roots_shows() {
    if program("git").is_none() {
        return;
    }
    let seeds = std::env::var("PRAVO_ROOTS_SEEDS");
    let seeds = seeds.map_or(DEFAULT_SEEDS, |count| {
        count.parse().expect("it is a number")
    });
    let mut affected = 0;
    let mut left_out = 0;

    for seed in 0..seeds {
        let mut random = Rng::with_seed(seed);
        let repository = GeneratedRepository::new(&mut random);
        for _ in 0..BRANCHES {
            let edits: Vec<String> = (0..random.usize(1..3))
                .map(|_| repository.edit(&mut random))
                .collect();
            if random.bool() {
                commit(&repository.sandbox);
            }

            let narrow = repository.plan("--since main");
            let has_failed = narrow.values().any(|shown| shown[0] == "failed");
            for (root, expected) in repository.plan("") {
                match narrow.get(&root) {
                    Some(shown) => assert_eq!(*shown, expected, "seed {seed}, {root}, {edits:?}"),
                    // The reader of a root that has failed has no plan in either run.
                    None if has_failed && expected[0] == "skipped" => {}
                    None => assert_eq!(expected[0], "unchanged", "seed {seed}, {root}, {edits:?}"),
                }
                affected += usize::from(expected[0] != "unchanged");
                left_out += usize::from(!narrow.contains_key(&root));
            }
            git(&repository.sandbox, "reset -q --hard main");
            git(&repository.sandbox, "clean -q -f");
        }
    }
    println!("{affected} plans of roots had changes or errors, and {left_out} were left out");
    assert!(affected > 0 && left_out > 0);
}
