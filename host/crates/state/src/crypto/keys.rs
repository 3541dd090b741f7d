//! The user's keys, and files that are encrypted with them.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, OnceLock};

use pravo_diag::{Subcommand, message};
use pravo_files::Environment;
use pravo_model::settings::KeySource;
use pravo_model::state::{StateError, StateErrorKind};
use pravo_net::command::SecretCommand;
use zeroize::Zeroizing;

use super::{Keyring, Seal, Seals};
use crate::codec::{Decoder, Encoder};
use crate::encode::json_bytes;
use crate::error::{no_keys, state_error};
use crate::system::{MAX_SECRET, locked};

/// The first bytes of an encrypted file. The keyring and the contents follow.
const MAGIC: &str = "pravo encrypted 1\n";
const MIN_SECRET: usize = 16;

type Secret = Zeroizing<Vec<u8>>;

/// The passphrases of the methods with which OpenTofu encrypts a state or a plan.
#[derive(Clone, Default)]
pub struct Passphrases {
    /// The passphrase for new data. `None` if that is to be stored in plain text.
    pub current: Option<String>,
    /// They only decrypt.
    pub fallbacks: Vec<String>,
}

/// The keys that are configured in the settings. Each one is fetched on first use and cached. A key
/// command is run again before new data is encrypted with its output.
pub struct Keys {
    root: PathBuf,
    environment: Environment,
    sources: Vec<(KeySource, OnceLock<Result<Secret, String>>)>,
    /// How many of the sources, from the first, encrypt new data. The others only decrypt.
    encrypting: usize,
    /// Whether the secrets are [`Passphrases`], whose sources have no meaning.
    follows_opentofu: bool,
    /// The secrets that have been stretched for a keyring, with the index of their source.
    stretched: Mutex<Vec<(Keyring, usize, Seal)>>,
}

impl Keys {
    pub(crate) fn new(sources: &[KeySource], root: &Path, environment: &Environment) -> Self {
        let encrypting = sources.len();
        let sources = sources
            .iter()
            .map(|source| (source.clone(), OnceLock::new()))
            .collect();
        Self {
            root: root.to_owned(),
            environment: environment.clone(),
            sources,
            encrypting,
            follows_opentofu: false,
            stretched: Mutex::default(),
        }
    }

    /// The keys that follow OpenTofu's `encryption` block.
    pub fn of_opentofu(passphrases: &Passphrases) -> Self {
        let known = |passphrase: &String| {
            let secret = Zeroizing::new(passphrase.clone().into_bytes());
            (
                KeySource::Passphrase(String::new()),
                OnceLock::from(Ok(secret)),
            )
        };
        let all = passphrases.current.iter().chain(&passphrases.fallbacks);
        Self {
            root: PathBuf::new(),
            environment: Environment::default(),
            sources: all.map(known).collect(),
            encrypting: usize::from(passphrases.current.is_some()),
            follows_opentofu: true,
            stretched: Mutex::default(),
        }
    }

    /// Returns `true` if no key encrypts new data, which means no encryption.
    pub fn is_empty(&self) -> bool {
        self.encrypting == 0
    }

    pub(crate) fn follows_opentofu(&self) -> bool {
        self.follows_opentofu
    }

