//! Compares the logins of two locations whose accounts the service has not both named.

use std::collections::BTreeSet;

use pravo_model::Location;

use super::{AUTHORITY, authority_difference, difference};

/// The account that a login's own settings name, as the ID of a role does.
const ACCOUNT: &str = "account";

/// How two logins differ, with one line for each setting.
#[derive(Default)]
pub(super) struct LoginDifferences {
    /// The settings that say where the objects are, such as an account or the path of a socket.
    pub(super) places: Vec<String>,
    /// The settings that only choose credentials, which may lead to the same account.
    pub(super) credentials: Vec<String>,
}

impl LoginDifferences {
    pub(super) fn between(recorded: &Location, current: &Location) -> Self {
        let mut found = Self::default();
        let recorded_account = account_of(recorded);
        let current_account = account_of(current);
        let has_both_accounts = recorded_account.is_some() && current_account.is_some();
        if has_both_accounts {
            let line = difference(ACCOUNT, recorded_account, current_account);
            found.places.extend(line);
        }
        found.places.extend(authority_difference(recorded, current));

        let names: BTreeSet<_> = recorded.login.keys().chain(current.login.keys()).collect();
        for name in names.into_iter().filter(|name| *name != AUTHORITY) {
            let line = difference(name, recorded.login.get(name), current.login.get(name));
            if name != ACCOUNT && !names_credentials(name) {
                found.places.extend(line);
            } else if !has_both_accounts {
                found.credentials.extend(line);
            }
        }
        found
    }
}

/// The account of a location, from the settings of its login or else from the service.
fn account_of(location: &Location) -> Option<&String> {
    location.login.get(ACCOUNT).or(location.account.as_ref())
}

/// Whether a setting of a login holds the name that a user has given to a set of credentials. A
/// context is no such setting, because it also selects the server.
fn names_credentials(setting: &str) -> bool {
    let mut words = setting.trim_end_matches("_name").rsplit('_');
    let subject = words.find(|word| !matches!(*word, "id" | "slug"));
    matches!(subject, Some("profile" | "cloud"))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A location from `setting=value` pairs. The setting `answer` is what the service has named.
    fn location(settings: &str) -> Location {
        let mut location = Location::default();
        for (name, value) in settings.split(' ').filter_map(|pair| pair.split_once('=')) {
            if name == "answer" {
                location.account = Some(value.to_owned());
            } else {
                location.login.insert(name.to_owned(), value.to_owned());
            }
        }
        location
    }

    #[test]
    fn only_a_choice_of_credentials_leaves_the_place_open() {
        for (one, other, expected) in [
            ("profile=a", "profile=a", "same"),
            ("profile=a", "profile=b", "open"),
            ("profile=a", "", "open"),
            ("config_file_profile=a", "", "open"),
            ("cloud_name=a", "cloud_name=b", "open"),
            ("account=1", "", "open"),
            ("account=1", "profile=a", "open"),
            ("account=1", "account=2", "elsewhere"),
            ("account=1", "answer=1 profile=a", "same"),
            ("account=1", "answer=2", "elsewhere"),
            ("socket=/a", "socket=/b", "elsewhere"),
            ("context=a", "context=b", "elsewhere"),
            ("profile=a host=/a", "profile=b host=/b", "elsewhere"),
        ] {
            for (then, now) in [(one, other), (other, one)] {
                let found = LoginDifferences::between(&location(then), &location(now));
                let verdict = match (found.places.is_empty(), found.credentials.is_empty()) {
                    (false, _) => "elsewhere",
                    (true, false) => "open",
                    (true, true) => "same",
                };
                assert_eq!(verdict, expected, "{then} -> {now}");
            }
        }
    }
}
