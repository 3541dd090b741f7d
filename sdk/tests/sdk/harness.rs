//! The lab rejects what pravo rejects.

use std::hint::black_box;
use std::time::Duration;

use pravo_sdk::files::{self, WriteMode};
use pravo_sdk::http::{Request, Response};
use pravo_sdk::testing::{Allocator, Lab, with_root, with_server};
use pravo_sdk::{Attr, Context, DataSource, Plan, Provider, Resource, Result, Value, host};

use crate::{assert_fails, value};

#[global_allocator]
static ALLOCATOR: Allocator = Allocator;

#[derive(Resource)]
#[pravo(name = "faulty")]
struct Faulty {
    #[pravo(required)]
    fault: String,
    #[pravo(computed)]
    id: Attr<String>,
}

impl Resource for Faulty {
    type Configuration = ();

    fn plan_with(plan: &mut Plan<Self>, _: &Context<'_, ()>) -> Result<()> {
        match plan.config.fault.as_str() {
            "plan" => plan.planned.fault.clear(),
            "result" => plan.planned.id = "other".into(),
            "post" => drop(Request::post("https://a.example/").send()?),
            _ => {}
        }
        Ok(())
    }

    fn plan_delete(_: &Self, _: &Context<'_, ()>) -> Result<()> {
        Ok(())
    }

    fn create(planned: Self, _: &Context<'_, ()>) -> Result<Self> {
        let write = |path, size| files::write(path, &vec![0; size], WriteMode::Atomic, 0o600);
        match planned.fault.as_str() {
            "unknown" => return Ok(planned),
            "large" => {
                return Ok(Self {
                    id: "x".repeat(101).into(),
                    ..planned
                });
            }
            "slow" => host::sleep(Duration::from_secs(121))?,
            "outside" => write("../a", 1)?,
            "files" => write("a", 1).and(write("b", 1))?,
            "written" => drop(write("c", 11)),
            "memory" => drop(black_box(Vec::<u8>::with_capacity(257 << 20))),
            "freed" => (0..3).for_each(|_| drop(black_box(Vec::<u8>::with_capacity(100 << 20)))),
            "busy" => (0..10_000_000).for_each(|count| _ = black_box(count)),
            "log" => host::progress(&"x".repeat(1 << 20)),
            path if path.contains('.') => write(path, 1)?,
            _ => {}
        }
        Ok(Self {
            id: "id".into(),
            ..planned
        })
    }
}

#[test]
fn every_fault_fails_its_step() {
    let directory = tempfile::tempdir().unwrap();
    let root = tempfile::tempdir_in(&directory).unwrap();
    let mut lab = Lab::new(Provider::new("1.0.0").resource::<Faulty>()).unwrap();
    let limits = lab.limits_mut();
    (limits.transfer, limits.files, limits.written) = (100, 1, 10);
    let create = |fault| {
        with_root(root.path(), || {
            lab.create("faulty", &value!({"fault": fault}))
        })
    };
    for (fault, message) in [
        ("plan", "fault: Provider produced an invalid plan"),
        ("result", "id: Provider produced an inconsistent result"),
        ("post", "only reads are sent before the apply"),
        ("unknown", "id is still unknown"),
        ("large", "limit of 100"),
        ("slow", "wall-clock limit"),
        ("outside", "not in any directory that is allowed"),
        ("files", "files limit of 1;"),
        ("written", "written limit of 10 bytes"),
        ("memory", "memory limit of 256MiB"),
        ("log", "log limit of 1MiB"),
        ("main.CUE", "it belongs to pravo"),
        ("./pravo.state.lock", "it belongs to pravo"),
        (".pravo/a", "it belongs to pravo"),
    ] {
        assert_fails(create(fault), message);
    }
    assert_fails(
        lab.delete("faulty", &create("freed").unwrap()),
        "mark it #[pravo(plans_delete)]",
    );
    lab.limits_mut().cpu_time = Duration::from_millis(1);
    assert_fails(
        lab.create("faulty", &value!({"fault": "busy"})),
        "cpu-time limit of 1ms",
    );
}

#[test]
fn only_stated_directories_are_written() -> Result<()> {
    let root = tempfile::tempdir().unwrap();
    std::fs::create_dir(root.path().join("out")).unwrap();
    let needs = r#"{"fs": [{"path": ".", "access": "read"}, {"path": "out", "access": "write"}]}"#;
    let lab = Lab::with_needs(
        Provider::new("1.0.0").resource::<Faulty>(),
        &Value::Null,
        needs,
    )?;
    let write = |path| {
        with_root(root.path(), || {
            lab.create("faulty", &value!({"fault": path}))
        })
    };
    assert_fails(write("a.txt"), "with write access");
    write("out/a.cue").map(drop)
}

#[derive(DataSource)]
#[pravo(name = "search")]
struct Search {
    #[pravo(required)]
    url: String,
}

impl DataSource for Search {
    type Configuration = ();

    fn read(config: Self, _: &Context<'_, ()>) -> Result<Self> {
        Request::post(&config.url).send()?;
        Ok(config)
    }
}

#[test]
fn requests_follow_the_manifest() -> Result<()> {
    let needs = r#"{"net": ["*.a.example", "127.0.0.1"], "reads": ["POST /*/search?q=*"]}"#;
    let mut lab = Lab::with_needs(
        Provider::new("1.0.0").data_source::<Search>(),
        &Value::Null,
        needs,
    )?;
    let post = |lab: &Lab, url| {
        with_server(
            |_| Ok(Response::new(200)),
            || lab.read_data("search", &value!({"url": url})),
        )
    };
    post(&lab, "https://API.a.example/v1/search?q=1#top")?;
    for (url, message) in [
        (
            "https://b.example/v1/search?q=1",
            "b.example:443 is not allowed for this provider",
        ),
        (
            "https://api.a.example:8443/v1/search?q=1",
            "is not allowed for this provider",
        ),
        ("http://127.0.0.1/v1/search?q=1", "is a private address"),
        (
            "https://api.a.example/v1/search?q=1&delete=1",
            "only reads are sent",
        ),
        (
            "https://me:secret@api.a.example/",
            "POST https://api.a.example/: the URL must",
        ),
    ] {
        assert_fails(post(&lab, url), message);
    }
    assert_fails(
        lab.allow(r#"{"net": ["*.b.example"]}"#),
        "does not declare this wildcard",
    );
    lab.allow(r#"{"net": ["b.example"]}"#)?;
    assert_fails(
        post(&lab, "https://api.a.example/v1/search?q=1"),
        "is not allowed for this provider",
    );
    post(&lab, "https://b.example/v1/search?q=1").map(drop)
}

#[derive(Resource)]
#[pravo(name = "forgetful")]
struct Forgetful {
    #[pravo(computed, identity)]
    id: String,
}

impl Resource for Forgetful {
    type Configuration = ();

    fn create(planned: Self, _: &Context<'_, ()>) -> Result<Self> {
        Ok(planned)
    }
}

#[test]
fn an_empty_identity_is_an_error() {
    let lab = Lab::new(Provider::new("1.0.0").resource::<Forgetful>()).unwrap();
    let errors = lab
        .create("forgetful", &Value::object([("id", Value::Null)]))
        .unwrap_err();
    assert_eq!(errors.0[0].summary, "Provider returned an empty identity");
}
