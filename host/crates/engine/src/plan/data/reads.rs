//! Why a plan has read objects that no edit reaches.

use serde::{Deserialize, Serialize};

/// The names of the variants are in saved plans and in JSON output.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Cause {
    /// A setting of the provider has changed, or its version.
    Settings,
    /// The login has changed, and nothing confirms the account.
    Login,
    /// A run of Terraform has changed it, or may have affected it.
    Terraform,
    /// Nothing else shows that the provider points to where the objects are.
    Sample,
    /// That object was not found.
    MissingSample,
    /// The attributes in the records suggest that the provider is in the wrong account.
    OtherAccount,
    /// It has no location yet, and a change through another provider instance may affect it.
    Related,
    /// Terraform has stored it with another version of its schema.
    Schema,
    /// Its record was imported into a state that is not synced.
    Unread,
    /// Its record was restored, or an earlier apply may have affected the object.
    Unverified,
    /// Its fingerprint differs, and releases up to 0.5 have stored nothing that tells why.
    EarlierRelease,
    /// The plan is about to be applied, and pravo has so far relied on Terraform's record.
    FirstRead,
    /// The read of another object has revealed a change that Terraform's record did not show.
    HiddenChange,
    /// Its record has a default tag that the provider no longer has.
    DefaultTags,
    /// A change uses its values. That counts as part of the edit, so no plan lists this cause.
    Input,
}

/// The objects that were read for one reason.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ExtraReads {
    pub(crate) count: u64,
    pub(crate) reason: Cause,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) settings: Vec<String>,
}

impl std::fmt::Display for ExtraReads {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let reason = match self.reason {
            Cause::Settings => &format!("{} changed", self.settings.join(" and ")),
            Cause::Login => "the login changed and the account is not confirmed",
            Cause::Terraform => "Terraform has changed the state",
            Cause::Sample => "nothing else confirms the account",
            Cause::MissingSample => "an object is gone and nothing confirms the account",
            Cause::OtherAccount => "the state names another account than your login",
            Cause::Related => "a related object changes",
            Cause::Schema => "the provider's schema changed",
            Cause::Unread => "no apply has recorded a read yet",
            Cause::Unverified => "a restore or an earlier apply left records unchecked",
            Cause::FirstRead if self.count == 1 => "pravo has never read it before",
            Cause::FirstRead => "pravo has never read them before",
            Cause::HiddenChange => "Terraform's state was outdated for another object",
            Cause::DefaultTags => "the state has other default tags than the provider",
            Cause::Input => "a change uses the values",
            Cause::EarlierRelease => {
                "the login, settings or code changed since an older pravo applied"
            }
        };
        write!(f, "{} read because {reason}", self.count)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn format_1_is_read_and_written() {
        let fixture = include_str!("../../../../../../tests/fixtures/extra-reads-1.json");
        let reads: Vec<ExtraReads> = serde_json::from_str(fixture).unwrap();
        assert_eq!(reads[0].to_string(), "30 read because default_tags changed");
        assert_eq!(serde_json::to_string(&reads).unwrap(), fixture);
    }

    #[test]
    fn the_reasons_about_outdated_records_are_read_and_written() {
        let fixture = include_str!("../../../../../../tests/fixtures/extra-reads-1-outdated.json");
        let reads: Vec<ExtraReads> = serde_json::from_str(fixture).unwrap();
        assert_eq!(reads[0].reason, Cause::HiddenChange);
        assert_eq!(serde_json::to_string(&reads).unwrap(), fixture);
    }
}
