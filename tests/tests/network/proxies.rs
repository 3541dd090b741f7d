use super::servers::BEHIND_PROXY;
use super::*;

fn with_password(proxy: &Server) -> String {
    proxy.url.replace("://", "://me:open%40sesame@")
}

#[test]
fn https_passes_a_proxy_once_it_is_approved() {
    let server = Server::service("https");
    let project = project(&grant(BEHIND_PROXY, BEARER));
    fetch(&project, &format!("https://{BEHIND_PROXY}/"), "");
    for scheme in ["http", "https", "socks5"] {
        let proxy = Server::proxy(scheme, server.port);
        let variable = ("HTTPS_PROXY", &*with_password(&proxy));
        run(&project, "init", &[variable, ("no_proxy", "*.invalid")]).exits(0);
        run(&project, "init --check", &[variable])
            .exits(1)
            .says(&["pravo.lock is out of date", "may use the proxy"]);
        let asked = run(&project, "init", &[variable]).exits(1).stdout;
        assert!(
            asked.contains(&format!(
                "may use the proxy {} (addresses behind it are not checked)",
                proxy.host
            )),
            "{asked}"
        );
        run(&project, "plan", &[variable])
            .exits(1)
            .says(&[&format!("proxy {} is not approved", proxy.host)]);

        run(&project, "init --approve", &[variable]).exits(0);
        let log = run(&project, "plan --log trace", &[variable])
            .exits(0)
            .stderr;
        assert_eq!(proxy.take(), ["me:open@sesame api.invalid:443"]);
        assert_eq!(server.take(), [format!("GET / HTTP/2.0 Bearer {TOKEN}")]);
        assert!(
            ![asked, log, project.read("pravo.lock").unwrap()]
                .concat()
                .contains("sesame")
        );
        run(&project, "plan", &[("HTTPS_PROXY", &proxy.url)])
            .exits(1)
            .says(&[&format!("through the proxy {}: cannot connect", proxy.host)]);
    }
}

#[test]
fn a_component_cannot_turn_off_the_check_of_a_proxy() {
    let server = Server::service("https");
    let proxy = Server::proxy("https", server.port);
    let project = project(&format!(
        r#"net: ["{BEHIND_PROXY}"], proxies: ["{}"]"#,
        proxy.host
    ));
    let variable = ("ALL_PROXY", &*with_password(&proxy));
    fetch(
        &project,
        &format!("https://{BEHIND_PROXY}/"),
        "insecure: true",
    );
    run(&project, "plan", &[variable])
        .exits(1)
        .says(&["through the proxy", "unknown authority"]);
    assert!(proxy.take().is_empty());
    run(&project, "plan", &[variable, ("SSL_CERT_FILE", "ca.pem")]).exits(0);
}

#[test]
fn a_cluster_is_pinned_with_its_own_proxy() {
    let server = Server::service("https");
    let proxy = Server::proxy("socks5", server.port);
    let project = Sandbox::new();
    project.write("ca.pem", CERTIFICATE.cert.pem());
    let cluster = format!(
        "server: 'https://{BEHIND_PROXY}:6443', certificate-authority: ca.pem, proxy-url: '{}'",
        with_password(&proxy)
    );
    project.write(
        "first",
        format!("clusters: [{{name: c, cluster: {{{cluster}}}}}]\ncurrent-context: x"),
    );
    project.write(
        "second",
        format!(
            "contexts: [{{name: x, context: {{cluster: c, user: u}}}}]\nusers: [{{name: u, user: \
             {{token: {TOKEN}}}}}]"
        ),
    );
    specify(
        &project,
        r#"import "pravo.dev/providers/pravo/kubernetes"
$k8s: kubernetes.#Provider
web: $k8s.#Resource.kubernetes_object & {manifest: {apiVersion: "v1", kind: "ConfigMap", metadata: name: "web"}}"#,
    );
    let files = [("KUBECONFIG", "first::gone:second")];
    assert!(
        run(&project, "init --approve", &files)
            .exits(0)
            .stdout
            .contains(&format!("; proxy {})", proxy.url))
    );
    // The service is no API server.
    run(&project, "plan", &files).exits(1);
    assert_eq!(proxy.take()[0], "me:open@sesame api.invalid:6443");
    assert!(server.take()[0].ends_with(TOKEN));

    run(&project, "init --check", &files).exits(0);
    project.write(
        "first",
        project.read("first").unwrap().replace(":6443'", ":7443'"),
    );
    run(&project, "init --check", &files)
        .exits(1)
        .says(&["any request to the cluster https://api.invalid:7443"]);
    run(
        &project,
        "init --approve",
        &[files[0], ("PRAVO_APPROVALS", "pravo.lock")],
    )
    .exits(1)
    .says(&["does not approve: cluster"]);
    run(&project, "plan", &files)
        .exits(1)
        .says(&["server changed since it was approved"]);
    assert!(proxy.take().is_empty());
}

#[test]
fn tls_reads_certificates_through_its_configured_proxy() {
    let server = Server::service("https");
    for scheme in ["http", "https", "socks5"] {
        let (project, proxy) = (project(""), Server::proxy(scheme, server.port));
        let plan = |proxies: &[&str]| {
            let settings = format!(
                r#"proxy: [{{url: "{}", username: "me", password: "open@sesame/%41"}}]"#,
                proxy.url
            );
            declare(
                &project,
                "tls",
                &format!(
                    "{settings}, $allow: {{{}, proxies: {proxies:?}}}",
                    grant(BEHIND_PROXY, "")
                ),
            );
            run(&project, "init --approve", &[]).exits(0);
            run(&project, "plan --log trace", &[])
        };
        specify(
            &project,
            &format!(r#"chain: $tls.#Data.tls_certificate & {{url: "https://{BEHIND_PROXY}"}}"#),
        );
        plan(&[])
            .exits(1)
            .says(&[&format!("the proxy {} is not approved", proxy.host)]);
        let ran = plan(&[&proxy.host]).exits(0);
        assert!(!(ran.stdout + &ran.stderr).contains("sesame"));
        assert_eq!(proxy.take(), ["me:open@sesame/%41 api.invalid:443"]);
    }
}
