//! A provider for tests that uses every hook of the SDK. Each step adds its name to the private
//! data.

mod card;
mod key;
mod user;

use std::collections::BTreeSet;
use std::time::Duration;

use pravo_sdk::{
    Attr, Configuration, Diagnostic, DiagnosticExt, List, Listed, Plan, Provider, Resource, Result,
    host,
};

/// The provider's configuration.
#[derive(Configuration)]
pub struct Account {
    #[pravo(required)]
    quota: i64,
    #[pravo(optional)]
    locked: bool,
}

type Context<'a> = pravo_sdk::Context<'a, Account>;

#[derive(Resource, Default)]
#[pravo(name = "hooks_disk", plans_delete, plan_reads(size), timeout = "4s")]
struct Disk {
    #[pravo(required)]
    size: i64,
    #[pravo(optional, replace)]
    zone: String,
    #[pravo(optional)]
    tags: BTreeSet<String>,
    #[pravo(optional)]
    hangs: bool,
    #[pravo(computed)]
    left: Attr<i64>,
    #[pravo(computed)]
    steps: Attr<String>,
}

fn note(context: &Context<'_>, step: &str) -> String {
    let steps = format!("{}/{step}", String::from_utf8_lossy(&context.private()));
    context.set_private(steps.as_str());
    steps
}

impl Resource for Disk {
    type Configuration = Account;

    fn validate_with(config: &Self, context: &Context<'_>) -> Result<()> {
        match context.configuration.quota {
            quota if config.size > quota => Err(Diagnostic::error(
                "Too large",
                format!("The quota is {quota}."),
            )
            .at_attribute("size")
            .into()),
            _ => Ok(()),
        }
    }

    fn plan_with(plan: &mut Plan<Self>, context: &Context<'_>) -> Result<()> {
        note(context, "plan");
        plan.planned.left = (context.configuration.quota - plan.config.size).into();
        Ok(())
    }

    fn plan_delete(_: &Self, context: &Context<'_>) -> Result<()> {
        if context.configuration.locked {
            return Err(Diagnostic::error("The account is locked", "No disk is deleted.").into());
        }
        context.warn(Diagnostic::warning(
            "The data will be lost",
            note(context, "plan_delete"),
        ));
        Ok(())
    }

    fn create(planned: Self, context: &Context<'_>) -> Result<Self> {
        if planned.hangs {
            host::sleep(Duration::from_secs(3600))?;
        }
        Ok(Self {
            steps: note(context, "create").into(),
            ..planned
        })
    }

    fn read(recorded: Self, context: &Context<'_>) -> Result<Option<Self>> {
        note(context, "read");
        Ok(Some(recorded))
    }

    fn update(_: Self, planned: Self, context: &Context<'_>) -> Result<Self> {
        Ok(Self {
            steps: note(context, "update").into(),
            ..planned
        })
    }

    fn delete(_: Self, context: &Context<'_>) -> Result<()> {
        context.warn(Diagnostic::warning("Deleted", note(context, "delete")));
        Ok(())
    }
}

/// A mistake, because disks have no identity.
impl List for Disk {
    type Filter = ();

    fn list((): (), _: usize, _: &Context<'_>) -> Result<Vec<Listed<Self>>> {
        Ok(vec![Listed::new("d1", "disk", Self::default())])
    }
}

/// The provider.
pub fn provider() -> Provider<Account> {
    Provider::configured(env!("CARGO_PKG_VERSION"), Ok)
        .resource::<card::Card>()
        .resource::<key::Key>()
        .resource::<key::Job>()
        .list::<user::User>()
        .data_source_of::<user::User>()
        .list::<Disk>()
}

pravo_sdk::export_provider! {
    name: "test/hooks",
    needs: "{}",
    provider: provider,
}
