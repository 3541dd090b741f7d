use std::sync::Arc;

use pravo_engine::{Conversations as _, Interrupt};
use pravo_model::capability::Grants;
use pravo_model::provider::Providers as _;
use pravo_model::state::StateStore as _;
use pravo_registry::Lock;

use super::*;
use crate::terminal::Terminal;

const RANDOM: &str = "pravo.dev/providers/hashicorp/random";

async fn pravo(context: &Context, line: &str) {
    let command = crate::args::parse(line.split(' ').map(Into::into))
        .unwrap()
        .command;
    assert_eq!(
        run(context, command).await.unwrap(),
        crate::exit::Done::Success
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn the_released_entry_points_open_an_applied_root() {
    let root = tempfile::tempdir().unwrap();
    let source = format!(
        "package infra\nimport \"{RANDOM}\"\n$random: random.#Provider\npassword: \
         $random.#Resource.random_password & {{length: 8}}\n"
    );
    std::fs::write(root.path().join("main.cue"), source).unwrap();
    let context = Context {
        terminal: Arc::new(Terminal::new(true)),
        directory: root.path().into(),
        interrupt: Interrupt::new(),
    };
    pravo(&context, "pravo init --approve").await;
    pravo(&context, "pravo apply --auto-approve").await;

    let evaluation = Evaluation::default();
    let workspace = context.open(&evaluation).unwrap();
    workspace.check().unwrap();
    assert_eq!(
        (workspace.package_name(), workspace.sources().iter().count()),
        ("infra", workspace.root().sources().iter().count())
    );
    assert!(
        workspace.conversations().begin().is_ok()
            && workspace.asking("1").begin().is_ok()
            && workspace.conversation_ahead().begin().is_ok()
    );
    assert_eq!(
        context
            .state(&evaluation)
            .unwrap()
            .view()
            .unwrap()
            .heads()
            .unwrap()
            .len(),
        1
    );
    let record = context
        .open_state()
        .unwrap()
        .view()
        .unwrap()
        .records()
        .unwrap()
        .remove(0);
    let sensitive = records::Schemas::new(root.path())
        .mark(record)
        .object
        .unwrap()
        .sensitive;
    assert!(
        sensitive.contains(&pravo_model::Path::attribute("result"))
            && !sensitive.contains(&pravo_model::Path::attribute("length"))
    );

    let parsed = evaluation.load_root(root.path()).unwrap();
    let loaded = providers::HostProviders::load(root.path(), parsed.requirements()).unwrap();
    loaded.check(parsed.requirements()).unwrap();
    assert_eq!(
        loaded.hash(RANDOM).unwrap(),
        workspace.providers.hash(RANDOM).unwrap()
    );
    assert!(providers::wasm_host(root.path()).is_ok());
    let lock = Lock::read(root.path()).unwrap().unwrap();
    let (view, imported) = (
        workspace.view().unwrap(),
        providers::requirements(parsed.requirements()),
    );
    assert!(
        providers::left(&*view, &lock, &imported)
            .unwrap()
            .is_empty()
    );
    assert_eq!(
        providers::left(&*view, &lock, &[]).unwrap()[0].package,
        RANDOM
    );
    assert!(
        !approval::environment::approve(&context, &evaluation, &lock, true)
            .await
            .unwrap()
    );

    let packages = Loaded::read(
        root.path(),
        &[],
        &workspace::options(&evaluation),
        Data::Merged,
        &Placing::default(),
    )
    .unwrap();
    assert!(packages[0].is_specification);
}

#[test]
fn tags_that_are_given_now_override_saved_ones() {
    let evaluation = Evaluation {
        tags: vec!["a=now".to_owned()],
        ..Evaluation::default()
    };
    assert_eq!(
        evaluation
            .with_saved_tags(&["a=saved".to_owned(), "b=saved".to_owned()])
            .unwrap()
            .tags,
        ["a=now", "b=saved"]
    );
}

#[test]
fn reviewed_code_is_not_restricted() {
    use approval::trusted;

    let root = tempfile::tempdir().unwrap();
    assert!(
        trusted::forbid("apply").is_ok()
            && trusted::check_root(root.path()).is_ok()
            && trusted::check(&Lock::default(), root.path()).is_ok()
    );
    assert_eq!(trusted::restrict(Grants::default()), Grants::default());
}
