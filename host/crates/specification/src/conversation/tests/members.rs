//! Functions that only rearrange members leave each one as known and as sensitive as it was.

use pravo_model::{Path, PathStep};

use super::*;

const SEEDS: u64 = 100;

const SOURCES: &str = r#"
#Pet: $random.#Resource.random_pet
#Server: $cloud.#Resource.cloud_server & {name: "s"}
#Row: {key: string, value: string, size: *1 | int}
a: #Pet
b: #Pet & {keepers: team: "b.written"}
secret: $random.#Resource.random_password & {length: 8}
image: $cloud.#Data.cloud_image & {name: "i"}
_token: "token-secret" @sensitive()
"#;

/// Values and their literals. A literal names the resource, and says whether it is new or secret.
const VALUES: [(&str, &str); 7] = [
    (r#""plain""#, "plain"),
    ("a.id", "a.id new"),
    (r#""\(b.id)!""#, "b.id new!"),
    ("strings.ToLower(a.id)", "a.id new"),
    ("b.keepers.team", "b.written"),
    ("secret.result", "secret.result new"),
    ("_token", "token-secret"),
];

const ROWS: [&str; 4] = [
    r#"{key: "%", value: @}"#,
    r#"#Row & {key: "%", value: @}"#,
    r#"{key: "%", _hidden: @, value: _hidden}"#,
    r#"{key: "%", value: deep: [@, "x"]}"#,
];

/// Each makes a list of at least one row from the lists `@`.
const CALLS: [&str; 21] = [
    "list.Concat([@, [], @])",
    "list.FlattenN([@, @], 1)",
    "list.FlattenN([[[@]], @], -1)",
    "list.Reverse(@)",
    "list.Reverse([@, @])[0]",
    "list.Repeat(@, 2)",
    "list.Take(@, 2)",
    "list.Drop(list.Repeat(@, 2), 1)",
    "list.Slice(@, 0, 1)",
    "list.Sort(@, {x: _, y: _, less: x.key < y.key})",
    "list.SortStable(@, {x: _, y: _, less: x.key > y.key})",
    "[for row in @ {row}]",
    "@[:1]",
    "fn.Concat(@, @)",
    "[fn.Element(@, 7)]",
    "fn.ChunkList(@, 2)[0]",
    "fn.CoalesceList([], @, @)",
    "fn.One([@])",
    "list.Concat(fn.SetProduct(list.Take(@, 2), list.Take(@, 2)))",
    "fn.MatchKeys(list.Take(list.Repeat(@, 2), 2), [1, 2], [2])",
    r#"list.Concat(fn.Values(fn.ZipMap(["q", "p"], [@, @])))"#,
];

pub(super) fn evaluate(text: &str, is_known: bool) -> Result<Transcript, String> {
    let directory = tempfile::tempdir().unwrap();
    let head = HEAD.replace(
        "import (",
        "import (\n\"list\"\n\"strings\"\n\"pravo.dev/fn\"",
    );
    let main = format!("{head}{SOURCES}_#Imports: [list.Take, strings.Join, fn.Keys]\n{text}");
    std::fs::write(directory.path().join("main.cue"), main).unwrap();
    let root = Root::load(directory.path(), &Options::default()).map_err(rejected)?;
    let mut conversation = root
        .converse(&schemas, &Purpose::default(), None)
        .map_err(rejected)?;
    drive(&mut *conversation, &|question| {
        let (sensitive, ephemeral) = (question.ends_with("result"), false);
        let value = format!("{question} new").as_str().into();
        if is_known {
            Answer::Known {
                value,
                sensitive,
                ephemeral,
            }
        } else {
            Answer::Unknown {
                sensitive,
                ephemeral,
            }
        }
    })
}

/// The body of a server that has a value as its dynamic attribute.
fn server(declarations: &str, value: &str, is_known: bool) -> Body {
    let text = format!("{declarations}\nuser: #Server & {{any: {value}}}");
    let told = evaluate(&text, is_known).unwrap_or_else(|error| panic!("{text}\n{error}"));
    told.body("user").clone()
}

/// The scalars and unknowns in that attribute, each with whether it is sensitive.
fn leaves(body: &Body) -> Vec<(Path, Value, bool)> {
    let mut open = vec![(Path::attribute("any"), body.config.attribute("any"))];
    let mut found = Vec::new();
    while let Some((path, value)) = open.pop() {
        let below = |step| {
            let mut path = path.clone();
            path.0.push(step);
            path
        };
        match value {
            Value::List(all) => open.extend((0..).map(PathStep::Index).map(below).zip(all)),
            Value::Map(all) => open.extend(
                all.iter()
                    .map(|(name, one)| (below(PathStep::Attribute(name.clone())), one)),
            ),
            _ => {
                let is_sensitive = body.sensitive.iter().any(|marked| marked.contains(&path));
                found.push((path, value.clone(), is_sensitive));
            }
        }
    }
    found.reverse();
    found
}

/// The strings in a planned value, with `?` for an unknown and `*` after a sensitive one.
fn planned(value: &str) -> String {
    let shown = leaves(&server("", value, false))
        .into_iter()
        .map(|(_, value, is_sensitive)| {
            let text = if value.is_unknown() {
                "?"
            } else {
                value.as_str().unwrap()
            };
            format!("{text}{}", if is_sensitive { "*" } else { "" })
        });
    Vec::from_iter(shown).join(" ")
}

/// A list of rows, in which `<n>` stands for one of the [`VALUES`].
fn generate(random: &mut fastrand::Rng, row: &str, depth: u32, named: &mut String) -> String {
    let list = if depth == 0 {
        let rows = (0..random.u32(1..=3)).map(|_| {
            row.replace('%', &random.u32(..9).to_string())
                .replace('@', &format!("<{}>", random.usize(..VALUES.len())))
        });
        format!("[{}]", Vec::from_iter(rows).join(", "))
    } else {
        let mut pieces = random.choice(CALLS).unwrap().split('@');
        let first = pieces.next().unwrap().to_owned();
        pieces.fold(first, |call, piece| {
            let depth = random.u32(..depth);
            call + &generate(random, row, depth, named) + piece
        })
    };
    let name = format!("n{}", named.len());
    match random.u32(..4) {
        0 => *named += &format!("{name}: {list}\n"),
        1 => *named += &format!("let {name} = {list}\n"),
        _ => return list,
    }
    name
}

#[test]
fn generated_calls_agree_with_those_on_literals() {
    let seeds = std::env::var("PRAVO_MEMBERS_SEEDS").map_or(SEEDS, |count| count.parse().unwrap());
    let mut failures = Vec::new();
    for seed in 0..seeds {
        let (mut random, mut named) = (fastrand::Rng::with_seed(seed), String::new());
        let row = random.choice(ROWS).unwrap();
        let usage = random
            .choice(["@", "[for row in @ {row.value}]", "@[0].value"])
            .unwrap();
        let value = usage.replace('@', &generate(&mut random, row, 3, &mut named));
        let filled = |with_literals: bool| {
            [&named, &value].map(|text| {
                let values = VALUES.iter().enumerate();
                values.fold(text.clone(), |text, (index, (code, literal))| {
                    let literal = format!("{literal:?}");
                    text.replace(
                        &format!("<{index}>"),
                        if with_literals { &literal } else { code },
                    )
                })
            })
        };
        let [named, value] = filled(true);
        let plain = leaves(&server(&named, &value, true));
        let [named, value] = filled(false);
        for is_known in [true, false] {
            let body = server(&named, &value, is_known);
            let (mut expected, mut lost) = (plain.clone(), Vec::new());
            for (_, value, is_sensitive) in &mut expected {
                let text = value.as_str().unwrap_or_default().to_owned();
                *is_sensitive = text.contains("secret");
                if text.contains("new") && !is_known {
                    *value = Value::Unknown;
                }
                if let Some((owner, _)) = text.split_once('.')
                    && body.references.iter().all(|one| one.as_str() != owner)
                {
                    lost.push(owner.to_owned());
                }
            }
            let found = leaves(&body);
            if found != expected || !lost.is_empty() {
                let difference = std::iter::zip(found, expected).find(|(a, b)| a != b);
                failures.push(format!(
                    "seed {seed}:\n{named}{value}\n{difference:?}, lost {lost:?}"
                ));
            }
        }
    }
    failures.sort_by_key(String::len);
    let count = failures.len();
    failures.truncate(12);
    assert!(count == 0, "{count} cases fail:\n{}", failures.join("\n"));
}

#[test]
fn joined_rows_name_their_resources() {
    let text = r#"
        _rows: list.FlattenN([for name, pet in {x: a, y: b} {[for zone in [1, 2] {key: "\(name)\(zone)", id: pet.id}]}], 1)
        nets: {for row in list.Concat([_rows, [{key: "old", id: _token}]]) {(row.key): #Pet & {prefix: row.id}}}"#;
    let told = evaluate(text, false).unwrap();
    for name in ["nets.x1", "nets.x2", "nets.y1", "nets.y2"] {
        assert!(told.body(name).config.attribute("prefix").is_unknown());
        assert!(told.body(name).sensitive.is_empty());
        assert_eq!(told.edges(name), "a b | ");
    }
    assert_eq!(told.body("nets.old").sensitive, [Path::attribute("prefix")]);
}

fn check_planned(cases: &[(&str, &str)]) {
    let found = cases
        .iter()
        .map(|(value, expected)| (value, expected, planned(value)));
    let wrong = Vec::from_iter(found.filter(|(_, expected, found)| *expected != found));
    assert!(wrong.is_empty(), "{wrong:#?}");
}

#[test]
fn a_member_that_is_only_moved_affects_only_itself() {
    check_planned(&[
        (
            r#"list.FlattenN(["x", a.id, [_token]], -1)"#,
            "x ? token-secret*",
        ),
        (r#"list.FlattenN([["x", image.versions]], 1)"#, "x ?"),
        (
            r#"list.Reverse(["x", strings.Split(_token, "-")])"#,
            "token* secret* x",
        ),
        (r#"list.Reverse(["x", {(_token): "y"}])"#, "y* x"),
        (
            r#"list.Reverse(["x", *_token | string])"#,
            "token-secret* x",
        ),
        (
            r#"list.Reverse(["x", {k: "y", if _token != "" {v: "z"}}])"#,
            "y z* x",
        ),
        (
            r#"list.Take([{k: "x", if a.id == "" {v: "y"}}], 1)[0].k"#,
            "x",
        ),
        (
            r#"list.Take([{k: "x", if a.id == "" {v: "y"}}], 1)[0].v"#,
            "?",
        ),
        (
            r#"list.Take([{k: "x", v: *"y" | string, if a.id == "" {v: "z"}}], 1)"#,
            "x ?",
        ),
        (r#"list.Take([{_k: "x", v: a.id}], 1)[0]._k"#, "x"),
        (r#"[for pet in list.Concat([[a], [b]]) {pet.id}]"#, "? ?"),
        (r#"fn.ChunkList([1, a.id, len(_token)], 2)"#, "1 ? 12*"),
        (
            r#"fn.SetProduct(["x"], [{k: "y", v: image.versions}, {k: "z", v: ["w"]}])"#,
            "x y ? x z w",
        ),
        (
            r#"fn.CoalesceList(["x", _token], image.versions)"#,
            "x token-secret*",
        ),
        (r#"fn.One([_token])"#, "token-secret*"),
        (
            r#"fn.Nonsensitive(list.Reverse([_token, a.id]))"#,
            "? token-secret",
        ),
    ]);
}

#[test]
fn a_member_that_decides_the_arrangement_affects_the_whole() {
    check_planned(&[
        (r#"list.Concat([["x"], image.versions])"#, "?"),
        (r#"list.Concat([image.versions, [_token]])"#, "?*"),
        (r#"list.Concat([["x"], [if a.id == "" {"y"}]])"#, "?"),
        (r#"list.FlattenN(["x", [image.versions]], 2)"#, "?"),
        (r#"list.Take(["x", _token], len(a.id))"#, "?*"),
        (r#"list.Take(["x"], len(_token))"#, "x*"),
        (
            r#"list.Concat([["x"], strings.Split(_token, "-")])"#,
            "x* token* secret*",
        ),
        (r#"list.FlattenN(["x", [if _token == "" {"y"}]], 1)"#, "x*"),
        (r#"list.Sort(["x", a.id], list.Ascending)"#, "?"),
        (
            r#"list.Sort(["x", "y"], {x: _, y: _, less: x < a.id})"#,
            "?",
        ),
        (
            r#"list.Sort(["x", "y"], {x: _, y: _, less: *false | bool, if a.id == "" {less: true}})"#,
            "?",
        ),
        (
            r#"list.Sort(["x", "y"], {x: _, y: _, if a.id != "" {less: x < y}})"#,
            "?",
        ),
        (
            r#"list.Sort(["x", _token], list.Ascending)"#,
            "token-secret* x*",
        ),
        (
            r#"list.Sort([_token, "x"], {x: _, y: _, less: *false | bool, if _token == "" {less: true}})"#,
            "token-secret* x*",
        ),
        (
            r#"list.IsSorted(["x", "y"], {x: _, y: _, less: x < a.id})"#,
            "?",
        ),
        (r#"fn.ZipMap([_token, "z"], ["x", a.id])"#, "x* ?*"),
        (r#"fn.MatchKeys(["x", _token], [a.id, "k"], ["k"])"#, "?*"),
        (
            r#"strings.Join(list.Reverse(["x", _token]), "+")"#,
            "token-secret+x*",
        ),
    ]);
}

#[test]
fn a_computed_list_keeps_its_dependencies() {
    let text =
        r#"user: #Server & {any: list.Concat([strings.Split(a.id, "."), [if b.id == "" {1}]])}"#;
    for is_known in [true, false] {
        assert_eq!(evaluate(text, is_known).unwrap().edges("user"), "a b | ");
    }
}

#[test]
fn mistakes_are_found_in_the_plan_and_quote_no_secret() {
    for value in [
        "list.Concat([[1], a.id])",
        "list.Concat([[a.id], _token])",
        "list.Slice([a.id], 0, 2)",
        "list.Sort([_token, 1], list.Ascending)",
        "list.Reverse([_token]) & [\"x\"]",
        "list.Reverse([{v: _token}]) & [1]",
        "fn.One([a.id, _token])",
        "list.Concat([[{v: *1 | int, if b.nothing {v: 2}}]])",
    ] {
        let error = evaluate(&format!("user: #Server & {{any: {value}}}"), false).err();
        assert!(
            error
                .as_ref()
                .is_some_and(|error| !error.contains("token-secret")),
            "{value}: {error:?}"
        );
    }
}
