/// The names of the files in ``PreparedRun/credentials``.
package enum CredentialFile {
    /// The cluster's authorities.
    package static let authorities = "ca.crt"
    /// The same and the node's own roots, for programs that take one file for all servers.
    package static let roots = "roots.crt"
    /// The roots of a container's image, which ``roots`` has too. The container's attendant writes this file.
    package static let imageRoots = "image.crt"
    package static let certificate = "client.crt"
    package static let key = "client.key"

    /// The variables by which etcdctl, curl, OpenSSL, Go and Node.js find the files.
    static let variables = [
        "ETCDCTL_CACERT": authorities, "ETCDCTL_CERT": certificate, "ETCDCTL_KEY": key, "SSL_CERT_FILE": roots,
        "CURL_CA_BUNDLE": roots, "NODE_EXTRA_CA_CERTS": authorities,
    ]
}
