//! Whole screens, as a terminal with 80 columns and colours shows them.

use insta::assert_snapshot;
use pravo_tests::support::sandbox::Sandbox;
use pravo_tests::support::terminal::Terminal;
use regex::Regex;

use super::{APPLY, Root};

const BEFORE: &str = r#"
db: #Object & {name: "db", replace_on: "pg15"}
web: #Object & {name: "web", text_01: "registry.example.com/shop/web:1.41.0-alpine"}
old: #Object & {name: "old"}
"#;

const AFTER: &str = r#"
db: #Object & {name: "db", replace_on: "pg16"}
web: #Object & {name: "web", text_01: "registry.example.com/shop/web:1.42.0-alpine"}
teams: "data-eng": store: #Echo & {input: "reports"}
"#;

/// Starts a program on a terminal with this many columns.
fn start(sandbox: &Sandbox, program: &str, line: &str, columns: usize) -> Terminal {
    let line = format!("{line} $(stty cols {columns} rows 24)");
    Terminal::start_program(program, &sandbox.command(&line))
}

/// What stays on the screen, with colours as tags and without anything that differs between runs.
fn readable(output: &str) -> String {
    let colors = [
        ("0", "/"),
        ("1", "bold"),
        ("4", "underline"),
        ("31", "red"),
        ("32", "green"),
        ("33", "yellow"),
        ("36", "cyan"),
        ("90", "dim"),
    ];
    let mut text = replace(output, "[^\n]*\r\u{1b}\\[2K", "");
    text = replace(&text, "(?m)^.*: Refreshing state.*\n", "");
    text = replace(&text, "[0-9a-f]{16}", "ID");
    for (code, name) in colors {
        text = text.replace(&format!("\u{1b}[{code}m"), &format!("«{name}»"));
    }
    text
}

fn replace(text: &str, pattern: &str, replacement: &str) -> String {
    Regex::new(pattern)
        .unwrap()
        .replace_all(text, replacement)
        .into_owned()
}

fn screen(sandbox: &Sandbox, line: &str) -> String {
    readable(&start(sandbox, "pravo", line, 80).finish().stdout)
}

/// The screen of an apply that waits for its answer, which is then "no".
fn screen_at_question(root: &Root, line: &str) -> String {
    let mut terminal = start(&root.0, "pravo", line, 80);
    terminal.wait_for("Enter a value:");
    terminal.press("no\n");
    let screen = readable(&terminal.finish().exits(1).stdout);
    let (shown, _) = screen.split_once("Enter a value:").unwrap();
    format!("{shown}Enter a value:")
}

/// The part of a screen from the line that sets the recap apart. It has to fit in 24 rows.
fn last_screen(screen: &str) -> &str {
    let last = &screen[screen.rfind("«dim»─").unwrap()..];
    assert!(last.lines().count() <= 24, "{last}");
    last
}

fn edited_root() -> Root {
    let root = Root::with_guests(BEFORE);
    root.run(APPLY);
    root.set(AFTER);
    root
}

#[test]
fn a_plan_with_each_kind_of_change() {
    let root = edited_root();
    assert_snapshot!("apply", screen_at_question(&root, "apply"));
    assert_snapshot!("summary", screen(&root.0, "plan --summary"));
}

#[test]
fn only_the_text_for_a_terminal_is_condensed() {
    let root = edited_root();
    let opening = r#"resource "trace_echo" "teams.\"data-eng\".store" {"#;
    let unknown = "output_number = (known after apply)";

    root.run("plan --out saved");
    let texts = [
        root.run("plan"),
        screen(&root.0, "plan --full"),
        screen(&root.0, "show saved --markdown"),
    ];
    for text in texts {
        assert!(text.contains(opening) && text.contains(unknown), "{text}");
    }
    assert!(!screen(&root.0, "show saved").contains(opening));
}

