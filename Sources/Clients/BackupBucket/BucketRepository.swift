import Foundation

/// A repository in a folder of the cluster's bucket.
///
/// restic never calls that bucket itself. It would replace the host of an AWS region that it does not know by that of us-east-1.
package struct BucketRepository: RepositoryFiles {
    private let bucket: Bucket
    private let folder: String

    package init(_ folder: String, in bucket: Bucket) {
        self.bucket = bucket
        self.folder = folder
    }

    package func list(_ kind: String) async throws -> [UInt8] {
        guard RepositoryLayout.kinds.contains(kind) else { throw OffsiteError("no such name is valid") }
        let files = try await bucket.list("\(folder)/\(kind)")
        return Array(try JSONEncoder().encode(files.map { RepositoryLayout.Entry(name: $0.name, size: $0.size) }))
    }

    package func read(_ name: String, offset: Int, length: Int?) async throws -> [UInt8]? {
        if offset == 0, length == nil { return try await bucket.read(path(name)) }
        let last = offset + max(1, length ?? RepositoryLayout.mostFileBytes) - 1
        return try await bucket.read(path(name), range: offset...last)
    }

    package func write(_ bytes: [UInt8], as name: String) async throws {
        let file = try path(name)
        // Other files are named by their content. A second `config` would make the repository unreadable.
        if name == "config", let present = try await bucket.read(file), present != bytes {
            throw OffsiteError("the repository exists")
        }
        // If the repository has nothing but key files, an earlier `restic init` was interrupted. Delete them, or restic
        // might open the new repository with an old key.
        if name.hasPrefix("keys/"), case let present = try await bucket.list(folder),
            case let keys = try await bucket.list("\(folder)/keys"), keys.count == present.count
        {
            for key in keys { try await bucket.delete("\(folder)/keys/\(key.name)") }
        }
        try await bucket.write(bytes, as: file)
    }

    package func delete(_ name: String) async throws { try await bucket.delete(path(name)) }

    private func path(_ name: String) throws -> String {
        guard let place = RepositoryLayout.place(of: name) else { throw OffsiteError("no such name is valid") }
        return "\(folder)/\(place)"
    }
}
