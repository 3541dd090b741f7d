//! The guide to sops and Vault, with the real programs.

use std::process::Command;

use pravo_tests::support::parts::program;
use pravo_tests::support::root::Root;
use pravo_tests::support::sandbox::repository;
use pravo_tests::support::services::Vault;

pub const PAGE: &str = "docs/guides/secret-stores.md";

#[test]
fn the_guide_works() {
    let (Some(keygen), Some(_), Some(vault), Some(mut root)) = (
        program("age-keygen"),
        program("sops"),
        Vault::start(),
        Root::new(),
    ) else {
        return;
    };
    let key = String::from_utf8(Command::new(keygen).output().unwrap().stdout).unwrap();
    let word = |prefix| {
        key.split_whitespace()
            .find(|word| word.starts_with(prefix))
            .unwrap()
    };
    root.set("AGE_RECIPIENT", word("age1"))
        .set("SOPS_AGE_KEY", word("AGE-SECRET-KEY-"))
        .set("VAULT_ADDR", &vault.url())
        .set("VAULT_TOKEN", "root");
    crate::pages::run(&repository().join(PAGE), &root.environment());
}
