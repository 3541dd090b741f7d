//! Warns where a plan may differ from that of the program that the project follows.

use pravo_diag::Diagnostic;
use pravo_engine::Plan;
use pravo_terraform::memory::Memory;

pub(super) fn warnings(memory: &Memory, plan: &Plan) -> impl Iterator<Item = Diagnostic> + use<> {
    [unknown_version(memory, plan), other_archives(memory, plan)]
        .into_iter()
        .flatten()
}

/// A warning if the plan destroys objects, and the project follows a version that pravo does not
/// know.
fn unknown_version(memory: &Memory, plan: &Plan) -> Option<Diagnostic> {
    let peer = memory.peer();
    if peer.is_known() || plan.document.summary.destroy == 0 {
        return None;
    }
    let program = peer.program;
    let (major, minor) = peer.last_known();
    let summary = format!(
        "this plan destroys objects, and the root follows {peer}, which pravo does not know"
    );
    let warning = Diagnostic::warning("terraform.version", summary)
        .with_detail(format!(
            "pravo has used the rules of {program} {major}.{minor}. The same code may have other \
             results in a later version."
        ))
        .with_help(format!(
            "if you do not expect this, compare it with a plan of {program} before you apply"
        ));
    Some(warning)
}

/// A warning if the plan has changes, and `base64gzip` may give other bytes than in the program
/// that the project follows.
fn other_archives(memory: &Memory, plan: &Plan) -> Option<Diagnostic> {
    let peer = memory.peer();
    let calls = memory.doubtful_archives();
    if calls.is_empty() || plan.is_empty() {
        return None;
    }
    let summary = format!("`base64gzip` may give other bytes than in {peer}");
    let warning = Diagnostic::warning("terraform.compression", summary)
        .with_detail(format!(
            "pravo has found no archive of the same text in the state, for the call at {}. If only \
             a hash of the result is stored, the two programs change the object in turns. A new \
             text changes once more when {} applies it.",
            calls.join(", "),
            peer.program
        ))
        .with_help(format!(
            "hash the text instead of its archive, or let {} apply this change",
            peer.program
        ));
    Some(warning)
}
