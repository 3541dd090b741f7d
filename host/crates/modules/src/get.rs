//! Adds dependencies, or changes their versions.

use pravo_diag::Diagnostic;
use pravo_specification::load::{Dependencies, ModuleId, Reader, Release};

use crate::tidy::{raise, select};
use crate::{Errors, Fetcher};

/// The dependencies of the reader's module with the versions that the queries ask for, and with
/// whatever those versions require.
///
/// A query is `PATH`, `PATH@latest`, `PATH@v1`, `PATH@v1.2` or `PATH@v1.2.3`.
pub fn get(
    reader: &mut Reader,
    fetcher: &Fetcher,
    queries: &[String],
) -> Result<Dependencies, Errors> {
    let file = reader.module_file()?.clone();
    let main = file.id().ok();
    let mut dependencies = file.dependencies;
    let wanted: Vec<Release> = queries
        .iter()
        .map(|query| resolve(fetcher, &dependencies, query))
        .collect::<Result<_, _>>()?;

    for release in &wanted {
        if Some(release.id()) == main {
            return Err(Diagnostic::error(
                "module.version",
                format!("{} cannot depend on itself", release.id()),
            )
            .into());
        }
        select(&mut dependencies, release);
        for required in reader.requirements_of(release)? {
            if !dependencies.contains_key(&required.id()) && Some(required.id()) != main {
                select(&mut dependencies, &required);
            }
        }
    }

    // Raising one version may bring in higher requirements, so repeat until nothing changes.
    loop {
        reader.set_dependencies(dependencies.clone());
        let listed = reader.listed_releases()?;
        let before = dependencies.clone();
        listed
            .iter()
            .try_for_each(|release| check_allows(reader, release, &wanted))?;
        raise(reader, &mut dependencies, &listed)?;
        if dependencies == before {
            break;
        }
    }

    match wanted.iter().find(|one| {
        wanted
            .iter()
            .any(|other| other.id() == one.id() && other != *one)
    }) {
        Some(release) => Err(Diagnostic::error(
            "module.version",
            format!("the arguments ask for two versions of {}", release.id()),
        )
        .into()),
        None => Ok(dependencies),
    }
}

/// Fails if a release requires a higher version of a module than the one that is wanted.
fn check_allows(reader: &mut Reader, release: &Release, wanted: &[Release]) -> Result<(), Errors> {
    for required in reader.requirements_of(release)? {
        if let Some(low) = wanted
            .iter()
            .find(|wanted| wanted.id() == required.id() && wanted.version < required.version)
        {
            let summary = format!(
                "cannot select {low}: {release} requires v{}",
                required.version
            );
            return Err(Diagnostic::error("module.version", summary)
                .with_help(format!("also select an older version of {}", release.path))
                .into());
        }
    }
    Ok(())
}

/// The release that a query asks for: its exact version, or else the newest that starts with the
/// given numbers. A query without a version stays on the default major version, if there is one.
fn resolve(
    fetcher: &Fetcher,
    dependencies: &Dependencies,
    query: &str,
) -> Result<Release, Diagnostic> {
    let invalid = |problem: String| {
        Diagnostic::error("module.version", problem)
            .with_help("write PATH, PATH@v1, PATH@v1.2 or PATH@v1.2.3")
    };
    let (path, suffix) = query
        .split_once('@')
        .map_or((query, None), |(path, suffix)| (path, Some(suffix)));
    ModuleId::check_path(path).map_err(invalid)?;
    if let Some(release) = Release::parse(query) {
        return Ok(release);
    }
    let leading: Vec<u64> = match suffix {
        None => dependencies
            .iter()
            .filter(|(id, dependency)| id.path == path && dependency.is_default)
            .map(|(id, _)| id.major)
            .collect(),
        Some("latest") => Vec::new(),
        Some(suffix) => leading_numbers(suffix)
            .ok_or_else(|| invalid(format!("{suffix:?} is not a version")))?,
    };
    fetcher
        .newest(path, |version| {
            [version.major, version.minor].starts_with(&leading)
        })?
        .ok_or_else(|| {
            Diagnostic::error(
                "module.unknown",
                format!("cannot find a version of {query}"),
            )
            .with_help("check the module's path, CUE_REGISTRY and your login")
        })
}

/// Parses `v1` or `v1.2`, which may be followed by `.latest`.
fn leading_numbers(text: &str) -> Option<Vec<u64>> {
    let numbers = text
        .strip_suffix(".latest")
        .unwrap_or(text)
        .strip_prefix('v')?
        .split('.')
        .map(|number| number.parse().ok());
    numbers
        .collect::<Option<Vec<_>>>()
        .filter(|numbers| numbers.len() <= 2)
}
