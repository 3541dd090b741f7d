//! A provider for tests of the sandbox. It performs steps such as `write PATH` or `GET URL`, and
//! ignores their failures unless it is strict.

use pravo_sdk::files::{self, WriteMode};
use pravo_sdk::http::Request;
use pravo_sdk::{Attr, Configuration, Context, DataSource, Provider, Resource, Result};

/// The service.
#[derive(Configuration)]
pub struct Settings {
    /// Its address.
    #[pravo(optional)]
    pub url: Option<String>,
}

/// `$KEY` in a step stands for the variable `DEPLOY_KEY`.
fn perform(step: &str) -> Result<String> {
    let step = step.replace("$KEY", &std::env::var("DEPLOY_KEY").unwrap_or_default());
    match step.split_once(' ').unwrap_or_default() {
        ("echo", text) => return Ok(text.to_owned()),
        ("read", path) => return Ok(String::from_utf8_lossy(&files::read(path)?).into()),
        ("write", path) => files::write(path, b"probe", WriteMode::Truncate, 0o644)?,
        ("remove", path) => files::remove_file(path)?,
        ("open", path) => drop(files::read(path)?),
        ("stat", path) => drop(files::stat(path, true)?),
        ("list", path) => drop(files::list_directory(path)?),
        ("mkdir", path) => files::create_directory(path, 0o755, true)?,
        ("rmdir", path) => files::remove_directory(path)?,
        ("rename", paths) => {
            let (old, new) = paths.split_once(' ').unwrap_or_default();
            files::rename(old, new)?;
        }
        (method, url) => return Ok(Request::new(method, url).send()?.text().into()),
    }
    Ok("done".to_owned())
}

fn perform_all(steps: &[String], is_strict: bool) -> Result<Attr<Vec<String>>> {
    let result = |step: &String| match perform(step) {
        Err(_) if !is_strict => Ok("failed".to_owned()),
        other => other,
    };
    steps
        .iter()
        .map(result)
        .collect::<Result<_>>()
        .map(Attr::Known)
}

/// Performs its steps when it is read.
#[derive(DataSource)]
#[pravo(name = "probe_look")]
struct Look {
    #[pravo(required)]
    steps: Vec<String>,
    #[pravo(optional)]
    strict: bool,
    /// `$SECRET` in a step stands for it.
    #[pravo(optional, sensitive)]
    secret: Option<String>,
    #[pravo(computed)]
    results: Attr<Vec<String>>,
}

impl DataSource for Look {
    type Configuration = Settings;

    fn read(look: Self, _: &Context<'_, Settings>) -> Result<Self> {
        let secret = look.secret.as_deref().unwrap_or_default();
        let steps = Vec::from_iter(
            look.steps
                .iter()
                .map(|step| step.replace("$SECRET", secret)),
        );
        Ok(Self {
            results: perform_all(&steps, look.strict)?,
            ..look
        })
    }
}

/// Performs `steps` when it is created, and `on_read` when it is refreshed.
#[derive(Resource)]
#[pravo(name = "probe_job")]
struct Job {
    #[pravo(required, replace)]
    steps: Vec<String>,
    #[pravo(optional, replace)]
    on_read: Vec<String>,
    #[pravo(computed)]
    results: Attr<Vec<String>>,
}

impl Resource for Job {
    type Configuration = Settings;

    fn create(job: Self, _: &Context<'_, Settings>) -> Result<Self> {
        Ok(Self {
            results: perform_all(&job.steps, false)?,
            ..job
        })
    }

    fn read(job: Self, _: &Context<'_, Settings>) -> Result<Option<Self>> {
        perform_all(&job.on_read, false).map(|_| Some(job))
    }

    fn delete(_: Self, _: &Context<'_, Settings>) -> Result<()> {
        Ok(())
    }
}

/// The provider. Its schema lacks the data source if `DEPLOY_KEY` is `off`.
pub fn provider() -> Provider<Settings> {
    let provider = Provider::configured(env!("CARGO_PKG_VERSION"), Ok).resource::<Job>();
    if std::env::var("DEPLOY_KEY").is_ok_and(|key| key == "off") {
        provider
    } else {
        provider.data_source::<Look>()
    }
}

pravo_sdk::export_provider! {
    name: "test/probe",
    needs: r#"{
        "net": [{"host": {"setting": "url", "env": "PROBE_SERVER"}, "credential": {"bearer": {"env": "API_TOKEN"}}}],
        "fs": [{"path": ".", "access": "write"}],
        "env": ["DEPLOY_KEY"]
    }"#,
    provider: provider,
}
