//! Finds the files and programs that AWS's shared files and kubeconfigs refer to, so that a
//! confined provider can be allowed to use them.
//!
//! This scans lines instead of parsing. It has to cover every profile and every user, in a file of
//! either format, even a malformed one.

/// The key and the value of a line of INI, YAML or indented JSON.
pub(crate) fn setting(line: &str) -> Option<(&str, &str)> {
    let (key, value) = line.split_once(['=', ':'])?;
    Some((key.trim().trim_matches('"'), value.trim()))
}

/// The paths of the tokens, keys and certificates that are kept in other files. Only paths that
/// start with `/` or `~` are returned.
pub fn credential_files(settings: &str) -> impl Iterator<Item = &str> {
    let keys = [
        "web_identity_token_file",
        "ca_bundle",
        "certificate-authority",
        "client-certificate",
        "client-key",
        "tokenFile",
    ];
    let values = settings
        .lines()
        .filter_map(setting)
        .filter(move |(key, _)| keys.contains(key));
    values
        .map(|(_, path)| path.trim_matches(['"', '\'', ',']))
        .filter(|path| path.starts_with(['/', '~']))
}

/// The words of the commands that are run to obtain credentials. They include the programs and the
/// scripts that are passed to them.
pub fn helper_words(settings: &str) -> impl Iterator<Item = &str> {
    let commands = settings
        .lines()
        .filter_map(setting)
        .filter(|(key, _)| matches!(*key, "credential_process" | "command"));
    commands.flat_map(|(_, command)| {
        let parts = command
            .split(['"', '\''])
            .zip([false, true].into_iter().cycle());
        parts
            .flat_map(|(part, is_quoted)| {
                part.split(move |c: char| !is_quoted && c.is_whitespace())
            })
            .filter(|word| !word.is_empty())
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    const SETTINGS: &str = "[default]\r\ncredential_process = \"~/my tools/fetch\" --json\r\nca_bundle=/etc/ca.pem\n\
        users: [\n    client-key: '~/key'\n    client-certificate: relative.pem\n    \"tokenFile\": \"/token\",\n      command: kubelogin\n";

    #[test]
    fn files_and_commands_are_found_in_every_format() {
        assert_eq!(
            Vec::from_iter(credential_files(SETTINGS)),
            ["/etc/ca.pem", "~/key", "/token"]
        );
        assert_eq!(
            Vec::from_iter(helper_words(SETTINGS)),
            ["~/my tools/fetch", "--json", "kubelogin"]
        );
    }
}
