//! AWS's shared files as Terraform's providers see them.
//!
//! The results are stored in locations and fingerprints, so they must not change between releases.
//! Malformed lines are skipped, because it is the provider's job to report them.

use std::collections::BTreeMap;

use super::syntax::Line;

/// The settings of a section. A key that is indented under an empty one, such as `s3 =`, is called
/// `s3.endpoint_url`.
pub type Settings = BTreeMap<String, String>;

/// The settings of a profile, given the contents of the config files and of the credentials files.
/// Later sections take precedence.
pub fn profile(config: &str, credentials: &str, name: &str) -> Settings {
    // In the config file, only the default profile may omit the word `profile`.
    let mut profile = if name == "default" {
        section(config, name)
    } else {
        Settings::new()
    };
    profile.extend(section(config, &format!("profile {name}")));
    profile.extend(section(credentials, name));
    profile
}

/// The settings of all sections with this title. Each value is cut to its first word, which suits
/// regions, URLs and ARNs.
pub fn section(file: &str, title: &str) -> Settings {
    let mut found = Settings::new();
    let mut is_inside = false;
    let mut parent = None;
    for line in Line::all(file.lines()) {
        if let Some(header) = line.header() {
            is_inside = header
                .split_whitespace()
                .map(|word| word.trim_matches('"'))
                .eq(title.split_whitespace());
            parent = None;
        } else if is_inside && let Some((key, value)) = setting(line) {
            let value = value
                .split_whitespace()
                .next()
                .filter(|word| !word.starts_with(['#', ';']))
                .unwrap_or_default()
                .trim_matches(['"', '\'']);
            parent = parent.filter(|(_, outer)| line.indentation > *outer);
            if value.is_empty() {
                parent = parent.or(Some((key, line.indentation)));
            } else {
                let full_key = match parent {
                    Some((outer, _)) => format!("{outer}.{key}"),
                    None => key.to_owned(),
                };
                found.insert(full_key.to_lowercase(), value.to_owned());
            }
        }
    }
    found
}

/// The keys and values in the first section of a profile in the config file, as they are written.
/// Fingerprints use this form.
pub fn verbatim_profile<'a>(
    config: &'a str,
    name: &str,
) -> impl Iterator<Item = (&'a str, &'a str)> {
    let is_start = move |line: &Line<'_>| {
        line.header()
            .is_some_and(|header| header.trim().trim_start_matches("profile ").trim() == name)
    };
    Line::all(config.lines())
        .skip_while(move |line| !is_start(line))
        .skip(1)
        .take_while(|line| line.header().is_none())
        .filter_map(setting)
}

fn setting(line: Line<'_>) -> Option<(&str, &str)> {
    line.setting()
        .map(|(key, value)| (key.trim_matches('"'), value.trim()))
}

#[cfg(test)]
mod tests {
    use super::*;

    const CONFIG: &str = "junk\n[profile work]\r\nRegion = 'a' # near\n; old = 1\ns3 =\n  endpoint_url = http://s3\noutput = json\n[work]\nrole_arn = r";

    #[test]
    fn a_profile_merges_both_files_and_skips_malformed_lines() {
        let found = profile(CONFIG, "[work]\noutput = text\njunk", "work");
        let found: Vec<_> = found
            .iter()
            .map(|(key, value)| format!("{key}={value}"))
            .collect();
        assert_eq!(
            found,
            ["output=text", "region=a", "s3.endpoint_url=http://s3"]
        );
    }

    #[test]
    fn a_verbatim_profile_keeps_its_spelling() {
        let found: Vec<_> = verbatim_profile(CONFIG, "work").collect();
        assert_eq!(
            found,
            [
                ("Region", "'a' # near"),
                ("s3", ""),
                ("endpoint_url", "http://s3"),
                ("output", "json")
            ]
        );
    }
}
