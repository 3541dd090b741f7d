//! Runs cases that were recorded from Terraform's providers through `pravo` and its bundled
//! components.
//!
//! Each case becomes a directory with a CUE root. Each step runs `pravo` there and compares its
//! output, the state and the files. Values that are unknown during the plan come from an object of
//! the `trace` component that the same apply creates. Whether an ephemeral resource was also opened
//! during the plan cannot be observed, so it is inferred from whether its configuration was known.
//! Terraform converts between numbers and strings as the schema requires. A CUE author writes such
//! conversions out (`"\(n)"`, `json.Unmarshal(text)`), and so does the generated root.

pub mod case;
pub mod conversion;
pub mod drive;
pub mod hosts;
pub mod judge;
mod library;
pub mod matchers;
pub mod product;
pub mod request;
pub mod server;
pub mod source;

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Mutex;
use std::sync::atomic::{AtomicUsize, Ordering};

use case::Case;
use product::Product;
use server::Server;

/// What runs the cases.
#[derive(Clone, Copy)]
pub struct Programs<'a> {
    /// The `pravo` binary.
    pub pravo: &'a Path,
    /// The `trace` component.
    pub trace: &'a Path,
    /// A mirror with Terraform's binary providers, which then run in place of the bundled
    /// components.
    pub provider_dir: Option<&'a Path>,
    /// Whether cases run in this process, which is much faster. The first case of each type still
    /// starts the binary, as do those that need another user or umask.
    pub prefers_library: bool,
}

/// A case and its result.
pub type Verdict<'a> = (&'a Case, Result<(), String>);

/// Runs cases on all cores, and returns the results in the order of the cases.
pub fn run_all<'a>(cases: &'a [Case], programs: Programs<'_>) -> Vec<Verdict<'a>> {
    let next = AtomicUsize::new(0);
    let verdicts = Mutex::new(BTreeMap::new());
    let workers = std::thread::available_parallelism().map_or(1, usize::from);
    std::thread::scope(|scope| {
        for _ in 0..workers {
            scope.spawn(|| {
                loop {
                    let index = next.fetch_add(1, Ordering::Relaxed);
                    let Some(case) = cases.get(index) else { break };
                    let is_same_type =
                        |other: &Case| other.kind == case.kind && other.type_name == case.type_name;
                    let programs = Programs {
                        prefers_library: programs.prefers_library
                            && cases[..index].iter().any(is_same_type),
                        ..programs
                    };
                    let result = run(case, programs);
                    verdicts
                        .lock()
                        .unwrap_or_else(std::sync::PoisonError::into_inner)
                        .insert(index, (case, result));
                }
            });
        }
    });
    verdicts
        .into_inner()
        .unwrap_or_else(std::sync::PoisonError::into_inner)
        .into_values()
        .collect()
}

fn run(case: &Case, programs: Programs<'_>) -> Result<(), String> {
    if let Some(host) = hosts::foreign(case) {
        return Err(format!("not run: it names the host {host}"));
    }
    if !case
        .steps
        .iter()
        .any(|step| step.config.contains_key("url"))
    {
        return drive::drive(case, &Product::new(case, programs, None)?);
    }
    let server = Server::start(&case.server)
        .map_err(|error| format!("the server does not start: {error}"))?;
    let case = hosts::placed(case, &server).map_err(|error| error.to_string())?;
    drive::drive(&case, &Product::new(&case, programs, Some(&server))?)
}

/// For each type, the number of cases that passed and the total.
pub fn sums(verdicts: &[Verdict<'_>]) -> BTreeMap<String, (usize, usize)> {
    let mut sums = BTreeMap::new();
    for (case, result) in verdicts {
        let (passed, all): &mut (usize, usize) = sums
            .entry(format!("{} {}", case.kind, case.type_name))
            .or_default();
        *passed += usize::from(result.is_ok());
        *all += 1;
    }
    sums
}
