//! `pravo show --html`

use std::process::Command;

use pravo_tests::support::parts::program;
use pravo_tests::support::sandbox::Ran;

use super::{APPLY, Root};

fn page(root: &Root, options: &str) -> String {
    root.run(&format!("plan --out saved {options}"));
    root.0.pravo("show --html saved").exits(0).stdout
}

#[test]
fn a_reader_can_search_and_fold_the_page_in_a_browser() {
    let Some(browser) = program("chromium-headless-shell") else {
        return;
    };
    let root = Root::new("old: #Pet, name: #Pet");
    root.run(APPLY);
    root.set(
        r#"import "list"
        name: #Pet & {length: 3}
        many: [for _ in list.Range(0, 50, 1) {#Pet & {prefix: name.id}}]
        "<img src=x>&lt;": #Pet & {
            prefix: "</pre><script>alert(1)</script><!--"
            $depends_on: [many]
        }"#,
    );
    root.0.write("plan.html", page(&root, ""));
    root.0.write("reader.html", include_str!("reader.html"));
    let output = Command::new(browser)
        // Its sandbox does not run as root.
        .args([
            "--no-sandbox",
            "--allow-file-access-from-files",
            "--host-resolver-rules=MAP * ~NOTFOUND",
            "--dump-dom",
        ])
        .arg(format!("file://{}/reader.html", root.0.path().display()))
        .output();
    Ran::from(output.unwrap()).exits(0).prints(&[r#"
title: Plan: 52 to add, 0 to change, 2 to destroy
counts: 1 delete | 1 replace | 51 create
first: delete old random_pet nothing declares it any more | replace name random_pet forced by length
graph: - old | ± name | + "<img src=x>&lt;" | ▸ many · 50; 2 edges
style sheets: 1
scripts, images and links: 1
unfolded group: and 14 more
selected: old
found: "<img src=x>&lt;"; 0 of 2 | 1 of 51
filtered: name; graph: ± name
"#]);
}

#[test]
fn the_page_says_if_a_plan_is_partial_or_empty() {
    let root = Root::new("a: #Pet, b: #Pet");
    assert!(page(&root, "--target a").contains("covers only part of the specification"));
    root.run(APPLY);
    assert!(page(&root, "").contains("<h1>No changes</h1>"));
}

#[test]
fn the_page_does_not_grow_with_the_number_of_edges() {
    let root = Root::new("");
    let [without, with] = ["", "first"].map(|needed| {
        root.set(&format!(
            "import \"list\"
            first: [for _ in list.Range(0, 100, 1) {{#Pet}}]
            second: [for _ in list.Range(0, 100, 1) {{#Pet & {{$depends_on: [{needed}]}}}}]"
        ));
        page(&root, "").len()
    });
    assert!(
        (without + 100..without + 2000).contains(&with),
        "{without}, {with}"
    );
}
