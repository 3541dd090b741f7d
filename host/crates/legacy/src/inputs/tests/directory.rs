use super::*;

fn directory(home: &Home, approved: &str) -> InputDirectory {
    let private = PrivateFiles::default();
    private.add([home.path("site/key.txt"), home.path("data/later.db")]);
    InputDirectory::new(
        Some(&approved.parse().unwrap()),
        &BTreeSet::new(),
        &home.path(""),
        &home.environment(),
        private,
    )
}

/// What a process gets once these files are named, relative to the root.
fn granted(home: &Home, named: &str) -> String {
    let mut directory = directory(home, ".");
    directory.named = named.split(' ').map(|name| home.path(name)).collect();
    let grants = directory.grants().readable;
    let names = grants
        .iter()
        .map(|path| path.strip_prefix(home.path("")).unwrap().to_str().unwrap());
    Vec::from_iter(names).join(" ")
}

#[test]
fn a_named_file_opens_its_surroundings_and_nothing_else() {
    let home = Home::with("site/a/index.html site/b/index.html other/file a.zip b.zip .env");
    assert_eq!(granted(&home, "site/a/index.html"), "site/a site/b");
    assert_eq!(granted(&home, "other/file"), "other");
    assert_eq!(granted(&home, "a.zip"), "a.zip b.zip main.cue");
    assert_eq!(granted(&home, "build/later.zip"), "build");
}

#[test]
fn private_files_are_never_covered() {
    let by_name = ".git/config site/.git/HEAD pravo.state .pravo/a site/terraform.tfstate site/a.tfstate.backup \
                   site/prod.tfvars site/prod.auto.tfvars.json site/.env site/.env.prod site/.aws/config \
                   site/key.txt site/login.json site/prod.tfvars.bak";
    let mut home = Home::with(&format!("{by_name} site/index.html"));
    home.variables
        .push(("GOOGLE_APPLICATION_CREDENTIALS", "site/login.json"));
    let by_contents = [
        ("site/plan", "pravo plan 2\n"),
        (
            "site/tfplan",
            &format!("PK\x03\x04{}tfplan", "\0".repeat(26)),
        ),
        (
            "site/backup",
            "{\n  \"version\": 4,\n  \"terraform_version\": \"1.11.4\"",
        ),
        ("site/id", "-----BEGIN OPENSSH PRIVATE KEY-----\n"),
        ("site/profiles", "[default]\naws_secret_access_key = a\n"),
        ("site/account", "{\"private_key\": \"a\"}"),
        ("site/named", "clusters:\n- name: a\n  cluster:\n"),
        (
            "site/plan.json",
            r#"{"format_version":"1.2","terraform_version":"1.11.5""#,
        ),
        ("site/cluster", "clusters:\n- cluster:\n"),
    ];
    by_contents
        .iter()
        .for_each(|(name, text)| home.write(name, text));
    home.link("site/link", "../pravo.state");
    let directory = directory(&home, ".");
    let others = ["", "..", "../outside", "site", "data", "data/later.db"];
    for name in by_name
        .split(' ')
        .chain(by_contents.map(|(name, _)| name))
        .chain(others)
    {
        assert!(!directory.covers(&home.path(name)), "{name}");
    }
    assert_eq!(
        granted(&home, "site/index.html site/prod.tfvars"),
        "site/index.html"
    );
}

#[test]
fn ordinary_files_that_resemble_private_ones_are_covered() {
    let mut home = Home::with("site/.well-known/security.txt build/app.zip");
    home.variables.push(("TF_VAR_CONFIG_FILE", "build/app.zip"));
    home.write(
        "site/help.md",
        "Set aws_secret_access_key, and keep your PRIVATE KEY.\n",
    );
    home.write("site/values.yaml", "clusters:\n- name: a\n");
    home.write("site/ca.pem", "-----BEGIN CERTIFICATE-----\n");
    let directory = directory(&home, ".");
    for name in [
        "site/.well-known",
        "site/help.md",
        "site/values.yaml",
        "site/ca.pem",
        "build",
    ] {
        assert!(directory.covers(&home.path(name)), "{name}");
    }
}

#[test]
fn a_directory_that_includes_the_home_directory_counts_only_within_the_root() {
    let home = Home::with("a ../notes/b");
    let directory = directory(&home, "..");
    assert!(directory.covers(&home.path("a")));
    assert!(!directory.covers(&home.path("../notes/b")));
}
