//! The results of tests as JUnit XML, with one suite for each file.

use std::collections::BTreeMap;
use std::fmt::Write as _;

use pravo_testing::{Outcome, TestReport};

use super::markup::escape;
use super::paint::Paint;
use super::test::failure_text;

pub(crate) fn document(reports: &[TestReport]) -> String {
    let mut files: BTreeMap<&str, Vec<&TestReport>> = BTreeMap::new();
    reports
        .iter()
        .for_each(|report| files.entry(&report.file).or_default().push(report));
    let mut out = format!(
        "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n<testsuites {}>\n",
        counts(&reports.iter().collect::<Vec<_>>())
    );
    for (file, reports) in files {
        let _ = writeln!(
            out,
            "  <testsuite name=\"{}\" {}>",
            escape(file),
            counts(&reports)
        );
        reports
            .into_iter()
            .for_each(|report| write_case(&mut out, report));
        out.push_str("  </testsuite>\n");
    }
    out + "</testsuites>\n"
}

/// The attributes of a suite that count its tests and add up their time.
fn counts(reports: &[&TestReport]) -> String {
    let failures = reports
        .iter()
        .filter(|report| report.outcome == Outcome::Failed)
        .count();
    let skipped = reports
        .iter()
        .filter(|report| matches!(report.outcome, Outcome::Skipped(_)))
        .count();
    let time: f64 = reports
        .iter()
        .map(|report| report.elapsed.as_secs_f64())
        .sum();
    format!(
        "tests=\"{}\" failures=\"{failures}\" errors=\"0\" skipped=\"{skipped}\" \
         time=\"{time:.3}\"",
        reports.len()
    )
}

/// Appends the `<testcase>` of a test. A report without a name is called after its file.
fn write_case(out: &mut String, report: &TestReport) {
    let file = escape(&report.file);
    let name = escape(if report.name.is_empty() {
        &report.file
    } else {
        &report.name
    });
    let _ = write!(
        out,
        "    <testcase name=\"{name}\" classname=\"{file}\" file=\"{file}\" time=\"{:.3}\">",
        report.elapsed.as_secs_f64()
    );
    if let Outcome::Skipped(reason) = report.outcome {
        let _ = write!(out, "<skipped message=\"{}\"/>", escape(reason));
    }
    if let Some(first) = report.failures.first() {
        let text: String = report
            .failures
            .iter()
            .map(|failure| failure_text(failure, Paint::plain()))
            .collect();
        let _ = write!(
            out,
            "<failure message=\"{}\">{}</failure>",
            escape(&first.summary),
            escape(&text)
        );
    }
    out.push_str("</testcase>\n");
}
