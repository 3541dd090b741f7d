//! `pravo provider …`

mod build;
mod component;
mod create;
mod docs;
mod inspect;
mod needs_advice;
mod publish;
mod scenarios;
mod serve;

use std::path::PathBuf;

use clap::builder::{PossibleValuesParser, TypedValueParser};
use clap::{Subcommand, ValueHint};
use pravo_authoring::Language;
use pravo_testing::scenario::ScenarioMode;

use crate::context::CommandContext;
use crate::exit::Outcome;
use crate::render::schema::Markup;

/// `pravo provider …`
#[derive(Clone, Debug, Subcommand)]
pub(crate) enum Provider {
    /// Create a project that contains a working provider
    #[command(after_help = "Example:\n  pravo provider new example/greeting")]
    New {
        /// The provider's package, NAMESPACE/NAME; the project is created in the directory NAME
        #[arg(value_name = "PACKAGE", value_parser = |text: &str| pravo_registry::Package::from_short(text))]
        package: pravo_registry::Package,
        /// The language to write the provider in
        #[arg(long, default_value = "rust", ignore_case = true, value_parser = languages())]
        language: Language,
        /// Use the Rust SDK in this directory of pravo's source code, instead of copying the SDK
        /// into the project
        #[arg(long, value_name = "DIR", value_hint = ValueHint::DirPath)]
        sdk: Option<PathBuf>,
    },
    /// Replace a project's copy of the SDK with the one in this pravo
    #[command(after_help = "Example:\n  pravo provider update-sdk greeting")]
    UpdateSdk {
        /// The directory of the project
        #[arg(value_name = "DIR", default_value = ".", value_hint = ValueHint::DirPath)]
        source: PathBuf,
        /// Discard edits to the copy
        #[arg(long)]
        force: bool,
    },
    /// Build a provider's component (its .wasm file) and describe it
    #[command(after_help = "Example:\n  pravo provider build greeting")]
    Build {
        /// The directory of the project
        #[arg(value_name = "DIR", default_value = ".", value_hint = ValueHint::DirPath)]
        source: PathBuf,
    },
    /// Run a provider's tests, build its component, and run its scenarios against recorded HTTP
    #[command(
        after_help = "Examples:\n  pravo provider test greeting\n  pravo provider test greeting \
                      --from oci://ghcr.io/example/greeting:0.1.0"
    )]
    Test {
        /// The directory of the project
        #[arg(value_name = "DIR", default_value = ".", value_hint = ValueHint::DirPath)]
        source: PathBuf,
        /// Run the scenarios against the real service, and record them
        #[arg(long)]
        record: bool,
        /// Fail each recorded request in turn, and report objects that are lost, doubled or wrongly adopted
        #[arg(long, conflicts_with = "record")]
        faults: bool,
        /// Also test the upgrade from an earlier release: a component file or an oci:// address
        #[arg(long, value_name = "RELEASE", value_hint = ValueHint::FilePath)]
        from: Option<String>,
    },
    /// Publish a component to an OCI registry or a provider directory
    #[command(after_help = "Example:\n  pravo provider publish greeting --to \
                            oci://ghcr.io/example/greeting")]
    Publish {
        /// A component file, or the directory of a crate to build
        #[arg(value_name = "SOURCE", default_value = ".", value_hint = ValueHint::AnyPath)]
        source: PathBuf,
        /// A repository as oci://HOST/NAME, or a provider directory, which is created if necessary
        #[arg(long, value_name = "DESTINATION", value_hint = ValueHint::DirPath)]
        to: PathBuf,
    },
    /// Install a WebAssembly provider for a root that Terraform or OpenTofu runs
    Install(serve::Install),
    /// Run a WebAssembly provider as a plugin; Terraform and OpenTofu start this command themselves
    Serve(serve::Serve),
    /// Write the WIT files of the provider world, for building a component with any toolchain
    #[command(after_help = "Example:\n  pravo provider wit wit --world 0.2")]
    Wit {
        /// The directory to create
        #[arg(value_name = "DIR", value_hint = ValueHint::DirPath)]
        target: PathBuf,
        /// The version of the world, as a manifest names it; defaults to the newest
        #[arg(long, value_name = "VERSION")]
        world: Option<String>,
    },
    /// Add a manifest to a component that was built with another toolchain
    #[command(
        after_help = "Example:\n  pravo provider attach-manifest provider.wasm manifest.json"
    )]
    AttachManifest {
        /// The component, which is changed in place unless you pass --output
        #[arg(value_name = "COMPONENT", value_hint = ValueHint::FilePath)]
        component: PathBuf,
        /// A JSON file with the provider's world, name, version and needs
        #[arg(value_name = "MANIFEST", value_hint = ValueHint::FilePath)]
        manifest: PathBuf,
        /// Write the result to this file
        #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath)]
        output: Option<PathBuf>,
    },
    /// Show a provider's types, or the attributes of one type
    #[command(
        after_help = "Examples:\n  pravo provider docs hashicorp/aws\n  pravo provider docs \
                      aws_sqs_queue\n  pravo provider docs aws queue"
    )]
    Docs {
        /// A provider's name or package, a .wasm file, or an oci:// address; or only a type, which
        /// is looked up in the root's providers
        #[arg(value_name = "PACKAGE")]
        provider: String,
        /// A type, a function, TYPE.BLOCK for a nested block, or `provider` for the configuration;
        /// a part of a name lists the matches
        #[arg(value_name = "TYPE")]
        topic: Option<String>,
        /// Print Markdown; without a type, the reference for all of them
        #[arg(long)]
        markdown: bool,
    },
    /// Describe a provider, the permissions that it needs and the types that it offers
    #[command(after_help = "Examples:\n  pravo provider inspect \
                            pravo.dev/providers/hashicorp/random\n  pravo provider inspect \
                            ./provider.wasm --json")]
    Inspect {
        /// A .wasm file, an oci:// address, or a provider package
        #[arg(value_name = "PROVIDER")]
        provider: String,
        /// Print the result as JSON, including the whole schema
        #[arg(long)]
        json: bool,
        /// Print the generated CUE package
        #[arg(long, conflicts_with = "json")]
        cue: bool,
    },
}

