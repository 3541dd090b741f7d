//! A root is edited at random. The client fails if the server dies or reports a panic that it has
//! caught.

use pravo_tests::support::sandbox::Sandbox;
use serde_json::Value;

use super::HEAD;
use super::client::Client;

const KEYSTROKES: usize = 10_000;
const REQUESTS: [&str; 7] = [
    "completion",
    "hover",
    "definition",
    "references",
    "documentSymbol",
    "codeAction",
    "formatting",
];
const KEYS: &str = "abeipt019 \t\n\n..::,,{}{}[]()\"\"\\#$_&|*?!=<-@/'é😀";

const BODY: &str = r#"
stage: *"dev" | "prod" @tag(stage)
let suffix = "-\(stage)"

// A page of the site, größer 😀.
#Page: {
	name!: string
	file: $local.#Resource.local_file & {
		filename: "\(name)\(suffix).html"
		content:  pet.id
		$lifecycle: ignore_changes: ["content"]
	}
}
pages: [Name=string]: #Page & {name: Name}
for i, page in ["home", "about"] if i < 2 {pages: (page): {}}
first: pages["home"].file.filename
"#;

/// Set `PRAVO_TYPING_SEED` for other edits.
#[test]
fn random_keystrokes_cause_no_panic() {
    let mut random = fastrand::Rng::with_seed(
        std::env::var("PRAVO_TYPING_SEED").map_or(1, |seed| seed.parse().unwrap()),
    );
    let (sandbox, original, keys) = (
        Sandbox::initialised(HEAD),
        format!("{HEAD}{BODY}"),
        Vec::from_iter(KEYS.chars()),
    );
    let mut client = Client::start(&sandbox);
    assert_eq!(client.set("main.cue", &original), [Value::Null; 0]);
    let (mut cursor, mut undo) = (0, Vec::new());
    for keystroke in 1..=KEYSTROKES {
        let text = client.text("main.cue");
        cursor = text.floor_char_boundary(if random.u8(..4) == 0 {
            random.usize(..=text.len())
        } else {
            cursor
        });
        // Undoing as often as typing keeps the text close to one that can be evaluated.
        let (range, new) = match undo.pop_if(|_| random.u8(..9) < 5) {
            Some(edit) => edit,
            None => {
                let deletes = random.u8(..3) == 0;
                let range = if deletes {
                    text.floor_char_boundary(cursor.saturating_sub(1))..cursor
                } else {
                    cursor..cursor
                };
                let new = if deletes {
                    String::new()
                } else {
                    random.choice(&keys).unwrap().to_string()
                };
                undo.push((
                    range.start..range.start + new.len(),
                    text[range.clone()].to_owned(),
                ));
                (range, new)
            }
        };
        cursor = range.start + new.len();
        let version = client.edit("main.cue", range, &new);
        if keystroke % 100 == 0 {
            client.diagnostics_of("main.cue", version);
            for request in REQUESTS {
                client.ask(request, "main.cue", cursor);
            }
        } else if keystroke % 20 == 0 {
            client.ask("completion", "main.cue", cursor);
        }
    }
    // The server's copy of the text is still right if undoing everything leaves no error.
    undo.into_iter()
        .rev()
        .for_each(|(range, old)| _ = client.edit("main.cue", range, &old));
    let version = client.edit("main.cue", 0..0, "");
    assert_eq!(client.text("main.cue"), original);
    assert_eq!(client.diagnostics_of("main.cue", version), [Value::Null; 0]);
}