#[test]
fn terraform_mode_keeps_its_lines_and_marks_a_replacement() {
    let sandbox = Sandbox::new();
    let declare = |engine: &str| {
        let code =
            format!("resource \"null_resource\" \"db\" {{ triggers = {{ v = \"{engine}\" }} }}\n");
        sandbox.write("main.tf", code);
    };
    declare("pg15");
    sandbox.pravo("init --approve").exits(0);
    sandbox.pravo(APPLY).exits(0);
    sandbox.pravo("link ./terraform").exits(0);

    declare("pg16");
    let screen = readable(
        &start(&sandbox, "./terraform", "plan", 80)
            .finish()
            .exits(0)
            .stdout,
    );
    assert_snapshot!(replace(&screen, r#""(ID)?[0-9]*""#, r#""ID""#));
}

#[test]
fn one_replacement_among_200_updates_is_above_the_question() {
    let resources = |release: u32| {
        let services = (0..200).map(|index| {
            format!("web: n{index}: #Object & {{name: \"web\", text_01: \"{index}-{release}\"}}\n")
        });
        let services: String = services.collect();
        let db = format!("db: #Object & {{name: \"db\", replace_on: \"pg{release}\"}}");
        format!("$settings: stages: [\"dev\", \"prod\"]\n{db}\n{services}")
    };
    let root = Root::with_guests(&resources(15));
    root.run(&format!("{APPLY} --stage prod"));
    root.set(&resources(16));
    let screen = screen_at_question(&root, "apply --stage prod");
    assert_snapshot!(last_screen(&screen));
}

#[test]
fn many_deletions_do_not_hide_a_replacement() {
    let old: String = (10..40)
        .map(|index| format!("old: n{index}: #Echo\n"))
        .collect();
    let root = Root::with_guests(&format!(
        "{old}z: #Object & {{name: \"z\", replace_on: \"a\"}}"
    ));
    root.run(APPLY);
    root.set(r#"z: #Object & {name: "z", replace_on: "b"}"#);
    assert_snapshot!(last_screen(&screen_at_question(&root, "apply")));
}

#[test]
fn the_warning_of_a_provider_keeps_its_margin_when_it_is_wrapped() {
    let root = Root::with_guests("");
    let padding = " ".repeat(70);
    root.set(&format!(
        r#"a: #Warner & {{input: _detail}}
        _detail: "Move to a newer size first. Then run pravo apply --replace a --auto-approve, and wait.\n\n\n\"x{padding}Plan: 0 to add.\"""#
    ));
    let screen = screen_at_question(&root, "apply");
    assert_snapshot!(&screen[screen.find("«bold»«yellow»Warning").unwrap()..]);
}

#[test]
fn messages_wrap_between_words_and_keep_commands_whole() {
    let root = Root::new("a: #Pet");
    root.run(APPLY);
    let lines = ["plan", "plan --target a", "refresh", "state show nothing"];
    let screens = lines.map(|line| format!("$ pravo {line}\n{}", screen(&root.0, line)));
    assert_snapshot!(screens.join("\n"));

    // The command is whole wherever the row ends.
    for columns in 40..70 {
        let ran = start(&root.0, "pravo --no-color", "refresh", columns).finish();
        let ran = ran.prints(&["pravo drift --accept"]);
        assert!(
            ran.stdout.lines().all(|line| line.len() <= columns),
            "{}",
            ran.stdout
        );
    }
}

#[test]
fn the_help_fits_the_terminal_and_keeps_its_examples_whole() {
    let sandbox = Sandbox::new();
    let help = |line: &str, columns| {
        start(&sandbox, "env NO_COLOR=1 pravo", line, columns)
            .finish()
            .exits(0)
            .stdout
    };

    for line in [
        "--help",
        "state --help",
        "apply -h",
        "apply --help",
        "provider install --help",
    ] {
        let wide = help(line, 200);
        for columns in [50, 80] {
            let narrow = help(line, columns);
            assert!(narrow.split_whitespace().eq(wide.split_whitespace()));
            for row in narrow.lines() {
                let is_command =
                    row.starts_with("  pravo ") || row.contains("pravo provider install");
                assert!(is_command || row.chars().count() <= columns, "{row}");
            }
            for example in wide.lines().filter(|row| row.starts_with("  pravo ")) {
                assert!(narrow.lines().any(|row| row == example), "{example}");
            }
        }
    }
}

#[test]
fn the_common_options_come_first() {
    let help = Sandbox::new().pravo("apply -h").exits(0).stdout;
    let options = [
        "--auto-approve",
        "--stage ",
        "--tag ",
        "-C ",
        "--summary",
        "--target",
        "--relocate",
        "--eval-steps",
    ];
    let positions = options.map(|option| help.find(option).unwrap());
    assert!(positions.is_sorted(), "{help}");
    assert_eq!(help.matches("-C <DIR>").count(), 1);

    // A global option that is listed with the common ones still works on both sides of the command.
    let root = Root::new("a: #Pet");
    let directory = root.0.path().display();
    for line in [
        format!("-C {directory} plan"),
        format!("plan -C {directory}"),
    ] {
        Sandbox::new().pravo(&line).exits(0).prints(&["1 to add"]);
    }
}