    /// Whether one of the keys for new data opens `keyring`.
    pub(crate) fn is_current(&self, keyring: &Keyring) -> Result<bool, StateError> {
        for (index, (_, secret)) in self.secrets().take(self.encrypting).enumerate() {
            if let Ok(secret) = secret
                && keyring
                    .open(&self.stretch(keyring, index, secret)?)?
                    .is_some()
            {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Each source with its secret, or with the reason why it is unavailable.
    fn secrets(&self) -> impl Iterator<Item = (&KeySource, Result<&[u8], &str>)> {
        self.sources
            .iter()
            .map(|(source, secret)| (source, self.secret(source, secret)))
    }

    /// Returns the secret of a source, which is fetched into the cell `secret` on first use.
    fn secret<'s>(
        &self,
        source: &KeySource,
        secret: &'s OnceLock<Result<Secret, String>>,
    ) -> Result<&'s [u8], &'s str> {
        let secret = secret.get_or_init(|| {
            fetch(source, &self.root, &self.environment)
                .map_err(|error| format!("{} cannot be used: {error}", describe(source)))
        });
        secret
            .as_ref()
            .map(|secret| secret.as_slice())
            .map_err(String::as_str)
    }

    /// Derives the key for `keyring` from the secret of the source at `index`. That is slow, so the
    /// result is cached.
    fn stretch(&self, keyring: &Keyring, index: usize, secret: &[u8]) -> Result<Seal, StateError> {
        let mut stretched = locked(&self.stretched);
        if let Some((.., seal)) = stretched
            .iter()
            .find(|(known, at, _)| known == keyring && *at == index)
        {
            return Ok(seal.clone());
        }
        keyring
            .stretch(secret)
            .inspect(|seal| stretched.push((keyring.clone(), index, seal.clone())))
    }

    /// Whether a key other than these can open a keyring. Unavailable keys are assumed to be in the
    /// keyring, and no command is run to find out.
    pub(crate) fn is_opened_by_others(&self, keyring: &Keyring) -> Result<bool, StateError> {
        if keyring.slots() < 2 {
            return Ok(false);
        }
        let mut available = Vec::new();
        for (index, (source, secret)) in self.sources.iter().enumerate() {
            let needs_command = secret.get().is_none() && matches!(source, KeySource::Command(_));
            if !needs_command && let Ok(secret) = self.secret(source, secret) {
                available.push(self.stretch(keyring, index, secret)?);
            }
        }

        let unavailable = self.sources.len() - available.len();
        Ok(keyring.slots_beyond(&available) > unavailable)
    }

    /// Creates a keyring that each of the keys opens. Returns `None` if the seals contain no key.
    pub(crate) fn keyring(&self, seals: &Seals) -> Result<Option<Keyring>, StateError> {
        if seals.all().all(|seal| matches!(seal, Seal::Checksum)) {
            return Ok(None);
        }
        Keyring::new(seals, &self.all()?).map(Some)
    }

    /// Returns the secrets of all keys. Fails if any is unavailable, or comes from a command whose
    /// output changes.
    pub(crate) fn all(&self) -> Result<Vec<&[u8]>, StateError> {
        let help = "To encrypt a state, every key in its encryption.keys must be available. After \
                    that, one is enough.";
        let mut secrets = Vec::new();
        for (source, secret) in self.secrets().take(self.encrypting) {
            let secret =
                secret.map_err(|why| state_error(StateErrorKind::System, why.to_owned(), help))?;
            secrets.push(self.check_repeatable(source, secret)?);
        }
        Ok(secrets)
    }

    /// Runs a key's command again to check that its output is stable. Data that was encrypted with
    /// a one-time output would be lost.
    fn check_repeatable<'s>(
        &self,
        source: &KeySource,
        secret: &'s [u8],
    ) -> Result<&'s [u8], StateError> {
        if !matches!(source, KeySource::Command(_))
            || fetch(source, &self.root, &self.environment).is_ok_and(|again| *again == secret)
        {
            return Ok(secret);
        }
        let message = format!(
            "{} cannot be used as a key: it was different on a second run",
            describe(source)
        );
        Err(state_error(
            StateErrorKind::System,
            message,
            "Make the command print only the key on stdout.",
        ))
    }

