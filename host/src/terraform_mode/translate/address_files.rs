//! OpenTofu's `-target-file` and `-exclude-file`, whose files have one address on each line.

use std::path::Path;

use pravo_diag::reason;

use super::Translator;
use crate::exit::Failure;
use crate::terraform_mode::refusal;

/// The size of a file with addresses.
const MAX_BYTES: u64 = 16 << 20;

impl Translator<'_> {
    /// Replaces each `-target-file` with a `-target` for each of its addresses, and likewise each
    /// `-exclude-file`.
    pub(super) fn expand_address_files(&mut self) -> Result<(), Failure> {
        for option in ["target", "exclude"] {
            for file in self.options.paths(&format!("{option}-file"))? {
                let text = self.read_address_file(&file)?;
                let mut addresses = text.lines().filter_map(address_in).peekable();

                // A script that has failed to write the file would otherwise apply everything.
                if option == "target" && addresses.peek().is_none() {
                    return Err(refusal(
                        format!("{} has no address to target", file.display()),
                        "to plan all resources, leave out -target-file",
                    ));
                }
                for address in addresses {
                    self.options.add(option, address);
                }
            }
        }
        Ok(())
    }

    fn read_address_file(&self, file: &Path) -> Result<String, Failure> {
        let directory = self.global.chdir.as_deref().unwrap_or(Path::new(""));
        pravo_files::read_text(&directory.join(file), MAX_BYTES).map_err(|error| {
            refusal(
                format!("cannot read {}: {}", file.display(), reason(&error)),
                "",
            )
        })
    }
}

/// The address on a line, without the white space and the comment around it.
fn address_in(line: &str) -> Option<&str> {
    // A key in quotes may contain the sign that starts a comment.
    let mut is_quoted = false;
    let mut is_escaped = false;
    let comment = line.find(|letter| {
        is_quoted ^= letter == '"' && !is_escaped;
        is_escaped = letter == '\\' && !is_escaped;
        letter == '#' && !is_quoted
    });

    let address = line[..comment.unwrap_or(line.len())].trim();
    (!address.is_empty()).then_some(address)
}
