//! References across the packages of a module.

use pravo_tests::support::sandbox::Sandbox;

use super::MODULE;
use super::client::Client;

const SHARED: &str = "package lib\n#Site: {size: int}\n";
const ROOT: &str =
    "package app\nimport \"example.com/demo/lib\"\nweb: lib.#Site & {size: 1}\nn: web.size\n";

/// The files and lines of the references to the first occurrence of a name.
fn references(client: &mut Client, file: &str, name: &str) -> String {
    let offset = client.text(file).find(name).unwrap();
    let found = client.ask("references", file, offset);
    let places = found.as_array().unwrap().iter().map(|place| {
        let file = place["uri"].as_str().unwrap().rsplit('/').next().unwrap();
        format!("{file}:{}", place["range"]["start"]["line"])
    });
    Vec::from_iter(places).join(" ")
}

#[test]
fn the_roots_that_import_a_package_are_searched_whether_open_or_not() {
    let sandbox = Sandbox::new();
    sandbox.write("cue.mod/module.cue", MODULE);
    sandbox.write("lib/lib.cue", SHARED);
    sandbox.write("a/a.cue", ROOT);
    sandbox.write("b/b.cue", ROOT);
    sandbox.write("unrelated/other.cue", SHARED);
    let mut client = Client::start(&sandbox);
    client.set("lib/lib.cue", SHARED);
    client.set("a/a.cue", &format!("\n{ROOT}"));
    for (file, name, expected) in [
        ("lib/lib.cue", "#Site", "a.cue:3 b.cue:2 lib.cue:1"),
        ("a/a.cue", "#Site", "a.cue:3 b.cue:2 lib.cue:1"),
        (
            "lib/lib.cue",
            "size",
            "a.cue:3 a.cue:4 b.cue:2 b.cue:3 lib.cue:1",
        ),
        ("a/a.cue", "web", "a.cue:3 a.cue:4"),
    ] {
        assert_eq!(references(&mut client, file, name), expected, "{name}");
    }
}
