//! Histories of a team that has used Terraform, and now applies with both tools and several logins.

use super::Generator;
use super::operations::EDITS;
use crate::cloud::{ACCOUNTS, REGIONS};
use crate::history::{Conditions, History, Options, Step};
use crate::project::edits::Edit;
use crate::project::{Aim, Home, Instance, Login};
use crate::provider::schema::Profile;

pub fn history(seed: u64) -> History {
    let mut generator = Generator::new(Profile::Terraform, seed);
    let (edits, parallelism) = (generator.skew(EDITS), generator.pick([1, 10]));
    generator.tells_account = generator.chance(75);
    for _ in 0..generator.pick([1, 1, 2]) {
        generator.edit(Generator::add_instance_with_profile);
    }
    for _ in 0..generator.rng.u32(5..=9) {
        generator.edit(Generator::add_of_any_type);
    }
    generator
        .steps
        .extend([Step::Converge, Step::StartSyncing, Step::ComparePlans]);
    for _ in 0..generator.rng.u32(3..=5) {
        if generator.tells_account && generator.chance(40) {
            generator.edit(Generator::change_login);
        }
        generator.make_edits(&edits, 2);
        let options = Options {
            destroy: false,
            ..generator.options()
        };
        let apply = if generator.chance(60) {
            Step::ApplyWithTerraform(options)
        } else {
            Step::Apply(options, Conditions::default())
        };
        generator
            .steps
            .extend([Step::ComparePlans, apply, Step::ComparePlans]);
    }
    generator.finish(parallelism)
}

impl Generator {
    fn add_instance_with_profile(&mut self) -> Option<Edit> {
        let instance = Instance {
            home: Home::Region(REGIONS[0], ACCOUNTS[0]),
            login: Login::Profile,
            aim: Aim::Home,
            present: true,
        };
        Some(Edit::AddInstance(self.fresh_id(), instance))
    }

    fn change_login(&mut self) -> Option<Edit> {
        Some(Edit::Point(
            self.instance()?,
            self.pick([Aim::Home, Aim::HomeByAnotherProfile]),
        ))
    }
}
