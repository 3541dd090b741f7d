//! Plans that a person can review: structured diffs, folding, the summary and Markdown.

use super::{APPLY, Root};

/// The limit of a comment on GitHub.
const COMMENT: usize = 65_536;

/// Resources that are updated in-place when `days` changes.
fn certificates(count: usize, days: usize) -> String {
    format!(
        r#"import ("list", tls "pravo.dev/providers/hashicorp/tls")
        $tls: tls.#Provider
        key: $tls.#Resource.tls_private_key & {{algorithm: "ED25519"}}
        for i in list.Range(0, {count}, 1) {{
            certs: "c\(i)": $tls.#Resource.tls_self_signed_cert & {{
                private_key_pem: key.private_key_pem, allowed_uses: ["server_auth"], validity_period_hours: 1000, early_renewal_hours: {days} * 24
            }}
        }}"#
    )
}

fn pets(count: usize, address: &str) -> String {
    format!("import \"list\"\nfor i in list.Range(0, {count}, 1) {{{address}: #Pet}}")
}

#[test]
fn one_new_entry_in_a_json_text_is_one_short_line() {
    let policy = |extra: &str| {
        format!(
            r#"import ("encoding/json", "list")
            _actions: [for i in list.Range(0, 40, 1) {{"service:Action\(i)"}}]
            _all: list.Concat([_actions[:20], [{extra}], _actions[20:]])
            f: #File & {{filename: "policy.json", content: json.Marshal({{Statement: [{{Sid: "Deploy", Action: _all}}]}})}}"#
        )
    };
    let root = Root::new(&policy(""));
    root.prints(0, APPLY, "+ \"service:Action7\",\n");
    let plan = root.set(&policy(r#""iam:Everything""#)).run("plan");
    let expected = r#"json.Marshal({ # forces replacement
          ~ Statement[Sid="Deploy"].Action = [
                # (19 unchanged elements hidden)
                "service:Action19",
              + "iam:Everything",
                "service:Action20",
                # (19 unchanged elements hidden)
            ]
        })
"#;
    assert!(plan.contains(expected), "{plan}");
}

#[test]
fn markdown_does_not_take_a_line_of_a_file_for_a_removal() {
    let root = Root::new(
        r#"team: #File & {filename: "team.yaml", content: "admins:\n- ann\n- bob\n+ x\n```\n</details>\u001b[2J\n"}"#,
    );
    root.run("plan --out saved");
    let markdown = root.run("show saved --markdown");
    let (_, diff) = markdown.split_once("\n````diff\n").expect(&markdown);
    let (diff, _) = diff.split_once("\n````\n").expect(&markdown);
    for text in ["- bob", "+ x", "```", "</details>\\u001b[2J"] {
        assert!(
            diff.lines()
                .any(|line| line.starts_with("     ") && line.trim() == text),
            "{text}: {markdown}"
        );
    }
    assert!(
        diff.contains("\n+   resource") && !diff.contains("\n-"),
        "{markdown}"
    );
}

