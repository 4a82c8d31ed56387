import Digests
import Foundation
import LaunchModel

/// An order to follow a repository, or to change a source. A field that is nil stays as it is, and an empty text resets it.
public struct GitChange: Codable, Sendable {
    /// A new source needs it. A stored one takes another path on its host, unless ``deploys`` is set.
    public var url: String?
    /// Each of these two replaces the other.
    public var branch: String?
    public var tags: String?
    public var folder: String?
    public var file: String?
    public var pollSeconds: Int?
    public var user: String?
    public var token: String?
    /// `github`, `gitlab`, `gitea` or `plain`; nil lets the cluster find out.
    public var forge: String?
    /// The forge's web address, if it does not follow from ``url``. It must have the same host.
    public var forgeURL: String?
    /// Pins the key that the SSH host shows now.
    public var resetsHostKey: Bool?
    /// Deploys the head, although it was tried before or rolled back.
    public var deploys: Bool?
    /// Counts only if the assembly is not launched.
    public var organisation: String?

    public init(url: String? = nil) { self.url = url }
}

/// A git source with its state, without secrets.
public struct GitSourceDetail: Codable, Sendable {
    public var source: GitSource
    public var hasToken: Bool
    /// The deploy key to add at the forge, and the pinned keys of the host; nil without SSH.
    public var publicKey: String?
    public var knownHosts: String?
    /// The commit that was read last, and the deployment that stands for it.
    public var head: GitCommit?
    public var deployment: Int?
    /// ``deployment`` was stored for the source's present order.
    public var isDeployed = false
    /// The state of ``deployment``, and why it waits or has not succeeded. Only a reading has these and the next three.
    public var outcome: Deployment.State?
    public var reason: String?
    /// The assembly's present revision; nil if it is not launched.
    public var revision: Int?
    /// The commit whose files that revision has; nil if they came from elsewhere.
    public var revisionCommit: GitCommit?
    /// That revision has the files of ``head``. It is false after a rollback, for example.
    public var hasHead: Bool?
    /// Why the repository cannot be read, and why the forge's API cannot be used.
    public var fault: GitFault?
    public var forgeFault: GitFault?
    /// The number of open pull requests from forks, which get no preview.
    public var forks: Int?
    /// The same for those of bots, and for those beyond the limit.
    public var bots: Int?
    public var unfollowed: Int?
    /// The failed commit is deployed again when a variable is set; nil for false.
    public var waitsForValues: Bool?
    /// The consequences of a change that the person may not expect.
    public var warnings: [String] = []

    /// - Parameter status: nil until the engine has looked.
    public init(_ source: GitSource, login: GitLogin?, status: GitStatus?) {
        self.source = source
        hasToken = login?.token != nil
        publicKey = login?.publicKey
        knownHosts = login?.knownHosts
        guard let status else { return }
        head = status.head?.commit
        deployment = status.head?.deployment
        isDeployed = status.deployedOrder == source.order
        // The fault of an earlier order may be the very one that this order has fixed.
        if status.lookedOrder == source.order { fault = status.fault }
        forgeFault = status.forgeFault
        (forks, bots, unfollowed) = (status.forks, status.bots, status.unfollowed)
        waitsForValues = status.head?.waitsForValues
    }
}

/// The values to enter for a webhook at the forge.
public struct GitHook: Codable, Sendable {
    /// The whole URL; only its path if no gateway is known.
    public var url: String
    public var secret: String
    /// The value for GitLab's field "Signing token"; nil from release 0.5.
    public var signingToken: String?

    public init(url: String, secret: String) {
        self.url = url
        self.secret = secret
        signingToken = "whsec_" + Data(Self.signingKey(of: secret)).base64EncodedString()
    }

    /// Derives the key of that token. An HMAC by the secret itself would be the signature of a webhook's body.
    package static func signingKey(of secret: String) -> [UInt8] {
        Digest.hmacSHA256(of: Array("signing token".utf8), key: Array("gitlab \(secret)".utf8))
    }
}

extension GitSourceID {
    /// The gateway's path for the source's webhook.
    public var hookPath: String { "/v2/hooks/\(organisation)/\(assembly)" }
}
