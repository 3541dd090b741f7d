//! Every place where pravo reads a file or starts a program, with the reason why a pull request
//! cannot misuse it.
//!
//! If this test fails, decide who chooses the path or the program at the new place. If the checkout
//! can, route it through `host/crates/workspace/src/trust/guard.rs`, and add a case to
//! `pull_requests.rs` and a line to `docs/guides/pull-requests.md`. Then list it here.

use std::collections::BTreeMap;

use pravo_tests::support::sources::host_code;
use regex::Regex;

/// What opens a file or starts a program, by itself or in a library.
const CALLS: &[&str] = &[
    "Command::new(",
    "environment.command(",
    "environment().command(",
    "File::open(",
    "File::options(",
    "OpenOptions::new(",
    "fs::read(",
    "fs::read_to_string(",
    "fs::copy(",
    "fs::open(",
    "openat(",
    "open_ambient",
    "read_bytes(",
    "read_text(",
    "pem_file",
    "load_from_file",
    "load_history(",
    "load_native_certs(",
    "load_certs_from_paths(",
    "from_env(",
    "aws_config::",
    "google_cloud_auth::",
    // The constructors that know nothing of the guard.
    "Reader::new(directory",
    "Root::load(",
    "KubeContext::load(",
    " State::new(",
    "(State::new(",
    "(State::with_backend(",
    "RedbStore::new(",
    "WasmHost::new(",
];