fn languages() -> impl TypedValueParser<Value = Language> {
    PossibleValuesParser::new(Language::ALL.iter().map(|language| language.name()))
        .try_map(|name| name.parse::<Language>())
}

pub(super) async fn run(context: &CommandContext, command: &Provider) -> Outcome {
    match command {
        Provider::New {
            package,
            language,
            sdk,
        } => create::run(context, package, *language, sdk.as_deref()),
        Provider::UpdateSdk { source, force } => create::update_sdk(context, source, *force),
        Provider::Build { source } => build::run(context, source).await,
        Provider::Test {
            source,
            record,
            faults,
            from,
        } => {
            let mode = match (record, faults) {
                (true, _) => ScenarioMode::Record,
                (_, true) => ScenarioMode::Faults,
                _ => ScenarioMode::Replay,
            };
            build::test(context, source, from.as_deref(), mode).await
        }
        Provider::Publish { source, to } => publish::run(context, source, to).await,
        Provider::Install(arguments) => serve::install(context, arguments).await,
        Provider::Serve(arguments) => serve::serve(context, arguments).await,
        Provider::Wit { target, world } => component::wit(context, target, world.as_deref()),
        Provider::AttachManifest {
            component,
            manifest,
            output,
        } => component::attach_manifest(context, component, manifest, output.as_deref()).await,
        Provider::Docs {
            provider,
            topic,
            markdown,
        } => {
            let markup = if *markdown {
                Markup::Markdown
            } else {
                Markup::Plain
            };
            docs::run(context, provider, topic.as_deref(), markup).await
        }
        Provider::Inspect {
            provider,
            json,
            cue,
        } => inspect::run(context, provider, *json, *cue).await,
    }
}