    /// Opens a keyring with the first key that works. `what` names its owner in messages.
    pub(crate) fn unlock(&self, keyring: &Keyring, what: &str) -> Result<Seals, StateError> {
        if self.sources.is_empty() {
            return Err(no_keys(what));
        }

        let mut reasons = Vec::new();
        for (index, (source, secret)) in self.secrets().enumerate() {
            let secret = match secret {
                Ok(secret) => secret,
                Err(why) => {
                    reasons.push(why.to_owned());
                    continue;
                }
            };
            match keyring.open(&self.stretch(keyring, index, secret)?)? {
                Some(seals) => return Ok(seals),
                None => reasons.push(format!("{} is the wrong key", describe(source))),
            }
        }

        if self.follows_opentofu {
            return Err(state_error(
                StateErrorKind::System,
                format!("{what} cannot be decrypted with a passphrase of the `encryption` block"),
                "Check the passphrase. If it has changed, add the earlier one as a `fallback`.",
            ));
        }
        let help = message!(
            "Provide a key that it was encrypted with. To add a new key, run {} with both the \
             old and the new key.",
            Subcommand::StateRekey
        );
        Err(state_error(
            StateErrorKind::System,
            format!("{what} cannot be decrypted: {}", reasons.join("; ")),
            help,
        ))
    }

    /// Whether the bytes start like an encrypted file.
    pub fn is_encrypted(bytes: &[u8]) -> bool {
        bytes.starts_with(MAGIC.as_bytes())
    }

    /// Encrypts a file for all available keys. If no keys are configured, the file is returned
    /// unchanged.
    ///
    /// # Errors
    /// Fails if none of the keys is available.
    pub fn encrypt(&self, plain: Vec<u8>) -> Result<Vec<u8>, StateError> {
        let secrets: Vec<&[u8]> = self
            .secrets()
            .take(self.encrypting)
            .filter_map(|(source, secret)| Some(self.check_repeatable(source, secret.ok()?)))
            .collect::<Result<_, _>>()?;
        if secrets.is_empty() {
            // `all` succeeds if no keys are configured, and otherwise says why they are
            // unavailable.
            return self.all().map(|_| plain);
        }

        let seals = Seals::from(Seal::new_key()?);
        let mut encoder = Encoder::default();
        encoder.raw(MAGIC.as_bytes());
        encoder.bytes(&json_bytes(&Keyring::new(&seals, &secrets)?));
        encoder.raw(&seals.current.seal(MAGIC, &plain)?);
        Ok(encoder.finish())
    }

    /// Decrypts a file, which messages refer to as `what`. An unencrypted file is returned
    /// unchanged.
    ///
    /// # Errors
    /// Fails if none of the keys can decrypt the file, or the file is damaged.
    pub fn decrypt(&self, bytes: Vec<u8>, what: &str) -> Result<Vec<u8>, StateError> {
        let Some(mut decoder) = bytes.strip_prefix(MAGIC.as_bytes()).map(Decoder::new) else {
            return Ok(bytes);
        };
        let damaged = || {
            state_error(
                StateErrorKind::Damaged,
                format!("{what} is damaged: it was modified or truncated"),
                "",
            )
        };

        let keyring = decoder
            .bytes()
            .ok()
            .and_then(|json| serde_json::from_slice(json).ok())
            .ok_or_else(damaged)?;
        self.unlock(&keyring, what)?
            .open(MAGIC, decoder.rest())
            .ok_or_else(damaged)
    }
}

fn describe(source: &KeySource) -> String {
    match source {
        KeySource::Passphrase(name) => format!("the passphrase in ${name}"),
        KeySource::File(path) => format!("the file {path}"),
        KeySource::Command(words) => format!(
            "the output of {}",
            words.first().map_or("the command", String::as_str)
        ),
    }
}

/// Reads a secret from its variable, file or command.
fn fetch(source: &KeySource, root: &Path, environment: &Environment) -> io::Result<Secret> {
    let bytes = match source {
        KeySource::Passphrase(name) => Zeroizing::new(
            environment
                .text(name)
                .ok_or_else(|| io::Error::other("the environment variable is not set"))?
                .into(),
        ),
        KeySource::File(path) => {
            Zeroizing::new(pravo_files::read_bytes(&root.join(path), MAX_SECRET)?)
        }
        KeySource::Command(words) => {
            let (program, arguments) = words
                .split_first()
                .ok_or_else(|| io::Error::other("the command is empty"))?;
            // There is no time limit, because the command may be waiting for a passphrase or a
            // hardware token.
            SecretCommand::new(program, environment)
                .args(arguments)
                .current_dir(root)
                .blocking_output(MAX_SECRET)?
        }
    };

    // A text key is the same key in any encoding and with any line endings. Binary keys are used
    // unchanged.
    let text = key_text(&bytes).map(Zeroizing::new);
    let secret = text.map_or(bytes, |text| {
        Zeroizing::new(
            text.trim_end_matches(['\r', '\n'])
                .replace("\r\n", "\n")
                .into_bytes(),
        )
    });

    if secret.len() < MIN_SECRET {
        return Err(io::Error::other(format!(
            "a key must have at least {MIN_SECRET} bytes, but this one has {}",
            secret.len()
        )));
    }
    Ok(secret)
}

