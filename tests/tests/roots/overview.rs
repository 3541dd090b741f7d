//! `graph`, `stages`, `state list` and the web page for several roots, and exclusions.

use pravo_tests::support::sandbox::Sandbox;
use serde_json::json;

use super::{APPLY, change_input, final_statuses, json_lines, three_roots, write_cue};

/// Three shared roots, `web` with two listed stages, and `db` with one workspace.
fn with_stages() -> Sandbox {
    let repository = three_roots();
    let web = "$settings: stages: [\"dev\", \"prod\"]\npage: #Data";
    write_cue(&repository, "web", &["dns"], web);
    write_cue(
        &repository,
        "dns",
        &[],
        "zone: #Data\n$publish: name: \"a\"",
    );
    repository.write("db/main.tf", "resource \"terraform_data\" \"main\" {}");
    repository.pravo("init ./... --approve").exits(0);
    repository
        .pravo("state create --roots db --stage prod")
        .exits(0);
    for option in ["--no-stage", "--stage prod"] {
        repository.pravo(&format!("{APPLY} {option}")).exits(0);
    }
    repository
}

#[test]
fn the_graph_has_the_roots_of_all_stages() {
    let repository = with_stages();
    let text = repository.pravo("graph ./...").exits(0);
    assert_eq!(text.stdout, "shop -> network\nweb -> dns\n");
    let document = repository.pravo("graph ./... --format json").exits(0);
    let nodes = json_lines(&document).remove(0)["nodes"].take();
    assert_eq!(nodes, json!(["db", "dns", "network", "shop", "web"]));
}

#[test]
fn the_stages_of_all_roots_are_in_one_table() {
    let repository = with_stages();
    let states = |option: &str| {
        let ran = repository
            .pravo(&format!("stages ./... --json {option}"))
            .exits(0);
        let document = json_lines(&ran).remove(0);
        let stages = document["stages"].as_array().unwrap().iter();
        let rows =
            stages.map(|one| format!("{}:{}:{}", one["root"], one["name"], one["resources"]));
        rows.collect::<Vec<_>>().join(" ").replace('"', "")
    };

    let shared = "dns:null:1 network:null:1 shop:null:1";
    assert_eq!(
        states(""),
        format!("db:default:0 db:prod:1 {shared} web:dev:0 web:prod:1")
    );
    assert_eq!(
        states("--stage prod"),
        format!("db:prod:1 {shared} web:prod:1")
    );
    assert_eq!(states("--no-stage"), shared);
    repository
        .pravo("stages ./...")
        .exits(0)
        .prints(&["Root     Stage    Resources"]);
}

#[test]
fn the_list_of_records_finds_the_owner_of_an_id() {
    let repository = with_stages();
    let all = repository.pravo("state list ./...").exits(0);
    assert_eq!(
        all.stdout,
        "db\tprod\tterraform_data.main\ndns\t-\tzone\nnetwork\t-\tsubnet\nshop\t-\tserver\n\
         web\tprod\tpage\n"
    );

    let shown = repository
        .pravo("-C web state show page --stage prod --json")
        .exits(0);
    let id = json_lines(&shown).remove(0)["record"]["values"]["id"].take();
    let id = id.as_str().unwrap();
    let owner = repository
        .pravo(&format!("state list ./... --id {id} --json"))
        .exits(0);
    let expected = json!([{"root": "web", "stage": "prod", "address": "page"}]);
    assert_eq!(json_lines(&owner), [expected]);

    // The owner might have been in the state that cannot be read.
    repository.write("dns/pravo.state", "not a state");
    let partial = repository
        .pravo(&format!("state list ./... --id {id}"))
        .exits(1);
    assert_eq!(partial.stdout, "web\tprod\tpage\n");
}

#[test]
fn one_page_has_the_entries_of_all_roots_and_the_edges_between_them() {
    let repository = three_roots();
    repository.pravo(APPLY).exits(0);
    change_input(&repository, "network/main.cue");
    repository.pravo("plan ./... --out all.plan").exits(0);

    let page = repository.pravo("show all.plan --html").exits(0).prints(&[
        "<h1>Plan: 2 to add, 0 to change, 2 to destroy. Roots: 2 with changes, 1 unchanged</h1>",
        ">network: subnet<",
        ">shop: server<",
    ]);
    let graph = page
        .stdout
        .split("data-graph=\"")
        .nth(1)
        .unwrap()
        .split('"')
        .next()
        .unwrap();
    let graph: serde_json::Value = serde_json::from_str(&graph.replace("&#34;", "\"")).unwrap();
    assert_eq!(graph["paths"][1], json!(["shop", "shop.server"]));
    let junction = graph["needs"][1][0].as_u64().unwrap();
    assert_eq!(graph["needs"][junction as usize], json!([0]));
}

#[test]
fn a_pattern_can_exclude_roots() {
    let repository = three_roots();
    assert_eq!(
        final_statuses(&repository, "plan ./... !dns", 0),
        "network:changes shop:changes"
    );
    let applied = repository
        .pravo(&format!("{APPLY} !shop/... !./dns"))
        .exits(0);
    applied.prints(&["Left out (excluded): dns, shop", "Roots: 1 applied"]);

    let misspelt = repository
        .pravo("destroy ./... !netwrk --auto-approve")
        .exits(1);
    misspelt.says(&["!netwrk excludes no directory"]);
    repository
        .pravo("plan ./... !./...")
        .exits(1)
        .says(&["matches no root"]);
}
