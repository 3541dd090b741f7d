//! What the providers did, as text and as JSON.

use pravo_specification::PROVIDERS;
use pravo_workspace::activity::{Event, Kind, ProviderActivity, Report, Sandbox, Stage};
use serde_json::{Value as Json, json};

use super::text::plain_line;

const SECTIONS: [(Kind, &str); 4] = [
    (Kind::Refused, "Refused"),
    (Kind::Write, "Writes"),
    (Kind::Connection, "Connections"),
    (Kind::Read, "Reads"),
];

pub(crate) fn to_json(report: &Report) -> Json {
    let provider = |activity: &ProviderActivity| {
        let release = activity.provider.release.as_ref();
        json!({
            "provider": activity.provider.package,
            "version": release.map(|release| &release.version),
            "source": release.map(|release| &release.source),
            "hash": activity.provider.hash,
            "sandbox": activity.provider.sandbox,
            "instances": activity.instances,
            "events": activity.events,
            "actions": activity.used.actions,
            "unobserved": activity.unobserved(),
        })
    };
    report.providers.iter().map(provider).collect()
}

pub(crate) fn to_text(report: &Report) -> String {
    if report.providers.is_empty() {
        return "No provider was started.\n".to_owned();
    }
    report
        .providers
        .iter()
        .map(describe_provider)
        .collect::<Vec<_>>()
        .join("\n")
}

/// Describes what one provider did: a heading, and its events by kind.
fn describe_provider(activity: &ProviderActivity) -> String {
    let ProviderActivity {
        provider,
        instances,
        events,
        ..
    } = activity;
    let sandbox = match provider.sandbox {
        Sandbox::Component => "a WebAssembly provider",
        Sandbox::Gateway => "a Terraform provider behind the gateway",
        Sandbox::Process => "a Terraform provider without the gateway",
    };
    let instances = instances
        .iter()
        .map(String::as_str)
        .collect::<Vec<_>>()
        .join(", ");
    let release = provider.release.as_ref();
    let version = release
        .map(|release| format!(" {}", release.version))
        .unwrap_or_default();
    let mut lines = vec![
        format!(
            "{}: {}{version}, {sandbox}",
            if instances.is_empty() {
                "Unconfigured"
            } else {
                &instances
            },
            provider.package.trim_start_matches(PROVIDERS)
        ),
        format!(
            "  Code: {}",
            provider.hash.as_deref().unwrap_or("not pinned")
        ),
    ];
    lines.extend(release.map(|release| format!("  Source: {}", release.source)));

    for (kind, title) in SECTIONS {
        let events: Vec<_> = events.iter().filter(|event| event.kind == kind).collect();
        let total = events
            .iter()
            .map(|event| event.count)
            .fold(0, u64::saturating_add);
        if total > 0 {
            lines.push(format!("  {title}: {total}"));
        }
        lines.extend(events.into_iter().map(event_line));
    }

    let unobserved: Vec<_> = activity
        .unobserved()
        .into_iter()
        .map(|kind| match kind {
            "tcp" => "what it sent over TCP".to_owned(),
            other => format!("its {other}"),
        })
        .collect();
    if !unobserved.is_empty() {
        lines.push(format!("  Not observed: {}", unobserved.join(" and ")));
    }
    lines.iter().map(|line| plain_line(line) + "\n").collect()
}

fn event_line(event: &Event) -> String {
    let Event {
        operation,
        target,
        outcome,
        count,
        ..
    } = event;
    let phase = match event.phase {
        Stage::Plan => "plan ",
        Stage::Apply => "apply",
    };
    let resource = event
        .resource
        .as_ref()
        .map(|address| format!("{address}: "))
        .unwrap_or_default();
    let times = if *count > 1 {
        format!(" ({count} times)")
    } else {
        String::new()
    };
    format!("    {phase}  {resource}{operation} {target}  {outcome}{times}")
}