/// The text of a key, or `None` if the key is binary.
///
/// States are encrypted with the result, so these rules are a stored format and must not change.
/// Unlike `pravo_files::decode_text`, they infer UTF-16 and UTF-32 from leading zero bytes.
fn key_text(bytes: &[u8]) -> Option<String> {
    let utf16 = |unit: fn([u8; 2]) -> u16| -> Option<String> {
        let (units, []) = bytes.as_chunks() else {
            return None;
        };
        char::decode_utf16(units.iter().copied().map(unit))
            .map(Result::ok)
            .collect()
    };
    let utf32 = |unit: fn([u8; 4]) -> u32| -> Option<String> {
        let (units, []) = bytes.as_chunks() else {
            return None;
        };
        units
            .iter()
            .copied()
            .map(unit)
            .map(char::from_u32)
            .collect()
    };
    let mut text = match bytes {
        [0xff, 0xfe, 0, 0, ..] | [1..0x80, 0, 0, 0, ..] => utf32(u32::from_le_bytes),
        [0, 0, 0xfe, 0xff, ..] | [0, 0, 0, 1..0x80, ..] => utf32(u32::from_be_bytes),
        [0xff, 0xfe, ..] | [1..0x80, 0, 1..0x80, 0, ..] => utf16(u16::from_le_bytes),
        [0xfe, 0xff, ..] | [0, 1..0x80, 0, 1..0x80, ..] => utf16(u16::from_be_bytes),
        _ => str::from_utf8(bytes).ok().map(str::to_owned),
    }?;
    if text.starts_with('\u{feff}') {
        text.remove(0);
    }
    Some(text)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_text_key_is_the_same_in_every_encoding() {
        let key = "a key with ü and 😀";
        for text in [key.to_owned(), format!("\u{feff}{key}")] {
            let utf32 = || text.chars().map(u32::from);
            let encodings: [Vec<u8>; 5] = [
                text.bytes().collect(),
                text.encode_utf16().flat_map(u16::to_le_bytes).collect(),
                text.encode_utf16().flat_map(u16::to_be_bytes).collect(),
                utf32().flat_map(u32::to_le_bytes).collect(),
                utf32().flat_map(u32::to_be_bytes).collect(),
            ];
            for bytes in encodings {
                assert_eq!(key_text(&bytes).as_deref(), Some(key));
            }
        }
        assert_eq!(key_text(b"\xff\xfea\0b"), None);
    }

    #[test]
    fn nothing_is_encrypted_with_a_key_that_changes_from_run_to_run() {
        let environment = Environment::from_iter([("PATH", "/usr/bin:/bin")]);
        let keys = |script: &str| {
            Keys::new(
                &[KeySource::Command(
                    ["sh", "-c", script].map(str::to_owned).into(),
                )],
                Path::new("."),
                &environment,
            )
        };
        let seals = Seals::from(Seal::new_key().unwrap());
        assert!(
            keys("echo plum-lantern-orbit-saddle")
                .keyring(&seals)
                .is_ok()
        );
        let changing = keys("echo request $$; echo plum-lantern-orbit-saddle");
        for error in [
            changing.keyring(&seals).err(),
            changing.encrypt(Vec::new()).err(),
        ] {
            assert_eq!(
                error.unwrap().message,
                "the output of sh cannot be used as a key: it was different on a second run"
            );
        }
    }
}
