import ACME
import Certificates
import EtcdClient
import IngressModel
import LaunchModel
import Refusals
import WebClient

extension RouteStore {
    package func acme() async throws -> AcmeStatus {
        let state = try await store.inventory([.key(HostKeys.acme), .key(HostKeys.account)]).hosts
        var status = AcmeStatus(settings: state.settings)
        guard let account = state.account, account.attempts.settings == state.settings?.agreedAt else { return status }
        status.account = account.url
        status.terms = account.terms
        guard account.url == nil, account.attempts.isUnderWay != true else { return status }
        status.problem = account.attempts.failure
        status.message = status.problem?.sentence
        status.retryAt = [account.attempts.pausedUntil, account.attempts.limitedUntil].compactMap(\.self).max()
        return status
    }

    package func setAcme(_ choice: AcmeChoice) async throws -> AcmeStatus {
        var settings = try choice.checked(at: .now)
        settings.agreedBy = store.caller
        let names = try await store.inventory([.key(HostKeys.domain)]).hosts.domain
        let external: Transaction.Operation =
            choice.externalKey.map { .put(HostKeys.externalKey, SecretText($0).json) }
            ?? .delete(.key(HostKeys.externalKey))
        _ = try await store.client.change(
            Transaction().then(.put(HostKeys.acme, settings.json), external), mayRepeat: true)
        let warnings = await sealingWarnings(about: "the keys of its certificates")
        return AcmeStatus(settings: settings, warnings: warnings + names.sharedLimitWarnings(with: settings))
    }

    /// The issued certificates stay, and are served until they expire.
    package func removeAcme() async throws -> AcmeStatus {
        let keys = [HostKeys.acme, HostKeys.account, HostKeys.accountKey, HostKeys.externalKey]
        _ = try await store.client.change(Transaction().then(keys.map { .delete(.key($0)) }), mayRepeat: true)
        return AcmeStatus()
    }
}

extension AcmeChoice {
    private static let knownDirectories = [
        "letsencrypt": "https://acme-v02.api.letsencrypt.org/directory",
        "letsencrypt-staging": "https://acme-staging-v02.api.letsencrypt.org/directory",
    ]

    package func checked(at now: Timestamp) throws(OperationError) -> AcmeSettings {
        func require(_ holds: Bool, _ field: String, _ text: String) throws(OperationError) {
            guard !holds else { return }
            throw OperationError(.invalid, text, cause: RefusalCause(.invalid, .field, field))
        }
        let address = Self.knownDirectories[directory] ?? directory
        // A URL's description leaves out a password, which the listing would show.
        let isURL = WebURL(address).map { $0.isSecure && $0.description == address } ?? false
        try require(
            isURL && address.utf8.count <= 500, "directory",
            "the directory is letsencrypt, letsencrypt-staging, or an https URL with a path and without a login")
        try require(
            agree, "agree", "read the service's terms, which \(address) names as termsOfService, and give --agree")
        let isEmail = contact.map { text in
            text.utf8.count <= 254
                && text.split(separator: "@", omittingEmptySubsequences: false).map(\.isEmpty) == [false, false]
                && text.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "@.+-_".contains($0)) }
        }
        try require(isEmail ?? true, "contact", "the contact is one email address, such as admin@example.com")
        let isTrust = trusted.map {
            $0.utf8.count <= 64 << 10 && !$0.contains("PRIVATE KEY") && (try? Certificate(pem: $0)) != nil
        }
        try require(isTrust ?? true, "trusted", "--trust takes up to 64 KiB of certificates in PEM, and no private key")
        let isExternal = externalID.map {
            $0.utf8.count <= 500 && ExternalAccount(id: $0, key: externalKey ?? "") != nil
        }
        try require(
            isExternal ?? (externalKey == nil), "externalKey",
            "an external account needs both its id and its key in base64url; give --external-id and --external-key-file"
        )
        var settings = AcmeSettings(directory: address, agreedAt: now)
        settings.contact = contact
        settings.trusted = trusted
        settings.externalID = externalID
        return settings
    }
}
