//! Runs conformance data for CUE:
//! `cue-conformance [--mutate] [--shuffle SEED] [--binary PATH] DIRECTORY…`.
//!
//! With `--shuffle`, the assertions are ignored. Instead, everything in an archive that can be
//! reordered is shuffled, and the values must stay the same.
//!
//! This program includes pravo: without `--binary`, it runs itself for the commands. Each data file
//! runs in its own process (see [`isolate`]).

use std::path::PathBuf;
use std::process::ExitCode;

use pravo_tests::conformance_cue::{self, isolate};

fn main() -> ExitCode {
    if std::env::var_os(isolate::PRODUCT).is_some() {
        return pravo::main();
    }
    let mut options = conformance_cue::Options::default();
    let mut directories = Vec::new();
    let mut arguments = std::env::args_os().skip(1);
    while let Some(argument) = arguments.next() {
        match argument.to_str() {
            Some("--mutate") => options.mutate = true,
            Some("--shuffle") => {
                options.shuffle = arguments
                    .next()
                    .and_then(|seed| seed.to_str()?.parse().ok())
            }
            Some("--binary") => options.binary = arguments.next().map(PathBuf::from),
            _ => directories.push(PathBuf::from(argument)),
        }
    }
    if options.binary.is_none() {
        options.binary = std::env::current_exe().ok();
    }
    if let (Some(_), [directory, file]) = (std::env::var_os(isolate::PART), directories.as_slice())
    {
        let (directory, file) = (directory.clone(), file.clone());
        // A separate stack, so that deeply nested values do not depend on the shell's limits.
        let thread = std::thread::Builder::new()
            .stack_size(64 << 20)
            .spawn(move || isolate::part(&directory, &file, &options));
        return if thread.is_ok_and(|thread| thread.join().is_ok()) {
            ExitCode::SUCCESS
        } else {
            ExitCode::FAILURE
        };
    }
    if directories.is_empty() {
        eprintln!("usage: cue-conformance [--mutate] [--shuffle SEED] [--binary PATH] DIRECTORY…");
        return ExitCode::from(2);
    }
    let mut failed = false;
    for directory in &directories {
        let report = conformance_cue::run(directory, &options);
        let total = report.total();
        failed |= if options.mutate {
            total.passed + total.orders > 0
        } else {
            total.failed + total.wrong_orders > 0
        };
        print!("{}", report.text());
    }
    if failed {
        ExitCode::FAILURE
    } else {
        ExitCode::SUCCESS
    }
}
