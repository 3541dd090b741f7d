use super::*;

fn choose(
    selected: Option<&str>,
    support: LandlockSupport,
    refused: &[IsolationMode],
) -> Result<Isolation, String> {
    Isolation::choose(selected, support, |mode| {
        if refused.contains(&mode) {
            Err("refused".to_owned())
        } else {
            Ok(())
        }
    })
}

#[test]
fn the_mode_with_the_most_guarantees_is_chosen() {
    use IsolationMode::{Landlock, Namespace, Seccomp};
    for (support, refused, mode, is_complete) in [
        (LandlockSupport::Sockets, &[][..], Namespace, true),
        (LandlockSupport::Sockets, &[Namespace], Seccomp, true),
        (
            LandlockSupport::Sockets,
            &[Namespace, Seccomp],
            Landlock,
            false,
        ),
        (LandlockSupport::Ports, &[], Seccomp, true),
        (LandlockSupport::Files, &[], Seccomp, true),
        (LandlockSupport::Ports, &[Seccomp], Namespace, false),
    ] {
        let isolation = choose(None, support, refused).unwrap();
        assert_eq!(
            (isolation.mode, isolation.admits_unreviewed_code()),
            (mode, is_complete),
            "{isolation}"
        );
        assert_eq!(
            isolation
                .check(&Allow::default(), &Needs::default(), false)
                .is_ok(),
            is_complete
        );
        assert_eq!(isolation.warning().is_none(), is_complete);
    }
}

#[test]
fn a_mode_that_is_not_available_is_never_replaced_by_less() {
    let error = |selected, support, refused| choose(selected, support, refused).unwrap_err();
    assert!(error(None, LandlockSupport::None, &[]).contains("needs Landlock"));
    assert!(
        error(
            None,
            LandlockSupport::Files,
            &[IsolationMode::Namespace, IsolationMode::Seccomp]
        )
        .contains("AppArmor")
    );
    assert!(
        error(
            Some("namespace"),
            LandlockSupport::Sockets,
            &[IsolationMode::Namespace]
        )
        .starts_with("a network namespace is not available (refused)")
    );
    assert!(
        error(Some("off"), LandlockSupport::Sockets, &[]).starts_with("PRAVO_GATEWAY is \"off\"")
    );
}

#[test]
fn a_proxy_is_refused_for_what_it_cannot_carry() {
    let isolation = choose(Some("landlock"), LandlockSupport::Sockets, &[]).unwrap();
    let check = |allow, needs| {
        isolation.check(
            &Allow::parse(allow).unwrap(),
            &serde_json::from_str(needs).unwrap(),
            true,
        )
    };
    assert_eq!(check("", r#"{"net":["*.example.com"]}"#), Ok(()));
    assert!(
        check(r#"{"net":[]}"#, "{}")
            .unwrap_err()
            .starts_with("$allow.net asks for confined hosts")
    );
    assert!(
        check("", r#"{"net":["localhost:8200"]}"#)
            .unwrap_err()
            .starts_with("it needs localhost:8200")
    );
    assert!(
        check("", r#"{"net":[{"host":"db:5432","tcp":true}]}"#)
            .unwrap_err()
            .starts_with("it needs db:5432")
    );
}

#[test]
fn the_advice_fits_the_reason_for_the_mode() {
    let advice = |selected, refused| {
        choose(selected, LandlockSupport::Sockets, refused)
            .unwrap()
            .check(&Allow::default(), &Needs::default(), false)
            .unwrap_err()
    };
    assert!(
        advice(Some("landlock"), &[])
            .ends_with("because PRAVO_GATEWAY selects it. Unset PRAVO_GATEWAY to let pravo choose")
    );
    assert!(advice(None, &[IsolationMode::Namespace, IsolationMode::Seccomp]).contains("AppArmor"));
}

#[test]
fn a_machine_without_the_gateway_is_told_how_to_go_on() {
    let why = Isolation::choose(None, LandlockSupport::None, |_| Ok(())).unwrap_err();
    let message = super::with_alternative(why.clone(), true);
    assert!(message.contains("Use Linux 5.13") && message.contains("gateway: false"));
    assert_eq!(super::with_alternative(why.clone(), false), why);
}
