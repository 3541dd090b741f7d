//! A component gets the same plans from pravo as from OpenTofu, and the same protection.

use std::collections::BTreeMap;
use std::process::Command;

use fastrand::Rng;
use pravo_tests::support::sandbox::{Ran, Sandbox, environment};
use serde_json::{Value, json};

use super::*;
use crate::component_plans::{install, project, release};

for_both!(
    a_renamed_type_keeps_its_objects,
    a_failed_create_records_no_doubtful_object
);

fn serve(project: &Project, number: u8) {
    project.sandbox.write("search.wasm", release(number));
    project.install("search.wasm".as_ref(), &[]);
}

fn served(client: &str, code: &str) -> Option<Project> {
    let project = Project::new(client, "test/search")?;
    project.sandbox.write("site/a", "first");
    project.declare(code);
    serve(&project, 1);
    Some(project)
}

const TOKEN: &str = "resource \"search_token\" \"a\" {}\n";
const RENAMED_TOKEN: &str = r#"resource "search_access_token" "a" {}
moved {
    from = search_token.a
    to = search_access_token.a
}
"#;

fn a_renamed_type_keeps_its_objects(client: &str) {
    let Some(project) = served(client, TOKEN) else {
        return;
    };
    project.run(APPLY).exits(0);
    serve(&project, 2);
    project.declare(&RENAMED_TOKEN.replace("access_token", "page"));
    project
        .run("plan")
        .exits(1)
        .says(&["does not declare search_token as a former name"]);
    project.declare(RENAMED_TOKEN);
    project.run(APPLY).exits(0);
    project.run(SETTLED).exits(0);
    project
        .run("state pull")
        .prints(&["search_access_token", "issued-once"]);
}

fn a_failed_create_records_no_doubtful_object(client: &str) {
    let code = r#"resource "search_token" "a" { careless = true }
        resource "search_index" "a" {
            name = "books"
            note = "ours"
        }"#;
    let Some(project) = served(client, code) else {
        return;
    };
    project.sandbox.write("service/books", "theirs");
    for _ in 0..2 {
        project
            .run(APPLY)
            .exits(1)
            .says(&["an empty identity", "may have existed before"]);
    }
    assert_eq!(project.run("state list").stdout, "");
    assert_eq!(project.sandbox.read("service/books").unwrap(), "theirs");
}

#[derive(Clone, Copy, Debug)]
enum Edit {
    File,
    NewFile,
    Path,
    Note,
    Name,
    Count,
    Drift,
    Draft,
    Upgrade,
}

/// One project, as pravo and OpenTofu each run it.
struct Twins {
    own: Sandbox,
    peer: Project,
    token: &'static str,
    path: &'static str,
    name: u32,
    note: u32,
    count: u32,
}

impl Twins {
    fn write(&self, path: &str, text: u32) {
        for sandbox in [&self.own, &self.peer.sandbox] {
            sandbox.write(path, text.to_string());
        }
    }

    fn edit(&mut self, edit: Edit, random: &mut Rng) {
        let fresh = random.u32(..);
        match edit {
            Edit::File => self.write("site/a", fresh),
            Edit::NewFile => self.write("site/b", fresh),
            Edit::Path => self.path = random.choice(["site/", "site/b"]).unwrap(),
            Edit::Note => self.note = fresh,
            Edit::Name => self.name = fresh,
            Edit::Count => self.count = random.choice([1, 3]).unwrap(),
            Edit::Drift => self.write("service/index-0", fresh),
            Edit::Draft => self.peer.variables = vec![("SEARCH_DRAFT".into(), fresh.to_string())],
            Edit::Upgrade => {
                self.token = RENAMED_TOKEN;
                self.declare();
                install(&self.own, 2);
                serve(&self.peer, 2);
            }
        }
    }

    fn declare(&self) {
        let Self {
            token,
            path,
            name,
            note,
            count,
            ..
        } = self;
        let code = format!(
            r#"{token}
            resource "search_page" "draft" {{}}
            resource "search_page" "a" {{ file = "{path}" }}
            resource "search_upload" "a" {{ file = "site/a" }}
            resource "search_index" "a" {{
                name = "named-{name}"
                note = search_page.a.text
            }}
            resource "search_index" "many" {{
                count = {count}
                name = "index-${{count.index}}"
                note = "{note}"
                fields = [{{ name = "title" }}]
            }}"#
        );
        self.own.write("main.tf", &code);
        self.peer.declare(&code);
    }

    /// Compares the two plans, and applies them.
    fn compare(&self, refresh: &str) {
        self.declare();
        let own = |line: &str| {
            let mut command = self.own.command(line);
            Ran::from(command.envs(self.peer.variables.clone()).output().unwrap()).exits(0)
        };
        own(&format!("plan --out saved {refresh}"));
        self.peer.run("plan -out saved").exits(0);
        let shown = Command::new(self.own.path().join("bin/tofu"))
            .args(["show", "-json", "saved"])
            .current_dir(self.own.path())
            .envs(environment())
            .output();
        assert_eq!(
            changes(&shown.unwrap().into()),
            changes(&self.peer.run("show -json saved").exits(0))
        );
        own("apply saved");
        self.peer.run("apply saved").exits(0);
    }
}

/// The actions and the planned values of each resource that changes or moves.
fn changes(shown: &Ran) -> BTreeMap<String, Value> {
    let plan: Value = serde_json::from_str(&shown.stdout).unwrap();
    let resources = plan["resource_changes"].as_array().unwrap().iter();
    resources
        .filter(|one| {
            one["change"]["actions"] != json!(["no-op"]) || one["previous_address"].is_string()
        })
        .map(|one| {
            let change = &one["change"];
            (
                one["address"].to_string(),
                json!([one["previous_address"], change["actions"], change["after"]]),
            )
        })
        .collect()
}

#[test]
fn plans_are_those_of_opentofu_after_any_edits_and_an_upgrade() {
    use Edit::*;
    let seeds = std::env::var("PRAVO_SERVED_SEEDS").map_or(3, |count| count.parse().unwrap());
    for seed in 0..seeds {
        let Some(peer) = served("tofu", "") else {
            return;
        };
        let mut twins = Twins {
            own: project(TOKEN),
            peer,
            token: TOKEN,
            path: "site/a",
            name: 0,
            note: 0,
            count: 2,
        };
        twins.own.pravo("link bin/tofu").exits(0);
        twins.compare("");
        let mut random = Rng::with_seed(seed);
        let mut edits = [
            File, File, NewFile, Path, Note, Name, Count, Drift, Draft, Upgrade,
        ];
        random.shuffle(&mut edits);
        for edits in edits.chunks(random.usize(1..=2)) {
            println!("seed {seed}: {edits:?}");
            edits.iter().for_each(|edit| twins.edit(*edit, &mut random));
            // pravo finds outside changes only if it is asked to look.
            let is_outside = edits.iter().any(|edit| matches!(edit, Drift | Draft));
            twins.compare(if is_outside { "--refresh=all" } else { "" });
        }
    }
}
