//! `pravo query` on a provider with list resources.

use super::*;

#[test]
fn what_is_listed_is_adopted_by_the_file_that_is_written() {
    let Some(sandbox) = fixture("framework", LOGGING, "_wanted: \"web\"") else {
        return;
    };
    sandbox.write("out/log", "+ web-1\n+ web-2\n+ db\n");
    assert_eq!(
        sandbox
            .pravo("query trace_object --filter prefix:\"d\"")
            .exits(0)
            .stdout,
        "db  {key: \"db\"}\n"
    );
    sandbox
        .pravo("query trace_object --limit 2")
        .exits(0)
        .says(&["Stopped after 2"]);

    sandbox.write("found.cue", "");
    sandbox.write(
        "found.cue",
        sandbox
            .pravo("query trace_object --filter prefix:_wanted --import")
            .exits(0)
            .stdout,
    );
    prints(
        sandbox.pravo(APPLY),
        "2 imported, 0 added, 0 changed, 0 destroyed",
    );
    prints(
        sandbox.pravo("query trace_object"),
        "web-1  {key: \"web-1\"}  managed as trace_object.\"web-1\"\n",
    );
    prints(
        sandbox.pravo("query trace_object --json"),
        r#"{"name":"db","identity":{"key":"db"},"address":null}"#,
    );
    let rest = sandbox.pravo("query trace_object --import").exits(0).stdout;
    assert!(
        rest.contains("$import: {key: \"db\"}") && !rest.contains("web"),
        "{rest}"
    );
}

#[test]
fn a_query_that_cannot_be_answered_says_why() {
    let Some(sandbox) = fixture("framework", LOGGING, "") else {
        return;
    };
    sandbox
        .pravo("query trace_nothing")
        .exits(1)
        .says(&["no provider instance has the resource type trace_nothing"]);
    sandbox
        .pravo("query trace_shapes")
        .exits(1)
        .says(&["cannot list trace_shapes"]);
    sandbox
        .pravo("query trace_object --filter prefx:1")
        .exits(1)
        .says(&["the filter of trace_object: there is no attribute \"prefx\""]);
    rewrite(
        &sandbox,
        "import p \"pravo.dev/providers/test/framework\"\n$q: p.#Provider",
    );
    sandbox
        .pravo("query trace_object")
        .exits(1)
        .says(&["several provider instances have trace_object", "--provider"]);
    sandbox
        .pravo("query trace_object --provider $p")
        .exits(0)
        .says(&["No trace_object was found."]);
}
