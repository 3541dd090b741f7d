//! `local_file`, the resource.

use pravo_sdk::schema::ResourceFeatures;
use pravo_sdk::validators::exactly_one_of;
use pravo_sdk::{Attr, Context, Diagnostics, Plan, Resource, Result};

use crate::digests::Digests;
use crate::permission;
use crate::stored;

/// A file with the given contents.
#[derive(Resource)]
#[pravo(name = "local_file", repeatable)]
pub struct File {
    /// The path of the file. Missing parent directories are created.
    #[pravo(required, replace, identity, path)]
    filename: Attr<String>,
    /// The contents, as a string.
    #[pravo(optional, replace)]
    content: Attr<String>,
    /// The contents, in base64.
    #[pravo(optional, replace)]
    content_base64: Attr<String>,
    /// The path of a file to copy the contents from.
    #[pravo(optional, replace)]
    source: Attr<String>,
    /// The contents, treated as sensitive. Use `local_sensitive_file` instead.
    #[pravo(
        optional,
        replace,
        sensitive,
        deprecated = "Use the `local_sensitive_file` resource instead"
    )]
    sensitive_content: Attr<String>,
    /// The permissions of the new file, in octal, before the umask is applied.
    #[pravo(optional, default = "0777", replace, validate = permission::check)]
    file_permission: Attr<String>,
    /// The permissions of new parent directories, in octal, before the umask is applied.
    #[pravo(optional, default = "0777", replace, validate = permission::check)]
    directory_permission: Attr<String>,
    #[pravo(flatten)]
    digests: Digests,
}

impl Resource for File {
    type Configuration = ();

    fn features(features: &mut ResourceFeatures) {
        features.local_file = true;
    }

    fn validate(config: &Self, diagnostics: &mut Diagnostics) {
        let arguments = [
            ("content", &config.content),
            ("sensitive_content", &config.sensitive_content),
            ("content_base64", &config.content_base64),
            ("source", &config.source),
        ];
        exactly_one_of(&arguments, diagnostics);
    }

    fn plan(plan: &mut Plan<Self>) {
        if plan.prior.is_none() {
            stored::declare_input(&plan.config.source);
        }
    }

    fn create(mut planned: Self, _: &Context<'_, ()>) -> Result<Self> {
        let contents = stored::contents(
            &planned.sensitive_content,
            &planned.content_base64,
            &planned.source,
            &planned.content,
        )?;
        let filename = planned.filename.known().cloned().unwrap_or_default();
        stored::write(
            &filename,
            &contents,
            &planned.file_permission,
            &planned.directory_permission,
        )?;
        planned.digests = Digests::of(&contents);
        Ok(planned)
    }

    fn read(recorded: Self, _: &Context<'_, ()>) -> Result<Option<Self>> {
        let filename = recorded.filename.known().cloned().unwrap_or_default();
        Ok(stored::unchanged(&filename, recorded.digests.id.known())?.then_some(recorded))
    }

    fn delete(recorded: Self, _: &Context<'_, ()>) -> Result<()> {
        stored::remove(recorded.filename.known().map_or("", String::as_str));
        Ok(())
    }
}