/// Each reason with its files below `host`, and the number of calls in each.
const DOORS: &[(&str, &[(&str, usize)])] = &[
    (
        "It implements reading and writing for the others.",
        &[
            ("crates/files/src/read.rs", 4),
            ("crates/files/src/scope.rs", 4),
            ("crates/files/src/write.rs", 3),
        ],
    ),
    (
        "It only finds out which files to withhold from providers, and passes on no contents.",
        &[("crates/protected/src/contents.rs", 2)],
    ),
    (
        "It only hashes the scripts of an exec plugin, which are in the repository or look like \
         code, and passes on no contents.",
        &[("crates/net/src/kubeconfig/scripts.rs", 2)],
    ),
    (
        "It only finds out which syntax a module allows, and passes on no contents.",
        &[("crates/specification/src/load/language.rs", 1)],
    ),
    (
        "It opens nothing: `pem_file` is the setting of GitHub's provider that holds a key.",
        &[
            ("crates/legacy/src/gateway/services/github.rs", 1),
            ("crates/net/src/credential/github.rs", 1),
        ],
    ),
    (
        "It starts a program for its callers, which are counted.",
        &[
            ("crates/files/src/environment.rs", 1),
            ("crates/net/src/command.rs", 1),
        ],
    ),
    (
        "The change names the file, which is read within a scope. `package_name` and `Root::load` \
         give no contents to a guarded run.",
        &[
            ("crates/specification/src/load/directory.rs", 1),
            ("crates/specification/src/load/tree.rs", 1),
            ("crates/specification/src/root/mod.rs", 2),
            ("crates/terraform/src/files/mod.rs", 1),
            ("crates/terraform/src/peer.rs", 1),
            ("crates/terraform/src/test_run/files.rs", 1),
            ("crates/terraform/src/tree/directory.rs", 1),
            ("crates/terraform/src/tree/named_files.rs", 1),
            ("crates/testing/src/tftest/mod.rs", 1),
            ("crates/workspace/src/loader/peer.rs", 1),
            ("crates/workspace/src/root/moved_from.rs", 1),
        ],
    ),
    (
        "The change names the file, and the target branch's lock file or the scope admits it.",
        &[
            ("crates/net/src/credential/files.rs", 1),
            ("crates/net/src/credential/source.rs", 2),
            ("crates/net/src/kubeconfig/file.rs", 2),
            ("crates/net/src/kubeconfig/pod.rs", 1),
            ("crates/registry/src/files.rs", 1),
            ("crates/wasm/src/files/atomic.rs", 4),
            ("crates/wasm/src/files/entry.rs", 1),
            ("crates/wasm/src/files/mod.rs", 1),
            ("crates/wasm/src/files/operations.rs", 1),
            ("crates/workspace/src/parameters/variables.rs", 1),
            ("crates/workspace/src/loader/encryption.rs", 1),
            ("crates/workspace/src/loader/parse.rs", 1),
            ("crates/workspace/src/providers/mod.rs", 1),
            ("crates/workspace/src/providers/component.rs", 1),
        ],
    ),
    (
        "It is a login or the operator's configuration, which `trust/logins.rs` checks before.",
        &[
            ("crates/net/src/aws/fetch.rs", 4),
            ("crates/net/src/aws/files.rs", 1),
            ("crates/net/src/azure.rs", 1),
            ("crates/net/src/azure/account_key.rs", 1),
            ("crates/net/src/google/library.rs", 2),
            ("crates/net/src/login/variables.rs", 1),
            ("crates/net/src/system.rs", 4),
            ("crates/registry/src/oci/docker.rs", 2),
            ("crates/registry/src/signature/settings.rs", 1),
            ("crates/registry/src/user.rs", 1),
            ("crates/state/src/remote/aws/login.rs", 1),
            ("crates/state/src/remote/postgres/files.rs", 2),
            ("crates/state/src/remote/postgres/tls.rs", 1),
        ],
    ),
    (
        "It is a file or a key of a state that `check_settings` and `admit_state` have accepted, or \
         the local history of a synced state, which a guarded run does not use.",
        &[
            ("crates/state/src/sidecar.rs", 2),
            ("crates/state/src/calls.rs", 3),
            ("crates/state/src/crypto/keys.rs", 2),
            ("crates/state/src/header.rs", 1),
            ("crates/state/src/lock.rs", 4),
            ("crates/state/src/log/cache.rs", 3),
            ("crates/state/src/log/listing.rs", 1),
            ("crates/state/src/log/rescue.rs", 1),
            ("crates/state/src/log/unrecorded.rs", 1),
            ("crates/state/src/open.rs", 2),
            ("crates/state/src/state.rs", 2),
            ("crates/state/src/watched.rs", 1),
            ("crates/workspace/src/loader/mod.rs", 1),
            ("crates/workspace/src/workspace/mod.rs", 1),
        ],
    ),
    (
        "It is a Terraform state or its lock, which is read within the scope. \
         `trust/remote_states.rs` admits the other backends.",
        &[("crates/tfstate/src/backend/mod.rs", 3)],
    ),
    (
        "It belongs to importing or exporting a Terraform state, which is refused.",
        &[
            ("crates/workspace/src/loader/backend/mod.rs", 1),
            ("src/commands/state/export_tfstate.rs", 1),
        ],
    ),
    (
        "It is what `terraform init` has saved, which a guarded run ignores.",
        &[("crates/workspace/src/loader/backend/init_file.rs", 1)],
    ),
    (
        "It keeps files out of Git, which a guarded run does not do.",
        &[("crates/workspace/src/loader/gitignore.rs", 2)],
    ),
    (
        "It runs Git, to ignore files and to read what is checked out. A guarded run does neither.",
        &[("crates/workspace/src/loader/git.rs", 1)],
    ),
    (
        "It keeps a copy of files in the root's cache, which a guarded run does not do.",
        &[("crates/workspace/src/init/preview.rs", 1)],
    ),
    (
        "It lists the refused requests, which a guarded run neither keeps nor reads.",
        &[("crates/workspace/src/init/refused.rs", 1)],
    ),
    (
        "It has what the code or the tests have needed, which a guarded `init` does not read.",
        &[
            ("crates/workspace/src/init/memory.rs", 1),
            ("crates/workspace/src/providers/test_needs.rs", 1),
        ],
    ),
    (
        "It has a fixed name in the root, which cannot be a link.",
        &[
            ("crates/registry/src/lock_file/storage.rs", 2),
            ("src/commands/console/editor.rs", 1),
        ],
    ),
    (
        "It looks for signs of another state, and shows no contents. A guarded run reads only \
         fixed names in the root for that.",
        &[
            ("crates/workspace/src/state_check/files.rs", 1),
            ("crates/workspace/src/state_check/gather.rs", 1),
            ("crates/workspace/src/state_check/known.rs", 1),
        ],
    ),
    (
        "It is a CUE module in `.pravo`, which is used only if it has the pinned digest.",
        &[("crates/modules/src/installed.rs", 1)],
    ),
    (
        "It configures the registries of CUE modules, which `trust/modules.rs` and \
         `trust/logins.rs` check before it is used.",
        &[
            ("crates/modules/src/configuration.rs", 1),
            ("crates/modules/src/logins.rs", 1),
        ],
    ),
    (
        "It is an installed Terraform module, which is used only if it has the pinned hash. No \
         link leads out of the checkout.",
        &[
            ("crates/modules/src/terraform/directory.rs", 1),
            ("crates/modules/src/terraform/listing.rs", 3),
        ],
    ),
    (
        "It downloads a Terraform module, after `modules/src/terraform/review.rs` has checked its \
         source and whether Git may run.",
        &[
            ("crates/modules/src/terraform/archive.rs", 1),
            ("crates/modules/src/terraform/download.rs", 1),
            ("crates/modules/src/terraform/git.rs", 2),
        ],
    ),
    (
        "It belongs to a test with real or recorded providers, which a pull request cannot run or \
         clean up.",
        &[
            ("crates/testing/src/durable.rs", 3),
            ("crates/workspace/src/loader/scratch.rs", 1),
        ],
    ),
    (
        "It belongs to `pravo mod`, which is refused.",
        &[
            ("crates/modules/src/contents.rs", 2),
            ("crates/modules/src/edit.rs", 1),
            ("crates/workspace/src/commands/modules/generate.rs", 1),
        ],
    ),
    (
        "It is the cache of compiled code, which is not used if it is in the checkout.",
        &[("crates/wasm/src/cache.rs", 3)],
    ),
    (
        "The operator or the system names the file, and no link leads out of the checkout.",
        &[
            ("crates/net/src/egress/cassette/recording.rs", 1),
            ("crates/workspace/src/providers/recording.rs", 1),
            ("crates/net/src/gateway/names.rs", 1),
            ("src/terraform_mode/terragrunt.rs", 1),
            ("src/commands/fmt.rs", 1),
            ("src/commands/provider/inspect.rs", 1),
            ("crates/workspace/src/run/saved/mod.rs", 2),
            ("crates/workspace/src/parameters/tags.rs", 2),
        ],
    ),
    (
        "It copies the regular files of the checkout, and starts a fixed script in `/` without \
         variables.",
        &[("crates/files/src/scratch.rs", 2)],
    ),
    (
        "It copies providers to Terraform's data directory, which a guarded run does not do.",
        &[("crates/registry/src/binaries/portable.rs", 1)],
    ),
    (
        "It writes Terraform's state when pravo's changes, which is refused.",
        &[("crates/tfstate/src/backend/local.rs", 6)],
    ),
    (
        "It runs provisioners, and `workspace/src/workspace/shell.rs` has no runner for a pull request.",
        &[("crates/legacy/src/local_exec.rs", 1)],
    ),
    (
        "It serves Terraform's binaries, whose packages `trust/binaries.rs` checks, and whose \
         settings `legacy/src/gateway/unreviewed.rs` checks.",
        &[
            ("crates/legacy/src/confine/variables.rs", 1),
            ("crates/legacy/src/confine/helpers.rs", 1),
            ("crates/legacy/src/location/settings.rs", 1),
            ("crates/legacy/src/plugin/platform.rs", 1),
            ("crates/legacy/src/plugin/process.rs", 1),
            ("crates/net/src/download/netrc.rs", 1),
            ("crates/registry/src/binaries/archive.rs", 1),
            ("crates/registry/src/binaries/config/mod.rs", 1),
            ("crates/registry/src/binaries/config/terraform_lock.rs", 1),
            ("crates/registry/src/binaries/hash.rs", 1),
            ("crates/registry/src/resolver/binary/verify.rs", 1),
            ("crates/registry/src/binaries/store.rs", 2),
        ],
    ),
    (
        "It follows no link and reads no contents: it opens a granted path for a rule, or creates \
         an output, which for a pull request is in the scratch copy.",
        &[
            ("crates/legacy/src/confine/landlock.rs", 1),
            ("crates/legacy/src/inputs/named_files.rs", 3),
        ],
    ),
    (
        "It puts a binary behind the gateway, and uses only fixed paths in `/proc` and `/dev`.",
        &[
            ("crates/legacy/src/confine/isolation/linux/mod.rs", 1),
            ("crates/legacy/src/confine/isolation/linux/namespace.rs", 1),
            ("crates/legacy/src/confine/isolation/linux/notify.rs", 1),
        ],
    ),
    (
        "It belongs to a command that is refused.",
        &[
            ("crates/authoring/src/go/mod.rs", 1),
            ("crates/authoring/src/go/overlay.rs", 1),
            ("crates/authoring/src/go/settings.rs", 1),
            ("crates/authoring/src/go/shims.rs", 1),
            ("crates/authoring/src/project.rs", 1),
            ("crates/authoring/src/rust/mod.rs", 1),
            ("crates/authoring/src/sdk_copy.rs", 1),
            ("crates/authoring/src/typescript.rs", 2),
            ("crates/lsp/src/documents.rs", 1),
            ("crates/registry/src/launcher.rs", 2),
            ("crates/testing/src/scenario/files.rs", 3),
            ("crates/testing/src/scenario/imports.rs", 1),
            ("crates/workspace/src/init/served/source.rs", 1),
            ("crates/workspace/src/commands/served.rs", 1),
            ("src/commands/provider/build.rs", 1),
            ("src/commands/provider/component.rs", 2),
            ("src/commands/provider/publish.rs", 1),
            ("src/commands/state/backup.rs", 1),
            ("src/commands/state/import_tfstate.rs", 1),
            ("src/commands/state/prune.rs", 1),
            ("src/terraform_mode/fmt/mod.rs", 1),
            ("src/terraform_mode/translate/address_files.rs", 1),
        ],
    ),
    (
        "It is the guard itself.",
        &[
            ("crates/workspace/src/trust/checkout.rs", 1),
            ("crates/workspace/src/trust/guard.rs", 1),
            ("crates/workspace/src/trust/logins.rs", 1),
            ("crates/workspace/src/trust/approvals.rs", 1),
        ],
    ),
];

