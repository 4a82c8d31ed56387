import IngressModel
import Operations
import REST

extension CertificateUpload: Exemplified {
    package static var examples: [String] { [#"{"pem": "-----BEGIN CERTIFICATE-----…", "name": "shop-example-com"}"#] }
}

extension RouteOrder: Exemplified {
    public static var examples: [String] { [#"{"component": "web", "address": "www.example.net"}"#] }
}

extension DomainSettings: Exemplified {
    public static var examples: [String] { [#"{"domain": "example.org"}"#, #"{"wildcardService": "nip.io"}"#] }
}

/// Tools send the examples unchanged, so this example does not agree to the ACME service's terms.
extension AcmeChoice: Exemplified {
    package static var examples: [String] { [#"{"directory": "letsencrypt", "agree": false}"#] }
}
