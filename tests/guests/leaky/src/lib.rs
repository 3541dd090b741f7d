//! A provider for tests that repeats every secret that it is given: in its log, its messages, its
//! requests and its attributes.

use pravo_sdk::host::{self, Level};
use pravo_sdk::http::Request;
use pravo_sdk::schema::{ResourceSchema, SensitiveRule};
use pravo_sdk::{
    Attr, Configuration, DataSource, Diagnostic, DiagnosticExt, Diagnostics, Ephemeral,
    FunctionError, Opened, Provider, Resource, Result, Value, files, function,
};

/// The provider's configuration.
#[derive(Configuration)]
pub struct Account {
    #[pravo(required)]
    url: String,
    /// Only its name says that it is a secret.
    #[pravo(required)]
    token: String,
}

type Context<'a> = pravo_sdk::Context<'a, Account>;

fn read_file(name: &str) -> Option<String> {
    String::from_utf8(files::read(name).ok()?).ok()
}

#[derive(Resource)]
#[pravo(name = "leaky_thing")]
struct Thing {
    #[pravo(optional)]
    input: Attr<String>,
    #[pravo(optional)]
    fetched: Attr<String>,
    #[pravo(optional, write_only)]
    unstored: Attr<String>,
    #[pravo(optional, write_only)]
    lease: Attr<String>,
    /// It has the rule by which the Kubernetes provider marks a Secret.
    #[pravo(optional)]
    manifest: Attr<Value>,
    /// The file `by-hand` changes it.
    #[pravo(optional)]
    note: Attr<String>,
    /// A copy of `input`.
    #[pravo(computed)]
    echo: Attr<String>,
}

impl Thing {
    fn secrets(&self) -> String {
        let texts = [&self.input, &self.fetched, &self.unstored, &self.lease];
        let texts = texts
            .into_iter()
            .filter_map(|text| text.known().map(String::as_str));
        let in_manifest = self
            .manifest
            .known()
            .and_then(|manifest| manifest.attribute("stringData").attribute("a").as_str());
        Vec::from_iter(texts.chain(in_manifest)).join("/")
    }

    /// Fails if there is a file `refuse`.
    fn write(mut self, context: &Context<'_>) -> Result<Self> {
        let Account { url, token } = context.configuration;
        let all = format!("{token}/{}", self.secrets());
        host::log(Level::Warn, &format!("sending {all}"));
        if read_file("refuse").is_some() {
            return Err(Diagnostic::error("Refused", all).into());
        }
        let response = Request::put(format!("{url}/{all}"))
            .body(all.as_str())
            .send()?;
        if !response.text().contains(&all) {
            return Err(Diagnostic::error("The server did not repeat the path", "").into());
        }
        context.warn(Diagnostic::warning("Sent", all));
        self.echo = self
            .input
            .known()
            .map(|input| format!("got-{input}"))
            .into();
        Ok(self)
    }
}

impl Resource for Thing {
    type Configuration = Account;

    fn schema(schema: &mut ResourceSchema) {
        schema.sensitive_rules = vec![SensitiveRule {
            within: "manifest".to_owned(),
            when: Some(("kind".into(), "Secret".to_owned())),
            paths: vec!["stringData.*".to_owned()],
            ..SensitiveRule::default()
        }];
    }

    fn validate(config: &Self, diagnostics: &mut Diagnostics) {
        host::log(Level::Warn, &format!("checking {}", config.secrets()));
        diagnostics.push(Diagnostic::warning("Checked", config.secrets()));
    }

    fn create(planned: Self, context: &Context<'_>) -> Result<Self> {
        planned.write(context)
    }

    fn read(mut recorded: Self, _: &Context<'_>) -> Result<Option<Self>> {
        host::log(Level::Warn, &format!("reading {}", recorded.secrets()));
        if let Some(note) = recorded.note.known().and(read_file("by-hand")) {
            recorded.note = note.into();
        }
        Ok(Some(recorded))
    }

    fn update(_: Self, planned: Self, context: &Context<'_>) -> Result<Self> {
        planned.write(context)
    }

    fn delete(recorded: Self, context: &Context<'_>) -> Result<()> {
        context.warn(Diagnostic::warning("Deleted", recorded.secrets()));
        Ok(())
    }

    /// The id is the `input`.
    fn import(id: &str, _: &Context<'_>) -> Result<Self> {
        Ok(Self {
            input: id.to_owned().into(),
            fetched: Attr::Null,
            unstored: Attr::Null,
            lease: Attr::Null,
            manifest: Attr::Null,
            note: Attr::Null,
            echo: format!("got-{id}").into(),
        })
    }
}

/// The file `entry`, without a mark.
#[derive(DataSource)]
#[pravo(name = "leaky_entry")]
struct Entry {
    #[pravo(computed)]
    text: Attr<String>,
}

impl DataSource for Entry {
    type Configuration = Account;

    fn read(_: Self, _: &Context<'_>) -> Result<Self> {
        Ok(Self {
            text: read_file("entry").into(),
        })
    }
}

/// The file `lease`.
#[derive(Ephemeral)]
#[pravo(name = "leaky_lease")]
struct Lease {
    #[pravo(computed)]
    text: Attr<String>,
}

impl Ephemeral for Lease {
    type Configuration = Account;

    fn open(_: Self, _: &Context<'_>) -> Result<Opened<Self>> {
        Ok(Opened {
            value: Self {
                text: read_file("lease").into(),
            },
            private: Vec::new(),
            renew_after: None,
        })
    }
}

/// Fails with its argument.
#[function]
pub fn reject(text: String) -> std::result::Result<String, FunctionError> {
    host::log(Level::Warn, &format!("rejecting {text}"));
    Err(FunctionError::argument(0, format!("rejected {text}")))
}

fn configure(account: Account) -> Result<Account> {
    host::log(Level::Warn, &format!("logging in with {}", account.token));
    Ok(account)
}

/// The provider.
pub fn provider() -> Provider<Account> {
    Provider::configured(env!("CARGO_PKG_VERSION"), configure)
        .resource::<Thing>()
        .data_source::<Entry>()
        .ephemeral::<Lease>()
        .function(reject::definition())
}

pravo_sdk::export_provider! {
    name: "test/leaky",
    needs: r#"{"net": ["*.leaky.invalid"], "fs": [{"path": ".", "access": "read"}]}"#,
    provider: provider,
}