/// The number of calls in each file that has any.
fn count_calls() -> BTreeMap<String, usize> {
    // rustfmt breaks lines before a method and after a parenthesis, which must not hide a call.
    let line_break = Regex::new(r"\n\s*(\.)|(\()\n\s*").unwrap();
    let counts = host_code().into_iter().map(|(file, code)| {
        let code = line_break.replace_all(&code, "$1$2");
        (
            file,
            CALLS.iter().map(|call| code.matches(call).count()).sum(),
        )
    });
    counts.filter(|(_, calls)| *calls > 0).collect()
}

#[test]
fn every_place_that_reads_a_file_or_starts_a_program_is_accounted_for() {
    let mut found = count_calls();
    let mut wrong = Vec::new();
    for (reason, files) in DOORS {
        for (file, listed) in *files {
            let calls = found.remove(*file).unwrap_or_default();
            wrong.extend((calls != *listed).then(|| {
                format!("{file} has {calls} calls, not {listed}. Does this hold for all? {reason}")
            }));
        }
    }
    wrong.extend(
        found
            .iter()
            .map(|(file, calls)| format!("{file} has {calls} calls and is not listed")),
    );
    assert!(
        wrong.is_empty(),
        "see the head of {}:\n{}",
        file!(),
        wrong.join("\n")
    );
}
