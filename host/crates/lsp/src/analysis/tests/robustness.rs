use super::*;

const SOURCE: &str = r#"package demo
import "example.com/demo/parts"
// Ünïcode
X="a-b": [N=_]: parts.#Site & {name: "é\(N)", size: "large"} @tag(x)
let L = [for k, v in X if v.name != "" {v["x-y"]}, ...pet]
w: Y={
	(L[0]): Y.w | *close({w})
	t: """
		\(pet.id)
		"""
}
"#;

#[test]
fn every_question_is_answered_at_every_offset_of_broken_files() {
    let pieces = [
        "{", "}", "[", "]", "(", ")", "\"", "\\(", ".", ":", "\n", "\r\n", "é", "for ", "//", "'",
        "#", "\u{feff}", "=", "\0",
    ];
    let (mut random, file) = (fastrand::Rng::with_seed(32), Path::new(MAIN));
    let mut characters: Vec<String> = SOURCE.chars().map(String::from).collect();
    for _ in 0..12 {
        let text = characters.concat();
        let snapshot = snapshot(&text);
        snapshot.document_symbols(&Surroundings, file);
        for offset in 0..=text.len() + 1 {
            let completions = snapshot.completions(&Surroundings, file, offset);
            assert!(completions.range.start <= offset && offset <= completions.range.end);
            let mut ranges =
                Vec::from_iter((!completions.items.is_empty()).then_some(completions.range));
            ranges.extend(
                snapshot
                    .hover(&Surroundings, file, offset)
                    .map(|hover| hover.range),
            );
            ranges.extend(
                snapshot
                    .target_at(&Surroundings, file, offset)
                    .map(|target| target.range),
            );
            let uses = snapshot
                .references(&Surroundings, file, offset)
                .occurrences
                .into_iter()
                .map(|found| found.location);
            ranges.extend(
                uses.chain(snapshot.definition(&Surroundings, file, offset))
                    .filter(|found| found.path == file)
                    .map(|found| found.range),
            );
            assert!(
                ranges.iter().all(|range| text.get(range.clone()).is_some()),
                "{ranges:?} at {offset} of {text:?}"
            );
        }
        for _ in 0..2 {
            let at = random.usize(..characters.len());
            characters[at] = pieces[random.usize(..pieces.len())].to_owned();
        }
    }
}

/// Quadratic work would reach the limit on steps, and make the answer partial.
#[test]
fn a_package_of_50_000_fields_is_searched_completely() {
    let fields: String = (0..12_500)
        .map(|n| format!("g: f{n}: {{a: g.b}}\nh{n}: g\n"))
        .collect();
    let found = ask(&format!("g: b‸: 1\n{fields}"), Snapshot::references);
    assert_eq!((found.occurrences.len(), found.is_partial), (12_501, false));
}

#[test]
fn long_chains_and_explosions_stop_at_a_limit() {
    let chain: String = (0..1_000)
        .map(|n| format!("a{}: a{n} & {{}}\n", n + 1))
        .collect();
    assert!(
        ask(
            &format!("a0: x‸: 1\n{chain}b: a1000.x"),
            Snapshot::references
        )
        .is_partial
    );
    assert!(
        ask(
            &format!("x‸: 1\nb: a{}", ".x".repeat(1_000)),
            Snapshot::references
        )
        .is_partial
    );
    let doubling: String = (0..40)
        .map(|n| format!("#D{}: {{l: #D{n}, r: #D{n}, x: l.x & r.x}}\n", n + 1))
        .collect();
    assert!(
        ask(
            &format!("#D0: x: y‸: 1\n{doubling}b: #D40.x.y"),
            Snapshot::references
        )
        .is_partial
    );
}
