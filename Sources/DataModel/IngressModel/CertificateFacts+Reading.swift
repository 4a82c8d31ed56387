import Certificates
import Foundation
import LaunchRecords

extension CertificateFacts {
    package init(_ source: Source, of leaf: Certificate) {
        func time(_ date: Date) -> Timestamp { Timestamp(milliseconds: Int64(date.timeIntervalSince1970) * 1_000) }
        self.init(
            source, id: leaf.publicKey.id, hosts: leaf.hosts.map { $0.lowercased() }, issuer: leaf.issuerName,
            validity: time(leaf.validity.lowerBound)...time(leaf.validity.upperBound))
    }
}
