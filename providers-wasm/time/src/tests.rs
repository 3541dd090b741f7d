use pravo_sdk::testing::Lab;
use pravo_sdk::{Result, Value};

#[test]
fn every_unix_time_has_a_date() -> Result<()> {
    let lab = Lab::new(crate::provider())?;
    for (seconds, text) in [
        (-1, "1969-12-31T23:59:59Z"),
        (-62_167_219_201, "-0001-12-31T23:59:59Z"),
        (i64::MAX, "292277026596-12-04T15:30:07Z"),
    ] {
        assert_eq!(
            lab.call("unix_timestamp_parse", &[seconds.into()])?
                .attribute("rfc3339"),
            &text.into()
        );
    }
    Ok(())
}

#[test]
fn a_rotation_without_a_period_cannot_be_imported() -> Result<()> {
    let lab = Lab::new(crate::provider())?;
    assert_eq!(
        lab.read(
            "time_rotating",
            &lab.import("time_rotating", "9000-01-01T00:00:00Z,0,0,0,0,0")?
        )?,
        Value::Null
    );
    Ok(())
}
