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
        let accounts = accounts_to_compare(recorded, current);
        if let Some([then, now]) = accounts {
            found
                .places
                .extend(difference(ACCOUNT, Some(then), Some(now)));
        }
        found.places.extend(authority_difference(recorded, current));

        let names: BTreeSet<_> = recorded.login.keys().chain(current.login.keys()).collect();
        for name in names.into_iter().filter(|name| *name != AUTHORITY) {
            let line = difference(name, recorded.login.get(name), current.login.get(name));
            if name != ACCOUNT && !names_credentials(name) {
                found.places.extend(line);
            } else if accounts.is_none() {
                found.credentials.extend(line);
            }
        }
        found
    }
}

/// The accounts of both locations, if each has one from its settings or from the service.
fn accounts_to_compare<'a>(
    recorded: &'a Location,
    current: &'a Location,
) -> Option<[&'a String; 2]> {
    let account =
        |location: &'a Location| location.login.get(ACCOUNT).or(location.account.as_ref());
    Some([account(recorded)?, account(current)?])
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
