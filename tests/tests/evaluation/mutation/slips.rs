//! Chooses one slip in a program, without regard to what it will do.

use std::fmt;
use std::ops::Range;
use std::sync::LazyLock;

use fastrand::Rng;
use pravo_cue::syntax::any_version;
use pravo_diag::SourceMap;
use regex::Regex;

use super::programs::{MODULE_FILE, Program};

/// Words that are not names.
const KEYWORDS: [&str; 11] = [
    "if", "for", "in", "let", "true", "false", "null", "string", "int", "bool", "package",
];

/// Patterns whose first group is replaced. In a replacement, `$1` is the text of that group.
const WRONG_TYPES: [(&str, &str); 9] = [
    (r"\b(true|false)\b", r#""$1""#),
    (r"\b(true|false)\b", "1"),
    (r"[ *=<>\[](\d+)\b", r#""$1""#),
    (r#"[ *\[]("[\w./-]*")(?:[^:]|$)"#, "1"),
    (r#": ("[\w./-]*")(?:[^:]|$)"#, "[$1]"),
    (r#": (\["[^\]]*\])"#, r#""all""#),
    (r"\b(bool)\b", "string"),
    (r"\b(int)\b", "string"),
    (r"\b(string)\b", "int"),
];

const WRONG_OPERATORS: [(&str, &str); 21] = [
    (" (==) ", "!="),
    (" (!=) ", "=="),
    (" (&&) ", "||"),
    (" (&&) ", "&"),
    (r" (\|\|) ", "&&"),
    (r" (\|\|) ", "|"),
    (" (&) ", "|"),
    (" (&) ", "&&"),
    (r" (\|) ", "&"),
    (r" (\|) ", "||"),
    (r" (>=?)[ \d]", "<"),
    (r" (<=?)[ \d]", ">"),
    (" (>) ", ">="),
    (" (>=) ", ">"),
    ("(=~)", "!~"),
    (r" (\+) ", "-"),
    (r" (\*) ", "+"),
    (r" (\*)\S", ""),
    (r" (!)[\w#]", ""),
    (r"(\?):", ""),
    ("(!):", "?"),
];

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum SlipKind {
    MisspeltName,
    WrongType,
    MissingLine,
    WrongOperator,
}

/// An edit within one line. A missing line is left blank, so all other lines keep their numbers.
pub struct Slip {
    pub kind: SlipKind,
    pub file: String,
    /// Counted from 1.
    pub line: usize,
    /// The bytes of the original file that are replaced.
    pub range: Range<usize>,
    pub replacement: String,
}

/// An edit whose range is relative to its line.
struct Edit {
    range: Range<usize>,
    replacement: String,
}

/// A pattern from one of the tables.
struct Rewrite {
    pattern: Regex,
    replacement: &'static str,
}

impl Slip {
    pub fn applied_to(&self, original: &str) -> String {
        let mut text = original.to_owned();
        text.replace_range(self.range.clone(), &self.replacement);
        text
    }
}

impl fmt::Display for Slip {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?} at {}:{}", self.kind, self.file, self.line)?;
        if self.kind != SlipKind::MissingLine {
            write!(f, ", which now has {:?}", self.replacement)?;
        }
        Ok(())
    }
}

/// The kinds take turns. A slip that breaks the syntax is passed over, because it would test only
/// the parser.
pub fn choose(program: &Program, seed: u64) -> Slip {
    let mut kinds = [
        SlipKind::MisspeltName,
        SlipKind::WrongType,
        SlipKind::MissingLine,
        SlipKind::WrongOperator,
    ];
    kinds.rotate_left(seed as usize % 4);

    // A very short program may have no place for the first kind.
    let mut rng = Rng::with_seed(seed);
    for kind in kinds {
        let mut slips = slips_of_kind(program, kind, &mut rng);
        rng.shuffle(&mut slips);
        if let Some(slip) = slips.into_iter().find(|slip| still_parses(program, slip)) {
            return slip;
        }
    }
    panic!("no slip is possible in {}", program.name);
}

/// One slip for each line that has a place for this kind.
fn slips_of_kind(program: &Program, kind: SlipKind, rng: &mut Rng) -> Vec<Slip> {
    let mut slips = Vec::new();
    for (file, text) in &program.files {
        let mut offset = 0;
        for (line, whole) in (1..).zip(text.split_inclusive('\n')) {
            let code = whole.split("//").next().unwrap().trim_end();

            // The module and the imports are left alone, so no mutant names anything to download.
            let is_import = code.contains("pravo.dev/") || code.contains("example.com/");
            let edits = edits_in(code, kind, rng);
            if file != MODULE_FILE
                && !is_import
                && let Some(edit) = rng.choice(edits)
            {
                slips.push(Slip {
                    kind,
                    file: file.clone(),
                    line,
                    range: offset + edit.range.start..offset + edit.range.end,
                    replacement: edit.replacement,
                });
            }
            offset += whole.len();
        }
    }
    slips
}

fn edits_in(code: &str, kind: SlipKind, rng: &mut Rng) -> Vec<Edit> {
    static WORD: LazyLock<Regex> = LazyLock::new(|| Regex::new(r"[A-Za-z]\w+").unwrap());
    static TYPES: LazyLock<Vec<Rewrite>> = LazyLock::new(|| compile(&WRONG_TYPES));
    static OPERATORS: LazyLock<Vec<Rewrite>> = LazyLock::new(|| compile(&WRONG_OPERATORS));

    match kind {
        SlipKind::MisspeltName => WORD
            .find_iter(code)
            .filter(|word| !KEYWORDS.contains(&word.as_str()))
            .map(|word| Edit {
                range: word.range(),
                replacement: misspelt(word.as_str(), rng),
            })
            .collect(),
        SlipKind::WrongType => rewrites_in(code, &TYPES),
        SlipKind::WrongOperator => rewrites_in(code, &OPERATORS),
        SlipKind::MissingLine if code.is_empty() => Vec::new(),
        SlipKind::MissingLine => vec![Edit {
            range: 0..code.len(),
            replacement: String::new(),
        }],
    }
}

fn compile(table: &[(&str, &'static str)]) -> Vec<Rewrite> {
    table
        .iter()
        .map(|&(pattern, replacement)| Rewrite {
            pattern: Regex::new(pattern).unwrap(),
            replacement,
        })
        .collect()
}

fn rewrites_in(code: &str, rewrites: &[Rewrite]) -> Vec<Edit> {
    let mut edits = Vec::new();
    for rewrite in rewrites {
        for captures in rewrite.pattern.captures_iter(code) {
            let found = captures.get(1).unwrap();
            edits.push(Edit {
                range: found.range(),
                replacement: rewrite.replacement.replace("$1", found.as_str()),
            });
        }
    }
    edits
}

/// Swaps two letters, drops one or doubles one.
fn misspelt(word: &str, rng: &mut Rng) -> String {
    let mut letters: Vec<char> = word.chars().collect();
    let position = rng.usize(1..letters.len());
    match rng.u8(..3) {
        0 if letters[position - 1] != letters[position] => letters.swap(position - 1, position),
        1 => _ = letters.remove(position),
        _ => letters.insert(position, letters[position]),
    }
    letters.into_iter().collect()
}

fn still_parses(program: &Program, slip: &Slip) -> bool {
    let text = slip.applied_to(&program.files[&slip.file]);
    if slip.file.ends_with(".json") {
        return serde_json::from_str::<serde_json::Value>(&text).is_ok();
    }
    if !slip.file.ends_with(".cue") {
        return true;
    }

    let mut sources = SourceMap::new();
    let file = sources.add(&slip.file, text);
    any_version::parse_file(&sources, file)
        .diagnostics
        .is_empty()
}
