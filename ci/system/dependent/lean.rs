//! A project without the default features must refuse what it cannot protect. `ci/lane examples` runs this test.

use highwater_client::ClientSecurity;

#[test]
fn tls_and_oauthbearer_are_errors_that_name_the_feature() {
    for protocol in ["SSL", "SASL_SSL", "SASL_PLAINTEXT"] {
        let pairs = [
            ("security.protocol", protocol),
            ("sasl.mechanism", "OAUTHBEARER"),
        ];
        let pairs = pairs.map(|(key, value)| (key.to_owned(), value.to_owned()));
        let error = ClientSecurity::from_properties(&pairs.into()).unwrap_err();
        assert!(error.0.contains("Cargo feature `tls`"), "{error}");
    }
}