#[test]
fn the_summary_starts_with_what_is_destroyed_and_why() {
    let root = Root::new("b: #Pet, c: #Pet, d: #Pet, z: #Pet");
    root.run(APPLY);
    root.set(r#"a: #Pet, b: #Pet & {length: 3}, c: #Pet, e: #Pet & {$from: "d"}"#);
    let expected = "  - delete  z (random_pet): nothing declares it any more
-/+ replace b (random_pet): forced by length
-/+ replace c (random_pet): --replace asks for it
  + create  a (random_pet)
    move    e (random_pet): from d

Plan: 3 to add, 0 to change, 3 to destroy.
";
    for line in [
        "plan --summary --replace c --out saved",
        "show saved --summary",
        "apply --summary --replace c --auto-approve",
    ] {
        root.prints(0, line, expected);
    }
    root.prints(
        0,
        "undo 2 --dry-run --summary",
        "  - delete  a (random_pet): its creation is undone\n",
    );
    root.prints(
        0,
        "destroy --summary --auto-approve",
        "  - delete  a (random_pet): this is a destroy plan\n",
    );
    root.prints(1, "plan --summary --json", "cannot be used with");
    root.prints(1, "show --summary", "<FILE>");
}

#[test]
fn identical_updates_are_folded() {
    let root = Root::new(&certificates(6, 1));
    root.run("init");
    root.run(APPLY);
    let plan = root.set(&certificates(6, 2)).run("plan --out saved");
    let expected = "  # 6 resources will be updated in-place: early_renewal_hours
    certs.c0, certs.c1, certs.c2, certs.c3, certs.c4, certs.c5
  ~ early_renewal_hours = 24 -> 48
";
    assert!(plan.contains(expected), "{plan}");
    root.prints(
        0,
        "show saved --summary",
        "  ~ update  6 resources: early_renewal_hours\n",
    );
    let item = "- update `6 resources`: `early_renewal_hours`\n  - `certs.c0`, `certs.c1`, \
                `certs.c2`, `certs.c3`, `certs.c4`, `certs.c5`\n";
    root.prints(0, "show saved --markdown", item);
    root.prints(0, "show saved --markdown --summary", item);
    assert_eq!(
        root.run("show saved --full").matches("= 24 -> 48").count(),
        6
    );
    assert_eq!(
        root.run("show saved --summary --full")
            .matches(": early_renewal_hours\n")
            .count(),
        6
    );
}

#[test]
fn markdown_counts_the_folded_resources_that_it_cannot_name() {
    let long = |days| certificates(40, days).replace("certs:", &format!("{}:", "c".repeat(250)));
    let root = Root::new(&long(1));
    root.run("init");
    root.run(APPLY);
    root.set(&long(2)).run("plan --out saved");
    let markdown = root.run("show saved --markdown");
    let names = markdown
        .lines()
        .find(|line| line.starts_with("  - `c"))
        .expect(&markdown);
    assert!(
        names.ends_with(&format!("` and {} more", 40 - names.matches("`c").count())),
        "{markdown}"
    );
    assert_eq!(
        root.run("show saved --markdown --summary")
            .matches("`ccc")
            .count(),
        40
    );
}

#[test]
fn identical_deletions_and_replacements_are_not_folded() {
    let root = Root::new(&pets(12, r#""p\(i)""#));
    root.run(APPLY);
    root.set(&format!(
        "{} & {{length: 3}}}}",
        pets(6, r#""p\(i)""#).trim_end_matches('}')
    ));
    let plan = root.run("plan");
    assert_eq!(
        (
            plan.matches("will be destroyed").count(),
            plan.matches("2 -> 3 # forces replacement").count()
        ),
        (6, 6),
        "{plan}"
    );
}

#[test]
fn many_moves_take_few_lines() {
    let root = Root::new(&pets(60, r#"old: "p\(i)""#));
    root.run(APPLY);
    root.set(&format!(
        "{}\nnew: $from: \"old\"",
        pets(60, r#"new: "p\(i)""#)
    ));
    root.prints(
        0,
        "plan",
        "  # 60 resources have moved from old.* to new.*\n\nPlan:",
    );
    assert_eq!(
        root.run("plan --full").matches(" has moved to ").count(),
        60
    );

    root.set(&pets(60, r#""q\(i)": {$from: "old.p\(i)"}, "q\(i)""#));
    root.prints(
        0,
        "plan",
        "  # old.p26 has moved to q26\n  # 40 more resources have moved; --full lists them\n",
    );
}

#[test]
fn a_very_long_body_is_folded_with_a_count() {
    let root = Root::new(
        r#"import ("list", "strings")
        f: #File & {filename: "long", content: strings.Join([for i in list.Range(0, 1000, 1) {"line \(i)"}], "\n")}"#,
    );
    let plan = root.run("plan");
    assert!(
        plan.lines().count() < 120
            && plan.contains("lines hidden; --full shows them")
            && plan.contains("\"long\""),
        "{plan}"
    );
    root.prints(0, "plan --full", "line 999\n");
}

#[test]
fn markdown_fits_a_comment_and_counts_the_deletions_that_do_not() {
    let long = "`x".repeat(100);
    let root = Root::new(&pets(300, &format!(r#""{long}\(i)""#)));
    root.run(APPLY);
    root.set("a: #Pet").run("plan --out saved");
    for options in ["", "--full", "--summary"] {
        let markdown = root.run(&format!("show saved --markdown {options}"));
        let unlisted = 300 - markdown.matches("\n- **delete** ").count();
        let caution = format!(
            "**Deletions and replacements: 300. This comment has no room to list {unlisted} of \
             them.**"
        );
        assert!(
            markdown.len() <= COMMENT && markdown.lines().nth(2).unwrap().starts_with(&caution),
            "{markdown}"
        );
    }
}
